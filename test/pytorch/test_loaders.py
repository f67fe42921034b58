"""The loaders of Hugging Face read a swarm's model, and a swarm reads their files."""

import re
import runpy

import pytest
import torch
from accelerate import load_checkpoint_in_model
from peft import PeftModel
from test_daemons import ROOT, medoid
from torch.testing import assert_close

SCRIPT = """
import sys, medoid, torch
from transformers import GPT2Config, GPT2LMHeadModel

def new_base():
    torch.manual_seed(0)
    return GPT2LMHeadModel(GPT2Config(vocab_size=16, n_positions=4, n_embd=8, n_layer=1, n_head=1))

def new_adapted():
    from peft import LoraConfig, get_peft_model
    config = LoraConfig(r=2, target_modules=["c_attn", "wpe"], modules_to_save=["ln_f"], use_dora=True)
    return get_peft_model(new_base(), config)

def outputs(model):
    return model.eval()(torch.tensor([[1, 5, 9]])).logits

def train(model):
    outputs(model)[..., 0].sum().backward()
    torch.optim.Adam(model.parameters(), 0.1).step()

if __name__ == "__main__":
    model = globals()[sys.argv[1]]()
    with medoid.join(model) as swarm:
        while swarm.receive():
            torch.save(outputs(model), "first.pt")
            train(model)
            swarm.send(samples=100)
    torch.save(outputs(model), "final.pt")
"""


@pytest.fixture
def script(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "train.py").write_text(SCRIPT)
    return runpy.run_path("train.py")


def train_one_round(preloaded, builder, *settings):
    """Returns the script's outputs before and after the round."""
    python = preloaded.python("transformers.models.gpt2.modeling_gpt2")
    assignments = [f"--set={one}" for one in ("n=1", "f=0", "training.steps=1", *settings)]
    medoid(".", "init", "swarm.yaml", "--script", "--data=.medoid/founder", *assignments)
    options = ["--data=.medoid/founder", "--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--no-baseline"]
    done = medoid(".", "up", "--swarm=swarm.yaml", *options, f"--trainer='{python}' train.py {builder}")
    assert done.returncode == 0, done.stderr
    first, final = torch.load("first.pt"), torch.load("final.pt")
    assert not torch.allclose(first, final, atol=0.01)
    return first, final


def test_accelerate_and_transformers_load_a_model_with_tied_weights(script, preloaded):
    _, final = train_one_round(preloaded, "new_base")
    model = script["new_base"]()
    load_checkpoint_in_model(model, ".medoid/founder/model.safetensors")
    assert_close(script["outputs"](model), final)
    model.config.save_pretrained(".medoid/founder")
    assert_close(script["outputs"](type(model).from_pretrained(".medoid/founder")), final)


def test_an_adapter_of_peft_starts_a_swarm_and_the_guide_turns_the_result_into_one(script, preloaded):
    model = script["new_adapted"]()
    script["train"](model)
    model.save_pretrained("start")
    first, final = train_one_round(preloaded, "new_adapted", "weights=start/adapter_model.safetensors")
    assert_close(first, script["outputs"](model))

    blocks = re.findall(r"```python\n(.*?)```", (ROOT / "docs/guides/models.md").read_text(), re.S)
    (step,) = (block for block in blocks if "save_pretrained" in block)
    exec(step, {"model": script["new_adapted"]()})
    assert_close(script["outputs"](PeftModel.from_pretrained(script["new_base"](), "adapter")), final)
    with pytest.raises(AssertionError):
        exec(step, {"model": script["new_base"]()})
