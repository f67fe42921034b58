"""Tells why a script exits. Its exit code is the same after a `break` and after `sys.exit()`, or behind a wrapper."""

from __future__ import annotations

import atexit
import contextlib
import dis
import functools
import inspect
import os
import sys
import traceback
from types import CodeType, FrameType
from typing import Callable

from . import _environment
from ._connection import Connection, Report
from ._origin import is_library
from ._returns import JUMPS, Call, has_returned, may_be_break

_MAX_ERROR_LENGTH = 1000


class Farewell:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._process = os.getpid()
        self._earlier_error = getattr(sys, "last_value", None)
        self._loop: FrameType | None = None
        #: The stack of the last `receive` or `send`, out to the loop.
        self._calls: list[Call] = []
        self._is_in_round = False
        self._sends: set[tuple[CodeType, int]] = set()
        atexit.register(self._at_exit)

    def precede_exit_handlers(self) -> None:
        """Python calls the last registered handler first."""
        atexit.unregister(self._at_exit)
        atexit.register(self._at_exit)

    def enter_loop(self) -> None:
        """Remembers the innermost function of the script that has a loop, or else the outermost one."""
        self._calls = _stack_to(lambda frame: _may_have_rounds(frame.f_code))
        self._loop, self._is_in_round = self._calls[-1][0], True

    def end_round(self) -> None:
        if self._loop is not None:
            calls = _stack_to(lambda frame: frame is self._loop)
            self._calls, self._is_in_round = calls if calls[-1][0] is self._loop else [], False
            self._sends.update((frame.f_code, offset) for frame, offset in calls)

    def end_loop(self) -> None:
        self._loop, self._calls = None, []

    def fail(self, error: BaseException) -> None:
        """Tells medoid that the script has failed, whatever its exit code will be. Ends a disposable script."""
        if _environment.is_disposable:
            with contextlib.suppress(OSError):
                traceback.print_exception(type(error), error, error.__traceback__)
        self._say(_failure(error))

    def _at_exit(self) -> None:
        loop, calls = self._loop, self._calls
        self.end_loop()
        # Python keeps an uncaught exception here.
        error = getattr(sys, "last_value", None)
        if error is not self._earlier_error:
            self._say(_failure(error))
        elif loop is not None and has_returned(loop) and may_be_break(calls, self._is_in_round, self._sends):
            self._say({"kind": "exit", "left": True})
        else:
            self._say(None)

    def _say(self, message: Report | None) -> None:
        if os.getpid() != self._process:
            return
        if message is not None:
            with contextlib.suppress(OSError):
                self._connection.answer(message)
        if _environment.is_disposable:
            # A `finally` block or an exit handler could save this model over the swarm's.
            os._exit(0 if message is not None and "left" in message else 1)


def _failure(error: object) -> Report:
    return {"kind": "exit", "error": f"{type(error).__name__}: {error}"[:_MAX_ERROR_LENGTH]}


def _stack_to(is_last: Callable[[FrameType], bool]) -> list[Call]:
    """Begins above the method of `Farewell`, whose frame would keep the stack alive in a cycle."""
    frame = sys._getframe(2)
    calls = [(frame, frame.f_lasti)]
    while frame.f_back is not None and not is_last(frame):
        frame = frame.f_back
        calls.append((frame, frame.f_lasti))
    return calls


@functools.lru_cache(maxsize=256)
def _may_have_rounds(code: CodeType) -> bool:
    if is_library(code.co_filename) or code.co_flags & inspect.CO_GENERATOR:
        return False
    return any(one.opcode in JUMPS and one.argval <= one.offset for one in dis.get_instructions(code))
