"""Flower's deployment runtime: a SuperLink, SuperNodes, and this file as the app. FedAvg, without evaluation."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import workload
from flwr.app import ArrayRecord, Context, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from flwr.serverapp import Grid, ServerApp

PORT = 8000
DTYPE = os.environ.get("PEERS_DTYPE", "float32")
PROJECT = """
[project]
name = "peers"
version = "1.0.0"
[tool.flwr.app]
publisher = "medoid"
[tool.flwr.app.components]
serverapp = "run_flower:server"
clientapp = "run_flower:client"
"""

client = ClientApp()
server = ServerApp()


@client.train()
def train(message: Message, context: Context) -> Message:
    arrays = workload.cast(message.content["arrays"].to_numpy_ndarrays(keep_input=False), "float32")
    workload.train(arrays, context.node_config["site"], message.content["config"]["server-round"])
    arrays = workload.cast(arrays, DTYPE)
    content = {"arrays": ArrayRecord(arrays, keep_input=False), "metrics": MetricRecord({"num-examples": 1})}
    return Message(RecordDict(content), reply_to=message)


@server.main()
def average(grid: Grid, context: Context) -> None:
    # A site imports this file in every round, and does not need the strategies.
    from flwr.serverapp.strategy import FedAvg

    strategy = FedAvg(fraction_evaluate=0, min_train_nodes=workload.SITES, min_available_nodes=workload.SITES)
    first = ArrayRecord(workload.cast(workload.first_model(), DTYPE), keep_input=False)
    strategy.start(grid, first, num_rounds=workload.ROUNDS)


def deploy() -> None:
    Path("app").mkdir()
    Path("app/pyproject.toml").write_text(PROJECT)
    for source in (__file__, workload.__file__):
        shutil.copy(source, "app")
    os.environ["FLWR_HOME"] = os.getcwd()
    Path("config.toml").write_text(f'[superlink.bench]\naddress = "127.0.0.1:{PORT}"\ninsecure = true\n')
    # The ServerApp reaches the SuperLink at another address than the sites. The namespace has no way out.
    link = workload.start(workload.SERVER, "flower-superlink", "--insecure", "--host", "0.0.0.0", "--port", PORT)
    workload.wait_for_port(PORT, link)
    for site in range(workload.SITES):
        node = ["flower-supernode", "--insecure", "--superlink", f"{workload.ADDRESSES[workload.SERVER]}:{PORT}"]
        workload.start(site, *node, "--port", PORT + 1 + site, "--node-config", f"site={site}")
    workload.start(workload.SERVER, "flwr", "run", "app", "bench")
    workload.supervise()


if __name__ == "__main__":
    deploy()
