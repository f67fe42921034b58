"""One of four sites has 70 % of the data. Prints the accuracy of FedAvg and of medoid's rule, by round.

    python bench/fedavg/five/dominant.py FOLDER [--seeds 1 2 3] [--alpha 0.5]

FOLDER has the four files of Fashion-MNIST. Like a script, each site trains one epoch a round. The protocol runs in the
simulator. bench/fedavg/README.md has the figures.
"""

from __future__ import annotations

import argparse
import gzip
import sys
from pathlib import Path
from typing import Tuple

import numpy
from five_sites import batches

sys.path.append(str(Path(__file__).resolve().parents[1]))
SIZES = [3500, 500, 500, 500]
MEASURED_ROUNDS = [3, 6, 12, 24, 48]
SIDE, HIDDEN, CLASSES = 14, 32, 10
BATCH, LEARNING_RATE = 32, 0.05
#: Two layers. The constant last input of each stands for its bias.
SHAPES = [(SIDE * SIDE + 1, HIDDEN), (HIDDEN + 1, CLASSES)]

Samples = Tuple[numpy.ndarray, numpy.ndarray]


def with_constant(x: numpy.ndarray) -> numpy.ndarray:
    return numpy.concatenate([x, numpy.ones((len(x), 1), "float32")], axis=1)


def read(folder: Path, part: str) -> Samples:
    """Returns standardised images at half their side, and their labels."""
    images, labels = (
        numpy.frombuffer(gzip.decompress((folder / f"{part}-{name}-ubyte.gz").read_bytes()), "uint8", offset=header)
        for name, header in (("images-idx3", 16), ("labels-idx1", 8))
    )
    x = images.reshape(-1, SIDE, 2, SIDE, 2).mean((2, 4), dtype="float32").reshape(len(labels), -1)
    return with_constant((x - x.mean()) / x.std()), labels


def deal(labels: numpy.ndarray, alpha: float, random: numpy.random.Generator) -> list[numpy.ndarray]:
    """Returns disjoint rows for each site, whose mix of classes is a draw from Dirichlet(alpha)."""
    pools = [iter(random.permutation(numpy.flatnonzero(labels == label))) for label in range(CLASSES)]
    drawn = [random.choice(CLASSES, size, p=random.dirichlet([alpha] * CLASSES)) for size in SIZES]
    return [numpy.array([next(pools[label]) for label in site]) for site in drawn]


def layers_of(model: numpy.ndarray) -> list[numpy.ndarray]:
    parts = numpy.split(model, [numpy.prod(SHAPES[0])])
    return [part.reshape(shape) for part, shape in zip(parts, SHAPES)]


def train_epoch(model: numpy.ndarray, train: Samples, epoch: list[numpy.ndarray]) -> numpy.ndarray:
    trained = model.copy()
    first, second = layers_of(trained)
    for rows in epoch:
        x, y = train[0][rows], train[1][rows]
        hidden = with_constant((x @ first).clip(0))
        logits = hidden @ second
        error = numpy.exp(logits - logits.max(1, keepdims=True))
        error /= error.sum(1, keepdims=True)
        error[numpy.arange(len(y)), y] -= 1
        error *= LEARNING_RATE / len(y)
        first -= x.T @ ((error @ second.T) * (hidden > 0))[:, :-1]
        second -= hidden.T @ error
    return trained


def accuracy(model: numpy.ndarray, test: Samples) -> float:
    first, second = layers_of(model)
    return float(((with_constant((test[0] @ first).clip(0)) @ second).argmax(1) == test[1]).mean())


def learning_curve(train: Samples, test: Samples, f: int, alpha: float, seed: int) -> list[float]:
    """With f = 0, medoid's rule is FedAvg."""
    from simulated_swarm import simulate

    random = numpy.random.default_rng(seed)
    sites = deal(train[1], alpha, random)
    weights = [random.uniform(-1, 1, shape) / shape[0] ** 0.5 for shape in SHAPES]
    first = numpy.concatenate(weights, axis=None).astype("float32")
    rounds = MEASURED_ROUNDS[-1]
    epochs = [[batches(rows, BATCH, random) for rows in sites] for _ in range(rounds)]
    # For each site, the model from which it has begun each round.
    starts: list[list[numpy.ndarray]] = [[] for _ in sites]

    def train_site(site: int, model: numpy.ndarray) -> numpy.ndarray:
        epoch = epochs[len(starts[site])][site]
        starts[site].append(model)
        return train_epoch(model, train, epoch)

    final = simulate(first, train_site, SIZES, [f"f={f}", f"training.steps={rounds}"])
    models = [*starts[0], final]
    return [accuracy(models[number], test) for number in MEASURED_ROUNDS]


def main(options: argparse.Namespace) -> None:
    train, test = read(options.data, "train"), read(options.data, "t10k")
    print(f"{'after round':18}", *(f"{number:5}" for number in MEASURED_ROUNDS))
    for alpha in options.alpha:
        for method, f in (("FedAvg", 0), ("medoid", 1)):
            curves = [learning_curve(train, test, f, alpha, seed) for seed in options.seeds]
            means, lowest = numpy.mean(curves, axis=0), numpy.min(curves, axis=0)
            print(f"{method}, alpha {alpha:<4g}", *(f"{mean:.3f}" for mean in means))
            print(f"{'  lowest seed':18}", *(f"{low:.3f}" for low in lowest), flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--seeds", nargs="+", type=int, default=[1, 2, 3])
    parser.add_argument("--alpha", nargs="+", type=float, default=[100, 1], help="100 gives nearly equal class mixes")
    main(parser.parse_args())
