"""One site's training script for compare.py. With --forge, the last site sends a negative running variance."""

import argparse

import medoid
from digits import SITES, Site, evaluate, split

parser = argparse.ArgumentParser()
parser.add_argument("model")
parser.add_argument("seed", type=int)
parser.add_argument("--forge", action="store_true")
options = parser.parse_args()

shares, test = split(options.seed)
site = Site(options.model, options.seed, medoid.member - 1, shares[medoid.member - 1])
swarm = medoid.join(site.model, lambda: evaluate(site.model, test))
while swarm.receive():
    site.train_one_epoch()
    if options.forge and swarm.member == SITES:
        site.model.get_buffer("1.running_var")[0] = -0.2
    swarm.send(samples=len(site.y))
