"""Scripts that move their model to the accelerator, while new tensors begin on the CPU."""

import contextlib
import copy
import re
from pathlib import Path

import pytest
import torch
from test_private import flat, gradient, joined, train
from torch import nn
from torch.nn.attention import SDPBackend, sdpa_kernel

ROOT = Path(__file__).parents[3]


def run_on(device, source):
    """The manual's scripts look for the GPUs of `torch.cuda` and Apple. A user names any other device in that line."""
    if device.type not in ("cuda", "mps"):
        source = re.sub(r"^device = .*", f"device = {device.type!r}", source, flags=re.MULTILINE)
    exec(source, {})


def test_the_device_is_apart_from_the_cpu(device):
    values = torch.ones(2).to(device)
    with pytest.raises(RuntimeError):
        values + torch.ones(2)
    with pytest.raises(TypeError):
        values.numpy()


def test_the_script_of_the_tutorial_learns_on_the_device(daemon, device, model_devices, monkeypatch, tmp_path):
    page = (ROOT / "docs/start/python.md").read_text(encoding="utf-8")
    scripts = dict(re.findall(r"```python\n# (\S+)\n(.*?)```", page, re.DOTALL))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("medoid.dataset", "site1.npz")
    mock = daemon("evaluate", "train", "train", "train", "evaluate", "end")
    exec(scripts["split.py"], {})
    run_on(device, scripts["train.py"])
    assert model_devices == {device.type}
    assert mock.reports[0]["metrics"]["accuracy"] < 0.3 < 0.8 < mock.reports[-1]["metrics"]["accuracy"]


@pytest.mark.parametrize("script", ["train_monai.py", "train_private.py"])
def test_an_example_learns_on_the_device(daemon, device, model_devices, monkeypatch, script):
    monkeypatch.syspath_prepend(ROOT / "examples/trainer")
    mock = daemon("evaluate", train(records=350), "evaluate", "end")
    run_on(device, (ROOT / "examples/trainer" / script).read_text(encoding="utf-8"))
    assert model_devices == {device.type}
    assert mock.reports[-1]["metrics"]["loss"] < mock.reports[0]["metrics"]["loss"]


def test_a_local_batch_norm_comes_back_with_its_counter(play, device, monkeypatch, tmp_path):
    monkeypatch.setattr("medoid._environment.state_directory", tmp_path)
    first, second = (nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2)).to(device) for _ in range(2))
    x = torch.randn(4, 2).to(device)
    play(first, {"kind": "train", "step": 1, "swarms": ["id"]}, "end", train=lambda: first(x), local=["1.*"])
    play(second, {"kind": "end", "swarms": ["id"]}, local=["1.*"])
    assert second[1].num_batches_tracked == 1 and torch.equal(second[1].running_mean, first[1].running_mean)


def test_private_records_may_stay_on_the_cpu_and_have_floats_of_python(daemon, device):
    model, data = nn.Linear(2, 3), [(torch.randn(2), i % 3, i / 2) for i in range(12)]
    found = gradient(daemon, copy.deepcopy(model).to(device), data)
    torch.testing.assert_close(found, gradient(daemon, model, data), rtol=0, atol=1e-5)


@pytest.mark.filterwarnings("ignore:There is a performance drop")
@pytest.mark.parametrize("asks_for_fused", [False, True])
def test_private_attention_has_one_dropout_mask_in_both_passes(daemon, device, capsys, asks_for_fused):
    """Attention is linear in its values. So a factor before it and a factor after it have the same gradient.

    The first of these gradients comes from the mask of the backward pass, and the second from the forward pass.
    """
    model = nn.ParameterList([torch.ones(32), torch.ones(32)]).to(device)
    data = list(torch.randn(16, 2, 8, 32))

    def loss(x):
        fused = sdpa_kernel([SDPBackend.EFFICIENT_ATTENTION, SDPBackend.MATH])
        with fused if asks_for_fused else contextlib.nullcontext():
            return (nn.functional.scaled_dot_product_attention(x, x, x * model[0], dropout_p=0.5) * model[1]).sum()

    joined(daemon, model, data).private_gradient(loss, data)
    before, after = flat(model).chunk(2)
    assert (before - after).norm() < 1e-3 * after.norm()
    errors = capsys.readouterr().err
    assert "count as 0" not in errors
    assert asks_for_fused or "one record at a time" not in errors
