"""medoid's encoder, rule and attacks without daemons, for sites that train in one process."""

from __future__ import annotations

import json
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Callable, Iterable, Iterator

import numpy

HERE = Path(__file__).resolve().parent
Round = Callable[[Iterable[numpy.ndarray]], None]


@contextmanager
def open_rule(model: numpy.ndarray, **settings: object) -> Iterator[Round]:
    """Yields a function that takes the sites' trained models, and moves `model`. five/rule.ts reads the settings."""
    with tempfile.NamedTemporaryFile() as first:
        model.tofile(first.name)
        defaults = {"f": 1, "attack": "none", "tables": [], "buffers": 0, "dimension": model.size, "first": first.name}
        node = HERE.parents[1] / "node_modules/.bin/node"
        command = [str(node), str(HERE / "five/rule.ts"), json.dumps({**defaults, **settings})]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as rule:

            def take_round(trained_models: Iterable[numpy.ndarray]) -> None:
                assert rule.stdin and rule.stdout
                for trained in trained_models:
                    rule.stdin.write((model - trained).tobytes())
                rule.stdin.flush()
                model[...] -= numpy.frombuffer(rule.stdout.read(model.nbytes), "float32")

            yield take_round
