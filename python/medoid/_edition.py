"""The edition of the swarm, which decides whether a mistake is refused or only gets a warning."""

from __future__ import annotations

import os

from ._environment import warn

#: The edition that introduces each behaviour of this package. src/util/behaviours.ts has the whole table.
_BEHAVIOURS = {
    "strictScriptTensors": 2,
    "localGenerators": 2,
    "signedModelFacts": 2,
    "wrappedEmbeddings": 2,
    "arrayBatchSizes": 2,
    "statisticsInTensors": 3,
    "labelledFacts": 3,
}


def edition() -> int:
    """Without medoid, the edition is 1."""
    return int(os.environ.get("MEDOID_EDITION") or 1)


def has_behaviour(behaviour: str) -> bool:
    return edition() >= _BEHAVIOURS[behaviour]


def refuse_or_warn(problem: str) -> None:
    """Raises from edition 2 on. Swarms of edition 1 have always accepted such a script, so they only warn."""
    if has_behaviour("strictScriptTensors"):
        raise ValueError(problem)
    warn(problem)
