"""A script with a `with` block, facts, a local tensor, and labels from `evaluate`."""

import medoid
from probe import tell

model = {"body": [0.0, 0.0], "head": [0.0]}


def evaluate() -> dict:
    return {"loss": 0.5, "dice": 0.25, "samples": 40, "labels": [0, 1] * 20, "scores": [0.2, 0.9] * 20}


with medoid.join(model, evaluate, local=["head"], facts={"classes": ["well", "ill"]}) as swarm:
    while swarm.receive():
        tell("block", event=f"train {model['body'][0]:.1f} {model['head'][0]:.1f}")
        model["body"][0] += 1
        model["head"][0] += 2
        swarm.send(samples=100)
tell("block", event=f"end {model['body'][0]:.1f} {model['head'][0]:.1f}")
