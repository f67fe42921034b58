"""One run of compare.py, or under medoid one member of it: run.py METHOD TASK DATA SEED OUT [ATTACK]"""

from __future__ import annotations

import importlib
import json
import sys
from pathlib import Path

import numpy
from five_sites import ROUNDS, RULES, SITES, Site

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
    """medoid's protocol and attacks in the simulator."""
    from simulated_swarm import simulate

    (name,) = attack
    sites = [site_of(index) for index in range(SITES - (name == "left-out"))]
    ends = numpy.cumsum([one.size for one in sites[0].model.values()]).tolist()
    layout = [{"name": name, "start": a, "end": b} for name, a, b in zip(sites[0].model, [0, *ends], ends)]

    def vector_of(site: Site) -> numpy.ndarray:
        return numpy.concatenate(list(site.model.values()), axis=None)

    def load(site: Site, model: numpy.ndarray) -> None:
        for array, part in zip(site.model.values(), numpy.split(model, ends)):
            array[...] = part.reshape(array.shape)

    def train(index: int, model: numpy.ndarray) -> numpy.ndarray:
        load(sites[index], model)
        sites[index].train()
        return vector_of(sites[index])

    final = simulate(
        vector_of(sites[0]),
        train,
        sizes=[site.size for site in sites],
        settings=[f"training.steps={ROUNDS}", f"seed={seed}", *RULES[method]],
        attack="none" if name == "left-out" else name,
        tables=[one for one in layout if one["name"] in sites[0].tables],
        buffers=sites[0].buffers,
    )
    load(sites[0], final)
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
