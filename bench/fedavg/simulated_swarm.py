"""medoid's protocol and attacks without daemons, for sites that train in one process."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Callable, Mapping, Sequence

import numpy

HERE = Path(__file__).resolve().parent


def simulate(
    first: numpy.ndarray,
    train: Callable[[int, numpy.ndarray], numpy.ndarray],
    sizes: Sequence[int],
    settings: Sequence[str],
    attack: str = "none",
    tables: Sequence[Mapping[str, object]] = (),
    buffers: int = 0,
) -> numpy.ndarray:
    """Returns the final model of site 0. Models are flat float32 arrays that end with their buffers.

    `train` gets a site's index and model, and returns that model after one round. The sites of a round train in any
    order. `settings` are values of `medoid init --set`. The last site attacks.
    """
    job = {"settings": settings, "sizes": sizes, "attack": attack, "tables": tables, "buffers": buffers}
    node = HERE.parents[1] / "node_modules/.bin/node"
    command = [str(node), str(HERE / "simulated-swarm.ts"), json.dumps({**job, "dimension": first.size})]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as swarm:
        assert swarm.stdin and swarm.stdout
        answer = first
        while True:
            swarm.stdin.write(answer.astype("float32", copy=False).tobytes())
            swarm.stdin.flush()
            length = 4 * (1 + first.size)
            received = swarm.stdout.read(length)
            if len(received) < length:
                raise subprocess.CalledProcessError(swarm.wait(), command[:2])
            request = numpy.frombuffer(received, "float32")
            site, model = int(request[0]), request[1:].copy()
            if site < 0:
                return model
            answer = train(site, model)
