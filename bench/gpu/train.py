"""Trains a transformer in the shape of GPT-2 on the words of medoid's manual, and times each part of a round.

Arguments: the folder with the Markdown files, the number of layers, their width, and the batches in a round.
Each round adds a line of JSON to `times.jsonl` in the state directory.
"""

from __future__ import annotations

import contextlib
import json
import sys
import time
import zlib
from collections import Counter
from pathlib import Path
from typing import Iterator

import medoid
import torch
from medoid._exchange import Exchange
from torch import nn

VOCABULARY, CONTEXT, BATCH = 50_257, 512, 8

folder, (layers, width, batches) = Path(sys.argv[1]), map(int, sys.argv[2:])
device = "cuda" if torch.cuda.is_available() else "cpu"
words = [word for path in sorted(folder.rglob("*.md")) for word in path.read_bytes().split()]
tokens = torch.tensor([zlib.crc32(word) % VOCABULARY for word in words])
own_tokens = tokens.chunk(medoid.members)[medoid.partition - 1].to(device)


class Transformer(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.tokens, self.places = nn.Embedding(VOCABULARY, width), nn.Embedding(1024, width)
        for table in (self.tokens, self.places):
            nn.init.normal_(table.weight, std=0.02)
        self.blocks = nn.ModuleList(
            nn.TransformerEncoderLayer(width, width // 64, 4 * width, 0, "gelu", batch_first=True, norm_first=True)
            for _ in range(layers)
        )
        self.norm = nn.LayerNorm(width)

    def forward(self, inputs: torch.Tensor) -> torch.Tensor:
        mask = nn.Transformer.generate_square_subsequent_mask(CONTEXT, inputs.device)
        hidden = self.tokens(inputs) + self.places.weight[:CONTEXT]
        for block in self.blocks:
            hidden = block(hidden, mask, is_causal=True)
        return nn.functional.linear(self.norm(hidden), self.tokens.weight)


milliseconds: Counter[str] = Counter()


@contextlib.contextmanager
def timed(part: str) -> Iterator[None]:
    start = time.perf_counter()
    yield
    if device == "cuda":
        torch.cuda.synchronize()
    milliseconds[part] += round(1000 * (time.perf_counter() - start))


def train() -> torch.Tensor:
    for _ in range(batches):
        starts = torch.randint(len(own_tokens) - CONTEXT - 1, (BATCH, 1), device=device)
        texts = own_tokens[starts + torch.arange(CONTEXT + 1, device=device)]
        with torch.autocast(device, torch.bfloat16, enabled=device == "cuda"):
            loss = nn.functional.cross_entropy(model(texts[:, :-1]).flatten(0, 1), texts[:, 1:].flatten())
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
    return loss.detach()


torch.manual_seed(0)
model = Transformer().to(device)
optimizer = torch.optim.AdamW(model.parameters(), lr=3e-4, fused=True)
Exchange.load = timed("toDevice")(Exchange.load)  # type: ignore[method-assign]
Exchange.store = timed("fromDevice")(Exchange.store)  # type: ignore[method-assign]

with medoid.join(model) as swarm, open(medoid.state_directory / "times.jsonl", "a", buffering=1) as times:
    is_running = swarm.receive()
    while is_running:
        milliseconds.clear()
        number = swarm.round
        with timed("round"):
            with timed("training"):
                loss = train()
            swarm.send(samples=batches * BATCH, loss=loss)
            is_running = swarm.receive()
        print(json.dumps({"number": number, "loss": float(loss), **milliseconds}), file=times)
