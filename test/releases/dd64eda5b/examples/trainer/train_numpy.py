"""Trains a softmax regression on digits with NumPy alone. It takes the same arguments as train.py."""

import sys

import medoid
import numpy

directory, share, passes = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])


def load(name, start, shape):
    return numpy.fromfile(f"{directory}/{name}", numpy.uint8, offset=start).reshape(shape)


images = load("train-images-idx3-ubyte", 16, (-1, 784))[share::4][:2000] / 255
labels = load("train-labels-idx1-ubyte", 8, -1)[share::4][:2000]
test_images = load("t10k-images-idx3-ubyte", 16, (-1, 784)) / 255
test_labels = load("t10k-labels-idx1-ubyte", 8, -1)

model = {"weight": numpy.zeros((784, 10)), "bias": numpy.zeros(10)}


def probabilities(x):
    logits = x @ model["weight"] + model["bias"]
    odds = numpy.exp(logits - logits.max(1, keepdims=True))
    return odds / odds.sum(1, keepdims=True)


def evaluate():
    p = probabilities(test_images)
    loss = -numpy.log(p[numpy.arange(len(p)), test_labels]).mean()
    return {"loss": loss, "accuracy": (p.argmax(1) == test_labels).mean(), "samples": len(p)}


random = numpy.random.default_rng(share)
swarm = medoid.join(model, evaluate)
while swarm.receive():
    for _ in range(passes):
        for batch in random.permutation(len(images)).reshape(-1, 50):
            error = (probabilities(images[batch]) - numpy.eye(10)[labels[batch]]) / len(batch)
            model["weight"] -= 0.1 * images[batch].T @ error
            model["bias"] -= 0.1 * error.sum(0)
    swarm.send(samples=len(images))
