"""Trains a small PyTorch network on digits. Only the lines with `medoid` and `swarm` are not plain PyTorch.

Arguments: the directory with MNIST's files, this peer's share of them (0 to 3), and the number of passes over it in a step.
"""

import sys

import medoid
import torch
from torch import nn

directory, share, passes = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
torch.manual_seed(0)
torch.set_num_threads(1)
device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"


def load(name, start, shape):
    with open(f"{directory}/{name}", "rb") as file:
        return torch.frombuffer(bytearray(file.read()), dtype=torch.uint8)[start:].view(shape).to(device)


images = load("train-images-idx3-ubyte", 16, (-1, 784))[share::4][:2000].float() / 255
labels = load("train-labels-idx1-ubyte", 8, (-1,))[share::4][:2000].long()
test_images = load("t10k-images-idx3-ubyte", 16, (-1, 784)).float() / 255
test_labels = load("t10k-labels-idx1-ubyte", 8, (-1,)).long()

model = nn.Sequential(nn.Linear(784, 32), nn.ReLU(), nn.Linear(32, 10)).to(device)
optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
loss_of = nn.CrossEntropyLoss()


def evaluate():
    with torch.no_grad():
        output = model(test_images)
    right = (output.argmax(1) == test_labels).float().mean()
    return {"loss": loss_of(output, test_labels), "accuracy": right, "samples": len(test_labels)}


swarm = medoid.join(model, evaluate)
while swarm.receive():
    for _ in range(passes):
        for batch in torch.randperm(len(images)).split(50):
            optimizer.zero_grad()
            loss = loss_of(model(images[batch]), labels[batch])
            loss.backward()
            optimizer.step()
    swarm.send(samples=len(images), loss=loss)
