"""The training script of bench/large/returns.ts: `train.py MODEL MEMBER SECONDS`.

MODEL is a T5 model on Hugging Face, or the number of parameters of a model that trains on noise.
A round lasts at least SECONDS. With MODEL alone, the script only downloads the model.
"""

import random
import sys
import time
import zlib
from pydoc_data.topics import topics

import numpy


class Noise:
    def __init__(self, parameters: int, member: int) -> None:
        self.weights = 0.02 * numpy.random.default_rng(0).standard_normal(parameters, numpy.float32)
        self.noise = 1e-3 * numpy.random.default_rng(1 + member).standard_normal(parameters, numpy.float32)
        self.model = {"weights": self.weights}

    def arrays(self) -> list[numpy.ndarray]:
        return [self.weights]

    def train(self, round_number: int) -> float:
        self.weights += numpy.roll(self.noise, 997 * round_number)
        return 1 / round_number


class FineTuning:
    """Teaches all weights of T5 to continue passages of Python's language reference."""

    def __init__(self, name: str, member: int) -> None:
        import torch
        from transformers import AutoTokenizer, T5ForConditionalGeneration

        torch.manual_seed(member)
        self.member = member
        self.words = " ".join(topics.values()).split()
        self.tokenizer = AutoTokenizer.from_pretrained(name)
        self.model = T5ForConditionalGeneration.from_pretrained(name).train()
        self.optimiser = torch.optim.AdamW(self.model.parameters(), lr=3e-4, fused=True)

    def arrays(self) -> list[numpy.ndarray]:
        return [parameter.detach().numpy() for parameter in self.model.parameters()]

    def train(self, round_number: int) -> float:
        starts = random.Random(f"{self.member} {round_number}").sample(range(len(self.words) - 24), 2)
        batch = self.tokenizer(
            [" ".join(self.words[start : start + 16]) for start in starts],
            text_target=[" ".join(self.words[start + 16 : start + 24]) for start in starts],
            padding=True,
            return_tensors="pt",
        )
        batch["labels"][batch["labels"] == self.tokenizer.pad_token_id] = -100
        self.optimiser.zero_grad()
        loss = self.model(**batch).loss
        loss.backward()
        self.optimiser.step()
        return loss.item()


def take_part(name: str, member: int, seconds: float) -> None:
    import medoid

    task = Noise(int(name), member) if name.isdigit() else FineTuning(name, member)
    with medoid.join(task.model) as swarm:
        while swarm.receive():
            ends_at = time.monotonic() + seconds
            checksum = 0
            for array in task.arrays():
                checksum = zlib.crc32(array.data, checksum)
            loss = task.train(swarm.round)
            print(f"trained round {swarm.round} from model {checksum}, loss {loss:.2f}", flush=True)
            time.sleep(max(0, ends_at - time.monotonic()))
            swarm.send(samples=2, loss=loss)


if len(sys.argv) > 2:
    take_part(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]))
elif not sys.argv[1].isdigit():
    from huggingface_hub import hf_hub_download

    for file in ("config.json", "model.safetensors", "tokenizer.json", "tokenizer_config.json", "spiece.model"):
        hf_hub_download(sys.argv[1], file)
