"""Predicts whether training changes a buffer of a PyTorch module.

The tensors must be listed before the first round, and PyTorch does not mark constants. If a buffer changes against
the prediction, `Exchange` warns. A constant that is exchanged by mistake costs only traffic.
"""

from __future__ import annotations

import re

import torch
from torch import nn

from ._model import Use
from ._statistics import may_hold_statistics
from ._torch import TorchTensor, is_float8

#: Names of running statistics, and of the vectors of spectral normalisation.
_STATISTIC = re.compile(r"(^|_)(running|moving|ema|avg|queue)(_|$)|_[uv]$")
#: Names of tables that a formula gives.
_COMPUTED = re.compile(r"(^|[._])(pe|pos|positions?|positional|sin|cos|sincos|sinusoid\w*|freqs?|rope|rotary)([._]|$)")


def is_named_as_computed(name: str) -> bool:
    return _COMPUTED.search(".".join(name.split(".")[-2:])) is not None


def use_of_buffer(owner: nn.Module, key: str, value: torch.Tensor, root: nn.Module) -> Use:
    # Counters of batches, and the class weights of a loss, depend on the member's data.
    if not (value.is_floating_point() or value.is_complex()) or isinstance(owner, nn.modules.loss._Loss):
        return Use.LOCAL
    # float8 is too coarse for statistics. It holds the quantised weights of a frozen base.
    if is_float8(value) or ("running_var" in owner._buffers and _is_frozen_norm(owner, root)):
        return Use.FROZEN
    tensor = TorchTensor(value)
    if tensor.is_infinite() or value.layout != torch.strided:
        return Use.CONSTANT
    # Sums and averages start at 0 or 1.
    if _STATISTIC.search(key) or tensor.is_filled_with(0) or tensor.is_filled_with(1):
        return Use.EXCHANGED
    # Common statistics can look like a mask, and their values must not decide which tensors a script lists.
    if may_hold_statistics(value.numel()):
        return Use.EXCHANGED
    return Use.CONSTANT if is_named_as_computed(key) or _is_mask(value) else Use.EXCHANGED


def _is_frozen_norm(norm: nn.Module, root: nn.Module) -> bool:
    """Frozen parameters alone do not freeze the statistics, and `train()` on a model in eval mode thaws them."""
    if "Frozen" in type(norm).__name__:
        return True
    return root.training and not norm.training and not any(value.requires_grad for value in norm.parameters())


def _is_mask(value: torch.Tensor) -> bool:
    """Whether the tensor is a matrix, or a stack of them, with two distinct values, such as a triangle of ones."""
    if value.dim() < 2 or value.is_complex() or value.is_meta or value.numel() == 0:
        return False
    low, high = value.min(), value.max()
    return bool(low < high) and bool(((value == low) | (value == high)).all())
