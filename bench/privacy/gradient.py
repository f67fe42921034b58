"""PyTorch's side of gradient.ts. `gradient.py MODEL BATCH` prints the milliseconds of both kinds of gradient."""

import json
import sys
import time
from collections.abc import Callable

import torch
from torch import Tensor, nn
from torch.func import functional_call, grad, vmap

CHUNK = 64


class Table(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.embedding = nn.Embedding(125, 8)
        self.dense = nn.Sequential(nn.Linear(34, 64), nn.ReLU(), nn.Linear(64, 64), nn.ReLU(), nn.Linear(64, 2))

    def forward(self, numbers: Tensor, categories: Tensor) -> Tensor:
        return self.dense(torch.cat([numbers, self.embedding(categories).flatten(1)], 1))


def make(name: str, batch: int) -> tuple[nn.Module, tuple[Tensor, ...]]:
    """Returns a module with the layers of the built-in model, and a batch of inputs."""
    if name == "table":
        return Table(), (torch.randn(batch, 10), torch.randint(125, (batch, 3)))
    pictures = (torch.randn(batch, 1, 28, 28),)
    if name == "mlp":
        return nn.Sequential(nn.Flatten(), nn.Linear(784, 100), nn.ReLU(), nn.Linear(100, 10)), pictures
    features = [nn.Conv2d(1, 20, 5), nn.MaxPool2d(2), nn.ReLU(), nn.Conv2d(20, 50, 5), nn.MaxPool2d(2), nn.ReLU()]
    return nn.Sequential(*features, nn.Flatten(), nn.Linear(800, 80), nn.ReLU(), nn.Linear(80, 10)), pictures


def milliseconds(call: Callable[[], object]) -> float:
    call()
    start, calls = time.process_time(), 0
    while time.process_time() - start < 0.7:
        call()
        calls += 1
    return 1000 * (time.process_time() - start) / calls


def main(name: str, batch: int) -> None:
    torch.set_num_threads(1)
    model, inputs = make(name, batch)
    labels = torch.randint(2, (batch,))
    weights = {key: value.detach() for key, value in model.named_parameters()}

    def plain() -> object:
        return torch.autograd.grad(nn.functional.cross_entropy(model(*inputs), labels), list(model.parameters()))

    def loss_of_record(parameters: dict[str, Tensor], record: tuple[Tensor, ...], label: Tensor) -> Tensor:
        logits = functional_call(model, parameters, tuple(x[None] for x in record))
        return nn.functional.cross_entropy(logits, label[None])

    def private() -> object:
        total = {key: torch.randn_like(value) for key, value in weights.items()}
        for start in range(0, batch, CHUNK):
            rows = slice(start, start + CHUNK)
            each = vmap(grad(loss_of_record), (None, 0, 0))(weights, tuple(x[rows] for x in inputs), labels[rows])
            lengths = torch.stack([g.flatten(1).norm(dim=1) for g in each.values()]).norm(dim=0)
            for key, g in each.items():
                total[key] += torch.tensordot(1 / lengths.clamp(min=1), g, 1)
        return total

    print(json.dumps({"plain": milliseconds(plain), "private": milliseconds(private)}))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
