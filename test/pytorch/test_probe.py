"""The raw gradients that a script hands to a staged attack, compared with those of autograd."""

import copy
import os
import subprocess

import lightning
import medoid
import numpy
import peft
import pytest
import torch
import transformers
from medoid import flower
from medoid.lightning import SwarmCallback as LightningCallback
from medoid.transformers import SwarmCallback as TransformersCallback
from opacus import GradSampleModule
from test_lightning import QUIET
from test_private import train as private_request
from test_torchrun import torchrun_with
from test_transformers import DATA, llama
from torch import nn
from torch.nn import functional
from torch.utils.checkpoint import checkpoint

PROBE = {"kind": "train", "step": 1, "probe": True}
#: One batch has all the samples that a probe records.
X = torch.randn(200, 4, generator=torch.Generator().manual_seed(1))
Y = X[:, :3].argmax(1)


def classifier(*middle):
    return nn.Sequential(nn.Linear(4, 4), *middle, nn.Tanh(), nn.Linear(4, 3))


def error_rate(logits, labels):
    """The objective `margin`, sample by sample."""
    rates = []
    for row, label in zip(logits, labels.tolist()):
        rivals = torch.cat([row[:label], row[label + 1 :]])
        rates.append(torch.sigmoid((rivals.exp().sum().log() - row[label]) / 2))
    return torch.stack(rates).mean()


OBJECTIVES = {"loss": functional.cross_entropy, "margin": error_rate}


def gradient_of(model, value, names):
    model.zero_grad()
    value.backward()
    parameters, state = dict(model.named_parameters()), model.state_dict()
    found = [getattr(parameters.get(name), "grad", None) for name in names]
    parts = [torch.zeros(state[name].shape) if one is None else one.to_dense() for name, one in zip(names, found)]
    return torch.cat([part.flatten() for part in parts]).numpy()


def handed_over(mock, answer=0):
    objectives = mock.reports[answer]["gradients"]
    return dict(zip(objectives, mock.appended[answer].reshape(len(objectives), len(mock.first))))


def check(mock, first, objectives=("loss", "margin"), inputs=X, names=None, tolerance=1e-6):
    found = handed_over(mock)
    assert tuple(found) == objectives
    for name, gradient in found.items():
        expected = gradient_of(first, OBJECTIVES[name](first(inputs), Y), names or mock.names)
        assert abs(expected).max() > 10 * tolerance
        numpy.testing.assert_allclose(gradient, expected, atol=tolerance)


def steps(model, *optimizers, inputs=X, forward=None):
    """Returns a training of three clipped steps."""
    optimizers = optimizers or [torch.optim.Adam(model.parameters(), 0.1)]

    def train():
        for _ in range(3):
            model.zero_grad()
            functional.cross_entropy((forward or model)(inputs), Y).backward()
            nn.utils.clip_grad_value_(list(model.parameters())[1:], 1e-4)
            for optimizer in optimizers:
                optimizer.step()

    return train


def tied():
    model = classifier(nn.Tanh(), nn.Linear(4, 4))
    model[2].weight = model[0].weight
    return model


def frozen():
    model = classifier()
    model[0].requires_grad_(False)
    return model


def with_lora():
    return peft.get_peft_model(classifier(), peft.LoraConfig(r=2, target_modules=["0"], init_lora_weights=False))


@pytest.mark.parametrize(
    "make, options",
    [
        (classifier, {}),
        (lambda: classifier(nn.BatchNorm1d(4)), {}),
        (classifier, {"local": ["0.*"]}),
        (frozen, {}),
        (frozen, {"exchange": ["*"]}),
        (tied, {}),
        (with_lora, {}),
        (lambda: classifier().double(), {}),
    ],
)
def test_the_gradients_precede_clipping_and_the_optimiser(play, make, options):
    model = make()
    first, inputs = copy.deepcopy(model), X.to(next(model.parameters()).dtype)
    check(play(model, PROBE, "end", train=steps(model, inputs=inputs), **options), first, inputs=inputs)


def test_only_a_request_starts_a_recording_and_the_training_stays_the_same(play):
    backward, scale = torch.autograd.backward, torch.amp.GradScaler.scale
    results = []
    for request in ("train", PROBE):
        torch.manual_seed(0)
        model = classifier(nn.BatchNorm1d(4), nn.Dropout())
        mock = play(model, request, "train", "end", train=steps(model))
        assert ["gradients" in report for report in mock.reports] == [request is PROBE, False]
        assert (len(mock.appended[0]) > 0) == (request is PROBE)
        results.append(mock.returned)
    numpy.testing.assert_array_equal(*results)
    assert (torch.autograd.backward, torch.amp.GradScaler.scale) == (backward, scale)


def test_a_break_ends_the_recording(daemon):
    backward = torch.autograd.backward
    daemon(PROBE, "end")
    swarm = medoid.join(classifier())
    assert swarm.receive() and torch.autograd.backward is not backward
    swarm.leave()
    assert torch.autograd.backward is backward


def test_a_sparse_table_and_two_optimisers(play):
    model = nn.Sequential(nn.Embedding(9, 4, sparse=True), nn.Linear(4, 3))
    first, inputs = copy.deepcopy(model), torch.arange(200) % 7
    optimizers = torch.optim.SparseAdam(model[0].parameters()), torch.optim.SGD(model[1].parameters(), 0.1)
    check(play(model, PROBE, "end", train=steps(model, *optimizers, inputs=inputs)), first, inputs=inputs)


def test_accumulated_batches_count_once_and_only_the_first_200_samples(play):
    model = classifier()

    def train():
        for inputs, labels in [*zip(X.split(10), Y.split(10)), (-X, Y)]:
            functional.cross_entropy(model(inputs), labels).backward()

    check(play(model, PROBE, "end", train=train), model)


def test_loss_scaling_is_undone_and_an_overflow_is_skipped(play):
    model = classifier()
    first, optimizer = copy.deepcopy(model), torch.optim.SGD(model.parameters(), 0.1)
    scaler = torch.amp.GradScaler("cpu", init_scale=2.0**30, backoff_factor=2.0**-20)

    def train():
        for _ in range(3):
            optimizer.zero_grad()
            with torch.autocast("cpu", torch.float16):
                loss = functional.cross_entropy(model(X), Y)
            scaler.scale(loss).backward()
            scaler.step(optimizer)
            scaler.update()

    check(play(model, PROBE, "end", train=train), first, tolerance=5e-4)
    assert scaler.get_scale() == 2**10


@pytest.mark.parametrize("is_reentrant, objectives", [(False, ("loss", "margin")), (True, ("loss",))])
def test_checkpointing(play, is_reentrant, objectives):
    model = classifier()
    first = copy.deepcopy(model)
    train = steps(model, forward=lambda x: checkpoint(model[1:], model[0](x), use_reentrant=is_reentrant))
    check(play(model, PROBE, "end", train=train), first, objectives)


@pytest.mark.parametrize("compiles_step", [False, True])
def test_a_compiled_model_gives_the_loss(play, compiles_step):
    model = classifier()
    first = copy.deepcopy(model)

    def step():
        functional.cross_entropy(model(X), Y).backward()

    if compiles_step:
        step = torch.compile(step, backend="aot_eager")
    else:
        model = torch.compile(model, backend="aot_eager")
    check(play(model, PROBE, "end", train=step), first, ("loss",))


@pytest.mark.filterwarnings("ignore:Full backward hook")
def test_the_hooks_of_opacus_run_once(play):
    model = classifier()
    first, wrapped = copy.deepcopy(model), GradSampleModule(model)
    check(play(model, PROBE, "end", train=steps(wrapped)), first, ("loss",))


def test_a_regression_gives_the_loss_of_eight_batches(play):
    model = nn.Linear(4, 1)

    def train():
        for inputs in [*X.split(25), 9 * X]:
            model(inputs).square().mean().backward()

    mock = play(model, PROBE, "end", train=train)
    assert list(handed_over(mock)) == ["loss"]
    expected = gradient_of(model, model(X).square().mean(), mock.names)
    numpy.testing.assert_allclose(handed_over(mock)["loss"], expected, atol=1e-6)


def on_pixels(logits, labels):
    return functional.cross_entropy(logits.view(2, 10, 10, 3).movedim(-1, 1), labels.view(2, 10, 10))


def with_ignored(index):
    def loss(logits, labels):
        padded = torch.cat([labels, torch.full_like(labels, index)])
        return functional.cross_entropy(logits.repeat(2, 1), padded, ignore_index=index)

    return loss


@pytest.mark.parametrize(
    "loss",
    [
        nn.CrossEntropyLoss(torch.tensor([1.0, 2, 3]), label_smoothing=0.1),
        lambda logits, labels: functional.nll_loss(logits.log_softmax(1), labels),
        on_pixels,
        with_ignored(-100),
        with_ignored(255),
    ],
)
def test_each_form_of_cross_entropy_gives_the_same_margin(play, loss):
    model = classifier()
    mock = play(model, PROBE, "end", train=lambda: loss(model(X), Y).backward())
    expected = gradient_of(model, error_rate(model(X), Y), mock.names)
    numpy.testing.assert_allclose(handed_over(mock)["margin"], expected, atol=1e-6)


@pytest.mark.parametrize("loss", [nn.BCEWithLogitsLoss(), lambda z, y: nn.BCELoss()(z.sigmoid(), y)])
def test_one_logit_counts_as_two_classes(play, loss):
    model, labels = nn.Linear(4, 1), Y.clamp(max=1)
    mock = play(model, PROBE, "end", train=lambda: loss(model(X)[:, 0], labels.float()).backward())
    expected = gradient_of(model, error_rate(functional.pad(model(X), (1, 0)), labels), mock.names)
    numpy.testing.assert_allclose(handed_over(mock)["margin"], expected, atol=1e-6)


def test_a_state_dict(play):
    model = classifier(nn.BatchNorm1d(4))
    first = copy.deepcopy(model)
    check(play(model.state_dict(), PROBE, "end", train=steps(model)), first)


def test_a_flower_client_that_builds_its_module_in_each_round(daemon):
    first = classifier(nn.BatchNorm1d(4))
    names = list(first.state_dict())

    class Client:
        def get_parameters(self, config):
            return [value.numpy() for value in first.state_dict().values()]

        def fit(self, arrays, config):
            model = classifier(nn.BatchNorm1d(4))
            model.load_state_dict(dict(zip(names, map(torch.tensor, arrays))))
            steps(model)()
            return [value.numpy() for value in model.state_dict().values()], len(X), {}

    mock = daemon(PROBE, "end")
    flower.run(Client())
    check(mock, first, names=[name for name in names if not name.endswith("tracked")])


def test_copies_that_are_equal_get_no_gradient_instead_of_a_wrong_one(play):
    def train():
        a, b, c = (torch.tensor(value, requires_grad=True) for value in arrays.values())
        (a + 2 * b + 3 * c).sum().backward()

    arrays = {"a": numpy.zeros(1), "b": numpy.zeros(1), "c": numpy.ones(1)}
    assert handed_over(play(arrays, PROBE, "end", train=train))["loss"].tolist() == [0, 0, 3]


def test_lightning(daemon):
    class Module(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.net = classifier()

        def forward(self, inputs):
            return self.net(inputs)

        def training_step(self, batch, _):
            return functional.cross_entropy(self(batch[0]), batch[1])

        def configure_optimizers(self):
            return torch.optim.Adam(self.parameters(), 0.1)

    model, mock = Module(), daemon(PROBE, "end")
    first = copy.deepcopy(model)
    trainer = lightning.Trainer(max_epochs=1, callbacks=[LightningCallback()], gradient_clip_val=1e-3, **QUIET)
    trainer.fit(model, torch.utils.data.DataLoader([*zip(X, Y)] * 2, batch_size=200))
    check(mock, first)


def test_the_trainer_of_transformers(daemon, tmp_path):
    mock, first = daemon(PROBE, "end"), llama()
    options = dict(per_device_train_batch_size=10, max_grad_norm=1e-3, save_strategy="no", use_cpu=True)
    arguments = transformers.TrainingArguments(str(tmp_path), **options)
    transformers.Trainer(llama(), arguments, train_dataset=DATA, callbacks=[TransformersCallback()]).train()
    tokens = torch.stack([row["input_ids"] for row in DATA])
    for name, objective in OBJECTIVES.items():
        value = objective(first(tokens).logits[:, :-1].flatten(end_dim=1), tokens[:, 1:].flatten())
        numpy.testing.assert_allclose(handed_over(mock)[name], gradient_of(first, value, mock.names), atol=1e-6)


def test_under_torchrun_the_gradients_are_those_of_rank_0(daemon, tmp_path, preloaded):
    (tmp_path / "train.py").write_text("""
import medoid, torch, torch.distributed as dist
dist.init_process_group("gloo")
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(1, 2, bias=False))
with medoid.join(model) as swarm:
    while swarm.receive():
        torch.nn.functional.cross_entropy(model(torch.ones(1, 1)), torch.tensor([dist.get_rank()])).backward()
        assert not model.module.weight.grad.any()
        swarm.send(2)
dist.destroy_process_group()
""")
    mock = daemon((PROBE, numpy.zeros_like), "end")
    subprocess.run(torchrun_with(preloaded.torch()), cwd=tmp_path, check=True, timeout=300)
    assert mock.appended[0].tolist() == [-0.5, 0.5, -0.125, 0.125]


def test_keras_on_pytorch_gives_the_loss(daemon, preloaded):
    script = """
import keras, medoid, numpy
model = keras.Sequential([keras.Input([2]), keras.layers.Dense(1)])
model.compile(keras.optimizers.Adam(clipnorm=0.01), "mse")
with medoid.join(model) as swarm:
    while swarm.receive():
        model.fit(numpy.array([[1.0, 2.0]]), numpy.zeros(1), verbose=0)
        swarm.send(1)
"""
    mock = daemon((PROBE, numpy.ones_like), "end")
    environment = {**os.environ, "KERAS_BACKEND": "torch"}
    subprocess.run([preloaded.keras("torch"), "-c", script], env=environment, check=True, timeout=300)
    assert [tensor["shape"] for tensor in mock.hello["tensors"]] == [[1], [2, 1]]
    assert mock.appended[0].tolist() == [8, 8, 16]


def test_a_script_without_backward_has_no_gradient(play):
    mock = play({"w": numpy.ones(2)}, PROBE, "end")
    assert mock.reports[0]["gradients"] == [] and len(mock.appended[0]) == 0


def test_a_private_script_ignores_the_request(daemon):
    model, backward = classifier(), torch.autograd.backward
    mock = daemon({**private_request(), "probe": True}, "end")
    with medoid.join(model, private_records=4) as swarm:
        while swarm.receive():
            assert torch.autograd.backward is backward
            swarm.private_gradient(lambda batch: model(batch[0]).sum(), torch.utils.data.TensorDataset(X[:4]))
            swarm.send()
    assert "gradients" not in mock.reports[0] and len(mock.appended[0]) == 0
