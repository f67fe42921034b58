"""The yardstick of pictures.ts: PyTorch's DataLoader on the same folder.

Usage: pictures_torch.py FOLDER BATCH WORKERS. Answers each line, which names one of Pillow's filters, with the seconds
and the processor seconds of one pass through the folder.
"""
from __future__ import annotations

import os
import sys
import time

from torch.utils.data import DataLoader, default_collate
from torchvision import datasets, transforms

# The processor seconds that each worker has used so far.
used: dict[int, float] = {}


def collate(samples: list) -> tuple[list, int, float]:
    return default_collate(samples), os.getpid(), time.process_time()


def read_all(loader: DataLoader) -> tuple[float, float]:
    start, before = time.perf_counter(), time.process_time() + sum(used.values())
    for _, worker, seconds in loader:
        used[worker] = seconds
    return time.perf_counter() - start, time.process_time() + sum(used.values()) - before


def loader_with(name: str) -> DataLoader:
    resize = transforms.Resize((224, 224), transforms.InterpolationMode(name))
    pictures = datasets.ImageFolder(sys.argv[1], transforms.Compose([resize, transforms.ToTensor()]))
    batch, workers = int(sys.argv[2]), int(sys.argv[3])
    loader = DataLoader(pictures, batch, shuffle=True, num_workers=workers, collate_fn=collate, persistent_workers=True)
    # The first pass starts the workers, and is not measured.
    read_all(loader)
    return loader


if __name__ == "__main__":
    loaders = {name: loader_with(name) for name in ("lanczos", "bilinear")}
    print("ready", flush=True)
    for line in sys.stdin:
        print(*read_all(loaders[line.strip()]), flush=True)
