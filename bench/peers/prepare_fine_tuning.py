"""Saves what fine_tuning.py needs, so that the sites need only PyTorch. Arguments: Banking77's folder, and the file.

The first five layers of all-MiniLM-L6-v2 (Reimers and Gurevych) stay frozen, so their output is computed once.
"""

from __future__ import annotations

import csv
import sys
from pathlib import Path

import torch
from fine_tuning import last_layer
from torch import Tensor
from transformers import AutoModel, AutoTokenizer

MODEL = "sentence-transformers/all-MiniLM-L6-v2"
TOKENS = 16
# The names of BERT's modules in PyTorch's own encoder layer.
MODULES = {
    "attention.output.dense": "self_attn.out_proj",
    "attention.output.LayerNorm": "norm1",
    "intermediate.dense": "linear1",
    "output.dense": "linear2",
    "output.LayerNorm": "norm2",
}


def converted(bert_layer: dict[str, Tensor]) -> dict[str, Tensor]:
    layer = {}
    for kind in ("weight", "bias"):
        parts = [bert_layer[f"attention.self.{part}.{kind}"] for part in ("query", "key", "value")]
        layer[f"self_attn.in_proj_{kind}"] = torch.cat(parts)
        layer.update({f"{new}.{kind}": bert_layer[f"{old}.{kind}"] for old, new in MODULES.items()})
    return layer


torch.set_grad_enabled(False)
tokenizer, bert = AutoTokenizer.from_pretrained(MODEL), AutoModel.from_pretrained(MODEL).eval()
layer = last_layer().eval()
layer.load_state_dict(converted(bert.encoder.layer[-1].state_dict()))


def read(name: str, every: int) -> list[Tensor]:
    with Path(sys.argv[1], name).open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))[::every]
    intents = sorted({row["category"] for row in rows})
    texts = [row["text"] for row in rows]
    tokens = tokenizer(texts, padding="max_length", truncation=True, max_length=TOKENS, return_tensors="pt")
    *_, features, output = bert(**tokens, output_hidden_states=True).hidden_states
    is_padding = tokens["attention_mask"] == 0

    own_output = layer(features[:32], src_key_padding_mask=is_padding[:32])
    torch.testing.assert_close(own_output[~is_padding[:32]], output[:32][~is_padding[:32]], atol=1e-3, rtol=0)
    return [features, is_padding, torch.tensor([intents.index(row["category"]) for row in rows])]


torch.save({"layer": layer.state_dict(), "train": read("train.csv", 3), "test": read("test.csv", 2)}, sys.argv[2])
