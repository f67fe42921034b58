"""A small transformer, as the trunk of a classifier and of a language model."""

from __future__ import annotations

import torch
from torch import Tensor, nn

WIDTH = 32


class Transformer(nn.Module):
    """Maps `length` vectors of `WIDTH` values to as many. With `is_causal`, none sees a later one."""

    def __init__(self, length: int, is_causal: bool = False) -> None:
        super().__init__()
        self.positions = nn.Parameter(0.02 * torch.randn(length, WIDTH))
        self.layers = nn.ModuleList(
            nn.TransformerEncoderLayer(WIDTH, 2, 2 * WIDTH, dropout=0, batch_first=True, norm_first=True)
            for _ in range(3)
        )
        self.norm = nn.LayerNorm(WIDTH)
        self.mask = nn.Transformer.generate_square_subsequent_mask(length) if is_causal else None

    def forward(self, tokens: Tensor) -> Tensor:
        features = tokens + self.positions
        for layer in self.layers:
            features = layer(features, self.mask)
        return self.norm(features)
