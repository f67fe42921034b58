"""A script's model as named tensors, each with a role."""

from __future__ import annotations

import contextlib
import numbers
import sys
from abc import ABC, abstractmethod
from enum import Enum, auto
from typing import ContextManager, Hashable, Mapping, MutableMapping, NamedTuple

from ._tensors import Number, NumberList, Numbers, Tensor


class Use(Enum):
    #: The swarm trains it.
    EXCHANGED = auto()
    #: It must not change, and all members must have the same bits.
    FROZEN = auto()
    #: It must not change. Each machine may compute it, so the members' last bits may differ.
    CONSTANT = auto()
    #: Each member has its own.
    LOCAL = auto()


class Role(NamedTuple):
    use: Use
    is_buffer: bool = False
    #: Whether the data choose its rows, as in an embedding.
    is_table: bool = False
    #: Whether nothing says that it is a parameter, as for an entry of a dict.
    is_guess: bool = False


class Model(ABC):
    #: False until the shapes of the tensors are known.
    has_shapes = True
    #: True if reading the tensors needs all ranks.
    is_sharded = False
    #: True once `roles` has looked for the tensors' module among all objects of the process.
    has_searched_heap = False
    #: True if the script is written for plain FedAvg, as a Flower app is.
    expects_fedavg: bool = False

    @abstractmethod
    def tensors(self) -> dict[str, Tensor]:
        """The tensors as they are now, because a script may replace them."""

    def roles(self) -> dict[str, Role]:
        return {name: plain_role(name, tensor) for name, tensor in self.tensors().items()}

    def identities(self) -> dict[str, Hashable]:
        return {name: tensor.identity() for name, tensor in self.tensors().items()}

    def names_in_module(self, names: set[str]) -> set[str]:
        """The names that these tensors have in the script's PyTorch module."""
        return names

    def description(self) -> str:
        """Facts beside the tensors that must be equal for all members."""
        return ""

    def scales(self) -> dict[str, bytes]:
        """For each quantised tensor, a digest of the scales that give its values their meaning."""
        return {}

    def readable(self, writes: bool = False) -> ContextManager[None]:
        """Within it, `tensors` has the parameters that the model trains."""
        return contextlib.nullcontext()

    def without_offloaded(self) -> Model | None:
        """The model without the values of its offloaded tensors. None if it has no such tensors."""
        return None

    def begin(self) -> None:  # noqa: B027
        """Called when the script has received a model, to train or to evaluate it."""

    def finish(self, has_trained: bool) -> bool:
        """Called when the script has trained or evaluated the model. Returns whether its output contained NaN."""
        return False

    def make_first(self) -> None:  # noqa: B027
        """Called after the pass that has shown the shapes. Sets values that are the same for all members."""


def plain_role(name: str, tensor: Tensor) -> Role:
    """The role of a tensor of which only the name and the values are known."""
    if tensor.is_infinite():
        return Role(Use.CONSTANT, is_buffer=True)
    statistics = ("running_mean", "running_var", "moving_mean", "moving_variance", "num_batches_tracked")
    return Role(Use.EXCHANGED, name.endswith(statistics), is_guess=True)


def tensor_of(owner: Mapping[str, object], name: str) -> Tensor:
    value = owner[name]
    if is_instance(value, "torch", "Tensor"):
        import torch

        from ._torch import TorchTensor

        assert isinstance(value, torch.Tensor)
        return TorchTensor(value)
    if is_instance(value, "numpy", "ndarray") or is_instance(value, "jax", "Array"):
        from ._numpy import tensor_of_array

        tensor = tensor_of_array(owner, name)
        if tensor is not None:
            return tensor
    elif isinstance(value, numbers.Real) and isinstance(owner, MutableMapping):
        return Number(owner, name, int(value) if isinstance(value, numbers.Integral) else float(value))
    elif isinstance(value, NumberList) and not isinstance(value, Mapping):
        is_flat = len(value) == 0 or not hasattr(value[0], "__len__")
        if is_flat:
            return Numbers(value)
    raise TypeError(
        f"The model's entry {name!r} is of type {type(value).__name__}. "
        "Make it a tensor of PyTorch, an array of NumPy or JAX, or a flat list of numbers."
    )


def is_instance(value: object, module: str, name: str) -> bool:
    """`isinstance` that imports no library. A value cannot come from a library that nobody has imported."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


class Arrays(Model):
    """A dict of NumPy arrays and lists."""

    def __init__(self, values: Mapping[str, object]) -> None:
        self._values = values

    def tensors(self) -> dict[str, Tensor]:
        return {name: tensor_of(self._values, name) for name in self._values}
