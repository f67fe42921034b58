"""Matrix factorisation of MovieLens-100k (Harper and Konstan, 2015). The score is the share of variance explained.

The data folder has `u.data` and `u.user`. The first digit of a user's postcode chooses the site, so one site alone
uses each row of `users`. A fifth of the ratings is held out.
"""

from __future__ import annotations

from pathlib import Path

import numpy
from five_sites import SITES, Site, add_rows, batches

FACTORS, RATE, DECAY, MEAN = 16, 0.05, 0.05, 3.5


class Task(Site):
    tables = ("users", "users_bias", "films", "films_bias")

    def __init__(self, data: Path, seed: int, index: int) -> None:
        self.user, self.film, self.rating, _ = numpy.loadtxt(data / "u.data", dtype=int).T
        codes = [line.split("|")[4][0] for line in (data / "u.user").read_text().splitlines()]
        site = numpy.array([int(code) // 2 if code.isdigit() else 0 for code in codes])[self.user - 1]
        random = numpy.random.default_rng(seed)
        is_test = random.random(len(site)) < 0.2
        self.rows = numpy.flatnonzero((site == index) & ~is_test)
        self.tests = [numpy.flatnonzero((site == each) & is_test) for each in range(SITES)]
        self.size, self.random, self.model = len(self.rows), numpy.random.default_rng([seed, index + 1]), {}
        for name, ids in (("users", self.user), ("films", self.film)):
            self.model[name] = random.normal(0, 0.1, (ids.max() + 1, FACTORS)).astype("float32")
            self.model[f"{name}_bias"] = numpy.zeros(ids.max() + 1, "float32")

    def predict(self, rows: numpy.ndarray) -> numpy.ndarray:
        model, user, film = self.model, self.user[rows], self.film[rows]
        products = (model["users"][user] * model["films"][film]).sum(1)
        return MEAN + model["users_bias"][user] + model["films_bias"][film] + products

    def train(self) -> None:
        for rows in batches(self.rows, 128, self.random):
            error = (self.predict(rows) - self.rating[rows]).astype("float32").clip(-4, 4)
            user, film = self.user[rows], self.film[rows]
            users, films = self.model["users"][user], self.model["films"][film]
            for name, ids, own, other in (("users", user, users, films), ("films", film, films, users)):
                add_rows(self.model[name], ids, -RATE * (error[:, None] * other + DECAY * own))
                numpy.add.at(self.model[f"{name}_bias"], ids, -RATE * error)

    def scores(self) -> list[float]:
        pairs = [(self.predict(rows).clip(1, 5), self.rating[rows]) for rows in self.tests]
        return [float(1 - ((found - rating) ** 2).mean() / rating.var()) for found, rating in pairs]
