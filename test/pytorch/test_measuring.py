"""The measuring round, with scripts that know nothing of it. test_batch_norm.py has Keras and torchrun."""

import copy
import pickle

import lightning
import medoid
import medoid.lightning
import numpy
import pytest
import torch
from test_lightning import QUIET
from torch import nn

MEASURE = {"kind": "train", "step": 2, "measure": True}
BATCHES = torch.randn(20, 2, generator=torch.Generator().manual_seed(1)).split(8)


def network():
    return nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2))


def loss_of(model, batch):
    return (model(batch) - 1 - batch).square().mean()


def with_optimiser(model):
    optimizer = torch.optim.AdamW(model.parameters(), 0.1)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, 0.1, total_steps=9)

    def train():
        for batch in BATCHES:
            optimizer.zero_grad()
            loss_of(model, batch).backward()
            optimizer.step()
            schedule.step()
            pickle.dumps(list(model.parameters()))

    return train


def by_hand(model):
    def train():
        for batch in BATCHES:
            model.zero_grad()
            loss_of(model, batch).backward()
            for parameter in model.parameters():
                parameter.data -= 0.1 * parameter.grad

    return train


def compiled(model):
    return with_optimiser(torch.compile(model, backend="eager"))


def on_a_copy(model):
    def train():
        twin = copy.deepcopy(model)
        with_optimiser(twin)()
        model.load_state_dict(twin.state_dict())

    return train


def assert_second_round_measures(mock):
    """The model has 10 weights, and then 2 means and 2 variances."""
    sent, returned = torch.tensor(mock.sent[1]), torch.tensor(mock.returned[1])
    inputs = [batch @ sent[:4].view(2, 2).T + sent[4:6] for batch in BATCHES]

    assert returned[:10].equal(sent[:10])
    torch.testing.assert_close(returned[10:12], torch.cat(inputs).mean(0))
    torch.testing.assert_close(returned[12:], sum(len(one) * one.var(0) for one in inputs) / 20)
    assert [report.get("measured") for report in mock.reports] == [None, True, None]
    assert not numpy.array_equal(mock.returned[2][:10], mock.sent[2][:10])


@pytest.mark.filterwarnings("error::UserWarning")
@pytest.mark.parametrize("training", [with_optimiser, by_hand, compiled, on_a_copy])
def test_the_weights_stay_and_the_statistics_are_the_mean_of_the_batches(play, capsys, training):
    model = network()
    mock = play(model, "train", MEASURE, {"kind": "train", "step": 3}, "end", train=training(model))

    assert_second_round_measures(mock)
    assert model[1].momentum == 0.1
    assert "warning" not in capsys.readouterr().err


def test_lightning_measures(daemon):
    class Module(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.network = network()

        def training_step(self, batch):
            return loss_of(self.network, batch)

        def configure_optimizers(self):
            return torch.optim.Adam(self.parameters(), 0.1)

    mock = daemon("train", MEASURE, {"kind": "train", "step": 3}, "end")
    loader = torch.utils.data.DataLoader(torch.cat(BATCHES), 8)
    lightning.Trainer(callbacks=[medoid.lightning.SwarmCallback()], **QUIET).fit(Module(), loader)

    assert_second_round_measures(mock)


def test_a_layer_in_eval_mode_keeps_its_statistics(play):
    model = network().eval()
    mock = play(model, (MEASURE, lambda values: values + 1), "end", train=by_hand(model), exchange=["*running*"])

    assert numpy.array_equal(mock.returned[0], mock.sent[0])


def test_torchscript_admits_that_it_has_not_measured(play):
    model = torch.jit.script(network())

    assert play(model, MEASURE, "end", train=by_hand(model)).reports[0]["measured"] is False
