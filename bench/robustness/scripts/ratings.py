"""The matrix factorisation of bench/fedavg/five/movielens.py. It has no classes, so both objectives are its loss."""

from __future__ import annotations

import movielens
import numpy
from five_sites import add_rows
from numpy_sites import NumpySites


class Task(NumpySites):
    site_class = movielens.Task

    def differentiate(
        self, site: movielens.Task, rows: numpy.ndarray, objective: str, into: dict[str, numpy.ndarray]
    ) -> float:
        error = (site.predict(rows) - site.rating[rows]).astype("float32")
        user, film = site.user[rows], site.film[rows]
        users, films = site.model["users"][user], site.model["films"][film]
        for name, ids, other in (("users", user, films), ("films", film, users)):
            add_rows(into[name], ids, error[:, None] * other)
            numpy.add.at(into[f"{name}_bias"], ids, error)
        return float((error**2).sum() / 2)
