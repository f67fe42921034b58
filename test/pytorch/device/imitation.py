"""Importing this module gives PyTorch an accelerator named `imitation`. It relies on private functions of PyTorch 2.10.

Its tensors are ordinary memory under another device's name, and the CPU's kernels compute them. It has the limits on
which code for the CPU fails: no mixing of devices, no NumPy, and, like Apple's GPU, no float64.
"""

from __future__ import annotations

import contextlib
import functools
from typing import Any

import torch
from torch.utils import _pytree, backend_registration

NAME = "imitation"
aten = torch.ops.aten

#: These only change a tensor's shape and strides, so the CPU's kernel works on any device.
_VIEWS = (
    *("as_strided", "view", "_reshape_alias", "unfold", "view_as_real", "view_as_complex"),
    "set_.source_Storage_storage_offset",
)
#: PyTorch's default kernels for these do not lead to the fallback, or turn Python's numbers into float64.
_EXPLICIT = (
    *("convolution", "convolution_backward", "native_layer_norm", "native_group_norm"),
    *(f"{name}{in_place}.Tensor" for name in ("add", "sub", "mul", "div") for in_place in ("", "_")),
)
_CPU_KERNEL = torch._C.DispatchKeySet(torch._C.DispatchKey.CPU)


class _Backend(backend_registration._DummyBackendModule):
    """`torch.imitation`. The device shares the CPU's random numbers."""

    def get_amp_supported_dtype(self) -> list[torch.dtype]:
        return [torch.float16, torch.bfloat16]

    def get_rng_state(self, device: object = None) -> torch.Tensor:
        return torch.get_rng_state()

    def set_rng_state(self, state: torch.Tensor, device: object = None) -> None:
        torch.set_rng_state(state)

    def device(self, index: object) -> contextlib.nullcontext[None]:
        return contextlib.nullcontext()


def _layout(tensor: torch.Tensor) -> tuple[Any, ...]:
    return tensor.storage_offset(), tensor.shape, tensor.stride()


def _require_supported(dtype: torch.dtype) -> None:
    if dtype in (torch.float64, torch.complex128):
        raise TypeError(f"The device {NAME} does not support {dtype}.")


def _cpu_alias(tensor: Any) -> torch.Tensor:
    memory = tensor.untyped_storage() if tensor.is_cpu else tensor.untyped_storage().owner
    return torch.empty(0, dtype=tensor.dtype, device="cpu").set_(memory, *_layout(tensor))


def _borrowed(owner: torch.UntypedStorage) -> Any:
    storage: Any = torch._C._construct_storage_from_data_pointer(owner.data_ptr(), DEVICE, owner.nbytes())
    storage.owner = owner
    return storage


def _clone_storage(storage: Any, clone: Any = torch.UntypedStorage.clone) -> Any:
    """For `deepcopy`. PyTorch would ask the device's allocator, which a backend in Python cannot have."""
    return _borrowed(clone(storage.owner)) if storage.device == DEVICE else clone(storage)


def _device_alias(tensor: torch.Tensor, into: torch.Tensor | None = None) -> torch.Tensor:
    _require_supported(tensor.dtype)
    borrowed = _borrowed(tensor.untyped_storage())
    alias = torch._C._acc.create_empty_tensor((0,), tensor.dtype) if into is None else into
    aten.set_.source_Storage_storage_offset.redispatch(_CPU_KERNEL, alias, borrowed, *_layout(tensor))
    return alias


class _Call:
    """One call of an operator, whose arguments go to the CPU and whose results come back."""

    def __init__(self, operator: Any) -> None:
        self._operator = operator
        self._aliases: list[tuple[torch.Tensor, torch.Tensor]] = []

    def run(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> object:
        declared = self._operator._schema.arguments
        positional = [self._argument(one.name, value) for one, value in zip(declared, args)]
        named = {name: self._argument(name, value) for name, value in kwargs.items()}
        # A Python number that stands for a tensor needs the overload for scalars.
        numbers = [one.type for one, value in zip(declared, args) if isinstance(value, (int, float, complex))]
        kernel = self._operator.overloadpacket if torch.TensorType.get() in numbers else self._operator
        results = kernel(*positional, **named)
        for original, alias in self._aliases:
            was_resized = original.data_ptr() != alias.data_ptr() or _layout(original) != _layout(alias)
            if was_resized:
                _device_alias(alias, into=original)
        return _pytree.tree_map_only(torch.Tensor, self._result, results)

    def _argument(self, name: str, value: Any) -> object:
        if isinstance(value, (list, tuple)):
            return [self._argument(name, one) for one in value]
        if isinstance(value, torch.device):
            return torch.device("cpu")
        if isinstance(value, torch.Tensor) and not value.is_cpu:
            self._aliases.append((value, _cpu_alias(value)))
            return self._aliases[-1][1]
        # As on CUDA, only single numbers and the indices in `tensor[...]` may stay on the CPU.
        is_index = name == "indices" and "index" in self._operator.name()
        if isinstance(value, torch.Generator) or (isinstance(value, torch.Tensor) and value.ndim > 0 and not is_index):
            raise RuntimeError(f"{self._operator} runs on {DEVICE}, but its argument {name} is on the CPU.")
        return value

    def _result(self, tensor: torch.Tensor) -> torch.Tensor:
        for original, alias in self._aliases:
            if alias is tensor:
                return original
        return _device_alias(tensor)


def _compute(operator: Any, *args: Any, **kwargs: Any) -> object:
    with torch._C.DisableTorchFunction():
        return _Call(operator).run(args, kwargs)


def _transfer(source: torch.Tensor, target: torch.Tensor, non_blocking: bool = False) -> torch.Tensor:
    _require_supported(target.dtype)
    with torch._C.DisableTorchFunction():
        _cpu_alias(target).copy_(_cpu_alias(source))
    return target


def _overload(name: str) -> Any:
    packet, _, overload = name.partition(".")
    return getattr(getattr(aten, packet), overload or "default")


backend_registration._setup_privateuseone_for_python_backend(NAME, _Backend())
DEVICE = torch.device(NAME, 0)
torch.UntypedStorage.clone = _clone_storage  # type: ignore[method-assign]
# Kernels stay registered as long as their library lives.
_fallback, kernels = (torch.library.Library(namespace, "IMPL", "PrivateUse1") for namespace in ("_", "aten"))
_fallback.fallback(_compute)
kernels.impl("_copy_from", _transfer)
for _name in _VIEWS:
    kernels.impl(_name, functools.partial(_overload(_name).redispatch, _CPU_KERNEL))
for _name in _EXPLICIT:
    kernels.impl(_name, functools.partial(_compute, _overload(_name)))
