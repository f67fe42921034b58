"""Keeps a GradScaler away from private gradients.

Clipping removes the factor by which a scaler has enlarged the loss. The scaler would divide by it all the same, and
the model would hardly move.
"""

from __future__ import annotations

import functools
from typing import Any, MutableMapping

import torch
from torch.optim import Optimizer
from torch.utils.weak import WeakIdKeyDictionary

_private_gradients: MutableMapping[torch.Tensor, None] = WeakIdKeyDictionary()


def forbid_unscaling(gradient: torch.Tensor) -> None:
    _private_gradients[gradient] = None


def _guard(scaler_class: Any, name: str) -> None:
    method = getattr(scaler_class, name)

    @functools.wraps(method)
    def guarded(self: Any, optimizer: Optimizer, *args: object, **kwargs: object) -> object:
        gradients = (value.grad for group in getattr(optimizer, "param_groups", ()) for value in group["params"])
        if _private_gradients and self.is_enabled() and any(one in _private_gradients for one in gradients):
            raise RuntimeError(
                "A GradScaler would shrink the private gradient to almost 0, because clipping has removed its scale. "
                "Remove the GradScaler, and call optimizer.step(). For mixed precision, use autocast with bfloat16."
            )
        return method(self, optimizer, *args, **kwargs)

    setattr(scaler_class, name, guarded)


# With a fused optimiser, `step` does not call `unscale_`. Before PyTorch 2.3, only CUDA has a scaler.
for _name in ("step", "unscale_"):
    _guard(getattr(torch.amp, "GradScaler", None) or torch.cuda.amp.GradScaler, _name)
