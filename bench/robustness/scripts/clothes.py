"""Three convolutions with BatchNorm, for 2,000 images of Fashion-MNIST (Xiao et al., 2017) at 14 x 14 pixels.

The data folder has the four IDX files, compressed with gzip.
"""

from __future__ import annotations

import gzip
from functools import lru_cache
from pathlib import Path

import numpy
import torch
from sites import Run
from torch import Tensor, nn
from torch_sites import Samples, TorchSites, dirichlet_shares


def read_bytes(path: Path, header: int, count: int) -> Tensor:
    with gzip.open(path) as file:
        return torch.tensor(numpy.frombuffer(file.read(header + count), "uint8", offset=header))


@lru_cache(maxsize=2)
def read(folder: Path, part: str, count: int) -> Samples:
    pixels = read_bytes(folder / f"{part}-images-idx3-ubyte.gz", 16, count * 28 * 28).view(count, 1, 28, 28)
    labels = read_bytes(folder / f"{part}-labels-idx1-ubyte.gz", 8, count)
    return nn.functional.avg_pool2d((pixels - 73.0) / 90, 2), labels.long()


def halving(inputs: int, outputs: int) -> list[nn.Module]:
    return [nn.Conv2d(inputs, outputs, 3, stride=2, padding=1), nn.BatchNorm2d(outputs), nn.ReLU()]


class Task(TorchSites):
    def __init__(self, run: Run) -> None:
        train, test = read(run.folder, "train", 2000), read(run.folder, "t10k", 2000)
        torch.manual_seed(run.seed)
        model = nn.Sequential(*halving(1, 16), *halving(16, 16), *halving(16, 32), nn.Flatten(), nn.Linear(128, 10))
        super().__init__(run, model, train, test, dirichlet_shares(run, train), rate=2e-3)
