"""With each kind of script, a tensor under `local=` is trained, stays at home, and is back after a restart."""

import jax.numpy as jnp
import lightning
import medoid
import medoid.lightning
import medoid.transformers
import numpy
import pytest
import test_lightning
import test_private
import test_transformers
import torch
import transformers
from sklearn.linear_model import SGDRegressor
from test_modules import tied


def loop(model, train, **options):
    with medoid.join(model, **options) as swarm:
        while swarm.receive():
            train(swarm)
            swarm.send()


def tree(name, library=numpy):
    model = {"net": {"body": library.ones(2), "head": library.ones(2)}}
    loop(model, lambda _: model.update(net={key: 2 * one for key, one in model["net"].items()}), local=[name])
    return model["net"]["head"]


def jax_tree(name):
    return tree(name, jnp)


def estimator(name):
    model = SGDRegressor().partial_fit([[1]], [1])
    loop(model, lambda _: model.partial_fit([[1]], [5]), local=[name])
    return model.intercept_


def tied_table(name):
    model = tied()
    loop(model, lambda _: model.head.weight.data.add_(1), local=[name, "embed.*"], tables=[name], exchange=["*"])
    return model.embed.weight


def private(name):
    model, data = torch.nn.Linear(2, 2), torch.utils.data.TensorDataset(torch.eye(2), torch.arange(2))

    def train(swarm):
        swarm.private_gradient(test_private.loss_for(model), data)
        model.bias.data -= model.bias.grad

    loop(model, train, local=[name], private_records=2)
    return model.bias


def with_lightning(name):
    model, callback = test_lightning.module_of(lightning), medoid.lightning.SwarmCallback(local=[name])
    lightning.Trainer(max_epochs=1, callbacks=[callback], **test_lightning.QUIET).fit(model, test_lightning.DATA)
    return model.state_dict()[name]


def with_transformers(name):
    model, callback = test_transformers.llama(), medoid.transformers.SwarmCallback(local=[name])
    arguments = transformers.TrainingArguments("output", use_cpu=True, save_strategy="no")
    transformers.Trainer(model, arguments, train_dataset=test_transformers.DATA, callbacks=[callback]).train()
    return model.state_dict()[name]


@pytest.mark.parametrize(
    ("script", "name"),
    [
        (tree, "net.head"),
        (jax_tree, "net.head"),
        (estimator, "intercept_"),
        (tied_table, "head.weight"),
        (private, "bias"),
        (with_lightning, "net.1.running_var"),
        (with_transformers, "lm_head.weight"),
    ],
)
def test_a_local_tensor_outlives_the_script(daemon, monkeypatch, tmp_path, script, name):
    monkeypatch.chdir(tmp_path)

    def run(request):
        torch.manual_seed(0)
        mock = daemon({**request, "swarms": ["id"]}, "end")
        values = script(name).tolist()
        assert mock.hello["trainsLocal"] and name not in [*mock.names, *mock.hello.get("tables", ())]
        return values

    untrained, trained, restored = map(run, [{"kind": "end"}, test_private.train(), {"kind": "end"}])
    assert untrained != trained == restored
