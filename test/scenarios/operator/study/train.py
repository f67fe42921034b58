"""The script of a study's site. It notes all that it does in its home folder, outside of its working directory."""

from __future__ import annotations

import json
import os
import time
from pathlib import Path

import medoid

VERSION = 1
home = Path.home()
run = int(Path.cwd().parent.name)
member = int(os.environ["MEDOID_MEMBER"])
config = {"lr": medoid.config["lr"], "mode": medoid.config["mode"]}
model = {"w": [0.0, 0.0]}


def note(kind: str, **facts: object) -> None:
    with open(home / "events.jsonl", "a") as events:
        events.write(json.dumps({"kind": kind, "run": run, **facts}) + "\n")


def evaluate() -> dict[str, float]:
    result = {"loss": member + sum(model["w"]), "samples": 10 * member}
    note("evaluated", **result)
    return {**result, "=1+1": 2}


def wait_at_gate() -> None:
    """The file `gate` names the first run that must wait."""
    if run >= int((home.parent / "gate").read_text()):
        note("waits")
    while run >= int((home.parent / "gate").read_text()):
        time.sleep(0.05)


Path(f"output-{run}").touch()
note("started", config=config, version=VERSION, outputs=[path.name for path in Path().glob("output-*")])
if config["mode"] == "crashes":
    raise MemoryError("this setting does not fit")
swarm = medoid.join(model, evaluate)
while swarm.receive():
    if swarm.round == 3:
        wait_at_gate()
    note("trained", round=swarm.round, weights=model["w"])
    model["w"][member % 2] += float(config["lr"])
    swarm.send(samples=100)
