"""The manual's first scripts, as they are printed. test/pytorch/oldest also runs them on the oldest PyTorch."""

import re
from pathlib import Path

import numpy
import pytest
import torch
from torch import nn

ROOT = Path(__file__).parents[2]


def script_in(page):
    blocks = re.findall(r"```python\n(.*?)```", (ROOT / page).read_text(encoding="utf-8"), re.DOTALL)
    return next(block for block in blocks if "medoid.join" in block)


def train_one_epoch(model, data):
    x, y = data.to(model.weight.device).chunk(2, dim=1)
    optimizer = torch.optim.SGD(model.parameters(), lr=0.4)
    optimizer.zero_grad()
    loss = nn.functional.mse_loss(model(x), y)
    loss.backward()
    optimizer.step()
    return loss


@pytest.mark.parametrize("page", ["docs/guides/scripts.md"])
def test_the_three_lines_train_a_model(daemon, page):
    mock = daemon(*["train"] * 5, "end")
    model, data = nn.Linear(1, 1), torch.tensor([[-1.0, -1.0], [1.0, 5.0]])
    exec(script_in(page), {"model": model, "MyModel": lambda: model, "data": data, "train_one_epoch": train_one_epoch})
    assert [report["samples"] for report in mock.reports] == [2] * 5
    assert list(mock.returned[-1]) == pytest.approx([3, 2], abs=0.01)


def test_the_script_of_the_tutorial_learns(daemon, monkeypatch, tmp_path):
    labels = numpy.arange(300) % 10
    numpy.savez(tmp_path / "site.npz", x=numpy.eye(64, dtype="float32")[labels], y=labels)
    monkeypatch.setattr("medoid.dataset", tmp_path / "site.npz")
    mock = daemon("evaluate", "train", "train", "train", "evaluate", "end")
    exec(script_in("docs/start/python.md"), {})
    assert mock.reports[0]["metrics"]["accuracy"] < 0.5 < 0.9 < mock.reports[-1]["metrics"]["accuracy"]
