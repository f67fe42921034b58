"""Importing this module gives the imitated device a fused attention with dropout, without masks and with default scale.

Like CUDA's kernels, it keeps only the seed of its dropout, and draws again in the backward pass.
"""

from __future__ import annotations

from typing import Any

import imitation
import torch
from torch import Tensor

_unfused = torch.nn.functional.scaled_dot_product_attention


def _weights(query: Tensor, key: Tensor, dropout: float, seed: Tensor) -> tuple[Tensor, Tensor]:
    """The attention weights before and after dropout."""
    weights = (query @ key.mT / query.size(-1) ** 0.5).softmax(-1)
    draws = torch.rand(weights.shape, generator=torch.Generator().manual_seed(int(seed)), device="cpu")
    return weights, weights * (draws >= dropout).to(weights.device) / (1 - dropout)


def _forward(query: Tensor, key: Tensor, value: Tensor, bias: None, log_sums: bool, dropout: float) -> Any:
    seed = torch.randint(2**31, (), device="cpu")
    _, kept = _weights(query, key, dropout, seed)
    return kept @ value, query.new_zeros(query.shape[:-1]), seed, torch.zeros_like(seed)


def _backward(of_output: Tensor, query: Tensor, key: Tensor, value: Tensor, *saved: Any) -> Any:
    _bias, _output, _log_sums, seed, _offset, dropout, *_ = saved
    weights, kept = _weights(query, key, dropout, seed)
    weighted = kept * (of_output @ value.mT)
    of_scores = (weighted - weights * weighted.sum(-1, keepdim=True)) / query.size(-1) ** 0.5
    return of_scores @ key, of_scores.mT @ query, kept.mT @ of_output, of_scores


def _attention(*args: Any, **options: Any) -> Any:
    """PyTorch's own choice of a kernel is closed to a backend in Python."""
    is_supported = len(args) == 3 and options.keys() == {"dropout_p"} and options["dropout_p"] > 0
    if is_supported and args[0].device == imitation.DEVICE and torch.backends.cuda.mem_efficient_sdp_enabled():
        return torch.ops.aten._scaled_dot_product_efficient_attention(*args, None, True, options["dropout_p"])[0]
    return _unfused(*args, **options)


imitation.kernels.impl("_scaled_dot_product_efficient_attention", _forward)
imitation.kernels.impl("_scaled_dot_product_efficient_attention_backward", _backward)
torch.nn.functional.scaled_dot_product_attention = _attention
