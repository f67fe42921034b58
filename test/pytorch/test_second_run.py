"""A script's second run and its files in the state directory, with real daemons."""

import json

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
    assert "add --baseline" in done.stdout and not (tmp_path / "state/own.safetensors").exists(), done
    done = medoid(tmp_path, *up, "--baseline")
    assert (tmp_path / "state/own.safetensors").exists() and (tmp_path / "train.py.pt").read_text() == "swarm", done
    status = medoid(tmp_path, "status", "--data=state").stdout
    for text in (done.stdout.splitlines()[-1], (tmp_path / "report.json").read_text(), status):
        assert "put them back: train.py.pt" in text and "are NOT private" in text, text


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
