"""One run of compare.py, or under medoid one member of it: run.py METHOD TASK DATA SEED OUT [ATTACK EDITION]"""

from __future__ import annotations

import importlib
import json
import sys
from pathlib import Path

import numpy
from five_sites import ROUNDS, SITES, Site

sys.path.append(str(Path(__file__).resolve().parents[1]))
method, task, data, seed, out, *attack = sys.argv[1:]


def site_of(index: int) -> Site:
    return importlib.import_module(task).Task(Path(data), int(seed), index)


def alone() -> None:
    """Each site's model is scored at home, and at the other sites."""
    sites = [site_of(index) for index in range(SITES)]
    for site in sites * ROUNDS:
        site.train()
    scores, is_home = numpy.array([site.scores() for site in sites]), numpy.eye(SITES, dtype=bool)
    Path(out).write_text(json.dumps({"scores": list(scores[is_home]), "elsewhere": scores[~is_home].mean()}))


def flower() -> None:
    from flower_server import Client, fedavg

    sites = [site_of(index) for index in range(SITES)]
    clients = [Client(list(site.model.values()), site.train, site.size) for site in sites]
    fedavg(lambda index: clients[index], SITES, ROUNDS, into=clients[0].arrays)
    Path(out).write_text(json.dumps({"scores": sites[0].scores()}))


def without_daemons() -> None:
    """medoid's own encoder, rule and attacks, without the network. FedAvg is not quantised."""
    from rule_process import open_rule

    sites = [site_of(index) for index in range(SITES)]
    ends = numpy.cumsum([one.size for one in sites[0].model.values()]).tolist()
    layout = [{"name": name, "start": a, "end": b} for name, a, b in zip(sites[0].model, [0, *ends], ends)]
    settings = {
        "rule": "lenient" if method == "no-clamp" else "lenient>clamp",
        "f": 0 if method == "mean" else 1,
        "attack": attack[0],
        "tables": [one for one in layout if method == "default" and one["name"] in sites[0].tables],
        "sizes": [site.size for site in sites],
        "edition": None if method == "mean" else int(attack[1]),
        "steps": ROUNDS,
        "buffers": sites[0].buffers,
    }
    model = numpy.concatenate(list(sites[0].model.values()), axis=None)
    with open_rule(model, **settings) as take_round:
        for _ in range(ROUNDS):
            for site in sites:
                site.train()
            take_round(numpy.concatenate(list(site.model.values()), axis=None) for site in sites)
            for site in sites:
                for array, part in zip(site.model.values(), numpy.split(model, ends)):
                    array[...] = part.reshape(array.shape)
    Path(out).write_text(json.dumps({"scores": sites[0].scores()}))


def member() -> None:
    import medoid

    site = site_of(medoid.member - 1)
    with medoid.join(site.model, tables=site.tables) as swarm:
        while swarm.receive():
            site.train()
            swarm.send(samples=site.size)
    if medoid.member == 1:
        Path(out).write_text(json.dumps({"scores": site.scores()}))


{"alone": alone, "flower": flower}.get(method, without_daemons if attack else member)()
