"""The yardsticks of tables.ts: the same jobs with pandas, ONNX Runtime and PyTorch.

Usage: yardsticks.py check TABLE | predict TABLE MODEL OUT | train TABLE STEPS
"""

import sys

import numpy as np
import pandas as pd

NUMBERS = [f"x{i}" for i in range(16)]
CATEGORIES = ["c0", "c1", "c2"]


def check(path: str) -> None:
    table = pd.read_csv(path)
    table.describe()
    table.isna().sum()
    table.duplicated().sum()
    table.nunique()


def inputs_of(table: pd.DataFrame) -> tuple[np.ndarray, np.ndarray]:
    numbers = table[sorted(NUMBERS)]
    scaled = ((numbers - numbers.mean()) / numbers.std()).to_numpy(np.float32)
    codes = [table[column].astype("category").cat.codes + 1 for column in CATEGORIES]
    return scaled, np.stack(codes, axis=1).astype(np.int32)


def predict(path: str, model: str, out: str) -> None:
    import onnxruntime

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(model, options)
    numbers, categories = inputs_of(pd.read_csv(path))
    batch = 4096
    feeds = (
        {"numbers": numbers[start : start + batch], "categories": categories[start : start + batch]}
        for start in range(0, len(numbers), batch)
    )
    logits = np.concatenate([session.run(None, feed)[0] for feed in feeds])
    shares = np.exp(logits - logits.max(axis=1, keepdims=True))
    shares /= shares.sum(axis=1, keepdims=True)
    classes = np.array(["no", "yes"])[shares.argmax(axis=1)]
    pd.DataFrame({"class": classes, "probability": shares.max(axis=1)}).to_csv(out, index_label="sample")


def train(path: str, steps: str) -> None:
    """Trains what medoid builds for `model: table`: 24 ramps, embeddings of 8, and two layers of 64."""
    import torch
    from torch import nn

    table = pd.read_csv(path)
    numbers, categories = (torch.from_numpy(part.copy()) for part in inputs_of(table))
    labels = torch.from_numpy((table["outcome"] == "yes").to_numpy(np.int64))
    ramps, levels = 24, 9
    shifts = torch.arange(ramps - 1, -ramps, -2.0)
    starts = levels * torch.arange(len(CATEGORIES))
    embedding = nn.Embedding(levels * len(CATEGORIES), 8)
    width = len(NUMBERS) * (1 + ramps) + 8 * len(CATEGORIES)
    layers = nn.Sequential(nn.Linear(width, 64), nn.ReLU(), nn.Linear(64, 64), nn.ReLU(), nn.Linear(64, 2))
    parameters = [*embedding.parameters(), *layers.parameters()]
    optimiser = torch.optim.SGD(parameters, lr=0.01, momentum=0.9, weight_decay=1e-3)
    for _ in range(int(steps)):
        rows = torch.randint(len(labels), (64,))
        x = numbers[rows]
        ramped = ((x[:, :, None] * ramps / 2 + shifts).clamp(-1, 1) - shifts.clamp(-1, 1)) * 5 / len(NUMBERS)
        parts = [x, ramped.flatten(1), embedding(categories[rows] + starts).flatten(1)]
        optimiser.zero_grad()
        nn.functional.cross_entropy(layers(torch.cat(parts, dim=1)), labels[rows]).backward()
        optimiser.step()


if __name__ == "__main__":
    job, *arguments = sys.argv[1:]
    if job == "check":
        check(*arguments)
    elif job == "predict":
        predict(*arguments)
    else:
        train(*arguments)
