"""The 1,797 small digits that come with scikit-learn: a quarter of the training rows for each of four members."""

from __future__ import annotations

import torch
from sklearn.datasets import load_digits
from torch import nn
from torch.utils.data import TensorDataset

TEST_ROWS = 400


def load(member: int) -> tuple[TensorDataset, TensorDataset]:
    """The member's training data, and the common test data."""
    pixels, classes = load_digits(return_X_y=True)
    order = torch.randperm(len(classes), generator=torch.Generator().manual_seed(0))
    images, labels = torch.tensor(pixels).float().view(-1, 1, 8, 8) / 16, torch.tensor(classes)
    own, test = order[TEST_ROWS:][(member - 1) % 4 :: 4], order[:TEST_ROWS]
    return TensorDataset(images[own], labels[own]), TensorDataset(images[test], labels[test])


def network() -> nn.Module:
    return nn.Sequential(nn.Conv2d(1, 8, 3), nn.BatchNorm2d(8), nn.ReLU(), nn.Flatten(), nn.Linear(8 * 6 * 6, 10))


@torch.no_grad()
def measure(model: nn.Module, data: TensorDataset) -> dict[str, float]:
    images, labels = data.tensors
    logits = model.eval()(images.to(next(model.parameters()).device)).cpu()
    accuracy = (logits.argmax(1) == labels).float().mean().item()
    return {"loss": nn.functional.cross_entropy(logits, labels).item(), "accuracy": accuracy, "samples": len(labels)}
