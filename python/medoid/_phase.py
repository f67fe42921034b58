"""Tells the swarm's run from medoid's other runs of a script, which must leave its results alone."""

from __future__ import annotations

import os


def is_outside_swarm() -> bool:
    """True in the runs of `doctor`, `check`, the verdict and the own model. False without medoid."""
    return (os.environ.get("MEDOID_PHASE") or "swarm") != "swarm" or "MEDOID_COPY" in os.environ


def disable(owner: object, *methods: str) -> None:
    for name in methods:
        setattr(owner, name, lambda *_, **__: None)
