"""Moves the learning-rate schedules of a restarted script to the swarm's round."""

from __future__ import annotations

import contextlib
import gc
import inspect
import json
import os
import warnings
import zlib
from pathlib import Path
from typing import Callable, NamedTuple, Sequence
from weakref import WeakKeyDictionary, WeakSet, ref

from torch.optim import Optimizer, lr_scheduler

from . import _environment
from ._ranks import rank_and_count

#: Catching up takes a call for each step.
_MAX_STEPS = 10**8


class Mark(NamedTuple):
    """Where a schedule was at the start of a round, and how far it had moved in the round before."""

    round: int
    position: int
    pace: int = 0
    #: The `_start_of` the schedule in round 1, and the number of steps that the run had then.
    start: int = 0
    steps: int = 0


class Schedules:
    """Only the script knows how often it steps a schedule in a round. So that pace is measured, and kept in a file."""

    def __init__(self, named: Sequence[lr_scheduler.LRScheduler] | None = None) -> None:
        #: None if the script has not said which schedules to move.
        self.named = named
        self.may_search = _environment.may_inspect()
        # The ranks of other machines could not read the file, and all ranks must have one rate.
        self._has_file = "MEDOID_STATE" in os.environ and rank_and_count()[1] == 1
        self._path = _environment.state_directory / "medoid-schedules.json"
        self._stored = _read(self._path) if self._has_file else {}
        self._found: WeakKeyDictionary[Optimizer, list[ref[lr_scheduler.LRScheduler]]] = WeakKeyDictionary()
        self._marks: WeakKeyDictionary[lr_scheduler.LRScheduler, Mark] = WeakKeyDictionary()
        #: The schedules of a restarted script that have not been moved yet.
        self._unplaced: WeakSet[lr_scheduler.LRScheduler] = WeakSet()
        self._first_round = 0
        self._steps = int(os.environ.get("MEDOID_STEPS") or 0) % _MAX_STEPS

    def place(self, optimizer: Optimizer, round: int) -> None:
        """Call it before the optimiser's first step in `round`."""
        self._first_round = self._first_round or round
        size = sum(value.numel() for group in optimizer.param_groups for value in group["params"])
        for schedule in self._of(optimizer):
            self._place(schedule, f"{type(schedule).__name__} of {size} parameters", round)

    def _of(self, optimizer: Optimizer) -> list[lr_scheduler.LRScheduler]:
        if self.named is not None:
            return _movable(self.named, optimizer)
        if optimizer not in self._found:
            has_schedule = any("initial_lr" in group for group in optimizer.param_groups)
            found = _movable(_live_schedules(), optimizer) if has_schedule and self.may_search else []
            self._found[optimizer] = [ref(schedule) for schedule in found]
            if has_schedule and not self.may_search and self._first_round > 1:
                self.named = []
                _environment.warn(
                    f"The script starts in round {self._first_round}, and medoid does not know its learning-rate "
                    "schedule. Pass schedules=[schedule] to medoid.join, or schedules=[] if it needs no moving."
                )
        return list(filter(None, (one() for one in self._found[optimizer])))

    def _place(self, schedule: lr_scheduler.LRScheduler, key: str, round: int) -> None:
        last, position = self._marks.get(schedule), _position_of(schedule)
        if last is not None and last.round == round:
            return
        pace = position - last.position if last is not None and last.round == round - 1 else 0
        # Without a stored mark, the pace is known one round later.
        known = self._stored.get(key) or Mark(1, 0, pace)
        start, steps = (last or known).start, (last or known).steps
        if last is None and round == 1:
            start, steps = _start_of(schedule), self._steps
        elif last is None and round == self._first_round:
            # A new schedule that begins otherwise than it did in round 1 has been placed by the script.
            is_placed = position == 0 and steps == self._steps and start not in (0, _start_of(schedule))
            if not is_placed:
                self._unplaced.add(schedule)
        if schedule in self._unplaced and known.pace > 0:
            self._unplaced.discard(schedule)
            missing = known.position + known.pace * (round - known.round) - position
            if missing > 0:
                repeat(schedule.step, missing)
                _environment.say(f"After the restart, the script's {type(schedule).__name__} moves to round {round}.")
        mark = self._marks[schedule] = Mark(round, _position_of(schedule), pace, start, steps)
        if pace > 0 and self._has_file:
            self._stored[key] = mark
            with contextlib.suppress(OSError):
                self._path.write_text(json.dumps(self._stored))


def _read(path: Path) -> dict[str, Mark]:
    """A damaged file counts as none."""
    try:
        marks = {key: Mark(*values) for key, values in json.loads(path.read_text()).items()}
    except (OSError, ValueError, TypeError, AttributeError):
        return {}
    return {key: mark for key, mark in marks.items() if all(type(x) is int and 0 <= x < _MAX_STEPS for x in mark)}


def repeat(step: Callable[[], object], times: int) -> None:
    with warnings.catch_warnings():
        # PyTorch warns of a step of the schedule before the first one of the optimiser.
        warnings.simplefilter("ignore")
        for _ in range(times):
            step()


def _start_of(schedule: lr_scheduler.LRScheduler) -> int:
    """A checksum of the rates of a new schedule, relative to its base rates. 0 if it has taken steps."""
    factors = [float(group["lr"] / (group.get("initial_lr") or 1)) for group in schedule.optimizer.param_groups]
    return 0 if _position_of(schedule) else zlib.crc32(" ".join(f"{x:.6g}" for x in factors).encode()) % _MAX_STEPS


def _live_schedules() -> list[lr_scheduler.LRScheduler]:
    """An optimiser does not know its schedules."""
    return [one for one in gc.get_objects() if issubclass(type(one), lr_scheduler.LRScheduler)]


def _movable(every: Sequence[lr_scheduler.LRScheduler], optimizer: Optimizer) -> list[lr_scheduler.LRScheduler]:
    """The optimiser's schedules, without those that follow a metric or are part of another."""
    found = [one for one in every if getattr(one, "optimizer", None) is optimizer]
    parts = [part for one in found for part in getattr(one, "_schedulers", ())]
    return [one for one in found if one not in parts and _takes_no_argument(one.step)]


def _takes_no_argument(step: Callable[..., object]) -> bool:
    return all(one.default is not one.empty for one in inspect.signature(step).parameters.values())


def _position_of(schedule: lr_scheduler.LRScheduler) -> int:
    # A ChainedScheduler does not count.
    if not hasattr(schedule, "last_epoch"):
        return _position_of(vars(schedule)["_schedulers"][0])
    return int(schedule.last_epoch)
