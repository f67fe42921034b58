"""`private_gradient`, against a mock of medoid."""

import copy
import math
import random

import medoid
import numpy
import pytest
import torch
from medoid._seeds import Generators
from torch import nn
from torch.nn.functional import cross_entropy
from torch.utils.data import TensorDataset


def train(**privacy):
    exact = {"sampling": 1, "noise": 0, "clip": 1, "records": 1, "steps": 1}
    return {"kind": "train", "step": 1, "privacy": {**exact, **privacy}}


def joined(daemon, model, data, **privacy):
    daemon(train(**privacy))
    swarm = medoid.join(model, private_records=len(data))
    assert swarm.receive()
    return swarm


def loss_for(model):
    return lambda batch: cross_entropy(model(batch[0]), batch[1])


def flat(model):
    trained = [value for value in model.parameters() if value.requires_grad]
    return torch.cat([(value * 0 if value.grad is None else value.grad).flatten() for value in trained]).cpu().double()


def gradient(daemon, model, data, **privacy):
    joined(daemon, model, data, **privacy).private_gradient(loss_for(model), data)
    return flat(model)


def plain_gradients(model, records):
    """Ordinary PyTorch, with a batch of one."""
    for x, y in records:
        model.zero_grad()
        cross_entropy(model(x[None]), y[None]).backward()
        yield flat(model)


class Tied(nn.Module):
    def __init__(self):
        super().__init__()
        self.words, self.out, self.unused = nn.Embedding(3, 4), nn.Linear(4, 3), nn.Linear(2, 2)
        self.out.weight = self.words.weight

    def forward(self, tokens):
        return self.out(self.words(tokens).tanh().mean(1))


class Branching(nn.Module):
    def __init__(self):
        super().__init__()
        self.cell = nn.LSTM(2, 3, batch_first=True)

    def forward(self, x):
        return self.cell(x if x.sum() > 0 else -x)[0][:, -1]


def layer_used_twice():
    layer = nn.Linear(3, 3)
    return nn.Sequential(layer, nn.Tanh(), layer)


def convolution():
    frozen = nn.BatchNorm2d(2).requires_grad_(False).eval()
    return nn.Sequential(nn.Conv2d(1, 2, 3), frozen, nn.GroupNorm(1, 2), nn.Flatten(), nn.Linear(8, 3))


@pytest.mark.parametrize(
    ("make", "inputs"),
    [
        (convolution, lambda: torch.randn(300, 1, 4, 4)),
        (Tied, lambda: torch.randint(3, (40, 5))),
        (layer_used_twice, lambda: torch.randn(20, 3)),
        (Branching, lambda: torch.randn(20, 4, 2)),
    ],
)
def test_the_gradient_is_the_clipped_sum_over_batches_of_one(daemon, make, inputs):
    model, x = make(), inputs()
    data = TensorDataset(x, torch.randint(3, (len(x),)))
    plain = list(plain_gradients(copy.deepcopy(model), data))
    clip = torch.stack(plain).norm(dim=1).median().item()
    expected = sum(one / max(clip, one.norm()) for one in plain) / 7
    assert (gradient(daemon, model, data, clip=clip, records=7) - expected).norm() < 1e-5 * expected.norm()


def test_vmap_computes_many_records_in_one_call(daemon):
    model, calls = nn.Linear(2, 3), []
    model.register_forward_hook(lambda *_: calls.append(1))
    gradient(daemon, model, TensorDataset(torch.randn(500, 2), torch.randint(3, (500,))))
    # Four records try the loss, and one shows the memory that it needs.
    assert len(calls) == 4 + 1 + 2


@pytest.mark.parametrize(("value", "label"), [(math.nan, 0), (math.inf, 0), (1.0, 99)])
def test_a_record_that_is_not_finite_or_raises_counts_as_0(daemon, capsys, value, label):
    model = nn.Linear(2, 3)
    good = list(TensorDataset(torch.randn(5, 2), torch.randint(3, (5,))))
    expected = gradient(daemon, copy.deepcopy(model), good)
    found = gradient(daemon, model, [(torch.full((2,), value), torch.tensor(label)), *good])
    torch.testing.assert_close(found, expected, rtol=0, atol=1e-6)
    assert "warning: Some records count as 0" in capsys.readouterr().err


def test_noise_is_normal_reaches_unused_parameters_and_ignores_the_seed(daemon):
    def noise():
        torch.manual_seed(0)
        model = nn.Linear(1, 2)
        model.unused = nn.Parameter(torch.zeros(200_000))
        # The batch is empty.
        gradient(daemon, model, [(torch.ones(1), 0)], sampling=1e-9, records=1e9, noise=3)
        return model.unused.grad.cpu().double() / 3

    first, second = noise(), noise()
    assert abs(first.mean()) < 0.015 and abs(first.std() - 1) < 0.01 and abs(first.pow(4).mean() - 3) < 0.15
    assert abs((first * second).mean()) < 0.015 and abs((first[1:] * first[:-1]).mean()) < 0.015


def test_the_seed_of_the_swarm_repeats_the_model_but_neither_noise_nor_batch(daemon):
    def step(**privacy):
        torch.manual_seed(medoid.seed)
        model = nn.Embedding(2000, 1)
        daemon({**train(**privacy), "seed": medoid.seed})
        swarm = medoid.join(model, private_records=2000)
        first = model.weight.detach().clone()
        assert swarm.receive()
        for seed in (random.seed, numpy.random.seed, torch.manual_seed):
            seed(medoid.seed)
        swarm.private_gradient(model, range(2000))
        return first, flat(model)

    for privacy in ({"sampling": 0.5}, {"sampling": 1e-9, "noise": 1}):
        (model, gradient), (same_model, other_gradient) = step(**privacy), step(**privacy)
        assert torch.equal(model, same_model)
        assert abs(torch.corrcoef(torch.stack([gradient, other_gradient]))[0, 1]) < 0.15


def test_sampling_and_dropout_ignore_the_seed(daemon):
    def drawn(sampling, dropout):
        torch.manual_seed(0)
        model = nn.Sequential(nn.Embedding(2000, 1), nn.Dropout(dropout))
        swarm = joined(daemon, model, range(2000), sampling=sampling)
        state = torch.get_rng_state()
        swarm.private_gradient(model, range(2000))
        assert torch.equal(state, torch.get_rng_state())
        return (flat(model) != 0).double()

    for settings in ((0.25, 0), (1, 0.75)):
        first, second = drawn(*settings), drawn(*settings)
        assert abs(first.mean() - 0.25) < 0.06 and abs((first * second).mean() - 0.25**2) < 0.04


DATA = TensorDataset(torch.ones(4, 2), torch.zeros(4).long())


def test_no_buffer_and_no_figure_is_sent(daemon):
    model = nn.Sequential(nn.BatchNorm1d(2).eval(), nn.Linear(2, 2))
    started = daemon(train(), "end")
    swarm = medoid.join(model, private_records=4)
    while swarm.receive():
        swarm.private_gradient(loss_for(model), DATA)
        swarm.send()
    assert (started.hello["private"], started.hello["records"]) == (True, 4)
    assert started.names == ["0.weight", "0.bias", "1.weight", "1.bias"]
    assert set(started.reports[0].pop("unread")) <= {"seed"}
    started.reports[0].pop("freshOptimiser", None)
    assert started.reports[0].pop("device") == str(model[1].weight.device)
    assert started.reports == [{"kind": "trained", "samples": 0, "metrics": {}, "nanOutput": False}]
    model(DATA.tensors[0]).sum().backward()


@pytest.mark.parametrize(
    ("misuse", "message"),
    [
        (lambda swarm, model: [swarm.private_gradient(loss_for(model), DATA) for _ in "12"], "the budget for 1"),
        (lambda swarm, model: swarm.private_gradient(loss_for(model), [DATA[0]]), "Pass the whole data set"),
        (lambda swarm, model: swarm.private_gradient(lambda batch: batch.typo, DATA), "typo"),
        (lambda swarm, model: swarm.private_gradient(loss_for(model.train()), DATA), "Use GroupNorm"),
        (lambda swarm, model: loss_for(model)(DATA.tensors).backward(), "without noise"),
        (lambda swarm, model: swarm.send(), "must call swarm.private_gradient"),
        (lambda swarm, model: [model.train()(DATA.tensors[0]), swarm.send()], "0.running_mean, .* has changed"),
    ],
)
def test_ways_around_the_noise_raise(daemon, misuse, message):
    model = nn.Sequential(nn.BatchNorm1d(2).eval(), nn.Linear(2, 2))
    swarm = joined(daemon, model, DATA)
    with pytest.raises(Exception, match=message):
        misuse(swarm, model)


def test_a_buffer_that_the_loss_changes_is_refused(daemon):
    model = nn.Linear(2, 2)
    model.register_buffer("largest", torch.zeros(()), persistent=False)

    def loss(batch):
        model.largest.copy_(batch[0].max())
        return loss_for(model)(batch)

    with pytest.raises(ValueError, match="largest has changed"):
        joined(daemon, model, DATA).private_gradient(loss, DATA)
    assert model.weight.grad is None


def test_a_private_script_does_not_train_without_the_settings(daemon):
    daemon("train")
    with pytest.raises(RuntimeError, match="the swarm is not"):
        medoid.join(nn.Linear(2, 2), private_records=4).receive()


def test_the_generator_of_intels_gpu_gets_a_secret_seed(monkeypatch):
    generator = torch.Generator().manual_seed(0)
    monkeypatch.setattr(torch.xpu, "is_initialized", lambda: True)
    monkeypatch.setattr(torch.xpu, "default_generators", (generator,))
    Generators([]).seed()
    assert generator.initial_seed() != 0


@pytest.mark.skipif(torch.__version__ < "2", reason="PyTorch has no hook for all optimisers")
@pytest.mark.parametrize("has_loaded", [False, True])
def test_an_optimiser_that_begins_with_a_state_is_not_fresh(daemon, has_loaded):
    model, data = nn.Linear(2, 2), TensorDataset(torch.ones(4, 2), torch.zeros(4, dtype=torch.long))
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.9)
    if has_loaded:
        optimizer.state[model.bias]["momentum_buffer"] = torch.ones_like(model.bias)
    started = daemon(train(), train(), "end")
    swarm = medoid.join(model, private_records=len(data))
    while swarm.receive():
        swarm.private_gradient(loss_for(model), data)
        optimizer.step()
        swarm.send()
    assert [report.get("freshOptimiser", False) for report in started.reports] == [not has_loaded] * 2
