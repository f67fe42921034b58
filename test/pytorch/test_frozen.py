"""The digest of frozen weights under PEFT and bitsandbytes, also in swarms of 0.3.0."""

import bitsandbytes
import peft
import pytest
import torch
from torch import nn


def filled(layer, factor=1):
    """The values are exact in every type, and need no generator."""
    for value in layer.parameters():
        value.data.copy_((torch.arange(value.numel()) % 3 - 1).view(value.shape) * factor)
    return layer


def classifier(base=1, head=1, is_tied=False):
    model = nn.Sequential(filled(nn.Linear(4, 4), head), filled(nn.Linear(4, 4), base))
    if is_tied:
        model[1].weight = model[0].weight
    return peft.get_peft_model(model, peft.LoraConfig(target_modules=["1"], modules_to_save=["0"]))


def quantised(factor=1, kind=bitsandbytes.nn.LinearNF4, **options):
    return nn.Sequential(filled(kind(64, 64, bias=False, **options), factor).to("cpu"), nn.Linear(64, 2))


@pytest.fixture
def digest(play):
    return lambda model: play(model).hello["frozen"]


def test_the_unused_original_of_a_head_is_not_compared(digest):
    assert digest(classifier(head=2)) == digest(classifier()) != digest(classifier(base=2))
    assert digest(classifier(head=2, is_tied=True)) != digest(classifier(is_tied=True))


def test_the_scales_of_quantised_weights_are_compared(digest):
    int8 = {"kind": bitsandbytes.nn.Linear8bitLt, "has_fp16_weights": False}
    kinds = [{"compress_statistics": True}, {"compress_statistics": False}, int8]
    assert len({digest(quantised(factor, **kind)) for kind in kinds for factor in (1, 1, 4)}) == 6
    used = quantised(**int8)
    used(torch.ones(1, 64))
    assert digest(used) == digest(quantised(**int8))


#: The package of 0.3.0 sends these.
EARLIER = {
    classifier: "80e7153dd8b0e3aeb693cc09861ff3d9058688fc39311f0526cbe818fc75ee5d",
    quantised: "050387c41e893d02cf3f638d46044c63e0582528e7b78c656c1c44900fbec878",
}


@pytest.mark.parametrize("make", EARLIER)
def test_a_swarm_keeps_its_digest(digest, monkeypatch, make):
    current = digest(make())
    monkeypatch.setenv("MEDOID_FROZEN", f"{'0' * 64} {EARLIER[make]}")
    assert digest(make()) == EARLIER[make] != current
    monkeypatch.setenv("MEDOID_FROZEN", current)
    assert digest(make()) == current
