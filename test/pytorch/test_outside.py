"""Weights that the joined model does not list. outside-variables.test.ts has the cases in JavaScript."""

import copy

import medoid
import pytest
import torch
from torch import nn


def step(parameters):
    """The closure computes the gradients within the step, as in Lightning."""
    optimizer = torch.optim.SGD(parameters, 0.01)
    optimizer.step(lambda: sum(one.square().sum() for one in parameters).backward())
    optimizer.zero_grad()


@pytest.fixture
def outcome(play, capsys):
    def run(model, train, **options):
        mock = play(model, "train", "train", "end", train=train, **options)
        warnings = [line for line in capsys.readouterr().err.splitlines() if "medoid: warning" in line]
        return warnings, mock.reports[-1].get("keepsWeights", False)

    return run


@pytest.mark.parametrize("joined", [lambda body: body, nn.Module.state_dict])
def test_trained_weights_outside_the_model_are_named_once(outcome, joined):
    body, head, scale = nn.Linear(2, 2), nn.Linear(2, 2), torch.ones(1, requires_grad=True)
    [warning], keeps = outcome(joined(body), lambda: step([*body.parameters(), *head.parameters(), scale]))
    assert "The script trains head.weight [2, 2], head.bias [2], scale [1], which the joined" in warning and keeps


def test_the_advice_ends_the_warning(outcome):
    model = nn.ModuleDict({"model": nn.Linear(2, 2), "extra": nn.Linear(2, 1)})
    assert outcome(model, lambda: step(list(model.parameters()))) == ([], False)
    assert outcome(model, lambda: step(list(model.parameters())), local=["extra*"]) == ([], True)


def test_layers_in_a_plain_list_are_named(outcome):
    model = nn.Sequential(nn.Linear(2, 2), nn.LSTM(2, 2))
    model[0].blocks = [model[1], nn.Linear(2, 2, bias=False)]
    [warning], keeps = outcome(model, lambda: step(list(model.parameters())))
    assert "holds 0.blocks.1.weight in a plain list" in warning and keeps


def test_a_frozen_weight_that_changes_stays_at_the_site(outcome):
    model = nn.Linear(2, 2)
    model.bias.requires_grad = False
    assert outcome(model, lambda: model.bias.add_(1))[1]


def test_copies_and_temporary_tensors_get_no_warning(outcome):
    model = nn.Linear(2, 2)
    master, flat = copy.deepcopy(model), torch.ones(6, requires_grad=True)

    def train_a_copy():
        step([model.weight, master.bias])
        model.bias.data.copy_(master.bias.detach().bfloat16())

    assert outcome(model, train_a_copy) == ([], False)
    assert outcome(model, lambda: step([flat])) == ([], False)
    assert outcome(model, lambda: step([*model.parameters(), torch.ones(5, requires_grad=True)])) == ([], False)


def test_an_unused_layer_hides_no_outside_one_of_its_size(outcome):
    model, head = nn.ModuleDict({"body": nn.Linear(3, 8), "fc": nn.Linear(8, 2)}), nn.Linear(8, 2)
    [warning], keeps = outcome(model, lambda: step([*model.body.parameters(), *head.parameters()]))
    assert "trains head.weight [2, 8], head.bias [2], which" in warning and keeps


@pytest.mark.parametrize("record", [-1.0, 1.0])
def test_a_private_script_is_warned_whether_or_not_a_record_reaches_the_weight(daemon, capsys, record):
    model, scale, frozen = nn.Linear(1, 1), nn.Parameter(torch.ones(1)), torch.ones(3)
    optimizer = torch.optim.SGD([*model.parameters(), scale, frozen], 0.1)
    daemon({"kind": "train", "step": 1, "privacy": {"sampling": 1, "noise": 0, "clip": 1, "records": 1, "steps": 1}})
    swarm = medoid.join(model, private_records=1)
    assert swarm.receive()
    records = torch.utils.data.TensorDataset(torch.tensor([[record]]))
    swarm.private_gradient(lambda batch: (model(batch[0]) * (scale if batch[0] > 0 else 1)).sum(), records)
    optimizer.step()
    swarm.send()
    assert "The optimiser holds scale [1], which the joined model does not list" in capsys.readouterr().err
