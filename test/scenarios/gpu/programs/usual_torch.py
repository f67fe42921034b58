"""A convolutional network with the habits of a GPU: autocast, channels_last, a fused optimiser and compilation."""

from __future__ import annotations

import medoid
import mnist
import torch
from torch import nn

device = "cuda" if torch.cuda.is_available() else "cpu"
images, labels = (torch.from_numpy(one).to(device) for one in mnist.training_digits())
test_images, test_labels = (torch.from_numpy(one).to(device) for one in mnist.common_test_digits())


def block(inputs: int, outputs: int) -> nn.Module:
    return nn.Sequential(nn.Conv2d(inputs, outputs, 3, stride=2, padding=1), nn.BatchNorm2d(outputs), nn.ReLU())


torch.manual_seed(0)
network = nn.Sequential(block(1, 16), block(16, 32), nn.Flatten(), nn.Linear(32 * 7 * 7, 10))
network.to(device, memory_format=torch.channels_last)  # type: ignore[call-overload]
model = torch.compile(network)
optimizer = torch.optim.AdamW(network.parameters(), lr=0.003, fused=True)


@torch.no_grad()
def evaluate() -> dict[str, object]:
    network.eval()
    with torch.autocast(device, torch.bfloat16):
        scores = network(test_images)
    accuracy = (scores.argmax(1) == test_labels).float().mean()
    return {"accuracy": accuracy, "samples": len(test_labels), "labels": test_labels, "scores": scores}


with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        network.train()
        for batch in torch.randperm(len(labels))[: len(labels) // 64 * 64].split(64):
            optimizer.zero_grad()
            with torch.autocast(device, torch.bfloat16):
                loss = nn.functional.cross_entropy(model(images[batch]), labels[batch])
            loss.backward()
            optimizer.step()
        swarm.send(samples=len(labels), loss=loss)
