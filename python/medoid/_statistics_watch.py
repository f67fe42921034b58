"""Notices if a program scales by other statistics than those of a model that it has loaded."""

from __future__ import annotations

import os
from typing import Sequence

from ._environment import warn

#: In standard deviations. A smaller difference changes no prediction noticeably.
_TOLERANCE = 1e-3
#: Relative. Members combine their statistics as float32.
_ROUNDING = 1e-6

#: The mean and the deviation of each column in each result of `common_statistics`.
_returned: list[list[tuple[float, float]]] = []
#: The same for each model file that has not had a warning, by its path.
_loaded: dict[str, list[tuple[float, float]]] = {}


def note_returned_statistics(mean: Sequence[float], std: Sequence[float]) -> None:
    _returned.append(list(zip(mean, std)))
    _check_statistics()


def note_loaded_statistics(path: str, mean: Sequence[float], std: Sequence[float]) -> None:
    _loaded[path] = list(zip(mean, std))
    _check_statistics()


def _check_statistics() -> None:
    """A swarm may go on training a model under new statistics. Without one, the program would predict wrongly."""
    for path, trained in list(_loaded.items()):
        if all(_are_equal(one, trained) for one in _returned):
            continue
        del _loaded[path]
        problem = (
            f"{path} was trained with other statistics than common_statistics has returned, "
            "so its inputs may be scaled wrongly."
        )
        if "MEDOID_SOCKET" not in os.environ:
            raise ValueError(
                f"{problem} Outside a swarm, it describes only the given rows. "
                "Call medoid.load_statistics with the model's path instead."
            )
        warn(f"{problem} To keep a model's statistics in a new swarm, name the file under weights in the swarm file.")


def _are_equal(given: list[tuple[float, float]], trained: list[tuple[float, float]]) -> bool:
    return len(given) == len(trained) and all(
        abs(value - wanted) <= _TOLERANCE * trained_column[1] + _ROUNDING * abs(wanted)
        for column, trained_column in zip(given, trained)
        for value, wanted in zip(column, trained_column)
    )
