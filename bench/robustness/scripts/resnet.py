"""The stem and the first residual block of a pretrained ResNet-18, fine-tuned by SGD on 800 images of clothes.py."""

from __future__ import annotations

import copy
from functools import lru_cache

import torch
from clothes import read
from huggingface_hub import hf_hub_download
from safetensors.torch import load_file
from sites import Run
from torch import nn
from torch_sites import TorchSites, dirichlet_shares, trained
from torchvision.models import resnet18


@lru_cache(maxsize=1)
def first_layers() -> nn.Module:
    resnet = resnet18()
    resnet.load_state_dict(load_file(hf_hub_download("timm/resnet18.a1_in1k", "model.safetensors")))
    # A grey image has three equal channels.
    resnet.conv1.weight = nn.Parameter(resnet.conv1.weight.sum(1, keepdim=True))
    resnet.to(memory_format=torch.channels_last)
    return nn.Sequential(resnet.conv1, resnet.bn1, resnet.relu, resnet.maxpool, resnet.layer1[0])


class Task(TorchSites):
    def __init__(self, run: Run) -> None:
        train, test = read(run.folder, "train", 800), read(run.folder, "t10k", 2000)
        features = copy.deepcopy(first_layers())
        # The block's convolutions have nine tenths of the weights. Training them triples the time of a simulation.
        for name in ("4.conv1", "4.conv2"):
            features.get_submodule(name).requires_grad_(False)
        torch.manual_seed(run.seed)
        model = nn.Sequential(features, nn.AvgPool2d(2), nn.Flatten(), nn.Linear(256, 10))
        super().__init__(run, model, train, test, dirichlet_shares(run, train), rate=1e-2)

    def optimizer(self, model: nn.Module, rate: float) -> torch.optim.Optimizer:
        return torch.optim.SGD(trained(model).values(), rate, momentum=0.9, fused=True)
