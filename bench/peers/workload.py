"""The model and the update that all frameworks share, and helpers to start their processes. measure.ts sets PEERS_*."""

from __future__ import annotations

import base64
import functools
import json
import math
import os
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import numpy
from numpy.typing import NDArray

if TYPE_CHECKING:
    from fine_tuning import FineTuning

# Of each site, and last of the server. Processes of one site reach each other at 127.0.0.1, which does not count.
ADDRESSES = os.environ["PEERS_ADDRESSES"].split()
SITES = SERVER = len(ADDRESSES) - 1
ROUNDS = int(os.environ["PEERS_ROUNDS"])
PARAMETERS = int(os.environ["PEERS_PARAMETERS"])
WIDTH = 256
# Rows and columns of the noise, which is longer than any tensor.
NOISE = (1100, 1000)

Arrays = list[NDArray[numpy.float32]]


def shapes() -> list[tuple[int, ...]]:
    """The tensors of a transformer with exactly PARAMETERS values: an embedding, as many blocks as fit, and a bias."""
    # Attention and its projection, and the two layers of the feed-forward network.
    layers = [(3 * WIDTH, WIDTH), (WIDTH, WIDTH), (4 * WIDTH, WIDTH), (WIDTH, 4 * WIDTH)]
    norms: list[tuple[int, ...]] = [(WIDTH,)] * 4
    block = [shape for layer in layers for shape in (layer, layer[:1])] + norms
    size = sum(map(math.prod, block))
    blocks = (PARAMETERS - WIDTH**2) // size
    words = (PARAMETERS - blocks * size - 1) // WIDTH
    return [(words, WIDTH), *block * blocks, (PARAMETERS - blocks * size - words * WIDTH,)]


@functools.lru_cache
def real_task() -> FineTuning | None:
    """In a whole run, it takes the place of the noise. Only then do all frameworks have PyTorch."""
    if "PEERS_FINE_TUNING" not in os.environ:
        return None
    from fine_tuning import FineTuning

    return FineTuning(os.environ["PEERS_FINE_TUNING"], SITES, int(os.environ["PEERS_SEED"]))


def first_model() -> Arrays:
    if task := real_task():
        return task.arrays()
    random = numpy.random.default_rng(0)
    return [0.02 * random.standard_normal(shape, numpy.float32) for shape in shapes()]


@functools.lru_cache
def noise(site: int) -> Arrays:
    """Normal values that all sites share, and this site's offsets from them.

    Half of the sites add an offset and half subtract it, so that a robust rule can reach the mean too.
    """
    random = numpy.random.default_rng(1)
    common, offsets = random.standard_normal((2, *NOISE), numpy.float32)
    signs = random.permuted(numpy.tile(numpy.array([1, -1], numpy.float32), (NOISE[1], SITES // 2)), axis=1)
    return [5e-4 * common.ravel(), 1e-3 * (offsets * signs[:, site]).ravel()]


def update(arrays: Arrays, site: int, round: int) -> None:
    """Shifts the two parts of the noise against each other, so that no tensor's update repeats another."""
    random = numpy.random.default_rng(round)
    for array in arrays:
        for part in noise(site):
            shift = random.integers(part.size - array.size)
            array += part[shift : shift + array.size].reshape(array.shape)


def sample(arrays: Arrays) -> str:
    """At least 32,000 values from all tensors, rows and columns, as float32 in base64, which takes little CPU time."""
    # The stride has no factor in common with WIDTH.
    values = numpy.concatenate([array.ravel()[:: 30 * (PARAMETERS // 10**6) + 1] for array in arrays])
    return base64.b64encode(values.astype(numpy.float32).tobytes()).decode()


def cast(arrays: Arrays, dtype: str) -> Arrays:
    return [array.astype(dtype, copy=False) for array in arrays]


def train(arrays: Arrays, site: int, round: int, meanwhile: Callable[[], Any] = lambda: None) -> Any:
    """Changes `arrays` in place. Sites count from 0, rounds from 1. The benchmark holds the site here to measure.

    `meanwhile` is work that a framework hides behind the training. Returns its result.
    """
    report = {"site": site, "round": round, "at": time.time(), "received": sample(arrays)}
    if task := real_task():
        report["training"] = task.update(arrays, site, round)
    else:
        update(arrays, site, round)
    report["trained"] = sample(arrays)
    with socket.socket(socket.AF_UNIX) as benchmark:
        benchmark.connect(os.environ["PEERS_SOCKET"])
        benchmark.sendall(f"{json.dumps(report)}\n".encode())
        benchmark.recv(1)
        result = meanwhile()
        benchmark.sendall(b"\n")
        benchmark.recv(1)
    return result


def start(host: int, *words: object, stdout: int | None = None) -> subprocess.Popen[str]:
    """Starts a program at a site or at the SERVER. The first process of a framework runs at the SERVER."""
    enter = ["nsenter", f"--net={os.environ['PEERS_HOSTS']}/{host}"]
    return subprocess.Popen([*enter, *map(str, words)], stdout=stdout, text=True)


def wait_for_port(port: int, server: subprocess.Popen[str]) -> None:
    while server.poll() is None:
        with socket.socket() as probe:
            if probe.connect_ex((ADDRESSES[SERVER], port)) == 0:
                return
        time.sleep(0.2)
    sys.exit(f"The server ended with {server.returncode}.")


def supervise() -> None:
    """Exits as soon as a child process fails."""
    while os.wait()[1] == 0:
        pass
    sys.exit("A process has failed.")
