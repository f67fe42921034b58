"""The package with real daemons."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

ROOT = Path(__file__).resolve().parents[2]


def medoid(folder, *arguments):
    command = ["node", os.environ.get("MEDOID_CLI", ROOT / "src/cli.ts"), *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=600)


SCRIPT = """
import sys, medoid, torch
from torch import nn

torch.manual_seed(medoid.member if "other" in sys.argv else 0)
base = nn.Linear(4, 4).requires_grad_(False)
torch.manual_seed(0)
model = nn.Sequential(base, nn.Linear(4, 4), nn.BatchNorm1d(4), nn.Linear(4, 4))
model[3].weight = model[1].weight
model.register_buffer("mask", nn.Transformer.generate_square_subsequent_mask(4))
optimizer = torch.optim.AdamW(model.parameters(), 0.01)
swarm = medoid.join(model)
while swarm.receive():
    for x in torch.randn(5, 8, 4):
        optimizer.zero_grad()
        (model(x) - x).square().mean().backward()
        optimizer.step()
    swarm.send()
torch.save(model.state_dict(), swarm.state_directory / "final.pt")
"""


def test_a_swarm_of_one_ends_with_the_model_of_the_script_alone(tmp_path):
    (tmp_path / "train.py").write_text(SCRIPT)
    subprocess.run([sys.executable, "train.py"], cwd=tmp_path, env={**os.environ, "MEDOID_ROUNDS": "4"}, check=True)
    medoid(tmp_path, "init", "swarm.yaml", "--data=state", "--set=n=1", "--set=f=0", "--set=training.steps=4")
    options = ["--data=state", "--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--threads=1"]
    done = medoid(tmp_path, "up", "--swarm=swarm.yaml", *options, f"--trainer='{sys.executable}' train.py")
    assert done.returncode == 0 and "warn" not in done.stdout + done.stderr, done
    alone = torch.load(tmp_path / "final.pt")
    torch.testing.assert_close(torch.load(tmp_path / "state/final.pt"), alone, rtol=0, atol=0)
    saved = load_file(tmp_path / "state/model.safetensors")
    assert set(alone) - set(saved) == {"mask", "0.weight", "0.bias", "2.num_batches_tracked", "3.weight"}
    torch.testing.assert_close(saved, {name: alone[name] for name in saved}, rtol=0, atol=0)


def test_a_member_with_other_frozen_weights_is_refused_and_saves_nothing(tmp_path, preloaded):
    (tmp_path / "train.py").write_text(SCRIPT)
    medoid(tmp_path, "init", "swarm.yaml", "--set=n=2", "--set=f=0")
    done = medoid(
        tmp_path, "rehearse", "--swarm=swarm.yaml", "--no-page", f"--trainer='{preloaded.torch()}' train.py other"
    )
    assert done.returncode != 0 and "DAEMON_OTHER_FROZEN_WEIGHTS" in done.stdout + done.stderr, done
    assert not list(tmp_path.rglob("final.pt"))


def test_the_example_for_lightning_learns_beside_an_attacker(tmp_path, preloaded):
    medoid(tmp_path, "init", "swarm.yaml", "--set=training.steps=8")
    trainer = f"--trainer='{preloaded.python('lightning')}' '{ROOT}/examples/trainer/train_lightning.py'"
    options = ["--attack=sign-flip", "--no-baseline", "--no-page", "--report=report.json"]
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", trainer, *options)
    assert done.returncode == 0, done
    report = json.loads((tmp_path / "report.json").read_text())
    accuracies = [peer["accuracy"] for peer in report["peers"] if peer["honest"]]
    assert len(accuracies) == 3 and min(accuracies) > 0.9


def test_the_private_example_learns_beside_an_attacker_and_spends_its_epsilon(tmp_path, preloaded):
    medoid(tmp_path, "init", "swarm.yaml", "--private", "--set=privacy.epsilon=8", "--set=training.steps=10")
    trainer = f"--trainer='{preloaded.torch()}' '{ROOT}/examples/trainer/train_private.py'"
    options = ["--attack=sign-flip", "--no-baseline", "--no-page", "--report=report.json"]
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", trainer, *options)
    assert done.returncode == 0, done
    honest = [peer for peer in json.loads((tmp_path / "report.json").read_text())["peers"] if peer["honest"]]
    assert len(honest) == 3 and all(peer["accuracy"] > 0.5 and 7.99 < peer["epsilon"] <= 8 for peer in honest)


COUNTER = """
import os, medoid, numpy
model = {"w": [0.0], "mask": numpy.array([float("inf")])}
swarm = medoid.join(model)
planned, passes = swarm.steps, 0
while swarm.receive():
    passes += 1
    model["w"][0] += 1
    swarm.send()
print("counted", planned, passes, swarm.rounds, "digests", len(os.environ["MEDOID_FROZEN"].split()))
"""


@pytest.mark.parametrize(("protocol", "steps"), [("local-steps", 2), ("local-steps:local=3", 6)])
def test_a_script_knows_its_steps_before_the_first_and_the_digest_of_a_stored_run(tmp_path, protocol, steps):
    (tmp_path / "train.py").write_text(COUNTER)
    settings = ["--set=n=1", "--set=f=0", "--set=training.steps=2", f"--set=agreement.protocol={protocol}"]
    medoid(tmp_path, "init", "swarm.yaml", "--data=state", *settings)
    options = ["--swarm=swarm.yaml", "--data=state", "--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--threads=1"]
    first, again = (medoid(tmp_path, "up", *options, f"--trainer='{sys.executable}' train.py") for _ in range(2))
    assert f"counted {steps} {steps} 2 digests 0" in first.stdout + first.stderr, first
    assert f"counted {steps} 0 0 digests 1" in again.stdout + again.stderr, again


THAWING = """
import medoid, torch
from torch import nn

model = nn.Sequential(nn.BatchNorm1d(2).requires_grad_(False).eval(), nn.Linear(2, 2))
model.register_buffer("mask", torch.ones(2, 2).tril())
swarm = medoid.join(model)
while swarm.receive():
    model.train()(torch.full((4, 2), 10.0))
    model.mask[0, 1] = 1
    model[1].bias.data += 1
    swarm.send()
"""


def test_a_variable_restores_the_exchange_of_buffers_that_look_constant(tmp_path):
    (tmp_path / "train.py").write_text(THAWING)
    medoid(tmp_path, "init", "swarm.yaml", "--data=state", "--set=n=1", "--set=f=0", "--set=training.steps=1")
    options = ["--swarm=swarm.yaml", "--data=state", "--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--threads=1"]
    done = medoid(tmp_path, "up", *options, f"--trainer=MEDOID_TENSORS=state_dict '{sys.executable}' train.py")
    assert done.returncode == 0 and "warn" not in done.stdout + done.stderr, done
    saved = load_file(tmp_path / "state/model.safetensors")
    assert saved["0.running_mean"].tolist() == [1, 1] and saved["mask"].all()


OWN = """
import sys, medoid, torch
from torch import nn

torch.manual_seed(0)
model = nn.Linear(1, 1)
x = torch.linspace(-1, 1, 60)[:, None]
data = torch.utils.data.TensorDataset(x[0::3], x[0::3] * (2 if medoid.member == 1 else -2))
def loss_on(x):
    return (model(x) - x * (2 if medoid.member == 1 else -2)).square().mean()
private = {"private_records": len(data)} if "private" in sys.argv else {}
swarm = medoid.join(model, lambda: {"loss": loss_on(x[1::3])}, validate=lambda: {"loss": loss_on(x[2::3])}, **private)
optimizer = torch.optim.SGD(model.parameters(), 0.1)
# This schedule raises if it is stepped too often.
schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, 0.3, total_steps=5 * swarm.steps, cycle_momentum=False)
while swarm.receive():
    for _ in range(1 if private else 5):
        if private:
            swarm.private_gradient(lambda record: (model(record[0]) - record[1]).square().mean(), data)
        else:
            optimizer.zero_grad()
            loss_on(x[0::3]).backward()
        optimizer.step()
        schedule.step()
    swarm.send(samples=len(data))
with open(f"final-{medoid.member}", "a") as file:
    print(medoid.phase, model.weight.item(), file=file)
"""


@pytest.mark.parametrize("kind", ["plain", "private"])
def test_a_script_that_validates_gets_an_own_model_and_its_last_lines_see_only_the_swarms(tmp_path, kind, preloaded):
    (tmp_path / "train.py").write_text(OWN.replace('f"final-', f'f"{tmp_path}/final-'))
    size = ["--private", "--set=n=1"] if kind == "private" else ["--set=n=2"]
    medoid(tmp_path, "init", "swarm.yaml", *size, "--set=f=0", "--set=training.steps=8")
    options = [f"--trainer='{preloaded.torch()}' train.py {kind}", "--no-page", "--report=report.json"]
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", *options)
    assert done.returncode == 0, done
    assert ("A personalised model is NOT private" in done.stdout) == (kind == "private")
    for number, peer in enumerate(json.loads((tmp_path / "report.json").read_text())["peers"], 1):
        phase, weight = (tmp_path / f"final-{number}").read_text().split()
        assert (phase, float(weight)) == ("swarm", load_file(tmp_path / peer["modelPath"])["weight"].item())
        own = load_file(tmp_path / peer["ownModel"]["path"])["weight"].item()
        assert own == pytest.approx(2 if number == 1 else -2, abs=0.3)
        assert peer["verdict"]["own"]["loss"] < peer["verdict"]["together"]["loss"]
