"""The script of contract.test.ts for the Python client. contract.mjs does the same with medoid/client."""

from __future__ import annotations

import json
import math
import sys
from array import array
from importlib import import_module
from pathlib import Path
from typing import Any, Callable, Iterator

import medoid

wishes: dict[str, Any] = json.loads(sys.argv[1])
model: dict[str, array[float]] = {
    "weight": array("f", [1, 2]),
    "norm.running_var": array("f", [3]),
    "head": array("d", [0.1]),
}
if "prunes" in wishes:
    model["pruned"] = array("f", [1] * 8)
further_metrics: Iterator[dict[str, Any]] = iter(wishes.get("metrics", []))


def tell(event: str, *values: object) -> None:
    print(event, json.dumps(values), flush=True)


def measure(loss: float) -> Callable[[], dict[str, float]]:
    return lambda: {"samples": 5, "loss": loss, "first": model["weight"][0], **next(further_metrics, {})}


def train(swarm: medoid.Swarm) -> None:
    while swarm.receive():
        tell("round", swarm.round, swarm.rounds, swarm.steps, model["head"][0])
        if swarm.round == wishes.get("breaksAt"):
            break
        if swarm.round == wishes.get("stopsAt"):
            swarm.stop()
        if swarm.round == wishes.get("failsAt"):
            raise TypeError("the data are gone")
        if swarm.round == wishes.get("skipsSendAt"):
            continue
        for values in model.values():
            values[:] = array(values.typecode, [value + 1 for value in values])
        if "prunes" in wishes:
            model["pruned"][:] = array("f", [0] * 8)
        odd = {"f1": [0.5, 0.75], "auc": math.nan, "note": "text", "accuracy": [0.5]} if "oddMetrics" in wishes else {}
        swarm.send(samples=8, loss=0.123456, **odd)
        tell("sent")


if "generator" in wishes:
    wishes["local"] = iter(wishes["local"])
if "reads" in wishes:
    tell("settings", medoid.config.get("lr", 0.5), medoid.config.get("absent", 7), medoid.seed)
if "imports" in wishes:
    sys.path.append(str(Path(wishes["imports"]).parent))
    import_module(Path(wishes["imports"]).stem)
for batch in wishes.get("balances", []):
    balanced = medoid.balanced_loss(batch["counts"])
    tell("balanced", balanced.weights, balanced.offsets, balanced.probabilities(batch["logits"]))
if "features" in wishes:
    tell("statistics", *medoid.common_statistics(wishes["features"], wishes.get("columns")))
tell("partition", medoid.partition, medoid.members)
tell("member", medoid.member, medoid.name, medoid.phase, medoid.dataset and str(medoid.dataset))

with medoid.join(
    model,
    measure(0.25),
    validate=measure(0.75) if "validates" in wishes else None,
    facts=wishes.get("facts"),
    local=wishes.get("local", ()),
    tables=wishes.get("tables", ()),
    private_records=wishes.get("privateRecords"),
    exact=wishes.get("exact", ()),
    stable_names="stableNames" in wishes,
) as joined:
    tell("joined")
    try:
        train(joined)
    except medoid.AbortedError as error:
        tell("aborted", error.code)
        raise
tell("final", *(value for values in model.values() for value in values))
if "changesFinal" in wishes:
    model["weight"][0] += 1
