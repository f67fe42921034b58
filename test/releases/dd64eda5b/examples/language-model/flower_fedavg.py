"""Trains the model of train.py by Flower's FedAvg: its server, and one client process for each site, on loopback.

python flower_fedavg.py BANKING77_FOLDER ROUNDS OUTPUT_FOLDER [SCALE]

With SCALE, the last site sends -SCALE times its update, like medoid's attack `reverse`.
"""

from __future__ import annotations

import multiprocessing
import os
import socket
import sys
import time
from dataclasses import replace
from pathlib import Path

import numpy
import torch
from train import SITES, STEPS, arguments, data_of, new_model
from transformers import Trainer

os.environ.setdefault("FLWR_TELEMETRY_ENABLED", "0")
import flwr  # It reads the variable now.

HOST = "127.0.0.1"
model = new_model()
# The Trainer replaces each parameter's `data` when it moves the model to a GPU.
tensors = [parameter for parameter in model.parameters() if parameter.requires_grad]


def current() -> list[numpy.ndarray]:
    return [tensor.numpy(force=True) for tensor in tensors]


def load(arrays: list[numpy.ndarray]) -> None:
    for tensor, array in zip(tensors, arrays):
        tensor.data.copy_(torch.from_numpy(array))


class Client(flwr.client.NumPyClient):
    """Like SwarmCallback, it keeps its optimiser and goes on in its data from round to round."""

    def __init__(self, data: list[dict[str, torch.Tensor]], factor: float) -> None:
        self.arguments = replace(arguments(), max_steps=STEPS, save_strategy="no")
        order = torch.randperm(len(data), generator=torch.Generator().manual_seed(self.arguments.seed))
        self.rounds = ([data[i] for i in part] for part in order.split(STEPS * self.arguments.train_batch_size))
        self.factor, self.optimizer = factor, Trainer(model, self.arguments).create_optimizer()

    def fit(self, parameters: list[numpy.ndarray], config: dict) -> tuple[list[numpy.ndarray], int, dict]:
        load(parameters)
        data = next(self.rounds)
        self.arguments.seed += 1
        Trainer(model, self.arguments, train_dataset=data, optimizers=(self.optimizer, None)).train()
        return [old + self.factor * (new - old) for old, new in zip(parameters, current())], len(data), {}


def run_client(folder: Path, site: int, factor: float, port: int) -> None:
    client = Client(data_of(folder, site)[8:], factor).to_client()
    while not is_listening(port):
        time.sleep(0.2)
    flwr.client.start_client(server_address=f"{HOST}:{port}", client=client, insecure=True)


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


def main(folder: str, rounds: str, output: str, scale: str = "-1") -> None:
    with socket.socket() as free:
        free.bind((HOST, 0))
        port = free.getsockname()[1]
    # The clients must be forked before gRPC starts its threads.
    for site in range(1, SITES + 1):
        facts = (Path(folder), site, -float(scale) if site == SITES else 1, port)
        multiprocessing.get_context("fork").Process(target=run_client, args=facts, daemon=True).start()
    strategy = flwr.server.strategy.FedAvg(
        min_fit_clients=SITES,
        min_available_clients=SITES,
        fraction_evaluate=0,
        accept_failures=False,
        initial_parameters=flwr.common.ndarrays_to_parameters(current()),
        evaluate_fn=lambda round, arrays, config: load(arrays),
        fit_metrics_aggregation_fn=lambda results: {"clients": len(results)},
    )
    config = flwr.server.ServerConfig(num_rounds=int(rounds))
    history = flwr.server.start_server(server_address=f"{HOST}:{port}", config=config, strategy=strategy)
    if [clients for _, clients in history.metrics_distributed_fit["clients"]] != [SITES] * int(rounds):
        sys.exit("A Flower client missed a round.")
    model.save_pretrained(output)


if __name__ == "__main__":
    main(*sys.argv[1:])
