"""A convolutional network that trains by DP-SGD, with autocast, channels_last and a fused optimiser."""

from __future__ import annotations

import medoid
import mnist
import torch
from torch import nn
from torch.utils.data import TensorDataset

device = "cuda" if torch.cuda.is_available() else "cpu"
data = TensorDataset(*map(torch.from_numpy, mnist.training_digits()))
test_images, test_labels = (torch.from_numpy(one).to(device) for one in mnist.common_test_digits())

torch.manual_seed(0)
model = nn.Sequential(
    nn.Conv2d(1, 8, 5, stride=2, padding=2),
    nn.Tanh(),
    nn.Conv2d(8, 8, 3, stride=2, padding=1),
    nn.Tanh(),
    nn.Flatten(),
    nn.Linear(8 * 7 * 7, 10),
)
model.to(device, memory_format=torch.channels_last)  # type: ignore[call-overload]
optimizer = torch.optim.SGD(model.parameters(), lr=0.7, fused=True)


def loss_of_one_record(batch: list[torch.Tensor]) -> torch.Tensor:
    image, label = batch
    with torch.autocast(device, torch.bfloat16):
        return nn.functional.cross_entropy(model(image), label)


@torch.no_grad()
def evaluate() -> dict[str, object]:
    return {"accuracy": (model(test_images).argmax(1) == test_labels).float().mean(), "samples": len(test_labels)}


with medoid.join(model, evaluate, private_records=len(data)) as swarm:
    while swarm.receive():
        model.train()
        swarm.private_gradient(loss_of_one_record, data)
        optimizer.step()
        swarm.send()
