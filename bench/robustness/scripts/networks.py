"""The classifiers that train.py can train, and their optimisers."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Callable, Iterable

import torch
from torch import Tensor, nn
from transformer import WIDTH as TOKEN_WIDTH
from transformer import Transformer

if TYPE_CHECKING:
    from torchvision.models import ResNet

#: The number of channels in the deep networks.
WIDTH = 12


def block(inputs: int, outputs: int, stride: int = 1) -> list[nn.Module]:
    return [nn.Conv2d(inputs, outputs, 3, stride, padding=1), nn.BatchNorm2d(outputs), nn.ReLU()]


class ResidualBlock(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        *branch, self.activation = *block(WIDTH, WIDTH), *block(WIDTH, WIDTH)
        self.branch = nn.Sequential(*branch)

    def forward(self, features: Tensor) -> Tensor:
        return self.activation(features + self.branch(features))


def clothes() -> nn.Module:
    return nn.Sequential(*block(1, 16, 2), *block(16, 16, 2), *block(16, 32, 2), nn.Flatten(), nn.Linear(128, 10))


def deep_network(make_block: Callable[[], nn.Module], count: int) -> nn.Module:
    """Two convolutions reduce an image to 4 x 4 pixels, and `count` blocks follow."""
    stem = [*block(1, WIDTH, 2), *block(WIDTH, WIDTH, 2)]
    blocks = [make_block() for _ in range(count)]
    return nn.Sequential(*stem, *blocks, nn.Flatten(), nn.Linear(4 * 4 * WIDTH, 10))


def residual() -> nn.Module:
    """14 convolutions, with skip connections."""
    return deep_network(ResidualBlock, 6)


def stack() -> nn.Module:
    """12 convolutions, without skip connections."""
    return deep_network(lambda: nn.Sequential(*block(WIDTH, WIDTH)), 10)


def group_norm() -> nn.Module:
    """Eight convolutions, with GroupNorm."""
    layers = [
        layer
        for inputs, stride in [(1, 2), (16, 2), *6 * [(16, 1)]]
        for layer in (nn.Conv2d(inputs, 16, 3, stride, padding=1), nn.GroupNorm(4, 16), nn.ReLU())
    ]
    return nn.Sequential(*layers, nn.Flatten(), nn.Linear(4 * 4 * 16, 10))


def strips(images: Tensor) -> Tensor:
    """Turns each image into a sequence of seven strips, each of two rows."""
    return images.reshape(-1, 7, 28)


class VisionTransformer(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.trunk = nn.Sequential(nn.Linear(28, TOKEN_WIDTH), Transformer(7))
        self.head = nn.Linear(TOKEN_WIDTH, 10)

    def forward(self, images: Tensor) -> Tensor:
        return self.head(self.trunk(strips(images)).mean(1))


class Lstm(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.trunk = nn.LSTM(28, 48, batch_first=True)
        self.head = nn.Linear(48, 10)

    def forward(self, images: Tensor) -> Tensor:
        outputs, _ = self.trunk(strips(images))
        return self.head(outputs[:, -1])


def satellite() -> nn.Module:
    features = [nn.Conv2d(4, 32, 2), nn.BatchNorm2d(32), nn.ReLU(), nn.Flatten()]
    return nn.Sequential(*features, nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 6))


def pretrained_resnet() -> ResNet:
    # These take seconds to load, and no other network needs them.
    from huggingface_hub import hf_hub_download
    from safetensors.torch import load_file
    from torchvision.models import resnet18

    with torch.device("meta"):
        whole = resnet18()
    whole.load_state_dict(load_file(hf_hub_download("timm/resnet18.a1_in1k", "model.safetensors")), assign=True)

    # A grey image has three equal channels.
    whole.conv1.weight = nn.Parameter(whole.conv1.weight.sum(1, keepdim=True))
    return whole


def whole_resnet() -> nn.Module:
    """All 11 million weights of a pretrained ResNet-18."""
    whole = pretrained_resnet()
    whole.fc = nn.Linear(512, 10)
    return nn.Sequential(nn.Upsample(32), whole)


def resnet() -> nn.Module:
    """The stem and the first residual block of a pretrained ResNet-18."""
    whole = pretrained_resnet()
    features = nn.Sequential(whole.conv1, whole.bn1, whole.relu, whole.maxpool, whole.layer1[0])
    features.to(memory_format=torch.channels_last)  # type: ignore[call-overload]

    # The block's convolutions have nine tenths of the weights. Training them triples the time of a simulation.
    for name in ("4.conv1", "4.conv2"):
        features.get_submodule(name).requires_grad_(False)
    return nn.Sequential(features, nn.AvgPool2d(2), nn.Flatten(), nn.Linear(256, 10))


@dataclass(frozen=True)
class Recipe:
    network: Callable[[], nn.Module]
    optimizer: Callable[[Iterable[Tensor]], torch.optim.Optimizer]


adam = partial(torch.optim.AdamW, fused=True)
sgd = partial(torch.optim.SGD, momentum=0.9, fused=True)

RECIPES = {
    "clothes": Recipe(clothes, partial(adam, lr=2e-3)),
    "residual": Recipe(residual, partial(sgd, lr=0.05)),
    "stack": Recipe(stack, partial(sgd, lr=0.05)),
    "group-norm": Recipe(group_norm, partial(sgd, lr=0.02)),
    "vit": Recipe(VisionTransformer, partial(adam, lr=3e-3)),
    "lstm": Recipe(Lstm, partial(adam, lr=3e-3)),
    "satellite": Recipe(satellite, partial(adam, lr=1e-3)),
    "resnet": Recipe(resnet, partial(sgd, lr=0.01)),
    "whole-resnet": Recipe(whole_resnet, partial(adam, lr=1e-3)),
}
