"""Holds normalisation layers in eval mode, with the statistics that they have received.

A layer in eval mode cannot estimate its statistics again, so it must not lose them in a reset either.
"""

from __future__ import annotations

import contextlib
import sys
from typing import Any, Callable, Iterable, Iterator, Mapping
from unittest.mock import patch

import torch
from torch import Tensor, nn

#: The value of each statistic after a reset.
_INITIAL = {"running_mean": 0, "running_var": 1}


class HeldLayer:
    """A layer in eval mode, with a copy of the swarm's statistics for it."""

    def __init__(self, layer: nn.Module) -> None:
        self.layer = layer
        #: Whether the script has tried to reset the statistics, or to estimate them again.
        self.was_reset = False
        self.note_received()

    def note_received(self) -> None:
        self.layer.training = False
        self._received = {key: value.clone() for key, value in self._statistics().items()}
        self._seen = self._versions()

    def has_changed(self) -> bool:
        return bool(self._changed())

    def undo_reset(self) -> None:
        for key, value in self._changed().items():
            if bool((value == _INITIAL[key]).all()):
                value.data.copy_(self._received[key])
                self.was_reset = True
        self._seen = self._versions()

    def undo_reset_if_written(self) -> None:
        """Cheap enough for every batch, because it does not wait for the GPU unless a statistic was written."""
        if self._versions() != self._seen:
            self.undo_reset()

    def _statistics(self) -> dict[str, Tensor]:
        return {key: value for key in _INITIAL if isinstance(value := getattr(self.layer, key, None), Tensor)}

    def _versions(self) -> list[tuple[int, int]]:
        return [(id(value), 0 if value.is_inference() else value._version) for value in self._statistics().values()]

    def _changed(self) -> dict[str, Tensor]:
        statistics = self._statistics().items()
        return {key: now for key, now in statistics if not now.equal(self._received.get(key, now).to(now))}


@contextlib.contextmanager
def held_in_eval_mode(layers: Iterable[HeldLayer]) -> Iterator[None]:
    """Patches the layers' classes. A hook would end up in a saved model, and compiled code would not notice it."""
    held = {id(one.layer): one for one in layers}
    with contextlib.ExitStack() as patches:
        for kind in {type(one.layer) for one in held.values()}:
            for name, method in _guarded_methods(kind, held).items():
                if hasattr(kind, name):
                    patches.enter_context(patch.object(kind, name, method))
        _forget_compiled_code()
        patches.callback(_forget_compiled_code)
        yield


def _guarded_methods(kind: Any, held: Mapping[int, HeldLayer]) -> dict[str, Callable[..., object]]:
    assign, own_call, reset = kind.__setattr__, vars(kind).get("__call__"), getattr(kind, "reset_running_stats", None)

    def assign_unless_held(layer: nn.Module, name: str, value: object) -> None:
        if name == "momentum" and value is None and id(layer) in held:
            held[id(layer)].was_reset = True
        assign(layer, name, False if name == "training" and id(layer) in held else value)

    def reset_unless_held(layer: nn.Module) -> None:
        if id(layer) in held:
            held[id(layer)].was_reset = True
        elif reset is not None:
            reset(layer)

    def repair_and_call(layer: nn.Module, /, *inputs: object, **named: object) -> object:
        """A script can bypass both other methods, by writing to the layer's `__dict__` or to its tensors."""
        if not _is_compiling() and id(layer) in held:
            held[id(layer)].undo_reset_if_written()
            if layer.training:
                layer.training = False
        # The inherited method is looked up late, because torch.fx replaces it while it traces.
        return own_call(layer, *inputs, **named) if own_call else super(kind, layer).__call__(*inputs, **named)

    return {"__setattr__": assign_unless_held, "reset_running_stats": reset_unless_held, "__call__": repair_and_call}


def _is_compiling() -> bool:
    # PyTorch has this function since 2.3.
    return hasattr(torch, "compiler") and hasattr(torch.compiler, "is_compiling") and torch.compiler.is_compiling()


def _forget_compiled_code() -> None:
    """Code that sets the mode itself has no guard on it, so torch.compile would keep the mode of its first call."""
    if "torch._dynamo" in sys.modules:
        sys.modules["torch._dynamo"].reset()
