"""Reads the arguments of `join` from the containers in which scripts have them."""

from __future__ import annotations

import numbers
import operator
import sys
from typing import TYPE_CHECKING, Any, Iterable, Mapping, Sequence

from ._model import is_instance
from ._versions import SCHEDULES, require_pytorch

if TYPE_CHECKING:
    from torch.optim import Optimizer
    from torch.optim.lr_scheduler import LRScheduler


def tensor_names(argument: str, given: object) -> Sequence[str]:
    names = _listed(given)
    for name in names:
        if not isinstance(name, str):
            raise TypeError(f"{argument} has a {type(name).__name__}. Pass names of tensors, such as ['head.*'].")
    return [str(name) for name in names]


def optimizer_list(given: object) -> list[Optimizer]:
    return _instances("optimizers", given, "torch.optim", "Optimizer", "If it wraps one, pass the one inside.")


def scheduler_list(given: object) -> list[LRScheduler]:
    remedy = (
        "If it wraps one, pass the one inside. If its step takes the epoch, as in timm, "
        "pass schedules=[] and compute that epoch from swarm.round."
    )
    schedulers = _listed(given.values() if isinstance(given, Mapping) else given)
    if schedulers and "torch" in sys.modules:
        require_pytorch(SCHEDULES)
    return _instances("schedules", schedulers, "torch.optim.lr_scheduler", "LRScheduler", remedy)


def positive_count(argument: str, given: Any, meaning: str = "a whole number above 0") -> int:
    """Also takes the integers of NumPy and PyTorch."""
    try:
        count = operator.index(given)
    except TypeError:
        count = 0
    if count < 1 or isinstance(given, bool):
        raise ValueError(f"{argument} is {given!r}. Set it to {meaning}.")
    return count


def freeze_round(given: object, model: object, is_private: bool) -> bool | int | None:
    """Reads `freeze_batch_norm`. None means never, because 0 means from the start."""
    if given is False or given is None:
        return None
    if not isinstance(given, numbers.Integral) or int(given) < 0:
        raise ValueError(f"freeze_batch_norm is {given!r}. Pass True, or the round after which to freeze.")
    if not is_instance(model, "torch.nn", "Module") or is_instance(model, "keras", "Layer"):
        raise TypeError(
            f"freeze_batch_norm cannot freeze a {type(model).__name__}. Pass a PyTorch module to medoid.join. "
            "For Keras and JAX, follow examples/batch-norm/README.md."
        )
    if is_private:
        raise ValueError("A private script exchanges no statistics. Remove freeze_batch_norm.")
    return True if given is True else int(given)


def _instances(argument: str, given: object, module: str, kind: str, remedy: str) -> list[Any]:
    values = _listed(given.values() if isinstance(given, Mapping) else given)
    for value in values:
        if not is_instance(value, module, kind):
            raise TypeError(f"{argument} must be a list of {module}.{kind}, but has a {type(value).__name__}. {remedy}")
    return values


def _listed(given: object) -> list[Any]:
    """A single value counts as a list of one."""
    if given is None:
        return []
    if isinstance(given, list):
        # No copy: a script may add its scheduler to the list after `join`.
        return given
    return list(given) if isinstance(given, Iterable) and not isinstance(given, str) else [given]
