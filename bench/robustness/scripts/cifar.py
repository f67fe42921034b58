"""A small convolutional network for 5,000 images of CIFAR-10 (Krizhevsky, 2009), reduced to 16 x 16 pixels.

The data folder has `train/CLASS/*.jpg` and `test/CLASS/*.jpg`.
"""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path

import numpy
import torch
from PIL import Image
from sites import Run
from torch import nn
from torch_sites import Samples, TorchSites, dirichlet_shares


@lru_cache(maxsize=2)
def read(folder: Path, per_class: int) -> Samples:
    classes = [sorted(one.glob("*.jpg"))[:per_class] for one in sorted(folder.iterdir())]
    pixels = numpy.stack([numpy.asarray(Image.open(path).reduce(2)) for paths in classes for path in paths])
    labels = [label for label, paths in enumerate(classes) for _ in paths]
    return (torch.from_numpy(pixels).permute(0, 3, 1, 2) - 120.0) / 60, torch.tensor(labels)


class Task(TorchSites):
    def __init__(self, run: Run) -> None:
        train, test = read(run.folder / "train", 500), read(run.folder / "test", 200)
        torch.manual_seed(run.seed)
        features = [nn.Conv2d(3, 16, 3, 2, 1), nn.ReLU(), nn.Conv2d(16, 32, 3, 2, 1), nn.ReLU(), nn.Flatten()]
        model = nn.Sequential(*features, nn.Linear(512, 10))
        super().__init__(run, model, train, test, dirichlet_shares(run, train), rate=3e-3)
