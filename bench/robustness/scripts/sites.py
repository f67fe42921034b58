"""What serve.py needs from a task. A task's module has a subclass of `Sites`, named `Task`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path
from typing import Sequence

import numpy

#: The objective `margin` is the mean of sigmoid(margin of the wrong classes / TEMPERATURE).
TEMPERATURE = 2


@dataclass(frozen=True)
class Run:
    """A seed gives the same first model, data and batches under every method."""

    folder: Path
    seed: int
    sites: int
    #: How many sites never attack. They come first.
    honest: int
    #: Whether one site has the training samples of all.
    pooled: bool
    #: Whether the sites train with `medoid.balanced_loss`.
    balanced: bool = False


def deal(
    labels: numpy.ndarray, sites: int, alpha: float, least: int, random: numpy.random.Generator
) -> list[numpy.ndarray]:
    """Divides each class among the sites by a draw from Dirichlet(alpha), until each site has `least` samples."""
    while True:
        ends = random.dirichlet([alpha] * sites, labels.max() + 1).cumsum(1)[:, :-1]
        site = (ends[labels] < random.random((len(labels), 1))).sum(1)
        if numpy.bincount(site, minlength=sites).min() >= least:
            return [numpy.flatnonzero(site == index) for index in range(sites)]


class Sites(ABC):
    """All sites of one run. Models are flat float32 arrays."""

    first: numpy.ndarray
    #: The indices of each site's training samples.
    shares: Sequence[numpy.ndarray]
    #: The name and shape of each tensor, in the order of the flat array.
    shapes: dict[str, Sequence[int]]
    #: The class of each sample, if the task has classes.
    labels: numpy.ndarray | None = None
    tables: Sequence[str] = ()

    @abstractmethod
    def train(self, site: int, model: numpy.ndarray) -> numpy.ndarray:
        """Returns the model after one round at a site."""

    @abstractmethod
    def probe(self, model: numpy.ndarray, objective: str, rows: numpy.ndarray) -> tuple[float, numpy.ndarray]:
        """Returns the objective `loss` or `margin` on these training samples, and its gradient."""

    @abstractmethod
    def score(self, model: numpy.ndarray) -> float:
        """Returns the score on the test samples, without those of the sites that may attack."""

    def figures(self, model: numpy.ndarray) -> dict[str, float]:
        """Returns further measurements of the final model, by their names in `Outcome` of task.ts."""
        return {}
