"""A rehearsal stages the attack with gradients on an unchanged script."""

import json

from test_daemons import medoid

SCRIPT = """
import medoid, torch
from torch import nn

torch.manual_seed(0)
model = nn.Sequential(nn.Linear(4, 8), nn.BatchNorm1d(8), nn.Tanh(), nn.Linear(8, 3))
optimizer = torch.optim.Adam(model.parameters(), 0.01)
torch.manual_seed(medoid.member)
x = torch.randn(64, 4)
y = x[:, :3].argmax(1)
with medoid.join(model, lambda: {"loss": nn.functional.cross_entropy(model(x), y), "samples": 64}) as swarm:
    while swarm.receive():
        for inputs, labels in zip(x.split(16), y.split(16)):
            optimizer.zero_grad()
            nn.functional.cross_entropy(model(inputs), labels).backward()
            optimizer.step()
        swarm.send(len(x))
"""


def test_the_attacker_gets_the_margin_in_every_round_and_is_in_time(tmp_path, preloaded):
    (tmp_path / "train.py").write_text(SCRIPT)
    unmeasured = "--set=agreement.measuringRound=false"
    medoid(tmp_path, "init", "swarm.yaml", "--script", "--set=training.steps=4", unmeasured)
    options = ["--attack=margin:claim=huge", "--report=report.json", "--no-page"]
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", *options, f"--trainer='{preloaded.torch()}' train.py")
    assert done.returncode == 0, done
    *honest, attacker = json.loads((tmp_path / "report.json").read_text())["peers"]
    assert attacker["attackCounts"]["forged"] == 4
    assert attacker["attackGradients"]["asked"] >= 4 and attacker["attackGradients"]["failed"] == 0
    codes = [warning["code"] for peer in (*honest, attacker) for warning in peer["warnings"]]
    assert not [code for code in codes if code.startswith(("ATTACK_", "MODEL_TRAINER_"))]
