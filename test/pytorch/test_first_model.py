"""PyTorch scripts without a seed, with real daemons."""

import json

import pytest
import torch
from safetensors.torch import save_file
from test_daemons import medoid
from torch import nn

SCRIPT = """
import json, medoid, os, sys, torch
from torch import nn

os.chdir(sys.argv[1])
model = nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2))
optimizer = torch.optim.SGD(model.parameters(), 0.1)

def note(name):
    with open(f"{name}-{medoid.member}", "w") as file:
        json.dump(model[0].weight.tolist(), file)

if medoid.phase == "swarm":
    note("built")
swarm = medoid.join(model, lambda: {"loss": 1})
while swarm.receive():
    # A later start measures the baseline's BatchNorm.
    if swarm.round == 1 and not os.path.exists(f"{medoid.phase}-{medoid.member}"):
        note(medoid.phase)
    model(torch.randn(8, 2)).square().mean().backward()
    optimizer.step()
    swarm.send()
"""


@pytest.mark.parametrize("weights", ["none", "w.safetensors"])
def test_all_scripts_start_from_one_model_also_for_the_verdict(tmp_path, weights, preloaded):
    # A rehearsed script must not write into its project, so the notes lie outside it.
    project = tmp_path / "project"
    project.mkdir()
    (project / "train.py").write_text(SCRIPT)
    state = nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2)).to(torch.bfloat16).state_dict()
    save_file(state, project / "w.safetensors")
    medoid(project, "init", "s.yaml", "--set=n=2", "--set=f=0", "--set=training.steps=2", f"--set=weights={weights}")
    options = [f"--trainer='{preloaded.torch()}' train.py '{tmp_path}'", "--no-page", "--baseline"]
    done = medoid(project, "rehearse", "--swarm=s.yaml", *options)
    assert done.returncode == 0 and "no verdict" not in done.stdout, done

    def read(name):
        return json.loads((tmp_path / name).read_text())

    first = read("built-1") if weights == "none" else state["0.weight"].tolist()
    assert [read(name) for name in ("swarm-1", "swarm-2", "alone-1", "alone-2")] == [first] * 4
    assert read("built-2") != first
