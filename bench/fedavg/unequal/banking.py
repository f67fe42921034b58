"""LoRA on all-MiniLM-L6-v2, for the 77 intents of Banking77 (Casanueva et al., 2020), at five sites.

The data folder has `train.csv` and `test.csv`, with the columns `text` and `category`. The sites train adapters in the
last two layers, and a new head. The layers before them are frozen, so `decode` computes their output once, for every
second text.
"""

from __future__ import annotations

import csv
from pathlib import Path

import numpy
import torch
from peft import LoraConfig, inject_adapter_in_model
from task import Decoded, Split, Task, deal_by_class
from torch import Tensor, nn
from transformers import AutoModel, AutoTokenizer

MODEL = "sentence-transformers/all-MiniLM-L6-v2"
SIZES = [800, 320, 200, 120, 40]
INTENTS = 77
TOKENS = 20
FROZEN_LAYERS = 4


def read_texts(path: Path) -> tuple[list[str], Tensor]:
    """Returns every second text, and its intent."""
    with path.open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))[::2]
    intents = numpy.unique([row["category"] for row in rows], return_inverse=True)[1]
    return [row["text"] for row in rows], torch.from_numpy(intents)


@torch.no_grad()
def decode(folder: Path) -> Decoded:
    tokenizer, frozen = AutoTokenizer.from_pretrained(MODEL), AutoModel.from_pretrained(MODEL).eval()
    del frozen.encoder.layer[FROZEN_LAYERS:]

    def features(texts: list[str]) -> Tensor:
        """Padding has the value 0."""
        tokens = tokenizer(texts, padding="max_length", truncation=True, max_length=TOKENS, return_tensors="pt")
        return (frozen(**tokens).last_hidden_state * tokens["attention_mask"][..., None]).bfloat16()

    decoded = {}
    for prefix, name in (("", "train.csv"), ("test_", "test.csv")):
        texts, decoded[f"{prefix}y"] = read_texts(folder / name)
        decoded[f"{prefix}x"] = torch.cat([features(texts[at : at + 64]) for at in range(0, len(texts), 64)])
    return decoded


def split(data: Decoded, random: numpy.random.Generator) -> Split:
    shares = [(data["x"][rows], data["y"][rows]) for rows in deal_by_class(data["y"], SIZES, 1, random)]
    return shares, (data["test_x"], data["test_y"])


class Classifier(nn.Module):
    """The last layers with adapters of rank 8, and a head on the mean of the tokens."""

    def __init__(self) -> None:
        super().__init__()
        without_dropout = {"hidden_dropout_prob": 0.0, "attention_probs_dropout_prob": 0.0}
        bert = AutoModel.from_pretrained(MODEL, attn_implementation="eager", **without_dropout)
        del bert.encoder.layer[:FROZEN_LAYERS]
        lora = LoraConfig(r=8, lora_alpha=16, target_modules=["query", "value"])
        self.layers = inject_adapter_in_model(lora, bert).encoder
        self.head = nn.Linear(bert.config.hidden_size, INTENTS)

    def forward(self, features: Tensor) -> Tensor:
        is_token = features.any(2, keepdim=True)
        mask = torch.where(is_token, 0.0, -1e4).transpose(1, 2)[:, None]
        hidden = self.layers(features.float(), attention_mask=mask).last_hidden_state
        return self.head((hidden * is_token).sum(1) / is_token.sum(1))


TASK = Task(SIZES, INTENTS, 6, 5e-3, decode, split, Classifier, autocast=True)
