"""One site of a PyTorch task, as a user's training script: `python member.py MODULE FOLDER SEED SITES SITE`."""

from __future__ import annotations

import importlib
import sys
from pathlib import Path

import medoid
import torch
from sites import Run
from torch_sites import TorchSites, flatten

torch.set_num_threads(1)
seed, count, site = map(int, sys.argv[3:])
run = Run(Path(sys.argv[2]), seed, sites=count, honest=count, pooled=False)
sites: TorchSites = importlib.import_module(sys.argv[1]).Task(run)
network = sites.models[site]


def evaluate() -> dict[str, float]:
    return {"accuracy": sites.score(flatten(network)), "samples": len(sites.test[1])}


with medoid.join(network, evaluate) as swarm:
    while swarm.receive():
        sites.train(site, flatten(network))
        swarm.send(samples=len(sites.shares[site]))
