"""What the tasks have in common. Those with look-up tables use NumPy alone, so that a run takes seconds."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Sequence

import numpy

SITES, ROUNDS = 5, 20
#: The settings by which each of medoid's methods differs from `medoid init --script`.
RULES = {"no-leeway": ["lookupTables=none"], "default": [], "no-clamp": ["agreement.rule=lenient"], "mean": ["f=0"]}


class Site(ABC):
    """A seed gives the same first model, data and batches under every method."""

    #: Training changes these arrays in place.
    model: dict[str, numpy.ndarray]
    tables: Sequence[str] = ()
    #: How many of the model's last numbers are statistics of BatchNorm.
    buffers = 0
    size: int

    @abstractmethod
    def train(self) -> None:
        """One round."""

    @abstractmethod
    def scores(self) -> list[float]:
        """The model's score on each site's test records."""


def add_rows(table: numpy.ndarray, ids: numpy.ndarray, rows: numpy.ndarray) -> None:
    """`add.at` is much faster on one axis."""
    width = table.shape[1]
    numpy.add.at(table.reshape(-1), (ids[:, None] * width + numpy.arange(width)).ravel(), rows.ravel())


def batches(rows: numpy.ndarray, size: int, random: numpy.random.Generator) -> list[numpy.ndarray]:
    return numpy.array_split(random.permutation(rows), -(-len(rows) // size))
