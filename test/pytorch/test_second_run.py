"""A script's second run and its files in the state directory, with real daemons."""

import json
import runpy

import pytest
from test_daemons import OWN, medoid
from test_endings import up_alone

COUNTS = """
import medoid, sys
model = {"w": [0.0]}
count = lambda kind: 5 if kind in sys.argv and medoid.phase == "alone" else 10
with medoid.join(model, lambda: {"loss": 1.0, "samples": count("test")}) as swarm:
    while swarm.receive():
        model["w"][0] += 1
        swarm.send(samples=count("training"))
"""


@pytest.mark.parametrize("kind", ["training", "test"])
def test_a_run_alone_on_other_samples_gives_no_verdict(tmp_path, kind):
    code, output = up_alone(tmp_path, COUNTS, kind, flags=["--baseline", "--report=report.json"])
    assert code == 0 and f"had 10 {kind} samples in the swarm and 5 alone" in output, output
    assert "verdict" not in json.loads((tmp_path / "report.json").read_text())


def test_no_file_without_noise_takes_the_place_of_a_private_one(tmp_path, monkeypatch, preloaded):
    monkeypatch.setenv("MEDOID_LEDGERS", str(tmp_path / "ledgers"))
    saves = "    open(__file__ + '.pt', 'w').write(medoid.phase)\n    swarm.send("
    (tmp_path / "train.py").write_text(OWN.replace("    swarm.send(", saves))
    size = ["--set=n=1", "--set=f=0", "--set=training.steps=2"]
    medoid(tmp_path, "init", "swarm.yaml", "--data=state", "--private", *size)
    up = ["up", "--swarm=swarm.yaml", "--data=state", "--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--threads=1"]
    (tmp_path / "records").mkdir()
    up += [f"--trainer='{preloaded.torch()}' train.py private", "--dataset=records", "--report=report.json"]
    done = medoid(tmp_path, *up)
    assert "only with --baseline" in done.stdout + done.stderr, done
    assert not (tmp_path / "state/own.safetensors").exists()
    done = medoid(tmp_path, *up, "--baseline")
    assert (tmp_path / "state/own.safetensors").exists() and (tmp_path / "train.py.pt").read_text() == "swarm", done
    assert "A personalised model is NOT private" in done.stdout, done


def test_a_scripts_files_survive_under_medoids_names(tmp_path):
    before = ["options.json", "first-model.bin", "lock", "findings.json", "addresses.json"]
    during = ["model.safetensors", "checkpoint.safetensors", "record.json", "journal.json"]
    (tmp_path / "state").mkdir(0o700)
    for name in before:
        (tmp_path / "state" / name).write_text(f"my {name}")
    saves = f"for name in {during}: (medoid.state_directory / name).write_text('my ' + name)\n        swarm.send("
    code, output = up_alone(tmp_path, COUNTS.replace("swarm.send(", saves))
    assert code == 0 and "has kept that file" in output, output
    contents = {path.read_bytes() for path in (tmp_path / "state").iterdir() if path.is_file()}
    assert [name for name in before + during if f"my {name}".encode() not in contents] == []


FEDBN = """
import medoid, torch
from torch import nn

def build():
    torch.manual_seed(1)
    return nn.Sequential(nn.Linear(4, 8), nn.BatchNorm1d(8), nn.ReLU(), nn.Linear(8, 2))

def table(site, seed):
    y = torch.arange(320) % 2
    return torch.randn(320, 4, generator=torch.Generator().manual_seed(seed)) + (1.5 * y + 9 * site)[:, None], y

@torch.no_grad()
def measure(model, x, y):
    scores = model.eval()(x)
    return {"samples": len(y), "loss": nn.functional.cross_entropy(scores, y), "labels": y, "scores": scores}

if __name__ == "__main__":
    model = build()
    optimizer = torch.optim.SGD(model.parameters(), 0.03)
    (x, y), validation, test = (table(medoid.member, seed) for seed in range(3))
    evaluate, validate = lambda: measure(model, *test), lambda: measure(model, *validation)
    with medoid.join(model, evaluate, validate=validate, local=["1.*"]) as swarm:
        while swarm.receive():
            for batch in torch.arange(320).split(32):
                optimizer.zero_grad()
                nn.functional.cross_entropy(model.train()(x[batch]), y[batch]).backward()
                optimizer.step()
            swarm.send(samples=320)
"""


def test_a_personalised_model_with_local_batch_norm_is_the_one_that_was_measured(tmp_path, preloaded):
    (tmp_path / "train.py").write_text(FEDBN)
    medoid(tmp_path, "init", "swarm.yaml", "--script", "--set=n=2", "--set=f=0", "--set=training.steps=8")
    options = [f"--trainer='{preloaded.torch()}' train.py", "--no-page", "--report=report.json"]
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", *options)
    assert done.returncode == 0, done
    assert len(json.loads((tmp_path / "report.json").read_text())["comparisons"]["personalised"]["sites"]) == 2
    script = runpy.run_path(str(tmp_path / "train.py"))
    for site, peer in enumerate(json.loads((tmp_path / "report.json").read_text())["peers"], 1):
        model, verdict = script["build"](), peer["verdict"]
        own = tmp_path / peer["ownModel"]["path"]
        script["medoid"].load_weights(model, own, own.with_name("local.safetensors"))
        loss = script["measure"](model, *script["table"](site, 2))["loss"].item()
        assert loss == pytest.approx(verdict["own"]["loss"], rel=1e-4)
        assert loss < verdict["together"]["loss"] and model[1].num_batches_tracked > 80
        assert verdict["judgement"]["together"]["interval"], "the global model was measured with its local tensors"
