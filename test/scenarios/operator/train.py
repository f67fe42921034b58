"""A member's script of plain lists. Its arguments are its habits, and it notes all that it does in events.jsonl."""

from __future__ import annotations

import json
import os
import sys
import time
from itertools import islice
from pathlib import Path
from typing import Any

import medoid

habits = set(sys.argv[1:])
start = int(os.environ["OPERATOR_START"])
# The counters must come first. test/scenarios/lost-training/counters.ts explains their groups.
groups: list[list[float]] = json.loads(Path("speeds.json").read_text())
speeds = [speed for group in groups for speed in group]
model = {"counters": [0.0] * len(speeds), "w": [0.0, 0.0], "head": [0.0]}


def note(kind: str, **facts: float) -> None:
    if medoid.phase == "swarm":
        with open("events.jsonl", "a") as events:
            events.write(json.dumps({"kind": kind, "start": start, **facts}) + "\n")


def note_training(swarm: medoid.Swarm) -> None:
    """Notes the rounds that each group of counters shows, in a file that all members share."""
    if medoid.phase == "swarm":
        counters = iter(model["counters"])
        counts = [sum(islice(counters, len(group))) / sum(group) for group in groups]
        with open("../trainings.jsonl", "a") as trainings:
            trainings.write(json.dumps({"site": Path.cwd().name, "round": swarm.round, "counts": counts}) + "\n")


def validate() -> dict[str, float]:
    return {"loss": abs(sum(model["w"]) - 7.25), "score": sum(model["w"]), "samples": 50}


def labelled() -> dict[str, object]:
    """No log may quote these scores. Releases before 0.4.0 refuse them."""
    if not habits & {"exchanged-labels", "sound-labels"} or not hasattr(medoid.Swarm, "__enter__"):
        return {}
    labels = [1, 0] if "exchanged-labels" in habits else [0, 1]
    return {"labels": labels * 25, "scores": [0.1, 0.87654321] * 25, "classes": ["<b>", "\x1b[31m"]}


def evaluate() -> dict[str, object]:
    note("evaluated", **validate())
    odd = {"step": 0.5, "time": 2, "a,b": 1, "=1+1": 2, "<b>|": 3, "\x1b[31m": 4, "nan": float("nan")}
    return {**validate(), **labelled(), **(odd if "odd-metrics" in habits else {})}


def wait_at_gate(swarm: medoid.Swarm) -> None:
    """The last rounds have no gate, so that a member which is stopped at one cannot finish."""
    noted = None
    while medoid.phase == "swarm" and swarm.round < swarm.rounds - 1 and not Path(f"../released-{start}").exists():
        gate = int(Path("../gate").read_text())
        if swarm.round < gate:
            return
        if gate != noted:
            note("waits", round=swarm.round, gate=gate)
            noted = gate
        time.sleep(0.05)


def train(swarm: medoid.Swarm) -> None:
    while swarm.receive():
        note_training(swarm)
        wait_at_gate(swarm)
        if "crashes" in habits and medoid.phase == "swarm" and swarm.round == 4 and not Path("crashed").exists():
            Path("crashed").touch()
            raise MemoryError("once")
        if "idles" not in habits:
            model["w"][swarm.member % 2] += 1
            model["counters"][:] = [value + speed for value, speed in zip(model["counters"], speeds)]
        if "local" in habits:
            model["head"][0] += 1
        note("trained", round=swarm.round, head=model["head"][0])
        if "with" in habits:
            Path("in-loop.json").write_text(json.dumps(medoid.phase))
        swarm.send(samples=100, loss=0.5)
        if swarm.round == 5 and habits & {"stops", "breaks", "leaves"}:
            note("voted", round=swarm.round)
            if "stops" not in habits:
                break
            swarm.stop()
    if "leaves" in habits:
        swarm.leave()


classes = ["well", "ill"] if "other-classes" in habits else ["ill", "well"]
# The last digits differ at each start, as between machines. Releases before 0.4.0 take no facts.
stated: dict[str, Any] = {"facts": {"classes": classes, "sample": [0.5 + start * 1e-7]}}
# Releases before 0.7.0 take no exact tensors.
parameters = medoid.join.__code__.co_varnames
exact: dict[str, Any] = {"exact": ["w"]} if "exact-tensor" in habits and "exact" in parameters else {}
joined = medoid.join(
    model,
    None if "never-evaluates" in habits else evaluate,
    validate=validate if "validates" in habits else None,
    local=["head"] if "local" in habits else [],
    **exact,
    **(stated if "facts" in habits and hasattr(medoid.Swarm, "__enter__") else {}),
)
# Releases before 0.4.0 have no `with`.
if "with" in habits and hasattr(joined, "__enter__"):
    with joined as entered:
        train(entered)
else:
    train(joined)
Path("saved.tmp").write_text(json.dumps({"w": model["w"], "head": model["head"]}))
os.replace("saved.tmp", "saved.json")
if "fails-afterwards" in habits:
    raise OSError("no room for the plots")
