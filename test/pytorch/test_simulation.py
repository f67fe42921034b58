"""PyTorch scripts in the simulator, beside real daemons."""

import json

import pytest
from test_daemons import medoid

# A DataLoader draws from the global generator even in an evaluation, so each evaluation changes the later training.
SCRIPT = """
import sys, medoid, torch
from safetensors.torch import save_file
from torch import nn
from torch.utils.data import DataLoader, TensorDataset

torch.manual_seed(100 * medoid.seed + medoid.member)
count = 16 * medoid.member
words = torch.randint(4, (count,)) + 4 * medoid.member
loader = DataLoader(TensorDataset(words, words % 3), 8, shuffle=True)
model = nn.Sequential(nn.Embedding(40, 100), nn.Linear(100, 100), nn.BatchNorm1d(100), nn.Dropout(), nn.Linear(100, 3))

def evaluate():
    model.eval()
    return {"samples": count, "loss": sum(nn.functional.cross_entropy(model(x), y).item() for x, y in loader)}

with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        model.train()
        for x, y in loader:
            model.zero_grad()
            nn.functional.cross_entropy(model(x), y).backward()
            for parameter in model.parameters():
                parameter.data -= 0.05 * parameter.grad
        swarm.send(samples=count)
save_file(model.state_dict(), f"{sys.argv[1]}-{medoid.member}")
"""


@pytest.mark.parametrize("flags", [[], ["--learn=mda"]])
def test_a_simulation_ends_with_the_bits_of_a_rehearsal(tmp_path, flags, preloaded):
    (tmp_path / "train.py").write_text(SCRIPT)

    def trainer(name, hash_seed):
        python = preloaded.python("torch", PYTHONHASHSEED=hash_seed)
        return f"'{python}' train.py '{tmp_path}'/{name}"

    scenario = {"name": "bits", "swarm": "swarm.yaml", "trainer": trainer("simulated", hash_seed="1")}
    (tmp_path / "scenario.yaml").write_text(json.dumps(scenario))

    for command in [
        ["init", "swarm.yaml", "--script", *flags, "--set=training.steps=6", "--set=seed=2"],
        ["rehearse", "--swarm=swarm.yaml", "--no-page", "--trainer", trainer("rehearsed", hash_seed="2")],
        ["simulate", "scenario.yaml", "--no-page"],
    ]:
        done = medoid(tmp_path, *command)
        assert done.returncode == 0, done

    for member in (1, 4):
        is_equal = (tmp_path / f"simulated-{member}").read_bytes() == (tmp_path / f"rehearsed-{member}").read_bytes()
        assert is_equal, f"member {member} ends with another model"
