"""Tells medoid where a script trains."""

from __future__ import annotations

import sys
from types import ModuleType
from typing import Any, cast

from ._connection import Report
from ._model import Model


def has_mps(torch: ModuleType) -> bool:
    """Whether PyTorch can compute on Apple's graphics processor. `torch.mps` exists since PyTorch 2.0."""
    return hasattr(torch, "mps") and bool(torch.backends.mps.is_available())


def started_backends(torch: ModuleType) -> dict[str, Any]:
    """`torch.cuda`, which also serves AMD, and Intel's `torch.xpu`, if the script has used them."""
    backends = {name: getattr(torch, name) for name in ("cuda", "xpu") if hasattr(torch, name)}
    return {name: backend for name, backend in backends.items() if backend.is_initialized()}


def with_device(report: Report, model: Model) -> Report:
    """Adds the field `device`."""
    devices = {tensor.device for tensor in model.tensors().values()} - {"meta"}
    torch = sys.modules.get("torch")
    # A Flower client hands over NumPy arrays, wherever its model is.
    for name, backend in started_backends(torch).items() if torch is not None else ():
        # `torch.xpu` counts its memory since PyTorch 2.6.
        if hasattr(backend, "max_memory_allocated"):
            devices |= {f"{name}:{k}" for k in range(backend.device_count()) if backend.max_memory_allocated(k) > 0}
    if torch is not None and has_mps(torch) and torch.mps.current_allocated_memory() > 0:
        devices.add("mps:0")
    return cast(Report, {**report, "device": " and ".join(sorted(devices))[:256]})
