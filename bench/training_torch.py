"""The yardstick of training.ts: exports models as ONNX files, and computes their gradients.

Usage: training_torch.py DIRECTORY DEVICE MODEL... Prints one line for each model, then answers each line `model threads` with the
milliseconds that one gradient took.
"""
import inspect
import sys
import time

import torch
from torch import nn
from torch.nn import functional as F

torch.manual_seed(1)
torch.set_num_threads(1)


class Residual(nn.Module):
    def __init__(self, inputs, outputs, stride):
        super().__init__()
        self.conv1 = nn.Conv2d(inputs, outputs, 3, stride, 1, bias=False)
        self.norm1 = nn.BatchNorm2d(outputs)
        self.conv2 = nn.Conv2d(outputs, outputs, 3, 1, 1, bias=False)
        self.norm2 = nn.BatchNorm2d(outputs)
        same = stride == 1 and inputs == outputs
        self.skip = nn.Identity() if same else nn.Sequential(
            nn.Conv2d(inputs, outputs, 1, stride, bias=False), nn.BatchNorm2d(outputs))

    def forward(self, x):
        y = F.relu(self.norm1(self.conv1(x)))
        return F.relu(self.norm2(self.conv2(y)) + self.skip(x))


def resnet18(width=16):
    """ResNet-18 with a quarter of the channels."""
    layers = [nn.Conv2d(3, width, 7, 2, 3, bias=False), nn.BatchNorm2d(width), nn.ReLU(), nn.MaxPool2d(3, 2, 1)]
    inputs = width
    for stage in range(4):
        outputs = width * 2 ** stage
        layers += [Residual(inputs, outputs, 1 if stage == 0 else 2), Residual(outputs, outputs, 1)]
        inputs = outputs
    return nn.Sequential(*layers, nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(inputs, 10))


class Block(nn.Module):
    def __init__(self, width, heads):
        super().__init__()
        self.heads = heads
        self.norm1, self.norm2 = nn.LayerNorm(width), nn.LayerNorm(width)
        self.qkv, self.out = nn.Linear(width, 3 * width), nn.Linear(width, width)
        self.mlp = nn.Sequential(nn.Linear(width, 4 * width), nn.GELU(), nn.Linear(4 * width, width))

    def forward(self, x):
        batch, length, width = x.shape
        q, k, v = (t.view(batch, length, self.heads, width // self.heads).transpose(1, 2)
                   for t in self.qkv(self.norm1(x)).split(width, dim=2))
        scores = q @ k.transpose(-2, -1) / (width // self.heads) ** 0.5
        scores = scores.masked_fill(torch.ones(length, length, device=x.device).triu(1).bool(), float("-inf"))
        x = x + self.out((scores.softmax(-1) @ v).transpose(1, 2).reshape(batch, length, width))
        return x + self.mlp(self.norm2(x))


class GPT(nn.Module):
    """0.8 million parameters by default."""

    def __init__(self, vocabulary=96, length=128, width=128, depth=4):
        super().__init__()
        self.tokens, self.places = nn.Embedding(vocabulary, width), nn.Embedding(length, width)
        self.blocks = nn.Sequential(*(Block(width, 4) for _ in range(depth)))
        self.norm, self.head = nn.LayerNorm(width), nn.Linear(width, vocabulary, bias=False)

    def forward(self, x):
        return self.head(self.norm(self.blocks(self.tokens(x) + self.places(torch.arange(x.shape[1], device=x.device)))))


models = {
    "mlp": (nn.Sequential(nn.Flatten(), nn.Linear(784, 100), nn.ReLU(), nn.Linear(100, 10)),
            torch.rand(64, 1, 28, 28), torch.randint(0, 10, (64,))),
    "cnn": (nn.Sequential(
        nn.Conv2d(1, 20, 5), nn.MaxPool2d(2), nn.ReLU(), nn.Conv2d(20, 50, 5), nn.MaxPool2d(2), nn.ReLU(),
        nn.Flatten(), nn.Linear(800, 80), nn.ReLU(), nn.Linear(80, 10)),
        torch.rand(64, 1, 28, 28), torch.randint(0, 10, (64,))),
    "resnet18": (resnet18(), torch.rand(8, 3, 64, 64), torch.randint(0, 10, (8,))),
    "gpt": (GPT(), torch.randint(0, 96, (8, 128)), torch.randint(0, 96, (8, 128))),
    "gpt-10m": (GPT(width=384, depth=6), torch.randint(0, 96, (8, 128)), torch.randint(0, 96, (8, 128))),
}
directory, device, *names = sys.argv[1:]
clock = time.perf_counter
exporter = {"dynamo": False} if "dynamo" in inspect.signature(torch.onnx.export).parameters else {}
print("PyTorch", torch.__version__, "on", device, file=sys.stderr)
for name in names:
    model, x, _ = models[name]
    model.train()
    torch.onnx.export(model, (x,), f"{directory}/{name}.onnx", training=torch.onnx.TrainingMode.TRAINING,
                      do_constant_folding=False, input_names=["x"], **exporter)
    models[name] = [part.to(device) for part in models[name]]
    size = sum(p.numel() for p in model.parameters())
    print(name, size, *x.shape, flush=True)
print(flush=True)

for line in sys.stdin:
    name, threads = line.split()
    torch.set_num_threads(int(threads))
    model, x, target = models[name]
    start = clock()
    model.zero_grad()
    F.cross_entropy(model(x).flatten(0, -2), target.flatten()).backward()
    if device != "cpu":
        torch.cuda.synchronize()
    print((clock() - start) * 1e3, flush=True)
