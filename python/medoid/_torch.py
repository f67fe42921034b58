"""PyTorch's tensors, on any device. This module needs no NumPy."""

from __future__ import annotations

from typing import Any, Callable, Hashable, Iterator, Mapping, SupportsFloat

import torch

from ._tensors import PIECE, Tensor

INTEGERS = {1: torch.int8, 2: torch.int16, 4: torch.int32, 8: torch.int64}


def is_dtensor(value: torch.Tensor) -> bool:
    return type(value).__name__ == "DTensor"


def is_float8(value: torch.Tensor) -> bool:
    return value.is_floating_point() and value.element_size() == 1


def with_operators(value: torch.Tensor) -> torch.Tensor:
    """The same numbers in a type that PyTorch can compute with. The types of float8 lack most operators."""
    return value.bfloat16() if is_float8(value) else value


class TorchTensor(Tensor):
    def __init__(self, value: torch.Tensor) -> None:
        value = value.detach()
        self._value = torch.view_as_real(value) if value.is_complex() else value
        self.shape = list(self._value.shape)
        self.device = str(value.device)
        self.is_wide = self._value.dtype in (torch.float64, torch.int32, torch.int64)

    def _refuse_shards(self) -> None:
        if is_dtensor(self._value):
            raise ValueError("A tensor is sharded. Call medoid.join after sharding, with the module and no state_dict.")

    def _view(self, memory: memoryview) -> torch.Tensor:
        self._refuse_shards()
        return torch.frombuffer(memory, dtype=torch.float64 if memory.format == "d" else torch.float32).view(self.shape)

    def load(self, memory: memoryview) -> None:
        # The CPU converts, here and in `store`, because Apple's GPU has no float64.
        self._value.copy_(self._view(memory).to(self._value.dtype))
        # Autocast keeps its converted weights until the outermost block ends, which may enclose the script's loop.
        torch.clear_autocast_cache()

    def store(self, memory: memoryview) -> None:
        if self._value.is_meta:
            raise ValueError(
                "A tensor to exchange has no values: it is offloaded, or on the device meta. "
                "Pass the module and not its state_dict, and offload only frozen parameters."
            )
        view = self._view(memory)
        view.copy_(self._value if self._value.dtype == view.dtype else self._value.cpu())

    def store_change(self, memory: memoryview, is_buffer: bool) -> None:
        if self._value.dtype in (torch.float32, torch.float64):
            self.store(memory)
            return
        sent, value = self._view(memory), self._value.to("cpu", torch.float32)
        loaded = sent.to(self._value.dtype).float()
        sent.copy_(torch.where(value == loaded, sent, value) if is_buffer else value + (sent - loaded))

    def _split(self) -> tuple[torch.Tensor, ...]:
        self._refuse_shards()
        value = self._value
        if value.is_meta or value.numel() == 0:
            return ()
        if value.is_quantized:
            value = value.int_repr()
        if value.layout != torch.strided:
            value = value.to_sparse().coalesce().values()
        return value.reshape(-1).contiguous().chunk(1 + value.numel() // PIECE)

    def pieces(self) -> Iterator[bytes]:
        for piece in self._split():
            data = bytearray(4 * piece.numel())
            torch.frombuffer(data, dtype=torch.float32).copy_(piece)
            yield bytes(data)

    def checksum(self) -> tuple[str, int]:
        # A sum of the bits runs on the tensor's device, and gives the same result on each.
        sums = [piece.view(INTEGERS[piece.element_size()]).sum() for piece in self._split()]
        return str(self._value.dtype), int(sum(sums))

    def is_infinite(self) -> bool:
        return any(with_operators(piece).isinf().any() for piece in self._split())

    def is_filled_with(self, number: float) -> bool:
        return all((with_operators(piece) == number).all() for piece in self._split())

    def identity(self) -> Hashable:
        value = self._value
        if value.layout != torch.strided or value.is_meta or value.numel() == 0 or value.data_ptr() == 0:
            return None
        return value.device, value.data_ptr(), value.dtype, value.shape, value.stride()

    def moments(self) -> tuple[float, float, float]:
        squares = first = second = 0.0
        start = 0
        for piece in self._split():
            x = piece.cpu().double().nan_to_num(0, 0, 0)
            i = torch.arange(start, start + len(x), dtype=torch.float64, device="cpu")
            squares, first, second = squares + float(x @ x), first + float(x @ i.cos()), second + float(x @ i.sin())
            start += len(x)
        return squares, first, second


def in_eval_mode(module: torch.nn.Module, evaluate: Callable[[], Mapping[str, SupportsFloat]]) -> Mapping[str, Any]:
    # Each part gets its own mode back, so that a frozen BatchNorm stays frozen.
    modes = [(part, part.training) for part in module.modules()]
    module.eval()
    try:
        with torch.no_grad():
            metrics: Mapping[str, Any] = evaluate()
            if not isinstance(metrics, dict):
                return metrics
            # A generator of scores calls the model only when it is read.
            return {name: list(one) if isinstance(one, Iterator) else one for name, one in metrics.items()}
    finally:
        for part, mode in modes:
            part.training = mode
