"""Names the weights of PyTorch that a script trains or uses, but that its model does not list.

src/client/outside-variables.ts does the same for TensorFlow.js.
"""

from __future__ import annotations

import array
import contextlib
import math
import traceback
import weakref
from typing import Collection, Iterable, Iterator, Sequence

import torch
from torch import nn
from torch.optim import Optimizer

from ._environment import may_inspect, some_of, warn
from ._model import Model
from ._nan import is_traced
from ._tensors import Tensor
from ._torch import TorchTensor

#: A longer list holds data, and no layers.
_MAX_ENTRIES = 1000
#: A copy is recognised by this many of its first values.
_COMPARED_VALUES = 256
#: The relative distance of a copy. It allows for the rounding to bfloat16.
_COPY_TOLERANCE = 0.01


class OutsideWeights:
    """`model` describes `given`. With `is_private`, gradients and values play no part: they depend on records."""

    def __init__(self, given: object, model: Model, is_private: bool) -> None:
        self._given, self._model = given, model
        self._is_private = is_private
        #: The tensors that an optimiser was to train in this round, by `id`. Temporary ones drop out.
        self._trained: weakref.WeakValueDictionary[int, torch.Tensor] = weakref.WeakValueDictionary()
        #: The same for the module's parameters. A weak reference would keep PyTorch from swapping their contents.
        self._trained_own: dict[int, torch.Tensor] = {}
        self._own: set[int] = set()
        self._has_warned = False
        self._hidden = _unregistered_in(given) if isinstance(given, nn.Module) else {}
        #: Whether the script has weights that are neither exchanged nor compared.
        self.has_found = bool(self._hidden)
        if self._hidden:
            warn(
                f"The module holds {some_of(list(self._hidden.values()))} in a plain list or dict, which PyTorch does "
                "not list. These weights are neither exchanged nor compared, so the members' models may differ. "
                "Start a new swarm with them in an nn.ModuleList, nn.ModuleDict or nn.ParameterList."
            )

    def begin_round(self) -> None:
        self._own = set(map(id, self._given.parameters())) if isinstance(self._given, nn.Module) else set()
        _in_round.clear()
        if not self._has_warned:
            _in_round.add(self)

    def after_step(self, optimizer: Optimizer) -> None:
        for group in optimizer.param_groups:
            for value in group["params"]:
                trained = self._trained_own if id(value) in self._own else self._trained
                # Subclasses, such as shards and quantised weights, may have no memory of their own.
                if id(value) not in trained and type(value) in (nn.Parameter, torch.Tensor):
                    is_trained = value.requires_grad if self._is_private else value.grad is not None
                    if is_trained:
                        trained[id(value)] = value

    def end_round(self, parameters: Collection[str]) -> None:
        """`parameters` names the model's tensors that the script may train."""
        _in_round.clear()
        outside = self._trained_outside(parameters) if self._trained else []
        self._trained.clear()
        self._trained_own.clear()
        if not outside:
            return
        self.has_found = self._has_warned = True
        known = _names_in_script() if may_inspect() else {}
        names = [f"{known.get(id(value), 'a tensor')} {list(value.shape)}" for value in outside]
        if self._is_private:
            warn(
                f"The optimiser holds {some_of(names)}, which the joined model does not list. These weights get no "
                "gradient from private_gradient, and are neither exchanged nor saved. Start a new swarm with them in "
                "the model."
            )
            return
        warn(
            f"The script trains {some_of(names)}, which the joined model does not list. These weights are neither "
            "exchanged nor saved, so the members' models differ. Start a new swarm with them in the model, as in "
            "nn.ModuleDict({'model': model, 'extra': extra}). To keep them at this member, also pass local=['extra*']."
        )

    def _trained_outside(self, parameters: Collection[str]) -> list[torch.Tensor]:
        values = [*self._trained_own.values(), *self._trained.values()]
        trained = {TorchTensor(value).identity(): value for value in values}
        trained.pop(None, None)
        tensors = self._model.tensors()
        listed = {tensor.identity() for tensor in tensors.values()}
        # A script may train copies, such as master weights in float32, and write them into the model.
        copies = [tensor for name, tensor in tensors.items() if name in parameters and tensor.identity() not in trained]
        unlisted = [value for key, value in trained.items() if key not in listed]
        # A model that no optimiser touches may be derived from the trained tensors, as their moving average is.
        by_values = not self._is_private and len(unlisted) < len(trained)
        others = _without_copies(unlisted, copies, by_values)
        # The model has them in another form, as with DeepSpeed's flat vectors.
        if len(others) == len(trained):
            return []
        return [value for value in others if id(value) not in self._hidden and id(value) not in self._own]


def _without_copies(values: list[torch.Tensor], copies: list[Tensor], by_values: bool) -> list[torch.Tensor]:
    """Drops those of `values` that match one of `copies` in size and, with `by_values`, in their first values."""
    sizes = {value.numel() for value in values}
    starts: dict[int, list[Sequence[float]]] = {}
    for tensor in copies:
        if (size := math.prod(tensor.shape)) in sizes:
            starts.setdefault(size, []).append(_start_of(tensor) if by_values else [])

    def is_copy(value: torch.Tensor) -> bool:
        candidates = starts.get(value.numel(), [])
        if not by_values or not candidates:
            return bool(candidates)
        start = _start_of(TorchTensor(value))
        limit = _COPY_TOLERANCE * math.hypot(*start)
        return any(len(other) == len(start) and math.dist(start, other) <= limit for other in candidates)

    return [value for value in values if not is_copy(value)]


def _start_of(tensor: Tensor) -> Sequence[float]:
    return array.array("f", next(tensor.pieces(), b"")[: 4 * _COMPARED_VALUES])


def _unregistered_in(root: nn.Module) -> dict[int, str]:
    """Returns the names of the parameters that `root` holds only in plain lists and dicts, by `id`."""
    modules = dict(root.named_modules())
    listed = {id(value) for module in modules.values() for value in module._parameters.values()}
    found: dict[int, str] = {}
    for path, module in modules.items():
        for key, value in vars(module).items():
            # PyTorch and its wrappers keep their own records in private attributes.
            if not key.startswith("_") and type(value) in (list, tuple, dict):
                for name, tensor in _tensors_in(f"{path}.{key}".lstrip("."), value):
                    if isinstance(tensor, nn.Parameter) and id(tensor) not in listed:
                        found.setdefault(id(tensor), name)
    return found


def _names_in_script() -> dict[int, str]:
    """Returns the names by which the callers' variables reach tensors, by `id`. An optimiser knows no names."""
    names: dict[int, str] = {}
    for frame, _ in traceback.walk_stack(None):
        if frame.f_globals.get("__package__") != __package__:
            for variable, value in {**frame.f_globals, **frame.f_locals}.items():
                for name, tensor in _tensors_in(variable, value):
                    names.setdefault(id(tensor), name)
    return names


def _tensors_in(name: str, value: object, depth: int = 2) -> Iterator[tuple[str, torch.Tensor]]:
    # `isinstance` reads attributes, which wakes lazy modules and proxies.
    if not issubclass(type(value), (torch.Tensor, nn.Module)) and type(value) not in (list, tuple, dict):
        return
    if isinstance(value, torch.Tensor):
        yield name, value
    elif isinstance(value, nn.Module) and "_modules" in vars(value):
        yield from nn.Module.named_parameters(value, name)
    elif isinstance(value, (list, tuple, dict)) and depth > 0 and len(value) <= _MAX_ENTRIES:
        entries: Iterable[tuple[object, object]] = value.items() if isinstance(value, dict) else enumerate(value)
        for key, entry in list(entries):
            if isinstance(key, (str, int)):
                yield from _tensors_in(f"{name}.{key}", entry, depth - 1)


def _after_step(optimizer: Optimizer, *_: object) -> None:
    if not is_traced():
        for watch in _in_round:
            watch.after_step(optimizer)


_in_round: weakref.WeakSet[OutsideWeights] = weakref.WeakSet()
# PyTorch has this hook since version 2. Before the step, an optimiser with a closure has no gradients yet.
with contextlib.suppress(ImportError):
    from torch.optim.optimizer import register_optimizer_step_post_hook

    register_optimizer_step_post_hook(_after_step)
