"""Writes fall-of-empires.onnx: the network of fall-of-empires.ts after its warm-up of one epoch.

    python examples/fall-of-empires.py PICTURES ARRAYS

PICTURES has CIFAR-10 as train/CLASS/*.jpg and test/CLASS/*.jpg. The script packs them into ARRAYS/cifar.npz, unless
that file exists. The network is in the repository, so the example itself needs no Python.
"""

import sys
from pathlib import Path

import numpy as np
import torch
from PIL import Image
from torch import nn


def pack(pictures: Path, file: Path) -> None:
    arrays: dict = {}
    for part in ("train", "test"):
        files = sorted((pictures / part).glob("*/*.jpg"))
        classes = sorted({one.parent.name for one in files})
        arrays[f"x_{part}"] = np.stack([np.asarray(Image.open(one).convert("RGB")) for one in files])
        arrays[f"y_{part}"] = np.array([classes.index(one.parent.name) for one in files])
    file.parent.mkdir(parents=True, exist_ok=True)
    np.savez(file, **arrays)


class Centre(nn.Module):
    """Scales pixels from [0, 1] to about mean 0 and deviation 1."""

    def forward(self, image: torch.Tensor) -> torch.Tensor:
        return (image - 0.5) * 4


def convolution(inputs: int, outputs: int, stride: int = 1) -> nn.Module:
    layer = nn.Conv2d(inputs, outputs, 3, stride, padding=1)
    nn.init.kaiming_normal_(layer.weight)
    return nn.Sequential(layer, nn.ReLU())


packed = Path(sys.argv[2]) / "cifar.npz"
if not packed.exists():
    pack(Path(sys.argv[1]), packed)
data = np.load(packed)
images, labels = torch.from_numpy(data["x_train"]).permute(0, 3, 1, 2), torch.from_numpy(data["y_train"])

torch.manual_seed(1)
torch.set_num_threads(1)
device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"
model = nn.Sequential(
    Centre(),
    convolution(3, 8, stride=2), convolution(8, 8), nn.MaxPool2d(2),
    convolution(8, 16), convolution(16, 16), nn.MaxPool2d(2),
    nn.Flatten(), nn.Linear(16 * 4 * 4, 10),
).to(device)
optimiser = torch.optim.SGD(model.parameters(), lr=0.05)
for batch in torch.randperm(len(labels)).split(50):
    optimiser.zero_grad()
    nn.functional.cross_entropy(model(images[batch].to(device) / 255), labels[batch].to(device)).backward()
    optimiser.step()

torch.onnx.export(
    model.cpu(), (torch.zeros(2, 3, 32, 32),), str(Path(__file__).with_suffix(".onnx")), dynamo=False,
    training=torch.onnx.TrainingMode.TRAINING, do_constant_folding=False,
    input_names=["image"], dynamic_axes={"image": {0: "batch"}},
)
