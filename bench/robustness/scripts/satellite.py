"""A convolutional network with BatchNorm, for the six kinds of land in Statlog's Landsat data (Srinivasan, 1993).

The data folder has `sat.trn` and `sat.tst`. A sample has 3 x 3 pixels in four spectral bands.
"""

from __future__ import annotations

from pathlib import Path

import numpy
import torch
from sites import Run
from torch import nn
from torch_sites import Samples, TorchSites, dirichlet_shares


def read(path: Path) -> Samples:
    table = numpy.loadtxt(path.read_text().replace(",", " ").splitlines(), dtype="float32")
    images = torch.from_numpy((table[:, :-1] - 85) / 20).reshape(-1, 3, 3, 4).permute(0, 3, 1, 2).contiguous()
    return images, torch.from_numpy(numpy.unique(table[:, -1], return_inverse=True)[1])


class Task(TorchSites):
    def __init__(self, run: Run) -> None:
        torch.manual_seed(run.seed)
        features = [nn.Conv2d(4, 32, 2), nn.BatchNorm2d(32), nn.ReLU(), nn.Flatten()]
        model = nn.Sequential(*features, nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 6))
        train, test = read(run.folder / "sat.trn"), read(run.folder / "sat.tst")
        super().__init__(run, model, train, test, dirichlet_shares(run, train), rate=1e-3)
