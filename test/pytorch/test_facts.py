"""The facts that are stated for transformers and PEFT, and those of arrays."""

from types import SimpleNamespace

import numpy as np
import peft
import pytest
import torch
from medoid._facts import stated_facts
from torch import nn
from transformers import BertConfig, BertForSequenceClassification


def bert(**options):
    sizes = {"vocab_size": 8, "hidden_size": 4, "num_hidden_layers": 1, "num_attention_heads": 1}
    return BertForSequenceClassification(BertConfig(**sizes, intermediate_size=4, **options))


def test_a_label_map_is_stated_also_inside_a_wrapper(play):
    model = bert(id2label={1: "yes", 0: "no"})
    stated = play(nn.Sequential(model)).hello["facts"]["id2label"]

    def changes(labels):
        vars(model.config)["id2label"] = labels
        return [key for key in ("digest", "terms") if stated_facts(model, None)["id2label"][key] != stated[key]]

    assert changes(["no", "yes"]) == changes({"0": "no", "1": "yes"}) == []
    assert changes({0: "yes", 1: "no"}) == ["digest"]
    assert changes({0: "nein", 1: "ja"}) == ["digest", "terms"]
    assert stated_facts(bert(), None) == stated_facts(model, {"id2label": None}) == {}
    assert "facts" not in play(model, local=["classifier.*"]).hello


def test_every_way_to_another_scaling_is_another_fact():
    def digest(**options):
        model = peft.get_peft_model(bert(), peft.LoraConfig(r=4, **options))
        return stated_facts(model, None)["peft_scaling"]["digest"]

    others = [digest(lora_alpha=32), digest(use_rslora=True), digest(alpha_pattern={"query": 16})]
    assert digest(lora_alpha=8) == digest(lora_alpha=8.0, lora_dropout=0.5) not in others


def test_the_library_of_an_array_does_not_matter():
    values = [[0.5, float("nan")], [2.0, -1.0]]
    arrays = (values, np.array(values, np.float16), torch.tensor(values, requires_grad=True))
    first, *others = (stated_facts({}, {"sample": one}) for one in arrays)
    assert others == [first, first]


@pytest.mark.parametrize("facts", [["a"], {"": 1}, {"a": [object()]}, {"a": np.broadcast_to(0, (9999, 9999))}])
def test_a_bad_fact_is_refused(facts):
    with pytest.raises((TypeError, ValueError), match="fact"):
        stated_facts({}, facts)


def test_a_script_may_have_32_facts():
    assert len(stated_facts({}, {f"fact{i}": i for i in range(32)})) == 32
    with pytest.raises(ValueError, match="33 facts"):
        stated_facts({}, {f"fact{i}": i for i in range(33)})


def test_label2id_and_trainable_tokens_are_facts():
    def stated(no, yes, given=None):
        config = peft.LoraConfig(trainable_token_indices=[no, yes])
        model = peft.get_peft_model(bert(), config)
        model.config.label2id = {"no": no, "yes": yes}
        return stated_facts(model, given)

    one, other = stated(0, 1), stated(1, 0)
    differing = [name for name in one if one[name]["digest"] != other[name]["digest"]]
    assert differing == ["label2id", "trainable_token_indices"]
    assert one["label2id"]["terms"] == other["label2id"]["terms"]
    assert "label2id" not in stated(0, 1, {"label2id": None})
    assert len(stated(0, 1, {str(i): i for i in range(31)})) == 32


def test_an_array_of_a_fact_may_have_4_million_values():
    def array_of(size):
        # Reading that many real values takes seconds.
        return SimpleNamespace(shape=(size,), tolist=list)

    assert stated_facts({}, {"a": array_of(4_000_000)})
    with pytest.raises(ValueError, match="State a part"):
        stated_facts({}, {"a": array_of(4_000_001)})
