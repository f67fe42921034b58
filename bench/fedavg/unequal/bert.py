"""Fine-tunes all weights of the pretrained BERT-Tiny (Turc et al., 2019), with the data and the sites of banking.py.

The embedding table keeps only the rows of tokens that occur in the data. The others would get no gradient.
"""

from __future__ import annotations

from pathlib import Path

import torch
from banking import INTENTS, SIZES, TOKENS, read_texts, split
from task import Decoded, Task
from torch import Tensor, nn
from transformers import AutoModel, AutoTokenizer

MODEL = "google/bert_uncased_L-2_H-128_A-2"


def decode(folder: Path) -> Decoded:
    tokenizer = AutoTokenizer.from_pretrained(MODEL)
    (texts, y), (test_texts, test_y) = (read_texts(folder / name) for name in ("train.csv", "test.csv"))
    encoded = tokenizer(texts + test_texts, padding=True, truncation=True, max_length=TOKENS, return_tensors="pt")
    vocabulary, x = torch.unique(encoded["input_ids"], return_inverse=True)
    return {"x": x[: len(y)], "y": y, "test_x": x[len(y) :], "test_y": test_y, "vocabulary": vocabulary}


class Classifier(nn.Module):
    """A head on the mean of the tokens. Token 0 is padding."""

    def __init__(self, vocabulary: Tensor) -> None:
        super().__init__()
        without_dropout = {"hidden_dropout_prob": 0.0, "attention_probs_dropout_prob": 0.0}
        self.bert = AutoModel.from_pretrained(MODEL, add_pooling_layer=False, **without_dropout)
        rows = self.bert.get_input_embeddings().weight.data[vocabulary]
        self.bert.set_input_embeddings(nn.Embedding.from_pretrained(rows, freeze=False))
        self.head = nn.Linear(self.bert.config.hidden_size, INTENTS)

    def forward(self, tokens: Tensor) -> Tensor:
        is_token = tokens > 0
        hidden = self.bert(tokens, attention_mask=is_token).last_hidden_state
        return self.head((hidden * is_token[..., None]).sum(1) / is_token.sum(1, keepdim=True))


TASK = Task(SIZES, INTENTS, 10, 1e-3, decode, split, Classifier, model_arguments=["vocabulary"])
