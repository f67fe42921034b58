"""Reads the images of the tasks in PyTorch."""

from __future__ import annotations

import gzip
from functools import lru_cache
from pathlib import Path

import numpy
import torch
from torch import Tensor, nn
from torch_sites import Samples


def read_bytes(path: Path, header: int, count: int) -> Tensor:
    with gzip.open(path) as file:
        return torch.tensor(numpy.frombuffer(file.read(header + count), "uint8", offset=header))


@lru_cache(maxsize=2)
def read_clothes(folder: Path, part: str, count: int) -> Samples:
    """Returns Fashion-MNIST (Xiao et al., 2017) at 14 x 14 pixels. The folder has the four IDX files, gzipped."""
    pixels = read_bytes(folder / f"{part}-images-idx3-ubyte.gz", 16, count * 28 * 28).view(count, 1, 28, 28)
    labels = read_bytes(folder / f"{part}-labels-idx1-ubyte.gz", 8, count)
    return nn.functional.avg_pool2d((pixels - 73.0) / 90, 2), labels.long()


def read_satellite(path: Path) -> Samples:
    """Returns Statlog's Landsat data (Srinivasan, 1993). A sample has 3 x 3 pixels in four spectral bands."""
    table = numpy.loadtxt(path.read_text().replace(",", " ").splitlines(), dtype="float32")
    images = torch.from_numpy((table[:, :-1] - 85) / 20).reshape(-1, 3, 3, 4).permute(0, 3, 1, 2).contiguous()
    return images, torch.from_numpy(numpy.unique(table[:, -1], return_inverse=True)[1])


def scanned(clothes: Tensor, site: int) -> Tensor:
    """Changes brightness and contrast, as the scanner of one of five sites would."""
    grey = ((clothes * 90 + 73) / 255).clamp(0, 1)
    changed = [grey, grey / 2, grey.sqrt(), 0.3 + 0.4 * grey, grey**2][site]
    return (changed * 255 - 73) / 90
