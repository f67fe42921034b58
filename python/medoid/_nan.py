"""Notices NaN in the output of a PyTorch module. Each batch costs one reduction on the device, and no wait for it."""

from __future__ import annotations

import importlib
import sys
from collections import OrderedDict
from typing import Callable, Iterable, Iterator, Mapping

import torch
from torch import nn

from ._torch import is_dtensor, with_operators

_LIGHTNING_MODULES = ("lightning.pytorch.core.module", "pytorch_lightning.core.module")


class NanWatch:
    """The hooks exist only between `start` and `stop`, and no copy, pickle or script of the module has them."""

    def __init__(self, modules: Iterable[nn.Module]) -> None:
        self._modules = {id(one): one for module in modules for one in _callable_parts(module)}.values()
        self._found: dict[torch.device, torch.Tensor] = {}
        # A new key or function in each round would make torch.compile compile again.
        self._key = torch.utils.hooks.RemovableHandle(OrderedDict()).id
        # Before PyTorch 2.4, torch.compile cannot call a hook that is a bound method.
        self._hook = lambda module, inputs, output: self._check(output)

    def start(self) -> None:
        for module in self._modules:
            hooks = module._forward_hooks
            hooks[self._key] = self._hook
            # pickle and deepcopy look this method up on the instance.
            vars(hooks)["__reduce_ex__"] = lambda _, hooks=hooks: self._without_hook(hooks)
            vars(hooks)["values"] = lambda hooks=hooks: self._values_for(sys._getframe(1).f_globals, hooks)

    def stop(self) -> bool:
        """Returns whether an output since `start` contained NaN."""
        for module in self._modules:
            module._forward_hooks.pop(self._key, None)
            vars(module._forward_hooks).pop("__reduce_ex__", None)
            vars(module._forward_hooks).pop("values", None)
        found, self._found = self._found, {}
        return any(bool(flag) for flag in found.values())

    def _without_hook(self, hooks: Mapping[int, object]) -> tuple[object, ...]:
        return OrderedDict, (), None, None, iter([item for item in hooks.items() if item[0] != self._key])

    def _values_for(self, caller: Mapping[str, object], hooks: Mapping[int, object]) -> list[object]:
        """torch.jit.script compiles every hook that it sees, and cannot compile this one."""
        is_scripting = str(caller.get("__name__")).startswith("torch.jit.")
        return [hook for key, hook in hooks.items() if not (is_scripting and key == self._key)]

    def _check(self, output: object) -> None:
        if is_traced():
            return
        for tensor in _floats_in(output):
            # The maximum is NaN if any value is, and needs no copy of the output.
            flag = with_operators(tensor.detach().as_subclass(torch.Tensor)).max().isnan()
            earlier = self._found.get(flag.device)
            self._found[flag.device] = flag if earlier is None else flag | earlier


def _callable_parts(module: nn.Module) -> Iterator[nn.Module]:
    """The module, or its children if it has no `forward` of its own, as a ModuleDict or a LightningModule may."""
    if isinstance(module, torch.jit.ScriptModule):
        return
    origin = getattr(module.forward, "__module__", None) or ""
    if origin != nn.Module.__module__ and origin not in _LIGHTNING_MODULES:
        yield module
        return
    for child in module.children():
        yield from _callable_parts(child)


def is_traced() -> bool:
    """Whether the tensors are placeholders, which must not outlive the call."""
    if _is_compiling():
        return True
    transforms_are_active = getattr(torch._C, "_are_functorch_transforms_active", bool)
    return bool(torch._C._get_tracing_state() or transforms_are_active())


def _floats_in(output: object) -> Iterator[torch.Tensor]:
    if isinstance(output, torch.Tensor):
        is_plain = output.layout == torch.strided and not output.is_nested and not output.is_meta
        if is_plain and not is_dtensor(output) and output.is_floating_point() and output.numel() > 0:
            yield output
    elif isinstance(output, (tuple, list, Mapping)):
        for part in output.values() if isinstance(output, Mapping) else output:
            yield from _floats_in(part)


def _compiler_query() -> Callable[[], bool]:
    """`torch.compiler.is_compiling`, which exists since PyTorch 2.3, or its predecessor."""
    if hasattr(torch, "compiler") and hasattr(torch.compiler, "is_compiling"):
        return torch.compiler.is_compiling
    if not hasattr(torch, "compile"):
        return bool
    dynamo = importlib.import_module("torch._dynamo")
    # These versions compile each function of a hook on its own, and `fullgraph=True` fails at a generator.
    dynamo.eval_frame.skip_code(_floats_in.__code__)
    query: Callable[[], bool] = dynamo.is_compiling
    return query


_is_compiling = _compiler_query()
