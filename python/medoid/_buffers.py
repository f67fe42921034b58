"""Predicts whether training changes a buffer of a PyTorch module.

The tensors must be listed before the first round, and PyTorch does not mark constants. If a buffer changes against
the prediction, `Exchange` warns. A constant that is exchanged by mistake costs only traffic.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
import re

import torch
from torch import nn

from ._model import Use
from ._torch import TorchTensor

#: Names of running statistics, and of the vectors of spectral normalisation.
_STATISTIC = re.compile(r"(^|_)(running|moving|ema|avg|queue)(_|$)|_[uv]$")
#: Names of tables that a formula gives.
_COMPUTED = re.compile(r"(^|[._])(pe|pos|positions?|positional|sin|cos|sincos|sinusoid\w*|freqs?|rope|rotary)([._]|$)")
#: Names of the methods that set up a module.
_SETUP = re.compile(r"_*(init|reset|load|register|build)")


def is_named_as_computed(name: str) -> bool:
    return _COMPUTED.search(".".join(name.split(".")[-2:])) is not None


def use_of_buffer(owner: nn.Module, key: str, value: torch.Tensor, root: nn.Module) -> Use:
    # Counters of batches, and the class weights of a loss, depend on the member's data.
    if not (value.is_floating_point() or value.is_complex()) or isinstance(owner, nn.modules.loss._Loss):
        return Use.LOCAL
    if "running_var" in owner._buffers and _is_frozen_norm(owner, root):
        return Use.FROZEN
    tensor = TorchTensor(value)
    if tensor.is_infinite() or value.layout != torch.strided:
        return Use.CONSTANT
    # Sums and averages start at 0 or 1.
    if _STATISTIC.search(key) or tensor.is_filled_with(0) or tensor.is_filled_with(1):
        return Use.EXCHANGED
    kind: type = type(owner)
    return Use.EXCHANGED if not is_named_as_computed(key) and _writes_to(kind, key) else Use.CONSTANT


def _is_frozen_norm(norm: nn.Module, root: nn.Module) -> bool:
    """Frozen parameters alone do not freeze the statistics, and `train()` on a model in eval mode thaws them."""
    if "Frozen" in type(norm).__name__:
        return True
    return root.training and not norm.training and not any(value.requires_grad for value in norm.parameters())


@functools.lru_cache(maxsize=None)
def _writes_to(kind: type, key: str) -> bool:
    """Whether a method of the class assigns to the buffer, or changes it in place."""
    buffer = rf"self\.{re.escape(key)}\b"
    assignment = rf"\s*[-+*/]?=(?!=)(?!\s*{buffer}\.(to|type|type_as|cuda)\()"
    write = re.compile(rf"{buffer}(\.data|\.detach\(\)|\[.*\])*({assignment}|\.[a-z]\w*_\()")
    for base in kind.__mro__[: kind.__mro__.index(nn.Module)]:
        for name, method in vars(base).items():
            if inspect.isfunction(method) and not _SETUP.match(name):
                with contextlib.suppress(OSError, TypeError):
                    if write.search(inspect.getsource(method)):
                        return True
    return False
