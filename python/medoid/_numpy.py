"""NumPy's arrays as tensors, and those that convert to them."""

from __future__ import annotations

import functools
import sys
from typing import TYPE_CHECKING, Any, Callable, Iterator, Mapping, MutableMapping

import numpy

from ._tensors import PIECE, Tensor

if TYPE_CHECKING:
    from numpy.typing import NDArray


def tensor_of_array(owner: Mapping[str, Any], name: str) -> Tensor | None:
    """None if the array has no numbers."""
    value = owner[name]
    if value.dtype.name != "bfloat16" and getattr(value.dtype, "kind", "O") not in "biufc":
        return None
    if isinstance(value, numpy.ndarray) and value.flags.writeable:
        return NumpyTensor(value)
    if not isinstance(owner, MutableMapping):
        raise TypeError(f"medoid can change neither the model's entry {name!r} nor its owner. Pass a dict.")
    return ReplacedTensor(value, functools.partial(owner.__setitem__, name))


def _is_wide(dtype: numpy.dtype[Any]) -> bool:
    return dtype.itemsize >= 4 and dtype != numpy.float32


class NumpyTensor(Tensor):
    def __init__(self, value: NDArray[numpy.generic]) -> None:
        self._value = value[..., None].view(numpy.real(value).dtype) if value.dtype.kind == "c" else value
        self.shape = list(self._value.shape)
        self.is_wide = _is_wide(self._value.dtype)

    def _view(self, memory: memoryview) -> NDArray[Any]:
        return numpy.frombuffer(memory, "d" if memory.format == "d" else "f").reshape(self.shape)

    def load(self, memory: memoryview) -> None:
        self._value[...] = self._view(memory)

    def store(self, memory: memoryview) -> None:
        self._view(memory)[...] = self._value

    def store_change(self, memory: memoryview, is_buffer: bool) -> None:
        if self._value.dtype.kind == "f" and self._value.itemsize >= 4:
            self.store(memory)
            return
        sent, value = self._view(memory), self._value.astype(numpy.float32)
        loaded = sent.astype(self._value.dtype).astype(numpy.float32)
        sent[...] = numpy.where(value == loaded, sent, value) if is_buffer else value + (sent - loaded)

    def pieces(self) -> Iterator[bytes]:
        flat = self._value.reshape(-1)
        for start in range(0, flat.size, PIECE):
            yield flat[start : start + PIECE].astype(numpy.float32).tobytes()

    def is_infinite(self) -> bool:
        return bool(numpy.isinf(self._value).any())


class ReplacedTensor(Tensor):
    """An array that cannot change in place, as those of JAX and TensorFlow. `load` gives a new one to `replace`."""

    def __init__(self, value: Any, replace: Callable[[Any], object]) -> None:
        self._value, self._replace = value, replace
        self._dtype = numpy.dtype(getattr(value.dtype, "as_numpy_dtype", value.dtype))
        self.is_wide = _is_wide(self._dtype)
        self._sharding = getattr(value, "sharding", None)
        self.shape = [*value.shape, 2] if self._dtype.kind == "c" else [*value.shape]
        if self._sharding is not None:
            self.device = min(one.platform for one in self._sharding.device_set)
        elif "GPU" in str(getattr(value, "device", "")):
            self.device = "gpu"

    def _on_host(self) -> NumpyTensor:
        return NumpyTensor(numpy.asarray(self._value))

    def load(self, memory: memoryview) -> None:
        new = numpy.empty(tuple(self._value.shape), self._dtype)
        NumpyTensor(new).load(memory)
        self._value = new if self._sharding is None else sys.modules["jax"].device_put(new, self._sharding)
        self._replace(self._value)

    def store(self, memory: memoryview) -> None:
        self._on_host().store(memory)

    def store_change(self, memory: memoryview, is_buffer: bool) -> None:
        self._on_host().store_change(memory, is_buffer)

    def pieces(self) -> Iterator[bytes]:
        return self._on_host().pieces()

    def is_infinite(self) -> bool:
        return self._on_host().is_infinite()
