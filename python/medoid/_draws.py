"""Keeps random numbers from deciding whether a chunk runs again.

A chunk that runs again draws new numbers. If the old ones had caused that, rare draws would get rarer still, by a
factor that depends on the other records. So a loss in which they could cause it fails in vmap whatever it has drawn,
and autograd runs it once.
"""

from __future__ import annotations

import weakref
from typing import Mapping, Sequence

import torch
from torch.utils._python_dispatch import TorchDispatchMode

from ._snapshot import storage_of

#: Operators raise for some values of arguments with these names.
_INDICES = {"index", "indices", "offsets"}
#: These operators raise for some values of any argument.
_CHECKING = {"_assert_async", "_linalg_check_errors", "bernoulli", "bernoulli_", "binary_cross_entropy"}
_CHECKING |= {"multinomial", "normal", "poisson"}
#: The results of these operators pass such checks.
_PROBABILITIES = {"sigmoid", "_softmax"}


class Draws(TorchDispatchMode):
    """Follows which tensors derive from random numbers, and refuses operators that may raise for their values."""

    def __init__(self) -> None:
        super().__init__()
        #: The memory of each such tensor, and the operator that last wrote to it.
        self._writers: weakref.WeakKeyDictionary[torch.UntypedStorage, str] = weakref.WeakKeyDictionary()

    def writer_of(self, value: object) -> str | None:
        """None for a value that does not derive from random numbers."""
        storage = storage_of(value)
        return None if storage is None else self._writers.get(storage)

    def __torch_dispatch__(
        self,
        operator: torch._ops.OpOverload,
        types: object,
        args: Sequence[object] = (),
        kwargs: Mapping[str, object] | None = None,
    ) -> object:
        kwargs = kwargs or {}
        is_random = torch.Tag.nondeterministic_seeded in operator.tags
        if operator.is_view or not (is_random or self._writers):
            return operator(*args, **kwargs)
        name = operator.overloadpacket.__name__
        written: list[object] = []
        for place, argument in enumerate(operator._schema.arguments):
            values = _each(args[place] if place < len(args) else kwargs.get(argument.name))
            if argument.name == "dropout_p" and any(values):
                # Fused attention stores no mask, but derives it from the record's place in the batch. vmap runs the
                # backward pass for each record at place 0, and so with another mask than the forward pass.
                raise RuntimeError("vmap cannot differentiate fused attention with dropout")
            writers = set(filter(None, map(self.writer_of, values)))
            is_random = is_random or bool(writers)
            if argument.alias_info is not None and argument.alias_info.is_write:
                written += values
            elif writers - _PROBABILITIES and (name in _CHECKING or argument.name in _INDICES):
                raise RuntimeError(f"vmap cannot keep records apart if random numbers reach {argument.name} of {name}")
        result = operator(*args, **kwargs)
        for value in [*written, *_each(result)] if is_random else ():
            storage = storage_of(value)
            if storage is not None:
                self._writers[storage] = name
        return result


def _each(value: object) -> Sequence[object]:
    return value if isinstance(value, (list, tuple)) else [value]
