"""An old PyTorch is refused only for the features that fail on it, and the manual names the same versions."""

import re
from pathlib import Path

import medoid
import pytest
import torch
from medoid import _versions
from torch import nn

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("version", ["1.13.1", "2.1.2+cu121"])
def test_a_private_script_is_refused_before_it_connects(monkeypatch, tmp_path, version):
    monkeypatch.setattr(torch, "__version__", version)
    # A connection would raise another error.
    monkeypatch.setenv("MEDOID_SOCKET", str(tmp_path / "absent"))
    expected = f"MODEL_TRAINER_OLD_PYTORCH: A private script needs PyTorch 2.2 or later, and this is {version}. Upgrade"
    with pytest.raises(RuntimeError, match=re.escape(expected)):
        medoid.join(nn.Linear(2, 2), private_records=4)


@pytest.mark.parametrize("version", ["2.2.0a0+81ea7a4", "2.2.0", "2.10.0.dev20250901", "3.0.0"])
def test_a_private_script_joins_on_a_later_version(daemon, monkeypatch, version):
    monkeypatch.setattr(torch, "__version__", version)
    mock = daemon("end")
    assert not medoid.join(nn.Linear(2, 2), private_records=4).receive()
    assert mock.hello["private"]


def test_a_sharded_model_is_refused_with_the_code(monkeypatch):
    monkeypatch.setattr(torch, "__version__", "2.6.0")
    monkeypatch.setenv("MEDOID_ROUNDS", "1")
    monkeypatch.setattr("medoid._modules.is_sharded", lambda module: True)
    with pytest.raises(RuntimeError, match="MODEL_TRAINER_OLD_PYTORCH: A sharded model needs PyTorch 2.7 .* use DDP"):
        medoid.join(nn.Linear(2, 2))


def test_pytorch_1_trains_unless_the_script_names_a_scheduler(daemon, monkeypatch):
    model = nn.Linear(2, 2)
    scheduler = torch.optim.lr_scheduler.StepLR(torch.optim.SGD(model.parameters(), lr=1), 1)
    monkeypatch.setattr(torch, "__version__", "1.13.1")
    monkeypatch.delattr(torch.optim.lr_scheduler, "LRScheduler")
    with pytest.raises(RuntimeError, match="MODEL_TRAINER_OLD_PYTORCH: Advancing a scheduler needs PyTorch 2.0"):
        medoid.join(model, schedules=[scheduler])
    for schedules in (None, []):
        daemon("train", "end")
        swarm = medoid.join(model, schedules=schedules)
        assert swarm.receive() and swarm.round == 1
        swarm.send()
        assert not swarm.receive()


def test_the_manual_names_the_versions_of_the_code():
    reference = (ROOT / "docs/guides/scripts.md").read_text(encoding="utf-8")
    section = reference.split("## Supported versions")[1].split("\n## ")[0]
    features = [one for one in vars(_versions).values() if isinstance(one, _versions.Feature)]
    assert re.findall(r"PyTorch\s(\d+\.\d+)", section) == [_versions.OLDEST_PYTORCH, *(one.since for one in features)]
    pages = [ROOT / "README.md", *ROOT.glob("docs/**/*.md"), *ROOT.glob("examples/*/README.md")]
    text = "".join(page.read_text(encoding="utf-8") for page in pages)
    linked = re.findall(r"\[PyTorch\s(\d+\.\d+)[^\]]*\]\([^)]*#supported-versions\)", text)
    assert set(linked) == {_versions.OLDEST_PYTORCH}
