"""An ordinary training script for the models that learn without labels.

The labels only divide the data among the sites. Each score is reported as `accuracy`. A round is one epoch.
"""

from __future__ import annotations

import argparse
import csv
from pathlib import Path

import medoid
import numpy
import torch
from images import read_clothes
from sites import deal
from torch import Tensor, nn
from torch_sites import BATCH
from transformer import WIDTH, Transformer

CHARACTERS, CONTEXT = 128, 16


class Autoencoder:
    """Six dense layers reconstruct Fashion-MNIST. The score is the variance explained."""

    criterion: nn.Module = nn.MSELoss()

    def __init__(self, folder: Path) -> None:
        images, self.labels = read_clothes(folder, "train", 2000)
        test_images, _ = read_clothes(folder, "t10k", 2000)
        self.inputs = self.targets = images.flatten(1)
        self.test = test_images.flatten(1)

        widths = [196, 96, 48, 16, 48, 96, 196]
        layers = [one for sizes in zip(widths, widths[1:]) for one in (nn.Linear(*sizes), nn.ReLU())]
        self.model = nn.Sequential(*layers[:-1])

    def score(self) -> float:
        return max(0.0, 1 - (self.criterion(self.model(self.test), self.test) / self.test.var(0).mean()).item())


class LanguageModel(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        trunk = Transformer(CONTEXT, is_causal=True)
        self.layers = nn.Sequential(nn.Embedding(CHARACTERS, WIDTH), trunk, nn.Linear(WIDTH, CHARACTERS))

    def forward(self, characters: Tensor) -> Tensor:
        return self.layers(characters).transpose(1, 2)


class NextCharacter:
    """A causal transformer continues the texts of Banking77. The score is the share of right characters."""

    criterion: nn.Module = nn.CrossEntropyLoss()

    def __init__(self, folder: Path) -> None:
        texts, self.labels = self.read(folder / "train.csv", every=6)
        self.inputs, self.targets = texts[:, :-1], texts[:, 1:]
        self.test, _ = self.read(folder / "test.csv", every=3)
        self.model = LanguageModel()

    @staticmethod
    def read(path: Path, every: int) -> tuple[Tensor, Tensor]:
        """Returns the end of each text, where texts differ most, and its intent."""
        with path.open(encoding="utf-8", newline="") as file:
            rows = [row for row in csv.DictReader(file) if len(row["text"]) > CONTEXT][::every]
        endings = [list(row["text"].encode("ascii", "replace")[-CONTEXT - 1 :]) for row in rows]
        intents = numpy.unique([row["category"] for row in rows], return_inverse=True)[1]
        return torch.tensor(endings), torch.from_numpy(intents)

    def score(self) -> float:
        return (self.model(self.test[:, :-1]).argmax(1) == self.test[:, 1:]).double().mean().item()


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("network", choices=["autoencoder", "gpt"])
parser.add_argument("--sites", type=int, required=True, help="the number of shares")
flags = parser.parse_args()

torch.set_num_threads(1)
torch.manual_seed(medoid.seed)
data = medoid.dataset or Path()
task: Autoencoder | NextCharacter = Autoencoder(data) if flags.network == "autoencoder" else NextCharacter(data)
optimizer = torch.optim.AdamW(task.model.parameters(), 3e-3, fused=True)

rows = deal(task.labels.numpy(), flags.sites, 0.5, BATCH, numpy.random.default_rng(medoid.seed))[medoid.member - 1]
order = numpy.random.default_rng([medoid.seed, medoid.member])


@torch.no_grad()
def evaluate() -> dict[str, float]:
    task.model.eval()
    return {"accuracy": task.score(), "samples": len(task.test)}


with medoid.join(task.model, evaluate) as swarm:
    while swarm.receive():
        task.model.train()
        for batch in torch.from_numpy(order.permutation(rows)).tensor_split(-(-len(rows) // BATCH)):
            optimizer.zero_grad()
            task.criterion(task.model(task.inputs[batch]), task.targets[batch]).backward()
            optimizer.step()
        swarm.send(samples=len(rows))
