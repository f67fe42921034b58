"""Measures predicted probabilities. They have a row for each sample, and a single column for a task with one logit."""

from __future__ import annotations

import numpy

BINS = 10


def mean_auc(scores: numpy.ndarray, labels: numpy.ndarray) -> float:
    """Returns the mean AUC of each class against the rest."""
    areas = []
    for column, is_class in zip(scores.T, one_hot(labels, scores.shape[1]).T):
        leads = column[is_class, None] - column[~is_class]
        areas.append((numpy.sign(leads).mean() + 1) / 2)
    return float(numpy.mean(areas))


def calibration_error(probabilities: numpy.ndarray, labels: numpy.ndarray, weights: numpy.ndarray) -> float:
    """Returns the expected calibration error of each row's largest probability, in bins of equal width."""
    stated = probabilities.max(1)
    observed = one_hot(labels, probabilities.shape[1])[range(len(labels)), probabilities.argmax(1)]
    bins = (stated * BINS).astype(int).clip(0, BINS - 1)
    return float(numpy.abs(numpy.bincount(bins, weights * (stated - observed))).sum() / weights.sum())


def one_hot(labels: numpy.ndarray, columns: int) -> numpy.ndarray:
    return labels[:, None] == (numpy.arange(columns) if columns > 1 else 1)
