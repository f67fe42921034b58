"""Trains one task by Flower's FedAvg, and prints the accuracy."""

import sys
from pathlib import Path

from task import Site, load_task

sys.path.append(str(Path(__file__).resolve().parents[1]))
from flower_server import Client, arrays_of, fedavg


def client(index: int) -> Client:
    site = Site(task, Path(decoded), int(seed), index)
    return Client(arrays_of(site.model), site.train_one_epoch, len(site.y))


name, decoded, seed = sys.argv[1:]
task = load_task(name)
tester = Site(task, Path(decoded), int(seed), 0)
fedavg(client, len(task.sizes), task.rounds, into=arrays_of(tester.model))
print(tester.evaluate()["accuracy"])
