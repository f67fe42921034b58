"""Choices of tensors that would run without doing what the script asks for."""

import ast
import re

import medoid
import numpy
import peft
import pytest
import torch
from medoid._exchange import Exchange
from medoid._kinds import model_of
from test_facts import bert
from test_modules import tied
from torch import nn


def normalised():
    return nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2))


@pytest.mark.parametrize(
    ("make", "options", "text"),
    [
        (lambda: normalised().requires_grad_(False).eval(), {}, 'pass exchange=["*"]'),
        (lambda: normalised().requires_grad_(False), {"exchange": ["*.running_*"]}, "no parameter is exchanged"),
        (normalised, {"local": ["*.weight", "*.bias"]}, "local= keeps all"),
        (lambda: {"w": numpy.ones(2), "batch_stats": {"mean": numpy.ones(2)}}, {"local": ["w"]}, "local= keeps all"),
        (lambda: {"empty": [], "running_mean": [0.0]}, {}, "no parameter is exchanged"),
        (lambda: nn.BatchNorm1d(2, affine=False), {}, "and not buffers"),
        (tied, {"local": ["embed.*"]}, "cannot keep embed.weight at this member: it is tied to head.weight"),
    ],
)
def test_a_choice_of_tensors_that_cannot_work_is_refused(make, options, text):
    with pytest.raises(ValueError, match=re.escape(text)):
        medoid.join(make(), **options)


@pytest.mark.parametrize(("changed", "proposed"), [("0.", ["0.*"]), ("bias", ["*"])])
def test_the_advice_covers_all_frozen_tensors_that_changed(play, capsys, changed, proposed):
    model = nn.Sequential(normalised(), nn.ModuleDict({"a": nn.Linear(2, 2), "b": nn.Linear(2, 2)}))
    model.requires_grad_(False).append(nn.Linear(2, 2))

    def train():
        for name, value in model.named_parameters():
            value.data += changed in name

    play(model, train=train)
    assert ast.literal_eval(re.search(r"exchange=(\[.*?\])", capsys.readouterr().err)[1]) == proposed
    play(model, train=train, exchange=proposed)
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("make", "ends"),
    [
        (lambda: torch.jit.script(nn.Sequential(nn.Embedding(5, 2), nn.Linear(2, 2))), ["0.weight"]),
        (lambda: nn.utils.parametrizations.weight_norm(nn.Embedding(5, 2)), ["original0", "original1"]),
        (lambda: peft.get_peft_model(bert(), peft.LoraConfig(target_modules=["word_embeddings"])), ["_A.default"]),
        (lambda: peft.get_peft_model(bert(), peft.LoraConfig(trainable_token_indices=[1])), ["delta.default"]),
    ],
)
def test_wrapped_embeddings_are_tables(play, make, ends):
    tables = play(make()).hello["tables"]
    assert len(tables) == len(ends) and all(map(str.endswith, tables, ends))


def test_a_tied_weight_is_exact_under_any_name():
    exchange = Exchange(model_of(tied(), False), (), ())
    exchange.make_exact(["head.weight"])
    assert [one["name"] for one in exchange.listing() if one.get("exact")] == ["embed.weight"]
