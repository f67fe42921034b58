"""An ordinary training script for the classifiers of networks.py. Simulated members and real daemons run it alike.

All members get the same data set, and the swarm's seed decides each one's share. A round is one epoch.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import medoid
import numpy
import torch
from images import read_clothes, read_satellite, scanned
from networks import RECIPES
from sites import deal
from torch import nn
from torch_sites import BATCH, Samples

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("network", choices=RECIPES)
parser.add_argument("--sites", type=int, required=True, help="the number of shares")
parser.add_argument("--alpha", type=float, default=0.5, help="divide each class by a draw from Dirichlet(alpha)")
parser.add_argument("--samples", type=int, default=2000, help="the number of Fashion-MNIST's training images")
parser.add_argument("--scanners", type=int, help="give each site its own scanner, and test with this many of them")
parser.add_argument("--balanced", action="store_true", help="train with medoid.balanced_loss")
parser.add_argument("--freeze", type=int, default=False, help="freeze the running statistics after this round")
parser.add_argument("--pooled", action="store_true", help="train on all shares")
parser.add_argument("--without", type=int, help="the share that no member takes, counted from 0")
flags = parser.parse_args()


def read_data(folder: Path) -> tuple[Samples, Samples]:
    if flags.network == "satellite":
        return read_satellite(folder / "sat.trn"), read_satellite(folder / "sat.tst")
    return read_clothes(folder, "train", flags.samples), read_clothes(folder, "t10k", 2000)


(images, labels), (test_images, test_labels) = read_data(medoid.dataset or Path())
shares = deal(labels.numpy(), flags.sites, flags.alpha, BATCH, numpy.random.default_rng(medoid.seed))

if flags.scanners:
    for scanner, share in enumerate(shares):
        images[share] = scanned(images[share], scanner)
    parts = test_images.tensor_split(flags.scanners)
    test_images = torch.cat([scanned(part, scanner) for scanner, part in enumerate(parts)])

site = [site for site in range(flags.sites) if site != flags.without][medoid.member - 1]
rows = numpy.concatenate(shares) if flags.pooled else shares[site]
order = numpy.random.default_rng([medoid.seed, site + 1])

torch.set_num_threads(1)
torch.manual_seed(medoid.seed)
model = RECIPES[flags.network].network()
optimizer = RECIPES[flags.network].optimizer(one for one in model.parameters() if one.requires_grad)

class_counts = labels[rows].bincount(minlength=int(labels.max()) + 1)
criterion = medoid.balanced_loss(class_counts) if flags.balanced else nn.CrossEntropyLoss()


@torch.no_grad()
def evaluate() -> dict[str, float]:
    model.eval()
    predicted = torch.cat([model(batch).argmax(1) for batch in test_images.split(256)])
    return {"accuracy": (predicted == test_labels).double().mean().item(), "samples": len(test_labels)}


with medoid.join(model, evaluate, freeze_batch_norm=flags.freeze) as swarm:
    while swarm.receive():
        model.train()
        for batch in torch.from_numpy(order.permutation(rows)).tensor_split(-(-len(rows) // BATCH)):
            optimizer.zero_grad()
            criterion(model(images[batch]), labels[batch]).backward()
            optimizer.step()
        swarm.send(samples=len(rows))
