"""Keras 3. A process has one backend, so each test starts its own."""

import json
import os
import subprocess

import numpy
import pytest
from test_daemons import medoid

MODEL = """
import json, os, sys, keras, medoid, numpy
from keras import layers

base = layers.Dense(2, kernel_initializer="identity", trainable=False)
model = keras.Sequential([keras.Input([2]), base, layers.BatchNormalization(), layers.Dropout(0.1), layers.Dense(1)])
model.compile(keras.optimizers.SGD(0.1), "mse")
x = numpy.random.default_rng().normal(3, size=(64, 2))

def train(swarm):
    while swarm.receive():
        swarm.send(len(x), loss=model.fit(x, x[:, 0] - 3, batch_size=8, verbose=0).history["loss"][0])
"""

FINDS_TABLE = """
from medoid._exchange import Exchange
from medoid._keras import keras_model

text = keras.Sequential([keras.Input([2]), layers.Embedding(5, 2), layers.Dense(1)])
(table,) = Exchange(keras_model(text, False, (), ()), (), ()).tables(())
assert table.endswith("embeddings")
"""

HAS_STABLE_NAMES = """
from medoid._keras import with_stable_names

class Scale(layers.Layer):
    def build(self, _):
        self.factor = self.add_weight([1])

    def call(self, x):
        return x * self.factor

given = keras.Input([2])
built = keras.Model(given, Scale()(layers.Dense(1)(given)))
nested = keras.Sequential([keras.Input([2]), keras.Sequential([layers.Dense(1), layers.Dropout(0.1)]), Scale()])
for one in (built, nested, keras.models.clone_model(built)):
    exchange = Exchange(with_stable_names(one, keras_model(one, False, (), ())), (), ())
    assert [tensor["name"] for tensor in exchange.listing()] == ["w0.kernel", "w1.bias", "w2.variable"]
    assert not exchange.keeps_weights
"""


@pytest.fixture(autouse=True)
def own_settings(monkeypatch, tmp_path):
    monkeypatch.setenv("KERAS_HOME", str(tmp_path))


def test_two_members_without_a_seed_end_with_one_model_on_jax(monkeypatch, tmp_path, preloaded):
    monkeypatch.setenv("KERAS_BACKEND", "jax")
    end = """
train(medoid.join(model, stable_names=True, exchange=["w7.bias"]))
error = float(numpy.mean((model(x)[:, 0] - model(x)[:, 0].mean() - x[:, 0] + x[:, 0].mean()) ** 2))
print("final", json.dumps([error, [one.tolist() for one in model.get_weights()]]))
"""
    (tmp_path / "train.py").write_text(MODEL + FINDS_TABLE + HAS_STABLE_NAMES + end)
    medoid(tmp_path, "init", "swarm.yaml", "--set=n=2", "--set=f=0", "--set=training.steps=3")
    trainer = f"--trainer='{preloaded.keras('jax')}' train.py"
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", "--no-page", trainer)
    output = done.stdout + done.stderr
    assert done.returncode == 0 and "MODEL_TRAINER" not in output, done
    (error, one), (_, other) = [json.loads(x.split("| final")[1]) for x in output.splitlines() if "| final" in x]
    assert one == other and error < 0.5
    # The frozen layer has stayed, and the moving mean has left 0 for 3.
    assert one[0] == [[1, 0], [0, 1]] and min(one[4]) > 0.3


def test_on_pytorch_statistics_travel_and_a_run_of_an_earlier_release_goes_on(daemon, preloaded):
    script = """
from medoid._exchange import Exchange
from medoid._modules import Module

for socket in sys.argv[1:]:
    os.environ["MEDOID_SOCKET"] = socket
    train(medoid.join(model))
    print("end of a run", file=sys.stderr)
    # Earlier releases took the model for a plain module.
    os.environ["MEDOID_FROZEN"] = Exchange(Module(model, False), (), ()).frozen_digest()
"""
    new, earlier = daemon(("train", numpy.ones_like), "end"), daemon()
    command = [preloaded.keras("torch"), "-c", MODEL + script + FINDS_TABLE + HAS_STABLE_NAMES, new.path, earlier.path]
    done = subprocess.run(command, env={**os.environ, "KERAS_BACKEND": "torch"}, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert [name.split("/")[-1] for name in new.names] == [
        "beta",
        "gamma",
        "moving_mean",
        "moving_variance",
        "bias",
        "kernel",
    ]
    assert new.buffers == new.names[2:4] and new.returned[0][4] > 1
    assert "medoid: warning" not in done.stderr.split("end of a run")[0]
    assert earlier.names == [name for name in new.names if name not in new.buffers]


def test_constants_are_facts_and_local_weights_are_restored(daemon, tmp_path, preloaded):
    script = """
import pytest
from medoid._facts import stated_facts

for make in (lambda x: layers.Normalization(mean=[x, 1], variance=[1, 1]), layers.Rescaling):
    facts = [stated_facts(keras.Sequential([keras.Input([2]), make(x)]), None) for x in (50, 50.0, 70)]
    assert facts[0] == facts[1] != facts[2]

from medoid._exchange import Exchange
from medoid._kinds import model_of

def adapted(x):
    norm = layers.Normalization()
    norm.adapt(keras.ops.convert_to_numpy(keras.ops.array([[x, 1.0], [0.0, 2.0]])))
    return Exchange(model_of(keras.Sequential([keras.Input([2]), norm, layers.Dense(1)]), False), (), ())

assert len(adapted(50.0).names) == 2
assert adapted(50.0).frozen_digest() == adapted(50.0).frozen_digest() != adapted(70.0).frozen_digest()

with pytest.raises(ValueError, match="no parameter is exchanged"):
    medoid.join(model, local=["*kernel", "*bias", "*gamma", "*beta"])

heads = []
for socket in sys.argv[1:]:
    os.environ["MEDOID_SOCKET"] = socket
    model.weights[7].assign([0.0])
    train(medoid.join(model, local=["7.bias"]))
    heads.append(model.get_weights()[7].item())
assert heads[0] == heads[1] != 0
"""
    first = daemon({"kind": "train", "step": 1, "swarms": ["id"]}, "end")
    restarted = daemon({"kind": "end", "swarms": ["id"]})
    environment = {**os.environ, "KERAS_BACKEND": "jax", "MEDOID_STATE": str(tmp_path)}
    command = [preloaded.keras("jax"), "-c", MODEL + script, first.path, restarted.path]
    subprocess.run(command, env=environment, check=True)
