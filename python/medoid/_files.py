"""Notices a script without PyTorch that loads its own checkpoint in a round.

Such a script has no optimiser to watch. But once it reads a file that it has written, its next lines show whether the
model is back at its last result.
"""

from __future__ import annotations

import contextlib
import math
import os
import sys
from types import FrameType
from typing import TYPE_CHECKING, Collection

from ._ending import REPLACED
from ._environment import warn
from ._model import Model
from ._origin import is_library

if TYPE_CHECKING:
    from _typeshed import TraceFunction

#: How many lines of the script are watched in a round.
_LINES = 100
#: A script may write new files without end.
_MAX_FILES = 10_000


class FileWatch:
    def __init__(self, model: Model, names: Collection[str]) -> None:
        self._model = model
        shapes = {name: tensor.shape for name, tensor in model.tensors().items() if name in names}
        self._names = sorted(shapes, key=lambda name: math.prod(shapes[name]))
        self._written: set[str] = set()
        #: The checksums of the last result. In a round, only those that differ from the swarm's.
        self._own: dict[str, tuple[str, int]] = {}
        self._round = self._lines_left = 0
        self._has_warned = False

    def begin(self, round: int) -> None:
        if self._round == 0:
            _subscribe(self)
        tensors = self._model.tensors()
        own = self._own if self._written and not self._has_warned else {}
        self._own = {name: one for name, one in own.items() if tensors[name].checksum() != one}
        self._round, self._lines_left = round, _LINES if self._own else 0

    def finish(self) -> None:
        self._stop()
        tensors = self._model.tensors() if self._written else {}
        self._own = {name: tensors[name].checksum() for name in self._names if name in tensors}

    def on_file_event(self, event: str, arguments: tuple[object, ...]) -> None:
        path, flags = (arguments[0], arguments[2]) if event == "open" else (arguments[1], os.O_WRONLY)
        if isinstance(flags, int) and flags & (os.O_WRONLY | os.O_RDWR):
            if len(self._written) < _MAX_FILES:
                self._written.add(str(path))
        # A debugger keeps its place.
        elif self._lines_left > 0 and str(path) in self._written and sys.gettrace() is None:
            sys.settrace(_skip_call)
            frame: FrameType | None = sys._getframe()
            while frame is not None:
                if not is_library(frame.f_code.co_filename):
                    frame.f_trace = self._on_line
                frame = frame.f_back

    def _on_line(self, frame: FrameType, event: str, argument: object) -> TraceFunction | None:
        self._lines_left -= 1
        # The script may be in the middle of changing its model.
        with contextlib.suppress(Exception):
            tensors = self._model.tensors()
            if self._lines_left >= 0 and all(tensors[name].checksum() == one for name, one in self._own.items()):
                self._has_warned = True
                warn(
                    f"{REPLACED} in round {self._round}, by its own last result from a file. So it trains alone. "
                    "Load checkpoints only before medoid.join, and use no callback that restores weights, such as "
                    "EarlyStopping."
                )
        if self._has_warned or self._lines_left <= 0:
            self._stop()
        return self._on_line

    def _stop(self) -> None:
        self._lines_left = 0
        if sys.gettrace() is _skip_call:
            sys.settrace(None)


_watches: list[FileWatch] = []


def _subscribe(watch: FileWatch) -> None:
    """All watches share one audit hook. Python cannot remove a hook, and calls each one even for `id()`."""
    if not _watches:
        sys.addaudithook(_on_event)
    _watches.append(watch)


def _on_event(event: str, arguments: tuple[object, ...]) -> None:
    if event in ("open", "os.rename"):
        for watch in _watches:
            watch.on_file_event(event, arguments)


def _skip_call(frame: FrameType, event: str, argument: object) -> None:
    """Python reports lines only while it has such a function."""
