"""The word embeddings of bench/fedavg/five/words.py."""

from __future__ import annotations

import medoid
import numpy
import words
from five_sites import add_rows
from numpy_sites import NumpySites
from sites import TEMPERATURE, Run


def log_sum_exp(logits: numpy.ndarray) -> numpy.ndarray:
    return numpy.logaddexp.reduce(logits, axis=1, keepdims=True)


def objective_of(logits: numpy.ndarray, labels: numpy.ndarray, objective: str) -> tuple[numpy.ndarray, numpy.ndarray]:
    """Returns each text's objective, and its slopes along the logits."""
    is_label = numpy.eye(words.INTENTS, dtype=bool)[labels]
    rivals = numpy.where(is_label, -numpy.inf, logits) if objective == "margin" else logits
    total = log_sum_exp(rivals)
    values, slopes = total - logits[is_label][:, None], numpy.exp(rivals - total) - is_label
    if objective == "margin":
        values = (1 + numpy.tanh(values / TEMPERATURE / 2)) / 2
        slopes *= values * (1 - values) / TEMPERATURE
    return values, slopes


class Task(NumpySites):
    site_class = words.Task

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        if run.balanced:
            for site in self.sites:
                loss = medoid.balanced_loss(numpy.bincount(site.y[site.rows], minlength=words.INTENTS))
                site.class_weights, site.offsets = numpy.array([loss.weights, loss.offsets], "float32")

    def differentiate(
        self, site: words.Task, rows: numpy.ndarray, objective: str, into: dict[str, numpy.ndarray]
    ) -> float:
        hidden, head = site.hidden(rows), site.model["head"]
        values, slopes = objective_of(hidden @ head, site.y[rows], objective)
        text, token = site.x[rows].nonzero()
        by_token = site.weights[rows[text], token, None] * (slopes @ head.T)[text]
        add_rows(into["words"], site.x[rows[text], token], by_token)
        into["head"] += hidden.T @ slopes
        return float(values.sum())
