"""Ridge regression on the words of Banking77. Each round solves it exactly, and ignores the model that it receives."""

from __future__ import annotations

import numpy
import words
from embeddings import objective_of
from five_sites import SITES
from numpy_sites import read_sites
from sites import Run, Sites

#: Only the most frequent words count.
WORDS = 400
PENALTY = 0.3
#: The target of the right intent, at which the outputs resemble logits.
TARGET = 8


class Task(Sites):
    def __init__(self, run: Run) -> None:
        if run.sites != SITES or run.pooled:
            raise ValueError(f"this task needs {SITES} separate sites")
        sites = read_sites(words.Task, run.folder, run.seed)
        tokens, weights = sites[0].x, sites[0].weights
        frequent = numpy.argsort(-numpy.bincount(tokens.ravel(), weights.ravel()), kind="stable")[:WORDS]
        self.x = numpy.stack([(weights * (tokens == word)).sum(1) for word in frequent], 1)
        self.y = self.labels = sites[0].y
        self.shares, self.tests = [site.rows for site in sites], sites[0].tests[: run.honest]
        self.shapes = {"weights": (WORDS, words.INTENTS)}
        self.first = numpy.zeros(WORDS * words.INTENTS, "float32")

    def train(self, site: int, model: numpy.ndarray) -> numpy.ndarray:
        x, targets = self.x[self.shares[site]], TARGET * numpy.eye(words.INTENTS)[self.y[self.shares[site]]]
        return numpy.linalg.solve(x.T @ x + PENALTY * numpy.eye(WORDS), x.T @ targets).ravel()

    def logits(self, model: numpy.ndarray, rows: numpy.ndarray) -> numpy.ndarray:
        return self.x[rows] @ model.reshape(WORDS, words.INTENTS)

    def probe(self, model: numpy.ndarray, objective: str, rows: numpy.ndarray) -> tuple[float, numpy.ndarray]:
        values, slopes = objective_of(self.logits(model, rows), self.y[rows], objective)
        return float(values.mean()), (self.x[rows].T @ slopes).ravel() / len(rows)

    def score(self, model: numpy.ndarray) -> float:
        return float(numpy.mean([(self.logits(model, rows).argmax(1) == self.y[rows]).mean() for rows in self.tests]))
