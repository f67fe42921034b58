"""Runs the NumPy tasks of bench/fedavg/five."""

from __future__ import annotations

import copy
from abc import abstractmethod
from functools import lru_cache
from pathlib import Path
from statistics import mean
from typing import Any

import numpy
from five_sites import SITES
from sites import Run, Sites


@lru_cache(maxsize=1)
def read_sites(site_class: Any, folder: Path, seed: int) -> list[Any]:
    return [site_class(folder, seed, index) for index in range(SITES)]


class NumpySites(Sites):
    site_class: Any

    def __init__(self, run: Run) -> None:
        if run.sites != SITES:
            raise ValueError(f"this task has {SITES} sites, not {run.sites}")
        self.sites = copy.deepcopy(read_sites(self.site_class, run.folder, run.seed))
        if run.pooled:
            self.sites[0].rows = numpy.concatenate([site.rows for site in self.sites])
            del self.sites[1:]
        self.shares, self.honest, self.tables = [site.rows for site in self.sites], run.honest, self.sites[0].tables
        self.labels = getattr(self.sites[0], "y", None)
        self.shapes = {name: array.shape for name, array in self.sites[0].model.items()}
        self.first = flatten(self.sites[0].model)

    def loaded(self, index: int, model: numpy.ndarray) -> Any:
        """Between rounds, a site keeps nothing but its random numbers. So any call may use any site."""
        arrays = self.sites[index].model.values()
        for array, part in zip(arrays, numpy.split(model, numpy.cumsum([one.size for one in arrays]))):
            array[...] = part.reshape(array.shape)
        return self.sites[index]

    def train(self, site: int, model: numpy.ndarray) -> numpy.ndarray:
        self.loaded(site, model).train()
        return flatten(self.sites[site].model)

    def probe(self, model: numpy.ndarray, objective: str, rows: numpy.ndarray) -> tuple[float, numpy.ndarray]:
        site = self.loaded(0, model)
        gradient = {name: numpy.zeros_like(array) for name, array in site.model.items()}
        total = self.differentiate(site, rows, objective, gradient)
        return total / len(rows), flatten(gradient) / len(rows)

    @abstractmethod
    def differentiate(self, site: Any, rows: numpy.ndarray, objective: str, into: dict[str, numpy.ndarray]) -> float:
        """Returns the sum of the objective over `rows`, and adds its gradient to `into`."""

    def score(self, model: numpy.ndarray) -> float:
        return mean(self.loaded(0, model).scores()[: self.honest])


def flatten(arrays: dict[str, numpy.ndarray]) -> numpy.ndarray:
    return numpy.concatenate(list(arrays.values()), axis=None)
