"""Answers the calls of python-sites.ts: `python serve.py MODULE FOLDER`.

A message has two uint32 lengths in bytes, a JSON object, and a float32 vector.
"""

from __future__ import annotations

import importlib
import json
import math
import struct
import sys
import time
from pathlib import Path
from typing import Any, BinaryIO, Iterator

import numpy
from sites import Run, Sites

NO_VECTOR = numpy.empty(0, "float32")


def requests(stream: BinaryIO) -> Iterator[tuple[dict[str, Any], numpy.ndarray]]:
    while lengths := stream.read(8):
        text_bytes, vector_bytes = struct.unpack("=II", lengths)
        yield json.loads(stream.read(text_bytes)), numpy.frombuffer(stream.read(vector_bytes), "float32").copy()


def describe(sites: Sites) -> dict[str, object]:
    layout, end = [], 0
    for name, shape in sites.shapes.items():
        start, end = end, end + math.prod(shape)
        layout.append({"name": name, "shape": list(shape), "start": start, "end": end})
    tables = [{key: one[key] for key in ("name", "start", "end")} for one in layout if one["name"] in sites.tables]
    return {"sizes": [len(one) for one in sites.shares], "layout": layout, "tables": tables}


def draw_rows(sites: Sites, members: list[int], draw: int, samples: int) -> numpy.ndarray:
    """Draws from the samples of these sites, and equally often from each class, which makes the attacks strongest."""
    rows = numpy.concatenate([sites.shares[member] for member in members])
    random = numpy.random.default_rng([draw, *members])
    if sites.labels is None:
        return random.permutation(rows)[:samples]
    labels = sites.labels[rows]
    weights = 1 / numpy.bincount(labels)[labels]
    return random.choice(rows, samples, p=weights / weights.sum())


def serve(module: str, folder: Path) -> None:
    # Libraries must not print into the answers.
    output, sys.stdout = sys.stdout.buffer, sys.stderr
    task = importlib.import_module(module).Task
    for request, model in requests(sys.stdin.buffer):
        call = request.pop("call")
        fields: dict[str, object] = {}
        vector = NO_VECTOR
        if call == "start":
            sites: Sites = task(Run(folder, **request))
            fields, vector, started = describe(sites), sites.first, time.process_time()
        elif call == "train":
            vector = sites.train(request["site"], model)
        elif call == "probe":
            rows = draw_rows(sites, request["members"], request["draw"], request["samples"])
            loss, vector = sites.probe(model, request["objective"], rows)
            fields = {"loss": loss if math.isfinite(loss) else None}
        elif call == "score":
            score = sites.score(model)
            fields = {"score": score if math.isfinite(score) else 0}
        elif call == "figures":
            fields = {name: value for name, value in sites.figures(model).items() if math.isfinite(value)}
        elif call == "cost":
            fields = {"seconds": time.process_time() - started}
        else:
            raise ValueError(f"unknown call {call}")
        text, values = json.dumps(fields).encode(), vector.astype("float32", copy=False).tobytes()
        output.write(struct.pack("=II", len(text), len(values)) + text + values)
        output.flush()


if __name__ == "__main__":
    # The tasks with embedding tables build on those of the comparison with Flower.
    sys.path.append(str(Path(__file__).resolve().parents[2] / "fedavg/five"))
    sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "python"))
    serve(sys.argv[1], Path(sys.argv[2]))
