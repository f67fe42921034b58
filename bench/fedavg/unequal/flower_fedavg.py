"""Trains one task by Flower's FedAvg, and prints the accuracy: flower_fedavg.py TASK DECODED SEED [ATTACKER]"""

from __future__ import annotations

import sys
from pathlib import Path

import numpy
from task import Site, load_task

sys.path.append(str(Path(__file__).resolve().parents[1]))
from flower_server import Client, arrays_of, fedavg
from flwr.common import ndarrays_to_parameters, parameters_to_ndarrays
from flwr.server.strategy import FedAvg

#: The longest step that `oppose` tries, in median lengths of the honest updates. It moves a mean furthest.
STRENGTH = 4


class Opposed(FedAvg):
    """Replaces the attacker's result by that of `oppose:target=all`, which needs the honest ones. Its size is true."""

    def aggregate_fit(self, server_round: int, results: list, failures: list) -> tuple:
        honest = sorted((result for _, result in results), key=lambda result: -result.num_examples)
        forged = honest.pop(int(attacker[0]) - 1)
        start = numpy.concatenate(model, axis=None)
        updates = [numpy.concatenate(parameters_to_ndarrays(one.parameters), axis=None) - start for one in honest]
        mean = numpy.average(updates, axis=0, weights=[one.num_examples for one in honest])
        typical = sorted(map(numpy.linalg.norm, updates))[len(updates) // 2]
        values = (start + mean * (1 - STRENGTH * typical / numpy.linalg.norm(mean))).astype("float32")
        parts = numpy.split(values, numpy.cumsum([array.size for array in model]))
        forged.parameters = ndarrays_to_parameters([part.reshape(array.shape) for part, array in zip(parts, model)])
        return super().aggregate_fit(server_round, results, failures)


def client(index: int) -> Client:
    site = Site(task, Path(decoded), int(seed), index)
    train = (lambda: None) if str(index + 1) in attacker else site.train_one_epoch
    return Client(arrays_of(site.model), train, len(site.y))


name, decoded, seed, *attacker = sys.argv[1:]
task = load_task(name)
tester = Site(task, Path(decoded), int(seed), 0)
model = arrays_of(tester.model)
fedavg(client, len(task.sizes), task.rounds, into=model, strategy_of=Opposed if attacker else FedAvg)
print(tester.evaluate()["accuracy"])
