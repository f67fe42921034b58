"""The facts that medoid gives a script in its environment, and the lines that the script prints for the person."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Sequence

from ._machines import share_environment
from ._phase import is_outside_swarm

share_environment()

#: The member's number. The founder is 1, and a later member gets a new number, which can exceed `members`.
member: int = int(os.environ.get("MEDOID_MEMBER") or 1)
#: The number of members. Without medoid, it is 1.
members: int = int(os.environ.get("MEDOID_MEMBERS") or 1)
# The number of the member that holds each partition. It is set only once the members may have changed.
_holders: list[str] = os.environ.get("MEDOID_SHARES", "").split()
_partition_index: int = _holders.index(str(member)) if str(member) in _holders else member - 1
#: The member's part of a divided data set, from 1 to `members`. A successor takes over the replaced member's part.
partition: int = _partition_index % members + 1
#: The member's name, or else its peer id.
name: str = os.environ.get("MEDOID_NAME") or f"member-{member}"
#: The member's state directory. Without medoid, it is the working directory.
state_directory: Path = Path(os.environ.get("MEDOID_STATE") or ".")
#: The path of `--dataset`, if it was given. medoid does not read it.
dataset: Path | None = Path(os.environ["MEDOID_DATASET"]) if os.environ.get("MEDOID_DATASET") else None
#: Whether the swarm lists this member under `membership.evaluators`. All its samples can then be test samples.
evaluates_only: bool = os.environ.get("MEDOID_EVALUATES_ONLY") == "1"
#: `swarm` during the run; `doctor`, `check` or `probe` before it; `alone` or `own` after it. Without medoid, `alone`.
phase: str = os.environ.get("MEDOID_PHASE") or ("swarm" if "MEDOID_SOCKET" in os.environ else "alone")
#: Whether medoid has started the script outside the swarm's run. It must then save no results.
is_disposable: bool = is_outside_swarm() and "MEDOID_SOCKET" in os.environ


def may_inspect() -> bool:
    """The switch of all watchers that read the script's source, bytecode, lines, file accesses or heap."""
    return os.environ.get("MEDOID_WATCH") != "0"


def say(text: str) -> None:
    print(f"medoid: {text}", file=sys.stderr, flush=True)


def warn(text: str) -> None:
    """medoid logs a line with this prefix as a warning."""
    say(f"warning: {text}")


def some_of(names: Sequence[str]) -> str:
    """Lists the first three names."""
    return ", ".join(names[:3]) + (f" and {len(names) - 3} more" if len(names) > 3 else "")
