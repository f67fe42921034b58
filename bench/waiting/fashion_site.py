"""One site of attacked.ts: `python fashion_site.py FOLDER SEED SITES SITE SECONDS`.

It trains a perceptron on its share of Fashion-MNIST, one epoch a round. It then sleeps until the round has lasted
SECONDS, as a slower machine would need.
"""

from __future__ import annotations

import gzip
import sys
import time
from pathlib import Path

import medoid
import numpy
import torch
from torch import Tensor, nn

CLASSES, BATCH, ALPHA = 10, 64, 0.5
folder, seconds = Path(sys.argv[1]), float(sys.argv[5])
seed, sites, site = map(int, sys.argv[2:5])


def read(name: str, header: int) -> numpy.ndarray:
    return numpy.frombuffer(gzip.decompress((folder / f"{name}-ubyte.gz").read_bytes()), "uint8", offset=header)


def samples(part: str, rows: numpy.ndarray | slice) -> tuple[Tensor, Tensor]:
    images, labels = read(f"{part}-images-idx3", 16).reshape(-1, 784), read(f"{part}-labels-idx1", 8)
    return torch.tensor(images[rows]) / 255, torch.tensor(labels[rows]).long()


def own_rows() -> numpy.ndarray:
    """Divides each class among the sites by a draw from Dirichlet(ALPHA)."""
    labels, random = read("train-labels-idx1", 8), numpy.random.default_rng(seed)
    ends = random.dirichlet([ALPHA] * sites, CLASSES).cumsum(1)[:, :-1]
    return numpy.flatnonzero((ends[labels] < random.random((len(labels), 1))).sum(1) == site)


torch.set_num_threads(1)
torch.manual_seed(seed)
(x, y), (test_x, test_y) = samples("train", own_rows()), samples("t10k", slice(None))
model = nn.Sequential(nn.Linear(784, 32), nn.ReLU(), nn.Linear(32, CLASSES))
optimizer = torch.optim.SGD(model.parameters(), 0.1)


@torch.no_grad()
def evaluate() -> dict[str, float]:
    return {"accuracy": (model(test_x).argmax(1) == test_y).float().mean().item(), "samples": len(test_y)}


with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        end = time.monotonic() + seconds
        for batch in torch.randperm(len(y)).split(BATCH):
            optimizer.zero_grad()
            nn.functional.cross_entropy(model(x[batch]), y[batch]).backward()
            optimizer.step()
        time.sleep(max(0, end - time.monotonic()))
        swarm.send(samples=len(y))
