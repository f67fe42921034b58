"""Keeps the weights of a PyTorch model still while the script trains it."""

from __future__ import annotations

import contextlib
from typing import Iterable, MutableMapping

import torch
from torch import Tensor, nn
from torch.utils.weak import WeakIdKeyDictionary


class HeldWeights:
    """Keeps a copy of each parameter that it gets, and undoes every step."""

    def __init__(self) -> None:
        self._hooks = contextlib.ExitStack()
        self._copies: MutableMapping[Tensor, Tensor] = WeakIdKeyDictionary()
        self.has_had_gradient = False
        #: After a backward pass, a script may take a step without an optimiser.
        self._may_have_moved = False

    def hold(self, parameters: Iterable[Tensor]) -> None:
        for parameter in parameters:
            if parameter not in self._copies and not nn.parameter.is_lazy(parameter):
                self._copies[parameter] = parameter.detach().clone()
                if parameter.requires_grad:
                    self._hooks.enter_context(parameter.register_hook(self._note_gradient))

    def before_forward(self, module: nn.Module) -> None:
        if self._may_have_moved:
            self.restore()

        # A script may move weights without a gradient at any time, such as a moving average of the others.
        for parameter in module._parameters.values():
            if parameter is not None and not parameter.requires_grad and parameter in self._copies:
                parameter.data.copy_(self._copies[parameter])

    def restore(self) -> None:
        self._may_have_moved = False
        for parameter, copy in list(self._copies.items()):
            # Through `data`, a graph that still needs the parameter stays valid.
            parameter.data.copy_(copy)

    def release(self) -> None:
        self._hooks.close()
        self._copies.clear()

    @torch.utils.hooks.unserializable_hook
    def _note_gradient(self, _: Tensor) -> None:
        self.has_had_gradient = self._may_have_moved = True
