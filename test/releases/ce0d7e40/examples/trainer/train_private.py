"""Trains a linear model on small digits, with differential privacy for each picture."""

from __future__ import annotations

import digits
import medoid
import torch
from torch import nn

device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"
data, test = digits.load(medoid.member)
torch.manual_seed(0)
model = nn.Sequential(nn.Flatten(), nn.Linear(64, 10)).to(device)
optimizer = torch.optim.SGD(model.parameters(), lr=0.7)


def loss_of_one_record(batch: list[torch.Tensor]) -> torch.Tensor:
    # medoid has moved the record to the model's device.
    image, label = batch
    return nn.functional.cross_entropy(model(image), label)


with medoid.join(model, lambda: digits.measure(model, test), private_records=len(data)) as swarm:
    while swarm.receive():
        swarm.private_gradient(loss_of_one_record, data)
        optimizer.step()
        swarm.send()
