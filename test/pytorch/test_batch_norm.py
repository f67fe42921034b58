"""`freeze_batch_norm`, and the recipes for other frameworks."""

import copy
import os
import pickle
import re
import subprocess
import sys
from pathlib import Path

import lightning
import medoid
import medoid.lightning
import medoid.transformers
import numpy
import pytest
import torch
import transformers
from test_lightning import DATA, QUIET, module_of
from test_torchrun import torchrun_with
from torch import nn
from torch.optim.swa_utils import AveragedModel, update_bn

RECIPES = Path(__file__).parents[2] / "examples/batch-norm/README.md"
KERAS_RECIPE, JAX_RECIPE = re.findall(r"```python\n(.*?)```", RECIPES.read_text(encoding="utf-8"), re.DOTALL)


def rounds(*numbers, of=4, **fields):
    return [*({"kind": "train", "step": number, "steps": of, **fields} for number in numbers), "end"]


def changes(mock, ending):
    """For each round, whether training has changed a tensor whose name ends so."""
    sizes = [numpy.prod(tensor["shape"]) for tensor in mock.hello["tensors"]]
    chosen = numpy.repeat([name.endswith(ending) for name in mock.names], sizes)
    assert chosen.any()
    return [bool((sent != returned)[chosen].any()) for sent, returned in zip(mock.sent, mock.returned)]


def network():
    return nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2), nn.Dropout(0.1))


def step(model):
    model.train().zero_grad()
    model(torch.randn(8, 2)).square().mean().backward()
    torch.optim.SGD(model.parameters(), 0.1).step()
    return model


@pytest.mark.parametrize(
    ("value", "requests", "expected"),
    [
        (False, rounds(1, 4), [True, True]),
        (True, rounds(1, 2, 3, 4), [True, True, False, False]),
        (True, rounds(3, 4, of=5), [True, False]),
        (True, rounds(5, 6, of=100, continuesAfter=4), [False, False]),
        (1, rounds(1, 2), [True, False]),
        (0, rounds(1), [False]),
    ],
)
def test_statistics_stop_and_the_scale_trains_on(play, capsys, value, requests, expected):
    model = network()
    mock = play(model, *requests, train=lambda: step(model), freeze_batch_norm=value)
    assert changes(mock, ("running_mean", "running_var")) == expected
    assert all(changes(mock, "1.weight")) and model[2].training
    assert ("facts" in mock.hello) == (value is not False)
    assert "warning" not in capsys.readouterr().err
    assert model.train()[1].training


def test_a_restart_keeps_the_swarms_statistics_without_a_warning(play, capsys):
    model = step(network())
    first, *later = rounds(3, 4)
    mock = play(model, (first, numpy.ones_like), *later, train=lambda: step(model), freeze_batch_norm=True)
    assert changes(mock, "running_var") == [False, False]
    assert "warning" not in capsys.readouterr().err


def test_a_personalised_model_keeps_the_swarms_statistics(play, monkeypatch):
    monkeypatch.setattr("medoid._environment.phase", "own")
    model = network()
    assert changes(play(model, *rounds(1), train=lambda: step(model), freeze_batch_norm=3), "running_var") == [False]


@pytest.mark.parametrize("wrap", [torch.jit.script, lambda model: torch.compile(model, backend="eager")])
def test_compiled_code_follows(play, wrap):
    model = wrap(network())
    mock = play(model, *rounds(2, 3, 4), train=lambda: step(model), freeze_batch_norm=True)
    assert changes(mock, "running_var") == [True, False, False]


THAWS = {
    "train": lambda model: model.train(),
    "assignment": lambda model: setattr(model[1], "training", True),
    "object": lambda model: object.__setattr__(model[1], "training", True),
    "dict": lambda model: vars(model[1]).update(training=True),
}


@pytest.mark.parametrize(
    ("thaw", "is_compiled"), [("train", True), ("assignment", True), ("object", False), ("dict", False)]
)
def test_no_way_to_set_training_thaws(play, capsys, thaw, is_compiled):
    model, graphs = network(), []

    def loss(x):
        THAWS[thaw](model)
        return model(x).square().mean()

    def backend(graph, _):
        graphs.append(graph)
        return graph

    run = torch.compile(loss, backend=backend, fullgraph=True) if is_compiled else loss
    mock = play(model, *rounds(3, 4, 5, 6, of=6), train=lambda: run(torch.randn(8, 2)), freeze_batch_norm=True)
    assert changes(mock, "running_var") == [True, False, False, False]
    assert len(graphs) == (2 if is_compiled else 0) and "warning" not in capsys.readouterr().err
    run(torch.randn(8, 2))
    assert model[1].num_batches_tracked == 2


def reset_by_hand(model):
    model[1].running_mean.zero_()
    model[1].running_var = torch.ones(2)
    model.train()(torch.randn(8, 2))


def average_cumulatively(model):
    model[1].momentum = None
    model.train()(torch.randn(8, 2))


@pytest.mark.parametrize("place", ["round", "evaluate"])
@pytest.mark.parametrize(
    "reset",
    [
        lambda model: update_bn([torch.randn(8, 2)], model),
        lambda model: model[1].reset_running_stats(),
        lambda model: model[1].reset_parameters(),
        reset_by_hand,
        average_cumulatively,
    ],
)
def test_a_reset_keeps_the_frozen_statistics_and_gets_one_warning(daemon, capsys, reset, place):
    model, seen = step(network()), []
    frozen = [model[1].running_mean.tolist(), model[1].running_var.tolist()]

    def reset_and_look():
        reset(model)
        seen.append([model[1].running_mean.tolist(), model[1].running_var.tolist()])
        return {}

    *training, end = rounds(3, 4)
    mock = daemon(*training, {"kind": "evaluate", "step": 4}, end)
    with medoid.join(model, reset_and_look if place == "evaluate" else None, freeze_batch_norm=True) as swarm:
        while swarm.receive():
            if place == "round":
                reset_and_look()
            swarm.send()
    assert seen and all(one == frozen for one in seen)
    assert not any(changes(mock, ("running_mean", "running_var")))
    warnings = capsys.readouterr().err
    assert warnings.count("warning") == 1 and "resets or re-estimates 1.running_var" in warnings
    update_bn([torch.randn(8, 2)], model)
    assert model[1].running_mean.tolist() not in (frozen[0], [0, 0])


def test_a_reset_of_the_raw_data_is_not_sent(play):
    model = step(network())
    mock = play(model, *rounds(3), train=lambda: model[1].running_mean.data.zero_(), freeze_batch_norm=True)
    assert changes(mock, "running_mean") == [False]


def test_copies_made_during_the_freeze_are_free(play, capsys):
    model = step(network())

    def average():
        assert [node.target for node in torch.fx.symbolic_trace(model).graph.nodes][1:4] == ["0", "1", "2"]
        averaged = AveragedModel(model)
        update_bn([torch.randn(8, 2)], averaged)
        model.load_state_dict(averaged.module.state_dict())

    assert changes(play(model, *rounds(3), train=average, freeze_batch_norm=True), "running_var") == [True]
    assert "AveragedModel" in capsys.readouterr().err


def test_local_layers_and_saved_models_are_not_frozen(daemon, monkeypatch, tmp_path):
    monkeypatch.setattr("medoid._environment.state_directory", tmp_path)
    model = nn.Sequential(nn.BatchNorm1d(2), nn.BatchNorm1d(2))
    daemon(*rounds(3))
    with medoid.join(model, local=["1.*"], check_output=False, freeze_batch_norm=True) as swarm:
        swarm.receive()
        assert [layer.training for layer in model.train()] == [False, True]
        assert pickle.loads(pickle.dumps(model)).train()[0].training


def test_a_freeze_without_effect_gets_a_warning(play, capsys):
    model = network()

    def train_a_copy():
        model.load_state_dict(step(copy.deepcopy(model)).state_dict())

    play(model, *rounds(3, 4), train=train_a_copy, freeze_batch_norm=True)
    assert capsys.readouterr().err.count("changes 1.running_var despite freeze_batch_norm") == 1
    play(model, *rounds(1), train=lambda: step(model), freeze_batch_norm=True)
    assert "ended before freeze_batch_norm" in capsys.readouterr().err


def test_bad_uses_are_refused():
    for value in (0.5, -1, "true"):
        with pytest.raises(ValueError, match="Pass True, or the round"):
            medoid.join(network(), freeze_batch_norm=value)
    with pytest.raises(TypeError, match="Pass a PyTorch module"):
        medoid.join(network().state_dict(), freeze_batch_norm=True)
    with pytest.raises(ValueError, match="no running statistics"):
        medoid.join(nn.BatchNorm1d(2, track_running_stats=False), freeze_batch_norm=True)
    with pytest.raises(ValueError, match="private script"):
        medoid.join(network(), private_records=9, freeze_batch_norm=True)


def test_lightning_does_not_thaw_by_validating(daemon):
    mock, model = daemon(*rounds(1, 2, 3, 4)), module_of(lightning)
    type(model).validation_step = lambda self, batch, _: self.net(batch)
    callback = medoid.lightning.SwarmCallback(epochs=2, freeze_batch_norm=True)
    lightning.Trainer(max_epochs=8, callbacks=[callback], **QUIET).fit(model, DATA, DATA)
    assert changes(mock, "running_var") == [True, True, False, False] and all(changes(mock, "1.weight"))


def test_a_resnet_in_the_trainer_of_transformers(daemon, monkeypatch, tmp_path):
    monkeypatch.setenv("MEDOID_STEPS", "4")
    mock = daemon(*rounds(1, 2, 3, 4))
    config = transformers.ResNetConfig(embedding_size=4, hidden_sizes=[4], depths=[1], layer_type="basic")
    transformers.Trainer(
        transformers.ResNetForImageClassification(config),
        transformers.TrainingArguments(str(tmp_path), save_strategy="no", use_cpu=True, disable_tqdm=True),
        train_dataset=[{"pixel_values": torch.randn(3, 8, 8), "labels": i % 2} for i in range(8)],
        callbacks=[medoid.transformers.SwarmCallback(freeze_batch_norm=True)],
    ).train()
    assert changes(mock, "running_var") == [True, True, False, False] and all(changes(mock, "normalization.bias"))


def test_every_rank_of_ddp_freezes(daemon, tmp_path, preloaded):
    script = """
import medoid, torch

torch.distributed.init_process_group("gloo")
model = torch.nn.parallel.DistributedDataParallel(torch.nn.BatchNorm1d(2))
with medoid.join(model, freeze_batch_norm=True) as swarm:
    while swarm.receive():
        model.train()(torch.randn(8, 2)).sum().backward()
        assert model.module.training == (swarm.round == 2)
        swarm.send()
torch.distributed.destroy_process_group()
"""
    (tmp_path / "train.py").write_text(script)
    mock = daemon(*rounds(2, 3))
    subprocess.run(torchrun_with(preloaded.torch()), cwd=tmp_path, check=True, timeout=300)
    assert changes(mock, "running_var") == [True, False]


def test_every_rank_of_ddp_measures(daemon, tmp_path, preloaded):
    script = """
import medoid, torch

torch.distributed.init_process_group("gloo")
model = torch.nn.parallel.DistributedDataParallel(torch.nn.BatchNorm1d(1))
optimizer = torch.optim.SGD(model.parameters(), 0.1)
with medoid.join(model) as swarm:
    while swarm.receive():
        for batch in torch.tensor([0.0, 2.0, 4.0, 6.0] * 4).view(8, 2, 1):
            model(batch).sum().backward()
            optimizer.step()
        assert model.module.bias == 0
        swarm.send()
torch.distributed.destroy_process_group()
"""
    (tmp_path / "train.py").write_text(script)
    mock = daemon(*rounds(4, measure=True))
    subprocess.run(torchrun_with(preloaded.torch()), cwd=tmp_path, check=True, timeout=300)
    assert list(mock.returned[0]) == [1, 0, 3, 2]


KERAS_MODEL = """
import keras, medoid, numpy

base = keras.Sequential([keras.layers.BatchNormalization()])
model = keras.Sequential([keras.Input([2]), base, keras.layers.Dense(1)])
model.compile("adam", "mse")
x, y = numpy.random.rand(18, 2), numpy.random.rand(18)
"""

JAX_MODEL = """
import functools, jax, medoid

x = jax.numpy.arange(8.0)
params, batch_stats = {"scale": jax.numpy.ones(1)}, {"mean": jax.numpy.zeros(1), "var": jax.numpy.ones(1)}

@functools.partial(jax.jit, static_argnames="use_running_average")
def train_one_epoch(tree, use_running_average):
    used = tree["batch_stats"] if use_running_average else {"mean": x.mean(), "var": x.var()}
    loss = lambda params: ((params["scale"] * jax.nn.standardize(x, 0, used["mean"], used["var"])) ** 2).mean()
    return {
        "params": jax.tree.map(lambda w, g: w - 0.01 * g, tree["params"], jax.grad(loss)(tree["params"])),
        "batch_stats": jax.tree.map(lambda old, new: old + 0.1 * (new - old), tree["batch_stats"], used),
    }
"""


@pytest.mark.parametrize(
    ("backend", "script"),
    [("jax", KERAS_MODEL + KERAS_RECIPE), ("torch", KERAS_MODEL + KERAS_RECIPE), ("", JAX_MODEL + JAX_RECIPE)],
    ids=["Keras on JAX", "Keras on PyTorch", "JAX"],
)
def test_the_recipes_as_printed(daemon, tmp_path, backend, script, preloaded):
    mock = daemon(*rounds(10, 11, 12, of=20))
    environment = {**os.environ, "KERAS_BACKEND": backend, "KERAS_HOME": str(tmp_path)}
    python = preloaded.keras(backend) if backend else sys.executable
    done = subprocess.run([python, "-c", script], cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert done.returncode == 0 and "medoid: warning" not in done.stderr, done.stderr
    assert changes(mock, tuple(mock.buffers)) == [True, False, False] and all(changes(mock, ("gamma", "scale")))
    assert list(mock.hello["facts"]) == ["medoid.freeze_batch_norm"]


@pytest.mark.parametrize("backend", ["jax", "torch"])
def test_keras_measures(daemon, tmp_path, backend, preloaded):
    loop = """
with medoid.join(model) as swarm:
    while swarm.receive():
        model.fit(x, y, batch_size=8, verbose=0)
        assert numpy.allclose(base.get_weights()[2], x.mean(0)) or swarm.round != 2
        swarm.send()
"""
    mock = daemon("train", {"kind": "train", "step": 2, "measure": True}, *rounds(3))
    environment = {**os.environ, "KERAS_BACKEND": backend, "KERAS_HOME": str(tmp_path)}
    subprocess.run([preloaded.keras(backend), "-c", KERAS_MODEL + loop], cwd=tmp_path, env=environment, check=True)
    assert changes(mock, ("gamma", "kernel")) == [True, False, True] and mock.reports[1]["measured"]
