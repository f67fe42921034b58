"""Flower's deprecated `start_server` and `start_client`, which keep one process for each site. FedAvg over gRPC."""

from __future__ import annotations

import os
import sys

import flwr
import workload

PORT = 8000
SERVER = f"{workload.ADDRESSES[workload.SERVER]}:{PORT}"
# Flower has no compression, but it sends arrays of any type.
DTYPE = os.environ.get("PEERS_DTYPE", "float32")
LARGEST_MESSAGE = 2**31 - 1


class Client(flwr.client.NumPyClient):
    def __init__(self, site: int) -> None:
        self.site = site

    def fit(self, parameters: workload.Arrays, config: dict[str, int]) -> tuple[workload.Arrays, int, dict[str, int]]:
        arrays = workload.cast(parameters, "float32")
        workload.train(arrays, self.site, config["round"])
        return workload.cast(arrays, DTYPE), 1, {}


def run_server() -> None:
    strategy = flwr.server.strategy.FedAvg(
        fraction_evaluate=0,
        min_fit_clients=workload.SITES,
        min_available_clients=workload.SITES,
        on_fit_config_fn=lambda round: {"round": round},
        initial_parameters=flwr.common.ndarrays_to_parameters(workload.cast(workload.first_model(), DTYPE)),
    )
    server = flwr.server.Server(client_manager=flwr.server.SimpleClientManager(), strategy=strategy)
    # By default, a server on two cores lets only six sites train at once.
    server.set_max_workers(workload.SITES)
    config = flwr.server.ServerConfig(num_rounds=workload.ROUNDS)
    flwr.server.start_server(
        server_address=SERVER, config=config, server=server, grpc_max_message_length=LARGEST_MESSAGE
    )


if __name__ == "__main__":
    if not sys.argv[1:]:
        workload.wait_for_port(PORT, workload.start(workload.SERVER, sys.executable, __file__, "server"))
        for site in range(workload.SITES):
            workload.start(site, sys.executable, __file__, site)
        workload.supervise()
    elif sys.argv[1] == "server":
        run_server()
    else:
        client = Client(int(sys.argv[1])).to_client()
        flwr.client.start_client(
            server_address=SERVER, client=client, insecure=True, grpc_max_message_length=LARGEST_MESSAGE
        )
