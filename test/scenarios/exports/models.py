"""The architectures in src/model/graph/README.md, each in a small configuration with all its kinds of layers."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import monai.networks.nets as monai_nets
import torch
import transformers
from torch import Tensor, nn
from torchvision import models
from torchvision.models.convnext import CNBlockConfig
from torchvision.models.efficientnet import MBConvConfig
from torchvision.models.mobilenetv3 import InvertedResidualConfig

Inputs = dict[str, Tensor]


@dataclass(frozen=True)
class Architecture:
    build: Callable[[], nn.Module]
    #: Returns random inputs for a batch of the given size, by the names of the arguments of `forward`.
    inputs: Callable[[int], Inputs]


def pictures(*shape: int) -> Callable[[int], Inputs]:
    return lambda batch: {"x": torch.randn(batch, *shape)}


def padded_tokens(batch: int) -> Inputs:
    """Row i has i positions of padding. The last row starts with them, which hides all keys from a causal query."""
    mask = (torch.arange(8) < 8 - torch.arange(batch)[:, None]).long()
    mask[-1] = mask[-1].flip(0)
    return {"input_ids": torch.randint(1, 64, (batch, 8)), "attention_mask": mask}


def resnet() -> nn.Module:
    model = models.ResNet(models.resnet.BasicBlock, [1, 1, 1, 1], num_classes=3)
    # The widths are fixed, and the last two stages have 95 % of the weights.
    model.layer3, model.layer4, model.fc = nn.Identity(), nn.Identity(), nn.Linear(128, 3)
    return model


def mobilenet() -> nn.Module:
    block = partial(InvertedResidualConfig, dilation=1, width_mult=1)
    blocks = [block(8, 3, 16, 8, False, "RE", 1), block(8, 3, 16, 16, True, "HS", 2)]
    return models.MobileNetV3(blocks, last_channel=16, num_classes=3)


def efficientnet() -> nn.Module:
    return models.EfficientNet([MBConvConfig(2, 3, 2, 8, 16, 2)], dropout=0.2, num_classes=3)


def vit() -> nn.Module:
    return models.VisionTransformer(
        16, 8, num_layers=2, num_heads=2, hidden_dim=16, mlp_dim=32, dropout=0.1, num_classes=3
    )


def swin() -> nn.Module:
    return models.SwinTransformer([2, 2], 8, depths=[2, 1], num_heads=[2, 2], window_size=[4, 4], num_classes=3)


def convnext() -> nn.Module:
    blocks = [CNBlockConfig(8, 16, 2), CNBlockConfig(16, None, 1)]
    return models.ConvNeXt(blocks, stochastic_depth_prob=0.5, layer_scale=0.5, num_classes=3)


TEXT = {"vocab_size": 64, "hidden_size": 16, "num_hidden_layers": 2, "num_attention_heads": 2, "intermediate_size": 32}


def bert() -> nn.Module:
    config = transformers.BertConfig(**TEXT, max_position_embeddings=32, num_labels=3)
    return transformers.BertForSequenceClassification(config)


def llama() -> nn.Module:
    config = transformers.LlamaConfig(**TEXT, num_key_value_heads=1, max_position_embeddings=32, use_cache=False)
    return transformers.LlamaForCausalLM(config)


def densenet() -> nn.Module:
    return monai_nets.DenseNet(3, 1, 3, init_features=4, growth_rate=4, block_config=(1, 1), bn_size=1)


def unet() -> nn.Module:
    return monai_nets.UNet(2, 1, 2, channels=(4, 8, 8), strides=(2, 2), num_res_units=1)


ARCHITECTURES = {
    "ResNet": Architecture(resnet, pictures(3, 32, 32)),
    "MobileNet": Architecture(mobilenet, pictures(3, 16, 16)),
    "EfficientNet": Architecture(efficientnet, pictures(3, 16, 16)),
    "ViT": Architecture(vit, pictures(3, 16, 16)),
    "Swin": Architecture(swin, pictures(3, 16, 16)),
    "ConvNeXt": Architecture(convnext, pictures(3, 16, 16)),
    "BERT": Architecture(bert, padded_tokens),
    "Llama": Architecture(llama, padded_tokens),
    "DenseNet": Architecture(densenet, pictures(1, 16, 16, 16)),
    "UNet": Architecture(unet, pictures(1, 16, 16)),
}
