"""Runs loops that end by an error or by a `break`, and prints those whose vote is wrong. It needs only Python."""

from __future__ import annotations

import atexit
import contextlib
import itertools
import textwrap
from types import SimpleNamespace
from typing import cast

from medoid import _origin
from medoid._connection import Connection
from medoid._farewell import Farewell

SWARM = """
class Swarm:
    round = 0
    def receive(self):
        self.round += 1
        farewell.enter_loop()
        return True
    def send(self):
        farewell.end_round()
swarm = Swarm()
"""
HELPERS = """
def at(place):
    if event == "error " + place and swarm.round == last:
        raise OSError
    return event == "break " + place and swarm.round == last
def receive():
    return swarm.receive()
def rounds():
    while swarm.receive():
        yield
def train():
    for _ in range(2):
        at("before")
    swarm.send()
def one_round():
    if not swarm.receive() or at("before"):
        return False
    swarm.send()
    return not at("after")
"""
HEADS = ["while swarm.receive():", "while True:\n go = swarm.receive()\n if not go: break"]
INDIRECT = ["while receive():", "for _ in rounds():", "for _ in range(9):\n swarm.receive()"]
PLAIN = "\n at('before')\n swarm.send()\n at('after')"
EARLY = "\n if at('before'): break\n swarm.send()\n at('after')"
LATE = "\n at('before')\n swarm.send()\n if at('after'): break"
RETRIES = "\n try: 1 / 0\n except ZeroDivisionError: pass"
LOOPS = [
    *[(head + body, "error after") for head in HEADS for body in (PLAIN, EARLY)],
    *[(head + body, "error before") for head in HEADS + INDIRECT for body in (PLAIN, LATE, "\n at('')" * 99 + LATE)],
    *[(head + more + EARLY, "break before") for head in HEADS + INDIRECT for more in ("", RETRIES)],
    *[(head + more + LATE, "break after") for head in HEADS + INDIRECT for more in ("", RETRIES)],
    *[("while one_round(): pass", f"{how} {when}") for how in ("error", "break") for when in ("before", "after")],
    ("while swarm.receive():\n train()", "error before"),
    ("while swarm.receive():\n train()\n if at('after'): break", "break after"),
    ("while swarm.receive():\n try: train()\n except OSError: break", "error before"),
    ("while not at('after') and swarm.receive():\n swarm.send()", "break after"),
]
GUARDS = ["if swarm:\n{}", "try:\n{}\nexcept OSError as e: str(e)", "with suppress(OSError):\n{}"]
GUARDS += ["try:\n{}\nexcept Exception: pass\nfinally: str()"]
TAILS = ["", "\nstr()", "\ntry: 1 / 0\nexcept ZeroDivisionError: pass"]

library = compile(SWARM, _origin.__file__, "exec")
helpers = compile(HELPERS, "train.py", "exec")
cases = list(itertools.product(LOOPS, GUARDS, TAILS, ("if swarm:\n{}", "def main():\n{}\nmain()"), (1, 3)))
for (loop, event), guard, tail, outer, last in cases:
    script = outer.format(textwrap.indent(guard.format(textwrap.indent(loop, " ")) + tail, " "))
    said: list[object] = []
    farewell = Farewell(cast(Connection, SimpleNamespace(answer=said.append)))
    atexit.unregister(farewell._at_exit)
    names = {"farewell": farewell, "event": event, "last": last, "suppress": contextlib.suppress}
    with contextlib.suppress(OSError):
        for code in library, helpers, compile(script, "train.py", "exec"):
            exec(code, names)
    farewell._at_exit()
    if bool(said) != event.startswith("break"):
        print(f"{event} in round {last}: {script[:300]!r}")
print(len(cases), "loops")
