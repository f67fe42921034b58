"""The perceptron of consortium.py, at sites whose sizes differ by a factor of up to 100. Each trains whole epochs."""

from __future__ import annotations

import consortium
import numpy
from sites import Run

#: The last sites attack, so the largest and the smallest one are honest.
SIZES = (4000, 40, 120, 400, 1000, 200, 600)


class Task(consortium.Task):
    def __init__(self, run: Run) -> None:
        super().__init__(run)
        random = numpy.random.default_rng(run.seed)
        labels = self.y[: self.test_rows[0]]
        is_free = numpy.ones(len(labels), bool)
        shares = []
        for size in SIZES[: run.sites]:
            chances = random.dirichlet([consortium.ALPHA] * (labels.max() + 1))[labels] * is_free
            shares.append(random.choice(len(labels), size, replace=False, p=chances / chances.sum()))
            is_free[shares[-1]] = False
        self.shares = [numpy.concatenate(shares)] if run.pooled else shares
