"""Optimisers that keep weights of their own."""

import medoid
import pytest
import schedulefree
import torch
from test_keeping import step
from torch import nn

ROUNDS = ["train", *[("train", lambda values: values + 0.1)] * 2, "end"]


class WithCopy(torch.optim.SGD):
    """Trains a copy and writes it over the model, as mixed precision does."""

    def __init__(self, parameters, lr):
        self.copies = {value: value.detach().clone() for value in parameters}
        super().__init__(list(self.copies), lr)

    @torch.no_grad()
    def step(self):
        for value, copy in self.copies.items():
            value.copy_(copy.sub_(value.grad, alpha=self.defaults["lr"]))


@pytest.mark.parametrize(
    ("kind", "warning"),
    [
        (WithCopy, "replaces the swarm's model in round 2: its first step"),
        (schedulefree.AdamWScheduleFree, "undoes a part of the other members' work"),
        (torch.optim.AdamW, ""),
    ],
)
def test_an_optimiser_that_undoes_the_swarms_work_gets_one_warning(play, capsys, kind, warning):
    model = nn.Linear(4, 4)
    optimizer = kind(model.parameters(), 0.01)
    getattr(optimizer, "train", list)()
    play(model, *ROUNDS, train=lambda: [step(model, optimizer) for _ in range(3)])
    errors = capsys.readouterr().err
    assert warning in errors and errors.count("warning") == bool(warning)


@pytest.mark.parametrize("steps", [1, 2])
def test_a_swarm_at_rest_is_no_replacement(play, capsys, steps):
    """Each round starts from the same model, and so ends at the same result."""
    model = nn.Linear(4, 4)
    optimizers = [torch.optim.SGD([value], 0.1) for value in model.parameters()]
    rounds = [("train", lambda values: 0 * values)] * 3
    play(model, *rounds, "end", train=lambda: [step(model, one) for one in optimizers * steps])
    assert "warning" not in capsys.readouterr().err


def test_the_copy_of_deepspeed_gets_the_swarms_model_and_zero_3_is_refused(play):
    """The parameters get the attributes that DeepSpeed gives them."""
    model = nn.Linear(4, 4)
    optimizer = WithCopy(model.parameters(), 1e-3)
    for value, copy in optimizer.copies.items():
        value.set_full_hp_param = copy.copy_
    mock = play(model, *ROUNDS, train=lambda: step(model, optimizer))
    assert mock.returned[2] == pytest.approx(mock.sent[2], abs=0.01)
    model.weight.data, model.weight.ds_numel = torch.empty(0), 16
    with pytest.raises(ValueError, match="Use stage 1 or 2"):
        medoid.join(model)
