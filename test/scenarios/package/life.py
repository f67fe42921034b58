"""A site's script for life.ts. It runs in the site's folder, and each round adds 1 to its only weight."""

from __future__ import annotations

import sys
import time
from pathlib import Path

import medoid

assert medoid.__file__.startswith(sys.prefix), "the package does not come from the wheel"
model = {"w": [0.0]}


def evaluate() -> dict[str, float]:
    distance = abs(model["w"][0] - float(Path("target").read_text()))
    print("distance", distance)
    return {"distance": distance, "samples": 1}


swarm = medoid.join(model, evaluate)
while swarm.receive():
    if Path("enough").exists():
        break
    time.sleep(0.2)
    model["w"][0] += 1
    print("trained", swarm.round)
    swarm.send(samples=100)
swarm.leave()
print("final", model["w"][0])
