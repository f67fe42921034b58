"""The computation of one batch's loss, in a form that can run again at other weights.

A call of one of the model's modules is a single step, so that it follows the module's mode when it runs again.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Callable, NamedTuple, Sequence

import torch
from torch import Tensor
from torch.utils._pytree import TreeSpec, tree_flatten, tree_unflatten


class NoReplayError(Exception):
    """Its text says why the script's loss cannot be computed again."""


@dataclass(frozen=True)
class Result:
    """A tensor that an earlier step has returned."""

    step: int
    position: int


@dataclass(frozen=True)
class Input:
    """A tensor that does not depend on the model, such as images, labels or class weights."""

    position: int


@dataclass(frozen=True, eq=False)
class Weight:
    """One of the model's own tensors."""

    tensor: Tensor

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Weight) and other.tensor is self.tensor


class Step(NamedTuple):
    function: Callable[..., object]
    #: The leaves of the positional and named arguments: a `Result`, `Input`, `Weight` or plain value each.
    arguments: list[Any]
    structure: TreeSpec
    has_grad: bool
    result_count: int


class Tape(NamedTuple):
    steps: list[Step]
    loss: Result

    def run(self, inputs: Sequence[Tensor], is_training: bool) -> Tensor:
        results: list[list[Tensor]] = []

        def value_of(argument: object) -> object:
            if isinstance(argument, Result):
                return results[argument.step][argument.position]
            if isinstance(argument, Input):
                # A step may work in place.
                return inputs[argument.position].clone()
            return argument.tensor if isinstance(argument, Weight) else argument

        for step in self.steps:
            args, kwargs = tree_unflatten([value_of(one) for one in step.arguments], step.structure)
            # The functional forms of dropout and batch_norm take the mode as an argument.
            if not is_training and "training" in kwargs:
                kwargs["training"] = False

            with torch.set_grad_enabled(step.has_grad):
                results.append(results_of(step.function, args, step.function(*args, **kwargs)))
            if len(results[-1]) != step.result_count:
                raise NoReplayError("the model returns other outputs than in training")

        return results[self.loss.step][self.loss.position]


def tensors_in(value: object) -> list[Tensor]:
    return [leaf for leaf in tree_flatten(value)[0] if isinstance(leaf, Tensor)]


def results_of(function: object, args: Sequence[object], returned: object) -> list[Tensor]:
    return tensors_in(args[0] if getattr(function, "__name__", None) == "__setitem__" else returned)
