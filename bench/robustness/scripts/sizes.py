"""The task `sizes` of tasks.ts as a script, so that it can use the balanced loss. A seed draws other shares here."""

from __future__ import annotations

import math
from typing import Sequence

import numpy
import torch
from images import read_clothes
from sites import Run
from torch import Tensor, nn
from torch_sites import TorchSites

SIZES = (3000, 1500, 700, 1500)
#: Each site draws its mix of classes from Dirichlet(ALPHA).
ALPHA = 0.3
ROUNDS, STEPS, BATCH, RATE = 20, 10, 64, 0.05


def deal_by_size(labels: numpy.ndarray, random: numpy.random.Generator) -> list[numpy.ndarray]:
    is_free = numpy.ones(len(labels), bool)
    shares = []
    for size in SIZES:
        chances = random.dirichlet([ALPHA] * (labels.max() + 1))[labels] * is_free
        shares.append(random.choice(len(labels), size, replace=False, p=chances / chances.sum()))
        is_free[shares[-1]] = False
    return shares


class Task(TorchSites):
    def __init__(self, run: Run) -> None:
        train, test = read_clothes(run.folder, "train", 8400), read_clothes(run.folder, "t10k", 4200)
        torch.manual_seed(run.seed)
        model = nn.Sequential(nn.Flatten(), nn.Linear(14 * 14, 24), nn.ReLU(), nn.Linear(24, 10))
        shares = deal_by_size(train[1].numpy(), numpy.random.default_rng(run.seed))
        super().__init__(run, model, train, test, shares, RATE)

    def optimizer(self, model: nn.Module, rate: float) -> torch.optim.Optimizer:
        return torch.optim.SGD(model.parameters(), rate, momentum=0.9)

    def batches(self, site: int) -> Sequence[Tensor]:
        return torch.from_numpy(self.orders[site].permutation(self.shares[site])).split(BATCH)[:STEPS]

    def train(self, site: int, model: numpy.ndarray) -> numpy.ndarray:
        self.optimizers[site].param_groups[0]["lr"] = RATE * (1 + math.cos(math.pi * self.rounds[site] / ROUNDS)) / 2
        return super().train(site, model)
