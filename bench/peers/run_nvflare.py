"""A provisioned NVFlare system of a server and its clients, with its recipe for FedAvg and this file as the script."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import nvflare.client as flare
import torch
import workload
from nvflare.app_opt.pt.recipes import FedAvgRecipe
from nvflare.client.config import ExchangeFormat, TransferType
from nvflare.recipe import ProdEnv

HOST, PORT = workload.ADDRESSES[workload.SERVER], 8002
ADMIN = "admin@example.org"
NAMES = [f"site-{site}" for site in range(workload.SITES)]


class Model(torch.nn.ParameterList):
    def __init__(self) -> None:
        super().__init__([torch.from_numpy(array) for array in workload.first_model()])


def run_site(sends_updates: bool) -> None:
    flare.init()
    site = NAMES.index(flare.get_site_name())
    while flare.is_running():
        model = flare.receive()
        # NVFlare computes a difference from the tensors that it has handed over.
        params = {name: tensor.clone() for name, tensor in model.params.items()} if sends_updates else model.params
        arrays = [params[str(index)].numpy() for index in range(len(params))]
        workload.train(arrays, site, model.current_round + 1)
        flare.send(flare.FLModel(params=params, meta={"NUM_STEPS_CURRENT_ROUND": 1}))
        del model, params, arrays


def provision(scheme: str, security: str) -> Path:
    """Returns the folder of the startup kits."""
    server = {"name": "server", "type": "server", "fed_learn_port": PORT, "default_host": HOST}
    admin = {"name": ADMIN, "type": "admin", "role": "project_admin"}
    participants: list[dict] = [server, admin, *({"name": name, "type": "client"} for name in NAMES)]
    project = {
        "api_version": 3,
        "name": "peers",
        "connection_security": security,
        "participants": [{**participant, "org": "peers"} for participant in participants],
        "builders": [
            {"path": "nvflare.lighter.impl.workspace.WorkspaceBuilder"},
            {"path": "nvflare.lighter.impl.static_file.StaticFileBuilder", "args": {"scheme": scheme}},
            {"path": "nvflare.lighter.impl.cert.CertBuilder"},
            {"path": "nvflare.lighter.impl.signature.SignatureBuilder"},
        ],
    }
    Path("project.yml").write_text(json.dumps(project))
    subprocess.run(["nvflare", "provision", "-p", "project.yml", "-w", "kits"], check=True)
    return Path("kits/peers/prod_00").resolve()


def tune(recipe: FedAvgRecipe, down: str, up: str) -> None:
    """Quantises what the server sends and what it receives, and lets the clients ask for work ten times as often."""
    from nvflare.app_opt.pt.quantization.dequantizer import ModelDequantizer
    from nvflare.app_opt.pt.quantization.quantizer import ModelQuantizer

    recipe.add_server_output_filter(ModelQuantizer(down), ["train"])
    recipe.add_client_input_filter(ModelDequantizer(), ["train"])
    recipe.add_client_output_filter(ModelQuantizer(up), ["train"])
    recipe.add_server_input_filter(ModelDequantizer(), ["train"])
    recipe.add_server_config({"server": {"task_request_interval": 0.2}})


def deploy(scheme: str, security: str, format: str, *quantisations: str) -> None:
    # The server builds its first model from this file.
    os.environ["PYTHONPATH"] = str(Path(__file__).parent)
    kits = provision(scheme, security)
    workload.wait_for_port(PORT, workload.start(workload.SERVER, kits / "server/startup/sub_start.sh", "--once"))
    for site, name in enumerate(NAMES):
        workload.start(site, kits / name / "startup/sub_start.sh", "--once")
    # adaquant of the trained weights would round the update away.
    transfer = TransferType.DIFF if "adaquant" in quantisations else TransferType.FULL
    recipe = FedAvgRecipe(
        model={"class_path": "run_nvflare.Model"},
        min_clients=workload.SITES,
        num_rounds=workload.ROUNDS,
        train_script=__file__,
        train_args=f"site {transfer.value}",
        server_expected_format=ExchangeFormat(format),
        params_transfer_type=transfer,
    )
    if quantisations:
        tune(recipe, *quantisations)
    recipe.execute(ProdEnv(str(kits / ADMIN), login_timeout=120, username=ADMIN))
    workload.supervise()


if __name__ == "__main__":
    if sys.argv[1] == "site":
        run_site(sends_updates=sys.argv[2] == "DIFF")
    else:
        deploy(*sys.argv[1:])
