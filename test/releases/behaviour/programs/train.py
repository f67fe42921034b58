"""The README's script, with the habit that its argument names."""

import os
import sys

import medoid
from probe import steady, tell, variables, wait_at_gate

habit = sys.argv[1]
model = {"w": [0.0, 0.0]}


def measure() -> dict:
    return {"loss": abs(model["w"][0] - 9), "accuracy": 0.5, "dice": 0.25, "samples": 50}


def attributes(owner: object) -> dict:
    names = "round rounds steps member name phase state_directory dataset".split()
    return {name: steady(getattr(owner, name)) for name in names if hasattr(owner, name)}


def is_first_time() -> bool:
    is_first = not os.path.exists(f"{habit}.done")
    open(f"{habit}.done", "w").close()
    return is_first


def train(swarm: medoid.Swarm) -> None:
    try:
        while swarm.receive():
            # Each round adds 1 to the model.
            done = round(model["w"][0])
            if done >= 1 and habit in ("catches", "crashes") and is_first_time():
                raise OSError("the file server is away")
            if done >= 3 and habit == "waits" and is_first_time():
                wait_at_gate()
            seen = {"variables": variables(), "medoid": attributes(medoid), "swarm": attributes(swarm)}
            tell(habit, event=f"train {model['w'][0]:.1f}", facts={f"phase {getattr(medoid, 'phase', 'swarm')}": seen})
            model["w"][0] += 1
            swarm.send(samples=100, loss=0.5, accuracy=0.75, dice=0.25)
            if done >= 1 and habit == "breaks" and is_first_time():
                break
        tell(habit, event=f"end {model['w'][0]:.1f}")
    except OSError:
        if habit != "catches":
            raise


if habit == "never-joins":
    sys.exit(1)
options = {"evaluates": {"evaluate": measure}, "validates": {"evaluate": measure, "validate": lambda: measure()}}
train(medoid.join(model, **options.get(habit, {})))
if habit == "fails-late":
    raise ImportError("there is no plotting library")
