"""Trains a linear model on small digits, with differential privacy for each picture."""

from __future__ import annotations

import hashlib

import digits
import medoid
import torch
from torch import nn
from torch.utils.data import TensorDataset


def is_held_out(image: torch.Tensor) -> bool:
    """Only the record itself decides. A split by position would let one record change which others train."""
    return int(hashlib.sha256(image.numpy().tobytes()).hexdigest(), 16) % 5 == 0


device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"
own, test = digits.load(medoid.member)
mask = torch.tensor([is_held_out(image) for image in own.tensors[0]])
data, held_out = TensorDataset(*own[~mask]), TensorDataset(*own[mask])
torch.manual_seed(0)
model = nn.Sequential(nn.Flatten(), nn.Linear(64, 10)).to(device)
optimizer = torch.optim.SGD(model.parameters(), lr=0.7)


def loss_of_one_record(batch: list[torch.Tensor]) -> torch.Tensor:
    # medoid has moved the record to the model's device.
    image, label = batch
    return nn.functional.cross_entropy(model(image), label)


with medoid.join(
    model,
    lambda: digits.measure(model, test),
    validate=lambda: digits.measure(model, held_out),
    private_records=len(data),
) as swarm:
    while swarm.receive():
        model.train()
        swarm.private_gradient(loss_of_one_record, data)
        optimizer.step()
        swarm.send()
