"""The task of whole-run.ts: sites fine-tune MiniLM's last layer and a new head on the 77 intents of Banking77."""

from __future__ import annotations

import time

import numpy
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

WIDTH, INTENTS = 384, 77
BATCHES, BATCH = 4, 32


def last_layer() -> nn.Module:
    return nn.TransformerEncoderLayer(WIDTH, 12, 4 * WIDTH, 0.0, "gelu", layer_norm_eps=1e-12, batch_first=True)


class FineTuning:
    """Each intent is divided among the sites by a draw from Dirichlet(0.5). A site keeps its optimiser's state."""

    def __init__(self, file: str, sites: int, seed: int) -> None:
        self.data, self.sites = torch.load(file, mmap=True), sites
        torch.manual_seed(seed)
        self.layer, self.head = last_layer(), nn.Linear(WIDTH, INTENTS)
        self.layer.load_state_dict(self.data["layer"])
        self.tensors = [*self.layer.parameters(), *self.head.parameters()]
        groups = [{"params": self.layer.parameters(), "lr": 3e-4}, {"params": self.head.parameters(), "lr": 1e-2}]
        self.optimizer = torch.optim.AdamW(groups, fused=True)

        labels = self.data["train"][-1].numpy()
        random = numpy.random.default_rng(seed)
        ends = random.dirichlet([0.5] * sites, INTENTS).cumsum(1)[:, :-1]
        self.owners = (ends[labels] < random.random((len(labels), 1))).sum(1)

    def arrays(self) -> list[NDArray[numpy.float32]]:
        return [tensor.detach().numpy().copy() for tensor in self.tensors]

    def predict(self, part: str, rows: Tensor) -> tuple[Tensor, Tensor]:
        """Returns the logits and the labels."""
        features, is_padding, labels = (one[rows] for one in self.data[part])
        is_token = ~is_padding[..., None]
        hidden = self.layer(features, src_key_padding_mask=is_padding)
        return self.head((hidden * is_token).sum(1) / is_token.sum(1)), labels

    @torch.no_grad()
    def test(self, site: int) -> dict[str, float]:
        """The sites share the work of testing."""
        logits, labels = self.predict("test", torch.arange(site, len(self.data["test"][-1]), self.sites))
        return {"correct": int((logits.argmax(1) == labels).sum()), "tested": len(labels)}

    def update(self, arrays: list[NDArray[numpy.float32]], site: int, round: int) -> dict[str, float]:
        """Tests `arrays`, and trains them in place."""
        for tensor, array in zip(self.tensors, arrays):
            tensor.detach().numpy()[...] = array
        score = self.test(site)

        start = time.thread_time()
        own = numpy.flatnonzero(self.owners == site)
        for rows in numpy.random.default_rng([site, round]).choice(own, (BATCHES, BATCH)):
            self.optimizer.zero_grad()
            nn.functional.cross_entropy(*self.predict("train", torch.from_numpy(rows))).backward()
            self.optimizer.step()
        seconds = time.thread_time() - start

        for tensor, array in zip(self.tensors, arrays):
            array[...] = tensor.detach().numpy()
        return {**score, "trainingSeconds": seconds}
