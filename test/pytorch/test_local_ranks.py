"""The tensors of `local=` under FSDP, on two machines."""

import numpy
from safetensors.numpy import load_file, save_file
from test_torchrun import machines

SCRIPT = """
import os

import medoid
from torch import distributed, nn
from torch.distributed.fsdp import fully_shard

distributed.init_process_group("gloo")
model = fully_shard(nn.Linear(2, 3))
if distributed.get_rank() == 1:
    # The machines share no folder.
    medoid._environment.state_directory /= "elsewhere"
with medoid.join(model, local=["bias"]) as swarm:
    while swarm.receive():
        model.bias.detach().mul_(2)
        swarm.send()
distributed.destroy_process_group()
# The sharded model keeps gloo's threads alive, and they can abort the interpreter while it shuts down.
os._exit(0)
"""


def test_every_rank_gets_its_shard_of_the_stored_tensors(daemon, tmp_path, monkeypatch, preloaded):
    path = tmp_path / "medoid-local.safetensors"
    save_file({"bias": numpy.float32([1, 2, 3])}, path, {"swarm": "id"})
    (tmp_path / "train.py").write_text(SCRIPT)
    monkeypatch.setenv("MEDOID_STATE", str(tmp_path))
    daemon({"kind": "train", "step": 2, "swarms": ["id"]}, "end")
    with machines(tmp_path, preloaded.torch()) as outcome:
        for errors, code in map(outcome, (0, 1)):
            assert code == 0, errors
    assert load_file(path)["bias"].tolist() == [2, 4, 6]
