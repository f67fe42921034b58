"""Fine-tunes the pretrained BERT-Tiny (Turc et al., 2019) for every third intent of Banking77 (Casanueva et al., 2020).

The data folder has `train.csv` and `test.csv`. The sites train the second of the two layers, and a new head. The layers
before them are frozen, so their output is computed once.
"""

from __future__ import annotations

import copy
import csv
from functools import lru_cache
from pathlib import Path

import torch
from sites import Run
from torch import Tensor, nn
from torch_sites import Samples, TorchSites, dirichlet_shares
from transformers import AutoModel, AutoTokenizer, logging

MODEL = "google/bert_uncased_L-2_H-128_A-2"
TOKENS = 16


@lru_cache(maxsize=1)
@torch.no_grad()
def prepare(folder: Path) -> tuple[nn.Module, Samples, Samples]:
    """Returns an encoder with only the last layer, and its inputs for training and test. Padding has the value 0."""
    logging.set_verbosity_error()
    logging.disable_progress_bar()
    tokenizer = AutoTokenizer.from_pretrained(MODEL)
    bert = AutoModel.from_pretrained(MODEL, hidden_dropout_prob=0.0, attention_probs_dropout_prob=0.0).eval()
    encoder = copy.deepcopy(bert.encoder)
    del encoder.layer[0], bert.encoder.layer[1]

    def read(name: str, every: int) -> Samples:
        with (folder / name).open(encoding="utf-8", newline="") as file:
            rows = list(csv.DictReader(file))
        intents = sorted({row["category"] for row in rows})[::3]
        rows = [row for row in rows if row["category"] in intents][::every]
        texts = [row["text"] for row in rows]
        tokens = tokenizer(texts, padding="max_length", truncation=True, max_length=TOKENS, return_tensors="pt")
        features = bert(**tokens).last_hidden_state * tokens["attention_mask"][..., None]
        return features, torch.tensor([intents.index(row["category"]) for row in rows])

    return encoder, read("train.csv", 3), read("test.csv", 1)


class Classifier(nn.Module):
    """A head on the mean of the tokens."""

    def __init__(self, encoder: nn.Module, width: int, classes: int) -> None:
        super().__init__()
        self.encoder, self.head = copy.deepcopy(encoder), nn.Linear(width, classes)

    def forward(self, features: Tensor) -> Tensor:
        is_token = features.any(2, keepdim=True)
        mask = torch.where(is_token, 0.0, -1e4).transpose(1, 2)[:, None]
        hidden = self.encoder(features, attention_mask=mask).last_hidden_state
        return self.head((hidden * is_token).sum(1) / is_token.sum(1))


class Task(TorchSites):
    def __init__(self, run: Run) -> None:
        encoder, train, test = prepare(run.folder)
        torch.manual_seed(run.seed)
        model = Classifier(encoder, train[0].shape[-1], int(train[1].max()) + 1)
        super().__init__(run, model, train, test, dirichlet_shares(run, train), rate=3e-3)
