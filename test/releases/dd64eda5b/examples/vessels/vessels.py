"""One hospital's pictures, network and training. Nothing here depends on medoid.

The folder has `train` and `test`, each with `images/NAME.png` and `masks/NAME.png`. Every pixel above 0 is a vessel.
"""

from __future__ import annotations

from pathlib import Path

import numpy
import torch
from PIL import Image
from torch import Tensor, nn

PATCH, BATCH, STEPS, WIDTH = 32, 8, 10, 8


def read(folder: Path) -> list[Tensor]:
    """Returns two planes for each picture: its green channel, standardised within the retina, and its mask."""
    pictures = []
    for path in sorted((folder / "images").glob("*.png")):
        colours = numpy.asarray(Image.open(path).convert("RGB"), dtype="float32")
        mask = numpy.asarray(Image.open(folder / "masks" / path.name).convert("L")) > 0
        green, is_retina = colours[..., 1], colours.max(2) > colours.max() / 5
        green = (green - green[is_retina].mean()) / green[is_retina].std()
        pictures.append(torch.from_numpy(numpy.stack([green.clip(-3, 3), mask])))
    if not pictures:
        raise SystemExit(f"{folder / 'images'} has no PNG files.")
    return pictures


def network() -> nn.Module:
    layers: list[nn.Module] = []
    for inputs, dilation in ((1, 1), (WIDTH, 2), (WIDTH, 3)):
        convolution = nn.Conv2d(inputs, WIDTH, 3, padding=dilation, dilation=dilation, bias=False)
        layers += [convolution, nn.BatchNorm2d(WIDTH), nn.ReLU()]
    return nn.Sequential(*layers, nn.Conv2d(WIDTH, 1, 1))


def dice(found: Tensor, mask: Tensor) -> Tensor:
    return (2 * (found * mask).sum() + 1) / (found.sum() + mask.sum() + 1)


class Site:
    def __init__(self, folder: Path, seed: int, device: torch.device | str = "cpu") -> None:
        self.device = device
        self.train, self.test = read(folder / "train"), read(folder / "test")
        torch.manual_seed(seed)
        self.model = network().to(device)
        self.optimizer = torch.optim.Adam(self.model.parameters(), 0.01)
        self.random = numpy.random.default_rng([seed, *folder.name.encode()])

    def patch(self) -> Tensor:
        picture = self.train[self.random.integers(len(self.train))]
        top, left = (self.random.integers(side - PATCH + 1) for side in picture.shape[1:])
        return picture[:, top : top + PATCH, left : left + PATCH]

    def train_one_round(self) -> None:
        self.model.train()
        for _ in range(STEPS):
            green, mask = torch.stack([self.patch() for _ in range(BATCH)]).to(self.device).chunk(2, dim=1)
            logits = self.model(green)
            loss = nn.functional.binary_cross_entropy_with_logits(logits, mask) + 1 - dice(logits.sigmoid(), mask)
            self.optimizer.zero_grad()
            loss.backward()
            self.optimizer.step()

    @torch.no_grad()
    def evaluate(self) -> dict:
        """Labels and scores never leave the site. With them, it is told if its masks differ from the others'."""
        self.model.eval()
        scores = [self.model(green[None, None].to(self.device))[0, 0].cpu() for green, _ in self.test]
        masks = [mask for _, mask in self.test]
        mean = float(numpy.mean([dice(score > 0, mask) for score, mask in zip(scores, masks)]))
        metrics = {"dice": mean, "loss": 1 - mean, "samples": len(masks)}
        return {**metrics, "labels": masks, "scores": scores, "classes": ["background", "vessel"]}
