"""Tells from a function's bytecode whether it can have returned without catching an error of its loop."""

from __future__ import annotations

import dis
import inspect
from collections import defaultdict
from types import CodeType, FrameType
from typing import Collection, Iterable, Sequence, Tuple

from ._origin import is_library

JUMPS = frozenset((*dis.hasjabs, *dis.hasjrel))
_NO_NEXT = ("RETURN_V", "RETURN_C", "RAISE", "RERAISE", "JUMP_FORWARD", "JUMP_BACKWARD", "JUMP_ABSOLUTE")
_KEEP_TRUTH = ("TO_BOOL", "COPY", "DUP_TOP", "EXTENDED_ARG")

#: A frame, and the offset at which it waited for `receive` or `send`.
Call = Tuple[FrameType, int]


def has_returned(frame: FrameType) -> bool:
    # A frame that has ended still knows its last instruction.
    return dis.opname[frame.f_code.co_code[frame.f_lasti]].startswith("RETURN")


def may_be_break(calls: Sequence[Call], is_in_round: bool, sends: Collection[tuple[CodeType, int]]) -> bool:
    """False if only an exception explains how the frames have ended.

    calls: the stack of the last `receive` or `send`, from the inside out to the loop.
    sends: the places from which the script has sent.
    """
    # Whether the call has returned True, or has yielded.
    is_true = is_in_round
    for frame, offset in calls:
        code = frame.f_code
        if code.co_flags & inspect.CO_GENERATOR:
            is_true = not has_returned(frame)
        elif not has_returned(frame):
            return False
        elif not is_library(code.co_filename):
            flow = _Flow(code)
            call = flow.index(offset)
            # The script has not come to another call of medoid.
            unreached = flow.uses("receive") | ({call} if is_true else set())
            if is_in_round:
                unreached |= {flow.index(at) for one, at in sends if one is code} if sends else flow.uses("send")
            if flow.needs_error(call, is_true, flow.index(frame.f_lasti), unreached):
                return False
            is_true = is_true and flow.steps[call + 1].opname == "RETURN_VALUE"
    return True


class _Flow:
    """The control flow of a function. Instructions go by their index."""

    def __init__(self, code: CodeType) -> None:
        bytecode = dis.Bytecode(code)
        self.steps = list(bytecode)
        indexes = {step.offset: i for i, step in enumerate(self.steps)}
        # Python 3.11 has replaced the instructions that set up a handler by a table.
        blocks = [(one.start, one.end, one.target) for one in getattr(bytecode, "exception_entries", ())]
        self._next: list[list[int]] = []
        for i, step in enumerate(self.steps):
            self._next.append([] if step.opname.startswith(_NO_NEXT) or step is self.steps[-1] else [i + 1])
            if step.opcode in JUMPS and step.opname.startswith("SETUP"):
                blocks.append((step.offset, step.argval, step.argval))
            elif step.opcode in JUMPS:
                self._next[i].append(indexes[step.argval])
        #: The instructions whose exceptions go to each handler.
        self._guarded: dict[int, set[int]] = defaultdict(set)
        for start, end, handler in blocks:
            self._guarded[indexes[handler]].update(indexes[at] for at in range(start, end) if at in indexes)

    def index(self, offset: int) -> int:
        """A frame's offset may point to an instruction's prefix, or into its cache."""
        i = sum(step.offset <= offset for step in self.steps) - 1
        while self.steps[i].opname == "EXTENDED_ARG":
            i += 1
        return i

    def uses(self, method: str) -> set[int]:
        loads = ("LOAD_METHOD", "LOAD_ATTR")
        return {i for i, step in enumerate(self.steps) if step.opname in loads and step.argval == method}

    def needs_error(self, call: int, is_true: bool, end: int, unreached: set[int]) -> bool:
        """Whether every way from `call` to `end` that avoids `unreached` catches an exception of the loop."""
        previous: list[list[int]] = [[] for _ in self.steps]
        for i, following in enumerate(self._next):
            for one in following:
                previous[one].append(i)
        loop = _reach(previous, {call, *unreached}) & _reach(self._next, [call])
        ways = [list(following) for following in self._next]
        later = [handler for handler, guarded in self._guarded.items() if guarded.isdisjoint(loop)]
        for handler in later:
            for i in self._guarded[handler]:
                ways[i].append(handler)
        first = self._after_true(call) if is_true else self._next[call]
        return len(later) < len(self._guarded) and end not in _reach(ways, first, unreached)

    def _after_true(self, call: int) -> list[int]:
        """Follows the test of a true result, also through a variable."""
        name = None
        for i, step in enumerate(self.steps[call + 1 :], call + 1):
            if step.opname.startswith("POP_JUMP") and step.opname.endswith(("TRUE", "FALSE")):
                return [self._next[i][step.opname.endswith("TRUE")]]
            if step.opname.startswith("STORE") and self.steps[call].opname != "FOR_ITER":
                name = step.argval
            elif step.opname not in _KEEP_TRUTH and (name is None or step.argval != name):
                break
        return [call + 1]


def _reach(ways: Sequence[Sequence[int]], first: Iterable[int], closed: Collection[int] = ()) -> set[int]:
    reached, pending = set(), list(first)
    while pending:
        i = pending.pop()
        if i not in reached and i not in closed:
            reached.add(i)
            pending.extend(ways[i])
    return reached
