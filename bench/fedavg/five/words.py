"""A linear layer on summed word embeddings, for the intents of Banking77 (Casanueva et al., 2020). It scores accuracy.

The data folder has `train.csv` and `test.csv`. The sites are made up: each intent's texts are dealt to them by a draw
from Dirichlet(0.5), the same for training and test.
"""

from __future__ import annotations

import csv
import re
from pathlib import Path

import numpy
from five_sites import SITES, Site, add_rows, batches

INTENTS, WIDTH, TOKENS, RATE = 77, 16, 24, 0.1


class Task(Site):
    tables = ("words",)
    #: The plain loss. bench/robustness can set the values of `medoid.balanced_loss` instead.
    class_weights, offsets = numpy.ones(INTENTS, "float32"), numpy.zeros(INTENTS, "float32")

    def __init__(self, data: Path, seed: int, index: int) -> None:
        files = [(data / name).read_text("utf-8").splitlines(True) for name in ("train.csv", "test.csv")]
        train, test = (list(csv.DictReader(lines)) for lines in files)
        texts = [re.findall(r"\w+", row["text"].lower())[:TOKENS] for row in train + test]
        # Row 0 stands for padding and unknown words, and is never used.
        ids = {word: at for at, word in enumerate(sorted({word for text in texts[: len(train)] for word in text}), 1)}
        self.x = numpy.array([[ids.get(word, 0) for word in text] + [0] * (TOKENS - len(text)) for text in texts])
        self.y = numpy.unique([row["category"] for row in train + test], return_inverse=True)[1]
        self.weights = ((self.x > 0) / numpy.sqrt((self.x > 0).sum(1, keepdims=True).clip(1))).astype("float32")
        random = numpy.random.default_rng(seed)
        site = (random.dirichlet([0.5] * SITES, INTENTS).cumsum(1)[self.y] < random.random((len(texts), 1))).sum(1)
        self.rows = numpy.flatnonzero(site[: len(train)] == index)
        self.tests = [len(train) + numpy.flatnonzero(site[len(train) :] == each) for each in range(SITES)]
        self.size, self.random = len(self.rows), numpy.random.default_rng([seed, index + 1])
        shapes = {"words": (len(ids) + 1, WIDTH), "head": (WIDTH, INTENTS)}
        self.model = {name: random.normal(0, 0.1, shape).astype("float32") for name, shape in shapes.items()}

    def hidden(self, rows: numpy.ndarray) -> numpy.ndarray:
        return numpy.einsum("bt,btw->bw", self.weights[rows], self.model["words"][self.x[rows]])

    def train(self) -> None:
        words, head = self.model.values()
        for rows in batches(self.rows, 32, self.random):
            hidden = self.hidden(rows)
            logits = hidden @ head + self.offsets
            error = numpy.exp(logits - logits.max(1, keepdims=True))
            error /= error.sum(1, keepdims=True)
            error[range(len(rows)), self.y[rows]] -= 1
            error *= self.class_weights[self.y[rows], None]
            text, token = self.x[rows].nonzero()
            gradient = self.weights[rows[text], token, None] * (error @ head.T)[text]
            add_rows(words, self.x[rows[text], token], -RATE * gradient)
            head -= RATE * hidden.T @ error

    def scores(self) -> list[float]:
        head = self.model["head"]
        return [float(((self.hidden(rows) @ head).argmax(1) == self.y[rows]).mean()) for rows in self.tests]
