"""Logistic regression on one hospital's file of the UCI Heart Disease data. It needs no package besides medoid."""

from __future__ import annotations

import csv
import math
import random
import sys
from pathlib import Path
from typing import List, Tuple

import medoid

#: The first ten columns. Three hospitals have few values in the other three.
COLUMNS = ["age", "sex", "cp", "trestbps", "chol", "fbs", "restecg", "thalach", "exang", "oldpeak"]
#: The files write a missing blood pressure or cholesterol as 0.
NEVER_ZERO = {"trestbps", "chol"}
FOLDS = 5

#: A patient's features, and whether the patient is ill.
Sample = Tuple[List[float], bool]


def parse(column: str, text: str) -> float:
    is_missing = text == "?" or (column in NEVER_ZERO and float(text) == 0)
    return math.nan if is_missing else float(text)


def read(path: Path) -> list[Sample]:
    with path.open(newline="") as file:
        return [(list(map(parse, COLUMNS, row)), float(row[-1]) > 0) for row in csv.reader(file) if row]


def split(samples: list[Sample], fold: int) -> tuple[list[Sample], list[Sample]]:
    """Returns the training and the test samples. The folds are stratified, and the same in every run."""
    if fold not in range(FOLDS):
        sys.exit(f"config.fold is {fold}. Choose a whole number from 0 to {FOLDS - 1}.")
    shuffled = random.Random(0).sample(samples, len(samples))
    by_label = sorted(shuffled, key=lambda sample: sample[1])
    return [sample for i, sample in enumerate(by_label) if i % FOLDS != fold], by_label[fold::FOLDS]


def standardise(samples: list[Sample], statistics: medoid.Statistics) -> list[Sample]:
    def scale(value: float, mean: float, std: float) -> float:
        return 0.0 if math.isnan(value) else (value - mean) / std

    return [(list(map(scale, features, statistics.mean, statistics.std)), is_ill) for features, is_ill in samples]


def logit(features: list[float]) -> float:
    return sum(weight * value for weight, value in zip(model["weight"], features)) + model["bias"][0]


def train_epoch(samples: list[Sample]) -> None:
    for start in range(0, len(samples), batch_size):
        batch = samples[start : start + batch_size]
        # This form of the sigmoid cannot overflow.
        errors = [(1 + math.tanh(logit(features) / 2)) / 2 - is_ill for features, is_ill in batch]
        for (features, _), error in zip(batch, errors):
            step = learning_rate * error / len(batch)
            model["weight"] = [weight - step * value for weight, value in zip(model["weight"], features)]
            model["bias"][0] -= step


def evaluate() -> dict[str, float]:
    ill = [logit(features) for features, is_ill in test if is_ill]
    healthy = [logit(features) for features, is_ill in test if not is_ill]
    margins = ill + [-score for score in healthy]
    metrics = {
        "samples": len(test),
        "loss": sum(max(-margin, 0) + math.log1p(math.exp(-abs(margin))) for margin in margins) / len(test),
        "accuracy": (sum(score > 0 for score in ill) + sum(score <= 0 for score in healthy)) / len(test),
    }
    if ill and healthy:
        metrics["auc"] = sum((a > b) + (a == b) / 2 for a in ill for b in healthy) / (len(ill) * len(healthy))
    return metrics


learning_rate = medoid.config.get("lr", 0.1)
batch_size = medoid.config.get("batch", 16)

patients = read(medoid.dataset or Path(sys.argv[1]))
train, test = split(patients, medoid.config.get("fold", 0))
if medoid.evaluates_only:
    # A hospital that is left out trains on nobody, so all its patients can test the model.
    test = patients
common = medoid.common_statistics([features for features, _ in train], COLUMNS)
train, test = standardise(train, common), standardise(test, common)

# To leave a site out, all sites must build the same first model without looking at their data.
model = {"weight": [0.0] * len(COLUMNS), "bias": [0.0]}
with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        # Each seed, site and round has its own order of the patients, also after a restart.
        order = random.Random(f"{medoid.seed} {swarm.member} {swarm.round}")
        train_epoch(order.sample(train, len(train)))
        swarm.send(samples=len(train))
