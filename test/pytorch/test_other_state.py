"""State beside the weights. The tests pin docs/guides/scripts.md#models and python/README.md#tensors."""

import copy
import json

import medoid
import numpy
import pytest
import torch
from medoid import _statistics
from torch import nn

ROUNDS = ("train", "train", "train", "end")
X = torch.linspace(-1, 1, 16).view(8, 2)


def founders(first):
    """The requests of a swarm whose first model ends with the values `first`."""

    def replace(model):
        model[-len(first) :] = first
        return model

    return (("train", replace), *ROUNDS[1:])


def step(model, forward=None):
    (forward or model)(X).square().mean().backward()
    with torch.no_grad():
        for value in model.parameters():
            if value.grad is not None:
                value -= 0.1 * value.grad
    model.zero_grad()


def scaled(value):
    model = nn.Linear(2, 1)
    model.register_buffer("target_mean", torch.tensor(value))
    return model


@pytest.mark.parametrize("own", [[30.0], [1.0], [0.0], [10.01]])
def test_a_constant_buffer_that_the_founder_replaces_is_named_without_its_values(play, capsys, own):
    model = scaled(own)
    mock = play(model, *founders([10.0]), train=lambda: step(model))
    printed = capsys.readouterr().err
    assert printed.count("has replaced this member's values of target_mean") == 1
    assert "common_statistics" in printed and "local=['target_mean']" in printed
    assert [returned[-1] for returned in mock.returned] == [10, 10, 10]
    assert "facts" not in mock.hello and "frozen" not in mock.hello


def test_a_run_of_one_round_and_an_evaluator_name_it_too(play, capsys):
    model = scaled([30.0])
    play(model, founders([10.0])[0], "end", train=lambda: step(model))
    assert "target_mean" in capsys.readouterr().err
    first = ("evaluate", founders([10.0])[0][1])
    play(scaled([30.0]), first, ("end", lambda model: model + [1, 1, 1, 0]), evaluate=dict)
    assert "target_mean" in capsys.readouterr().err


def test_the_remedies_and_rounding_cause_no_warning(play, capsys):
    for own, options in [([10.00001], {}), ([30.0], {"exchange": ["target_mean"]}), ([30.0], {"local": ["target_*"]})]:
        model = scaled(own)
        play(model, *founders([10.0]), train=lambda model=model: step(model), **options)
    assert model.target_mean == 30
    assert "warning" not in capsys.readouterr().err


@pytest.mark.parametrize("is_training", [True, False])
def test_batch_norm_and_unused_weights_cause_no_warning(play, capsys, is_training):
    model = nn.ModuleList([nn.Linear(2, 2), nn.Linear(2, 2), nn.BatchNorm1d(2)]).train(is_training)
    requests = (("train", lambda values: values + 1), *ROUNDS[1:])
    play(model, *requests, train=lambda: step(model, lambda x: model[2](model[0](x))))
    assert "warning" not in capsys.readouterr().err


def test_a_finished_run_that_starts_again_causes_no_warning(play, capsys):
    play({"w": numpy.ones(2)}, ("evaluate", numpy.zeros_like), "end", evaluate=dict)
    assert "warning" not in capsys.readouterr().err


def test_a_weight_that_has_converged_in_an_earlier_run_causes_no_warning(play, capsys):
    model = {"converged": numpy.zeros(1), "w": numpy.zeros(1)}

    def train():
        model["w"] += 1

    added = [{"kind": "train", "step": step, "continuesAfter": 50} for step in (51, 52)]
    play(model, (added[0], lambda values: values + 3), added[1], "end", train=train)
    assert "warning" not in capsys.readouterr().err


def test_a_dict_exchanges_its_mean_and_its_counter_like_weights(play, capsys):
    model = {"w": numpy.zeros(2), "steps": numpy.zeros(1, int), "mean": numpy.array([30.0])}

    def train():
        model["w"] += 1
        model["steps"] += 5

    mock = play(model, *founders([7.0, 10.0]), train=train)
    assert (mock.names, mock.buffers, model["steps"].tolist()) == (["w", "steps", "mean"], [], [22])
    assert "values of mean, which" in capsys.readouterr().err


class Stateful(nn.Module):
    def __init__(self):
        super().__init__()
        self.linear, self.loss = nn.Linear(2, 1), nn.BCEWithLogitsLoss(pos_weight=torch.tensor(3.0))
        self.register_buffer("cache", torch.tensor([2.0]), persistent=False)
        self.register_buffer("counter", torch.tensor([2]))
        self.register_buffer("seen", torch.tensor([True]))
        self.attribute, self.extra = torch.tensor([2.0]), 2

    def get_extra_state(self):
        return self.extra

    def set_extra_state(self, state):
        self.extra = state

    def values(self):
        return [float(one) for one in (self.cache, self.counter, self.seen, self.attribute, self.extra)]


def test_other_state_stays_at_the_member_and_is_not_compared(play):
    model = Stateful()
    mock = play(model, ("end", numpy.zeros_like))
    assert mock.names == ["linear.weight", "linear.bias"] and "frozen" not in mock.hello
    assert (model.values(), model.loss.pos_weight) == ([2, 2, 1, 2, 2], 3)


def test_local_keeps_integer_and_boolean_buffers_across_a_restart(play, monkeypatch, tmp_path):
    monkeypatch.setattr(medoid._environment, "state_directory", tmp_path)
    first, second = Stateful(), Stateful()

    def train():
        first.counter += 2**24 + 1
        first.seen.fill_(False)
        first.cache, first.attribute, first.extra = first.cache + 1, first.attribute + 1, 3

    play(first, {"kind": "train", "step": 1, "swarms": ["a"]}, "end", train=train, local=["counter", "seen"])
    play(second, {"kind": "end", "swarms": ["a"]}, local=["counter", "seen"])
    assert second.values() == [2, 2**24 + 3, 0, 2, 2]


def test_exchange_shares_integer_buffers_and_class_weights(play):
    model = Stateful()
    mock = play(model, ("end", lambda values: numpy.full_like(values, 7)), exchange=["counter", "loss.pos_weight"])
    assert (mock.buffers, model.counter, model.loss.pos_weight) == (["counter", "loss.pos_weight"], 7, 7)


@pytest.mark.parametrize("is_frozen", [True, False])
def test_an_ema_copy_is_exchanged_unless_it_is_frozen_which_gets_a_warning(play, capsys, is_frozen):
    student = nn.Linear(2, 1, bias=False)
    model = nn.ModuleDict({"student": student, "ema": copy.deepcopy(student).requires_grad_(not is_frozen)})

    def train():
        step(student)
        model["ema"].weight.data.lerp_(student.weight.data, 0.1)

    assert ("ema.weight" in play(model, *ROUNDS, train=train).names) != is_frozen
    assert ("exchange=['ema.weight']" in capsys.readouterr().err) == is_frozen


@pytest.mark.parametrize("norm", [nn.utils.spectral_norm, nn.utils.parametrizations.spectral_norm])
def test_the_vectors_of_spectral_norm_are_exchanged_as_buffers(play, capsys, norm):
    model = norm(nn.Linear(2, 3))
    mock = play(model, *founders([0.6, 0.8]), train=lambda: step(model))
    assert [name[-2:] for name in mock.buffers] == ["_u", "_v"]
    assert "warning" not in capsys.readouterr().err


def test_weight_norm_has_only_parameters(play):
    mock = play(nn.utils.parametrizations.weight_norm(nn.Linear(2, 3)))
    assert (len(mock.names), mock.buffers) == (3, [])


def test_the_range_of_a_fresh_quantisation_observer_stays_local_with_a_warning(play, capsys):
    model = nn.Sequential(nn.Linear(2, 1), torch.ao.quantization.FakeQuantize())
    assert "1.activation_post_process.max_val" not in play(model, *ROUNDS, train=lambda: step(model)).buffers
    assert "The script changes 1.activation_post_process.min_val" in capsys.readouterr().err
    # The observer has now seen a batch.
    buffers = play(model, *ROUNDS, train=lambda: step(model)).buffers
    assert "1.activation_post_process.max_val" in buffers


@pytest.mark.parametrize("values", [[[0.0, 0.0], [1.0, 1.0]], [[50.0, 3.0]], [[50.0, 3.0], [9.0, 1.0]]])
def test_a_buffer_is_exchanged_with_placeholders_and_with_statistics(play, monkeypatch, values):
    monkeypatch.setattr(_statistics, "_own", {"columns": ["a", "b"]})
    assert play(scaled(values)).buffers == ["target_mean"]


def test_the_daemon_learns_how_many_values_each_column_has(daemon, monkeypatch, tmp_path):
    monkeypatch.setattr(_statistics, "_own", {})
    monkeypatch.setattr(_statistics, "_has_joined", False)
    (tmp_path / "common").write_text(json.dumps({"columns": ["0", "1"], "mean": [0, 0], "std": [1, 1]}))
    monkeypatch.setenv("MEDOID_STATISTICS", str(tmp_path / "common"))
    mock = daemon("evaluate", "end")
    medoid.common_statistics([[1, None], [2, 5], [3, float("nan")]])
    medoid.join({"w": [0.0]}, lambda: {"auc": 0.5, "f1": [0.4, 0.6]}).receive()
    assert (mock.hello["statistics"]["count"], mock.reports[0]["perClass"]) == ([3, 1], ["f1_0", "f1_1"])
