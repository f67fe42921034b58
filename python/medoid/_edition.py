"""The edition of the swarm, which decides whether a mistake is refused or only gets a warning."""

from __future__ import annotations

import os

from ._environment import warn


def edition() -> int:
    """Without medoid, the edition is 1."""
    return int(os.environ.get("MEDOID_EDITION") or 1)


def refuse_or_warn(problem: str) -> None:
    """Raises from edition 2 on. Swarms of edition 1 have always accepted such a script, so they only warn."""
    if edition() >= 2:
        raise ValueError(problem)
    warn(problem)
