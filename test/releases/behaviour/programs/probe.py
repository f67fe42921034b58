"""How a script talks to the probe that watches it."""

import json
import os
import socket


def tell(script: str, **line: object) -> None:
    """The probe keeps the order of all `event`s, and the last value of each of the `facts`."""
    with open(os.path.join(os.environ["HOME"], f"{script}.jsonl"), "a") as file:
        print(json.dumps(line), file=file)


def wait_at_gate() -> None:
    with socket.create_connection(("127.0.0.1", int(os.environ["GATE"]))) as gate:
        gate.recv(1)


def steady(value: object) -> object:
    """Paths and ids differ between runs, so only their type counts."""
    is_word = isinstance(value, str) and "/" not in value and len(value) < 20
    return value if is_word or value is None or isinstance(value, int) else type(value).__name__


def variables() -> dict:
    ours = sorted(name for name in os.environ if name.startswith("MEDOID_"))
    return {name: steady(os.environ[name]) for name in ours}
