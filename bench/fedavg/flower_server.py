"""FedAvg by Flower: its server and its strategy, and one client process for each site, over gRPC on loopback."""

from __future__ import annotations

import multiprocessing
import os
import socket
import sys
import time
from typing import TYPE_CHECKING, Callable

import numpy

os.environ.setdefault("FLWR_TELEMETRY_ENABLED", "0")
os.environ.setdefault("FLWR_LOG_LEVEL", "ERROR")
import flwr  # It reads these variables now.

if TYPE_CHECKING:
    from torch import nn

HOST = "127.0.0.1"


def arrays_of(model: nn.Module) -> list[numpy.ndarray]:
    """The trained parameters and the floating-point buffers, in the model's own memory."""
    tensors = [parameter.data for parameter in model.parameters() if parameter.requires_grad]
    tensors += [buffer for buffer in model.buffers() if buffer.is_floating_point()]
    return [tensor.numpy() for tensor in tensors]


def load(into: list[numpy.ndarray], arrays: list[numpy.ndarray]) -> None:
    for own, array in zip(into, arrays):
        own[...] = array


class Client(flwr.client.NumPyClient):
    """`train` changes `arrays` in place."""

    def __init__(self, arrays: list[numpy.ndarray], train: Callable[[], object], size: int) -> None:
        self.arrays, self.train, self.size = arrays, train, size

    def get_parameters(self, config: dict) -> list[numpy.ndarray]:
        return self.arrays

    def fit(self, parameters: list[numpy.ndarray], config: dict) -> tuple[list[numpy.ndarray], int, dict]:
        load(self.arrays, parameters)
        self.train()
        return self.arrays, self.size, {}


def run_client(client_of: Callable[[int], Client], index: int, port: int) -> None:
    client = client_of(index)
    while not is_listening(port):
        time.sleep(0.2)
    flwr.client.start_client(server_address=f"{HOST}:{port}", client=client.to_client(), insecure=True)


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


def fedavg(
    client_of: Callable[[int], Client],
    sites: int,
    rounds: int,
    into: list[numpy.ndarray],
    strategy_of: Callable[..., flwr.server.strategy.FedAvg] = flwr.server.strategy.FedAvg,
) -> None:
    """Writes the final model to `into`. A process can call this once: it must fork before gRPC starts its threads."""
    with socket.socket() as free:
        free.bind((HOST, 0))
        port = free.getsockname()[1]
    for index in range(sites):
        multiprocessing.get_context("fork").Process(
            target=run_client, args=(client_of, index, port), daemon=True
        ).start()
    strategy = strategy_of(
        min_fit_clients=sites,
        min_available_clients=sites,
        fraction_evaluate=0,
        accept_failures=False,
        evaluate_fn=lambda round, arrays, config: load(into, arrays),
        fit_metrics_aggregation_fn=lambda results: {"clients": len(results)},
    )
    config = flwr.server.ServerConfig(num_rounds=rounds)
    history = flwr.server.start_server(server_address=f"{HOST}:{port}", config=config, strategy=strategy)
    if [clients for _, clients in history.metrics_distributed_fit["clients"]] != [sites] * rounds:
        sys.exit("A Flower client missed a round.")
