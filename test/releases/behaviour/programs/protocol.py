"""A trainer that speaks version 1 of the protocol without the package, and knows no later message."""

import json
import mmap
import os
import socket

from probe import tell, variables, wait_at_gate

connection = socket.socket(socket.AF_UNIX)
connection.connect(os.environ["MEDOID_SOCKET"])


def send(**message: object) -> None:
    connection.sendall(json.dumps(message).encode() + b"\n")


send(kind="hello", version=1, tensors=[{"name": "w", "shape": [2]}], evaluates=True)
for line in connection.makefile():
    message = json.loads(line)
    kind = message["kind"]
    tell("protocol", event=kind, message=message)
    if kind == "welcome":
        with open(message["memory"], "r+b") as file:
            model = memoryview(mmap.mmap(file.fileno(), message["bytes"])).cast("f")
        send(kind="ready")
    elif kind == "train":
        if message["step"] == 4:
            wait_at_gate()
        model[0] += 1
        send(kind="trained", samples=100, metrics={"loss": 0.5})
    elif kind == "evaluate":
        send(kind="evaluated", samples=50, metrics={"loss": 0.4, "accuracy": 0.8, "dice": 0.3})
    else:
        tell("protocol", facts={"model": round(model[0], 1), "variables": variables()})
        break
