"""Finds the embedding tables of PyTorch that are not simply the `weight` of an `nn.Embedding`."""

from __future__ import annotations

from typing import Iterator

import torch
from torch import nn

#: LoRA's factor with a column for each token, and PEFT's trainable tokens.
_PEFT_TABLES = ("lora_embedding_A", "trainable_tokens_delta")


def wrapped_tables(root: nn.Module) -> Iterator[torch.Tensor]:
    for path, layer in root.named_modules():
        is_scripted = getattr(layer, "original_name", None) in ("Embedding", "EmbeddingBag")
        if is_scripted or isinstance(layer, (nn.Embedding, nn.EmbeddingBag)):
            # Pruning and the older weight_norm append to the name, as in `weight_orig`.
            names = ("weight", "parametrizations.weight.original")
            yield from (value for name, value in layer.named_parameters() if name.startswith(names))
        elif path.rpartition(".")[2] in _PEFT_TABLES:
            yield from layer.parameters()
