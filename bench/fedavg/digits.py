"""A small ResNet on scikit-learn's digits, which four sites hold in unequal mixes of classes."""

from __future__ import annotations

import numpy
import torch
from sklearn.datasets import load_digits
from torch import Tensor, nn

SITES = 4
Samples = tuple[Tensor, Tensor]


def normalisation(kind: str, channels: int) -> nn.Module:
    return nn.GroupNorm(4, channels) if kind == "group" else nn.BatchNorm2d(channels)


class Block(nn.Module):
    def __init__(self, kind: str, channels: int) -> None:
        super().__init__()
        self.layers = nn.Sequential(
            nn.Conv2d(channels, channels, 3, padding=1, bias=False),
            normalisation(kind, channels),
            nn.ReLU(),
            nn.Conv2d(channels, channels, 3, padding=1, bias=False),
            normalisation(kind, channels),
        )

    def forward(self, x: Tensor) -> Tensor:
        return torch.relu(x + self.layers(x))


def resnet(kind: str, seed: int) -> nn.Module:
    """Returns the first model, with "batch" or "group" normalisation. "pooled" is a "batch" that learns slowly."""
    torch.manual_seed(seed)
    stem = [nn.Conv2d(1, 16, 3, padding=1, bias=False), normalisation(kind, 16), nn.ReLU()]
    side = 1 if kind == "pooled" else 8
    return nn.Sequential(*stem, Block(kind, 16), nn.AdaptiveAvgPool2d(side), nn.Flatten(), nn.Linear(16 * side**2, 10))


def split(seed: int) -> tuple[list[Samples], Samples]:
    """Returns each site's samples, with each class divided by a draw from Dirichlet(1), and 30 % for the test."""
    pixels, labels = load_digits(return_X_y=True)
    x, y = torch.tensor(pixels / 16, dtype=torch.float32).view(-1, 1, 8, 8), torch.tensor(labels)
    random = numpy.random.default_rng(seed)
    test, train = numpy.split(random.permutation(len(y)), [round(0.3 * len(y))])
    shares = random.dirichlet([1] * SITES, 10)
    site_of = numpy.array([random.choice(SITES, p=shares[label]) for label in labels[train]])
    own = [train[site_of == site] for site in range(SITES)]
    return [(x[rows], y[rows]) for rows in own], (x[test], y[test])


class Site:
    """One site's model and optimiser. It draws the same batches under FedAvg and under medoid."""

    def __init__(self, kind: str, seed: int, site: int, samples: Samples) -> None:
        self.model = resnet(kind, seed)
        self.optimizer = torch.optim.AdamW(self.model.parameters(), 3e-3)
        self.generator = torch.Generator().manual_seed(SITES * seed + site)
        self.x, self.y = samples

    def train_one_epoch(self) -> None:
        self.model.train()
        for batch in torch.randperm(len(self.y), generator=self.generator).split(32):
            self.optimizer.zero_grad()
            torch.autograd.backward(nn.functional.cross_entropy(self.model(self.x[batch]), self.y[batch]))
            self.optimizer.step()


@torch.no_grad()
def evaluate(model: nn.Module, test: Samples) -> dict[str, float]:
    x, y = test
    outputs = model.eval()(x)
    loss = nn.functional.cross_entropy(outputs, y).item()
    return {"loss": loss, "accuracy": (outputs.argmax(1) == y).float().mean().item(), "samples": len(y)}
