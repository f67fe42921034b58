"""The script of cost.ts: a network of 2 million parameters, with one epoch of Adam in each round."""

import medoid
import torch
from torch import nn
from torch.utils.data import DataLoader, TensorDataset

samples = 4000

torch.manual_seed(0)
teacher = torch.randn(784, 10)
model = nn.Sequential(nn.Linear(784, 1072), nn.ReLU(), nn.Linear(1072, 1072), nn.ReLU(), nn.Linear(1072, 10))
optimiser = torch.optim.Adam(model.parameters(), lr=1e-4)

torch.manual_seed(medoid.member)
features = torch.randn(samples + 200, 784)
labels = (features @ teacher).argmax(1)
loader = DataLoader(TensorDataset(features[:samples], labels[:samples]), batch_size=64, shuffle=True)


@torch.no_grad()
def evaluate() -> dict[str, float]:
    is_right = model(features[samples:]).argmax(1) == labels[samples:]
    return {"accuracy": is_right.float().mean().item(), "samples": len(is_right)}


with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        for x, y in loader:
            optimiser.zero_grad()
            nn.functional.cross_entropy(model(x), y).backward()
            optimiser.step()
        swarm.send(samples=samples)
