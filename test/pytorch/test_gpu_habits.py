"""What scripts do to be fast on a GPU. These tests run on the CPU, and device/run repeats them on a GPU."""

import importlib

import medoid
import pytest
import torch
from test_private import joined, loss_for
from torch import nn


def device_type():
    return torch.empty(0).device.type


def convolution_with_data():
    model = nn.Sequential(nn.Conv2d(8, 8, 3), nn.Flatten(), nn.Linear(32, 2)).to(memory_format=torch.channels_last)
    return model, [(torch.randn(8, 4, 4), i % 2) for i in range(10)]


@pytest.mark.parametrize("kind", [torch.optim.SGD, torch.optim.Adam])
def test_a_fused_optimiser_steps_along_the_private_gradient_of_a_channels_last_model(daemon, kind):
    model, data = convolution_with_data()
    weight, optimizer = model[0].weight, kind(model.parameters(), lr=0.1, fused=True)
    joined(daemon, model, data).private_gradient(loss_for(model), data)
    # Adam's first step is the sign of the gradient.
    direction = weight.grad if kind is torch.optim.SGD else weight.grad / (weight.grad.abs() + 1e-8)
    expected = weight.detach() - 0.1 * direction
    optimizer.step()
    torch.testing.assert_close(weight.detach(), expected)


@pytest.mark.parametrize("method", ["step", "unscale_"])
@pytest.mark.parametrize("is_fused", [False, True])
def test_a_scaler_may_not_divide_a_private_gradient(daemon, method, is_fused):
    model, data = convolution_with_data()
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1, fused=is_fused)
    scaler = torch.amp.GradScaler(device_type())
    scaler.scale(torch.ones(1))
    joined(daemon, model, data).private_gradient(loss_for(model), data)
    with pytest.raises(RuntimeError, match="Remove the GradScaler"):
        getattr(scaler, method)(optimizer)


def test_a_private_script_may_keep_a_disabled_scaler_and_one_for_another_model(daemon):
    model, data = convolution_with_data()
    other = nn.Linear(1, 1)
    joined(daemon, model, data).private_gradient(loss_for(model), data)
    scaler = torch.amp.GradScaler(device_type())
    scaler.scale(other.bias.sum()).backward()
    for one, owner in [(torch.amp.GradScaler(device_type(), enabled=False), model[2]), (scaler, other)]:
        before = owner.bias.detach().clone()
        one.step(torch.optim.SGD(owner.parameters(), lr=0.1))
        torch.testing.assert_close(owner.bias.detach(), before - 0.1 * owner.bias.grad)


def test_within_one_autocast_block_each_evaluation_sees_the_received_model(daemon):
    model = nn.Linear(4, 1, bias=False)
    mock = daemon(*[("evaluate", lambda values, k=k: 0 * values + k) for k in (1, 2, 3)], "end")
    with torch.autocast(device_type(), torch.bfloat16):
        swarm = medoid.join(model, lambda: {"sum": model(torch.ones(1, 4)).item()})
        assert not swarm.receive()
    assert [report["metrics"]["sum"] for report in mock.reports] == [4, 8, 12]


FLOAT8 = [torch.float8_e4m3fn, torch.float8_e5m2]


@pytest.mark.parametrize("dtype", FLOAT8)
def test_a_float8_buffer_is_frozen_and_compared_between_members(play, dtype):
    def hello_with(base):
        model = nn.Linear(2, 2)
        model.register_buffer("base", base.to(dtype))
        return play(model, "train", "end").hello

    base = torch.randn(8, 8)
    first, same, other = hello_with(base), hello_with(base), hello_with(-base)
    assert [tensor["name"] for tensor in first["tensors"]] == ["weight", "bias"]
    assert first["frozen"] == same["frozen"] != other["frozen"]


@pytest.mark.parametrize("dtype", FLOAT8)
def test_a_dict_may_hold_float8(play, dtype):
    values = {"weight": torch.ones(3).to(dtype)}
    mock = play(values, ("train", lambda received: 2 * received), "end")
    assert mock.returned[0].tolist() == values["weight"].float().tolist() == [2, 2, 2]


@pytest.mark.parametrize("dtype", FLOAT8)
def test_a_module_may_return_float8(play, dtype):
    class Narrowing(nn.Linear):
        def forward(self, x):
            return super().forward(x).to(dtype)

    model = Narrowing(2, 2)
    mock = play(model, "train", "end", train=lambda: model(torch.full((1, 2), torch.nan)))
    assert mock.reports[0]["nanOutput"]


class OnTwoReplicas(nn.DataParallel):
    def forward(self, x):
        replicas = nn.parallel.replicate(self.module, [0, 1])
        return torch.cat([replica(part) for replica, part in zip(replicas, x.chunk(2))])


@pytest.fixture
def two_devices(monkeypatch):
    """As on two GPUs, only the first replica shares the module's memory."""

    def broadcast(tensors, _, detach=False):
        shared = [one.detach() if detach else one.view_as(one) for one in tensors]
        return [shared, [one.clone() for one in shared]]

    replication = importlib.import_module("torch.nn.parallel.replicate")
    monkeypatch.setattr(replication, "_get_device_index", lambda device, _: device)
    monkeypatch.setattr(replication, "_broadcast_coalesced_reshape", broadcast)


@pytest.mark.parametrize("own_variance", [None, 7.0])
def test_under_data_parallel_only_the_scripts_own_statistics_replace_the_measured(daemon, two_devices, own_variance):
    model, batches = OnTwoReplicas(nn.BatchNorm1d(1)), torch.randn(12, 64, 1)
    mock = daemon(({"kind": "train", "step": 1, "measure": True}, lambda values: 0 * values + 10), "end")
    with medoid.join(model) as swarm:
        while swarm.receive():
            assert swarm.is_measuring
            for batch in batches:
                model(batch)
            if own_variance is not None:
                model.module.running_var.fill_(own_variance)
            swarm.send()
    # PyTorch keeps the statistics of the first replica, which gets the first half of each batch.
    expected = own_variance or batches[:, :32].var(1).mean().item()
    assert mock.returned[0][mock.names.index("running_var")] == pytest.approx(expected, rel=1e-4)
