"""Writes model.onnx. The file is in the repository, so the example itself needs no Python."""
from pathlib import Path

import torch
from torch import nn

torch.manual_seed(1)
model = nn.Sequential(
    nn.Conv2d(1, 12, 6, stride=2), nn.ReLU(), nn.MaxPool2d(2),
    nn.Flatten(), nn.Linear(12 * 6 * 6, 32), nn.ReLU(), nn.Linear(32, 10),
)
torch.onnx.export(
    model, (torch.zeros(2, 1, 28, 28),), str(Path(__file__).with_name("model.onnx")), dynamo=False,
    training=torch.onnx.TrainingMode.TRAINING, do_constant_folding=False,
    input_names=["image"], dynamic_axes={"image": {0: "batch"}},
)
