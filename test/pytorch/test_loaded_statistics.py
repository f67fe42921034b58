"""A PyTorch model whose frozen parameters and buffers hold the common statistics, in a program that predicts."""

from pathlib import Path

import pytest
import torch
from medoid import Statistics, load_statistics, load_weights
from preloaded import Preloaded
from safetensors import safe_open
from safetensors.torch import load_file, save_file
from test_daemons import medoid

MODEL = """
import medoid, torch
from torch import nn

def build(mean, std):
    model = nn.Linear(2, 1)
    model.mean = nn.Parameter(torch.tensor(mean), requires_grad=False)
    model.register_buffer("std", torch.tensor(std))
    return model
"""

TRAINING = """
model = build(*medoid.common_statistics([[40, 1], [60, 5]] * 5, ["age", "dose"]))
measure = lambda: {"loss": model.bias.item() ** 2, "samples": 10}
with medoid.join(model, measure, validate=lambda: measure()) as swarm:
    while swarm.receive():
        model.bias.data /= 2
        swarm.send(samples=10)
"""

TRAINED = Statistics([50.0, 3.0], [10.0, 2.0])
PLACEHOLDERS = Statistics([0.0, 0.0], [1.0, 1.0])
PLACEHOLDERS_DIGEST = "d1e8b4a230a618ba8c97788ad574350db07603d315b574ad6ceb1be3b379bc2e"


@pytest.mark.parametrize("protocol", [[], ["--learn=mda"]])
def test_frozen_statistics_are_checked_against_the_real_ones(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], preloaded: Preloaded, protocol: list[str]
) -> None:
    (tmp_path / "train.py").write_text(MODEL + TRAINING)
    settings = [f"--set={setting}" for setting in ["n=1", "f=0", "training.steps=2"]]
    options = ["--listen=/ip4/127.0.0.1/tcp/0", "--no-page", f"--trainer='{preloaded.torch()}' train.py"]
    for words in (["init", "a.yaml", "--script", *protocol, *settings], ["up", "--swarm=a.yaml", *options]):
        done = medoid(tmp_path, *words, "--data=a")
        assert done.returncode == 0, done

    script: dict[str, torch.nn.Module] = {}
    exec(MODEL, script)

    def warning_of(file: Path, statistics: Statistics) -> str:
        model = script["build"](*statistics)
        load_weights(model, file)
        assert model.std.tolist() == TRAINED.std
        return "".join(line for line in capfd.readouterr().err.splitlines() if "frozen tensors" in line)

    for file in (tmp_path / "a/model.safetensors", tmp_path / "a/own.safetensors"):
        assert load_statistics(file, ["age", "dose"]) == TRAINED
        assert warning_of(file, TRAINED) == ""
        assert "do not match" in warning_of(file, PLACEHOLDERS)

    # 0.11.0 wrote the digest of the frozen tensors with placeholders.
    file, earlier = tmp_path / "a/model.safetensors", tmp_path / "earlier.safetensors"
    metadata = {"statistics": safe_open(file, "pt").metadata()["statistics"], "frozen": PLACEHOLDERS_DIGEST}
    save_file(load_file(file), earlier, metadata)
    assert warning_of(earlier, TRAINED) == ""
    assert "only zeros and ones" in warning_of(earlier, PLACEHOLDERS)
    assert "do not match" in warning_of(earlier, Statistics([30.0, 3.0], TRAINED.std))
