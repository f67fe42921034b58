"""Follows the tensors that depend on the model while the script trains, and turns a loss into a `Tape`."""

from __future__ import annotations

import itertools
import numbers
from typing import Any, Callable, Collection, Hashable, Mapping, NamedTuple, Sequence
from unittest.mock import patch

import torch
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode, _get_current_function_mode
from torch.utils._pytree import tree_flatten
from torch.utils.weak import WeakIdKeyDictionary

from ._modules import unwrapped
from ._nan import is_traced
from ._replay_store import MAX_BYTES, bytes_of
from ._snapshot import storage_of
from ._tape import Input, NoReplayError, Result, Step, Tape, Weight, results_of, tensors_in
from ._torch import TorchTensor

#: Arguments of these types cannot change after their call.
_PLAIN = (type(None), type(...), numbers.Number, str, slice, torch.Size, torch.dtype, torch.device, torch.memory_format)
_HIDDEN = "the loss comes from a copy of the model, a compiled step, or a function that medoid cannot follow"


class _Origin(NamedTuple):
    """The call that has returned a tensor. Its arguments are still origins, copied tensors, and errors."""

    call: Step
    number: int
    position: int
    state: tuple[int, bool]


class TapeRecorder(TorchFunctionMode):
    """weights: the identities of the model's tensors."""

    def __init__(self, weights: Collection[Hashable]) -> None:
        super().__init__()
        self.is_on = True
        self._weights = weights
        #: Calls that lead to no loss are freed together with their results.
        self._origins = WeakIdKeyDictionary()
        self._numbers = itertools.count()
        self._copied_bytes = 0

    def close(self) -> None:
        self.is_on = False
        if _get_current_function_mode() is self:
            self.__exit__(None, None, None)

    def __torch_function__(
        self,
        function: Callable[..., object],
        types: object,
        args: Sequence[object] = (),
        kwargs: Mapping[str, object] | None = None,
    ) -> object:
        kwargs = kwargs or {}
        if is_traced() or not self.is_on or _accesses_grad(function) or not self._depends_on_model((args, kwargs)):
            return function(*args, **kwargs)
        return self._record(function, args, kwargs, lambda: function(*args, **kwargs))

    def call_module(self, call: Callable[..., object], module: nn.Module, /, *args: object, **kwargs: object) -> object:
        """Replaces `Module.__call__`. Modules run outside this mode, under which PyTorch would avoid its fast paths."""
        if is_traced() or _get_current_function_mode() is not self:
            return call(module, *args, **kwargs)

        self.__exit__(None, None, None)
        try:
            if self.is_on and any(map(self._is_weight, itertools.chain(module.parameters(), module.buffers()))):
                # torch.compile must not meet this method within a compiled module.
                with patch.object(nn.Module, "__call__", call):
                    return self._record(unwrapped(module), args, kwargs, lambda: call(module, *args, **kwargs))
            if not self._depends_on_model((args, kwargs)):
                return call(module, *args, **kwargs)
        finally:
            self.__enter__()

        # A loss module is recorded operation by operation.
        return call(module, *args, **kwargs)

    def take(self, loss: Tensor) -> tuple[Tape, list[Tensor]]:
        """Returns the tape of `loss` with its inputs, and starts afresh."""
        last = self._argument_for(loss)
        self._origins, self._copied_bytes = WeakIdKeyDictionary(), 0
        if not isinstance(last, _Origin):
            raise NoReplayError(_HIDDEN)
        return _tape_of(last)

    def _is_weight(self, tensor: Tensor) -> bool:
        return tensor.is_leaf and storage_of(tensor) is not None and TorchTensor(tensor).identity() in self._weights

    def _depends_on_model(self, arguments: object) -> bool:
        # The compiler of PyTorch 2.3 does not report itself, but runs under a dispatch mode.
        if torch._C._len_torch_dispatch_stack() > 0:
            return False

        has_grad = torch.is_grad_enabled()
        # An optimiser's many operations end here.
        if not has_grad and not self._origins:
            return False
        return any(one in self._origins or (has_grad and self._is_weight(one)) for one in tensors_in(arguments))

    def _record(
        self,
        function: Callable[..., object],
        args: Sequence[object],
        kwargs: Mapping[str, object],
        run: Callable[[], object],
    ) -> object:
        leaves, structure = tree_flatten((args, kwargs))
        arguments = [self._argument_for(leaf) for leaf in leaves]
        returned = run()

        results = results_of(function, args, returned)
        call, number = Step(function, arguments, structure, torch.is_grad_enabled(), len(results)), next(self._numbers)
        for position, result in enumerate(results):
            if not self._is_weight(result):
                self._origins[result] = _Origin(call, number, position, _state_of(result))
        return returned

    def _argument_for(self, value: object) -> object:
        """Returns an error instead of raising it, because it matters only if the call leads to the loss."""
        if isinstance(value, _PLAIN):
            return value
        if not isinstance(value, Tensor):
            return NoReplayError(f"the model or the loss takes a {type(value).__name__} instead of tensors")

        if (origin := self._origins.get(value)) is not None:
            return origin if origin.state == _state_of(value) else NoReplayError(_HIDDEN)
        if self._is_weight(value):
            return Weight(value)
        if not value.is_leaf:
            return NoReplayError(_HIDDEN)

        self._copied_bytes += bytes_of([value])
        if self._copied_bytes > MAX_BYTES:
            return NoReplayError(f"the model reads more than {MAX_BYTES >> 20} MiB for one backward pass")
        return value.detach().clone()


def _accesses_grad(function: object) -> bool:
    """`zero_grad` does that for each weight in each step. A stored gradient is a constant for the loss."""
    return getattr(function, "__self__", None) is Tensor.grad


def _state_of(tensor: Tensor) -> tuple[int, bool]:
    """It changes if the script writes to a view of the tensor, or a custom autograd function returns it."""
    return 0 if tensor.is_inference() else tensor._version, tensor.requires_grad


def _tape_of(last: _Origin) -> tuple[Tape, list[Tensor]]:
    calls: dict[int, Step] = {}
    pending = [last]
    while pending:
        origin = pending.pop()
        if origin.number not in calls:
            calls[origin.number] = origin.call
            pending.extend(one for one in origin.call.arguments if isinstance(one, _Origin))

    places = {number: place for place, number in enumerate(sorted(calls))}
    inputs: list[Tensor] = []

    def placed(argument: object) -> Any:
        if isinstance(argument, NoReplayError):
            raise argument
        if isinstance(argument, _Origin):
            return Result(places[argument.number], argument.position)
        if isinstance(argument, Tensor):
            inputs.append(argument)
            return Input(len(inputs) - 1)
        return argument

    steps = [calls[number]._replace(arguments=[placed(one) for one in calls[number].arguments]) for number in places]
    return Tape(steps, placed(last)), inputs
