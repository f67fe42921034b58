"""Notices a constant that the swarm's first model replaces, such as the mean of this member's targets in a buffer.

Every member receives the founder's values anyway. So the comparison is local, and nothing more leaves a site.
"""

from __future__ import annotations

import array
import math
import re
from typing import Collection, Mapping

from ._environment import some_of, warn
from ._exchange import patterns_for

#: Of a larger tensor, this many evenly spaced values are compared.
_MAX_VALUES = 4096
#: Machines differ in the last bits of a computed table.
_TOLERANCE = 1e-4
#: The model changes twice in a round: by training, and by aggregation. A script may update a tensor every other round.
_CHANGES_TO_JUDGE = 4
#: A layer in eval mode may get a pretrained founder's statistics in place of these initial ones.
_UNFITTED = {"running_mean": 0.0, "moving_mean": 0.0, "running_var": 1.0, "moving_variance": 1.0}
_STATISTIC = re.compile(r"\b(running_|moving_)?(mean|var|variance)$")


class ReplacedConstants:
    def __init__(self, memory: memoryview, places: Mapping[str, slice], exchanged: set[str]) -> None:
        """`memory` must hold the script's own first model. `places` has the tensors that may be constants."""
        self._memory, self._places, self._exchanged = memory, places, exchanged
        self._own = {name: _sample(memory[place]) for name, place in places.items()}
        #: The swarm's values of the tensors that differ from this member's, and have not changed since.
        self._suspects: dict[str, bytes] | None = None
        self._model = b""
        self._changes = 0

    def observe(self) -> None:
        """Call it whenever the shared memory holds a new model: the swarm's, or the trained one."""
        if self._suspects is None:
            received = {name: _sample(self._memory[place]) for name, place in self._places.items()}
            self._suspects = {name: one for name, one in received.items() if _is_replaced(name, self._own[name], one)}
            self._own = {}
        self._suspects = {
            name: one for name, one in self._suspects.items() if one == _sample(self._memory[self._places[name]])
        }
        if not self._suspects:
            return
        model = _sample(self._memory)
        self._changes += bool(self._model) and model != self._model
        self._model = model
        if self._changes >= _CHANGES_TO_JUDGE:
            self.report()

    def exempt(self, names: Collection[str]) -> None:
        """Call it with the weights when a run is continued. They may have converged, and then look like constants."""
        if self._suspects:
            self._suspects = {name: one for name, one in self._suspects.items() if name not in names}

    def conclude(self) -> None:
        """Call it before a measuring round. To a script that restarts in it, all weights would look like constants."""
        self.report()
        self._suspects = {}

    def report(self) -> None:
        """Warns once. A model that has never changed says nothing about its constants."""
        if not self._suspects or self._changes == 0:
            return
        names, self._suspects = list(self._suspects), {}
        patterns = patterns_for(names, self._exchanged.difference(names))
        warn(
            f"The swarm's model has replaced this member's values of {some_of(names)}, which training does not "
            "change. If they come from this member's data, as a scaler does, its predictions are now wrong. Start a "
            f"new swarm, and compute them from medoid.common_statistics, or keep them with local={patterns}. "
            f"If all members should use the founder's values, pass exchange={patterns}."
        )


def without_statistics(places: Mapping[str, slice]) -> dict[str, slice]:
    """To a script that restarts after the freeze of BatchNorm, the swarm's statistics look like replaced constants."""
    return {name: place for name, place in places.items() if not _STATISTIC.search(name)}


def _sample(memory: memoryview) -> bytes:
    values = memory.cast("f")
    return values[:: math.ceil(len(values) / _MAX_VALUES)].tobytes()


def _is_replaced(name: str, own: bytes, received: bytes) -> bool:
    if own == received:
        return False
    mine, theirs = array.array("f", own), array.array("f", received)
    if set(mine) == {_UNFITTED.get(name.rpartition(".")[2])}:
        return False
    # A value near 0 may carry the rounding error of larger ones.
    floor = _TOLERANCE * max(map(abs, mine)) / 100
    return any(not math.isclose(a, b, rel_tol=_TOLERANCE, abs_tol=floor) for a, b in zip(mine, theirs))
