"""The network and the training of examples/vessels, on the folders that its prepare.py writes. The score is Dice."""

from __future__ import annotations

import sys
from pathlib import Path

from five_sites import Site

sys.path.append(str(Path(__file__).resolve().parents[3] / "examples/vessels"))
import vessels


class Task(Site):
    def __init__(self, data: Path, seed: int, index: int) -> None:
        self.folders = [data / name for name in ("drive", "stare", "chase", "hrf", "les")]
        self.site = vessels.Site(self.folders[index], seed)
        self.size = len(self.site.train)
        parameters = {name: one.data.numpy() for name, one in self.site.model.named_parameters()}
        buffers = {name: one.numpy() for name, one in self.site.model.named_buffers() if one.is_floating_point()}
        self.model, self.buffers = {**parameters, **buffers}, sum(one.size for one in buffers.values())

    def train(self) -> None:
        self.site.train_one_round()

    def scores(self) -> list[float]:
        scores = []
        for folder in self.folders:
            self.site.test = vessels.read(folder / "test")
            scores.append(self.site.evaluate()["dice"])
        return scores
