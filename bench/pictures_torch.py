"""The yardstick of pictures.ts: PyTorch's DataLoader on the same folder.

Usage: pictures_torch.py FOLDER BATCH WORKERS. Answers each line, which names one of Pillow's filters, with the pictures
a second of one pass through the folder.
"""
from __future__ import annotations

import sys
import time

from torch.utils.data import DataLoader
from torchvision import datasets, transforms


def loader_with(name: str) -> DataLoader:
    resize = transforms.Resize((224, 224), transforms.InterpolationMode(name))
    pictures = datasets.ImageFolder(sys.argv[1], transforms.Compose([resize, transforms.ToTensor()]))
    loader = DataLoader(pictures, int(sys.argv[2]), shuffle=True, num_workers=int(sys.argv[3]), persistent_workers=True)
    # The first pass starts the workers, and is not measured.
    for _ in loader:
        pass
    return loader


loaders = {name: loader_with(name) for name in ("lanczos", "bilinear")}
print("ready", flush=True)
for line in sys.stdin:
    start = time.perf_counter()
    count = sum(len(labels) for _, labels in loaders[line.strip()])
    print(count / (time.perf_counter() - start), flush=True)
