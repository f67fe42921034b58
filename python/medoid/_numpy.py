"""NumPy's arrays as tensors."""

from __future__ import annotations

from typing import TYPE_CHECKING, Iterator

import numpy

from ._tensors import PIECE, Tensor

if TYPE_CHECKING:
    from numpy.typing import NDArray


class NumpyTensor(Tensor):
    def __init__(self, value: NDArray[numpy.generic]) -> None:
        self._value = value[..., None].view(numpy.real(value).dtype) if value.dtype.kind == "c" else value
        self.shape = list(self._value.shape)

    def _view(self, memory: memoryview) -> NDArray[numpy.float32]:
        return numpy.frombuffer(memory, numpy.float32).reshape(self.shape)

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
