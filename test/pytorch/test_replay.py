"""A script's answers to `probe`, compared with autograd on a copy of its model."""

from __future__ import annotations

import copy
import random
from typing import Any, Callable

import lightning
import medoid
import numpy
import pytest
import torch
import transformers
from medoid.lightning import SwarmCallback as LightningCallback
from medoid.transformers import SwarmCallback as TransformersCallback
from opacus import GradSampleModule
from test_lightning import QUIET
from test_probe import X, Y, classifier, error_rate, frozen, gradient_of, steps, tied, with_lora
from test_transformers import DATA, llama
from torch import Tensor, nn
from torch.nn import functional
from torch.utils.checkpoint import checkpoint

KEEP = {"kind": "train", "step": 1, "probe": True, "keepBatches": True}
Loss = Callable[[Any], Tensor]


def other_model(model: numpy.ndarray) -> numpy.ndarray:
    """Its values are positive, as variances must be."""
    return numpy.random.default_rng(0).uniform(0.05, 0.8, len(model))


def probe(objective: str = "loss", mode: str = "eval", **options: int) -> tuple[object, object]:
    return {"kind": "probe", "objective": objective, "mode": mode, "draw": 0, "samples": 10**6, **options}, other_model


def check(mock: Any, answer: int, reference: nn.Module, loss: Loss) -> None:
    tensors = [reference.state_dict()[name] for name in mock.names]
    for tensor, values in zip(tensors, torch.tensor(mock.sent[answer]).split([one.numel() for one in tensors])):
        tensor.copy_(values.view_as(tensor))

    value = loss(reference)
    assert mock.reports[answer].get("loss") == pytest.approx(value.item(), rel=1e-5), mock.reports
    expected = gradient_of(reference, value, mock.names)
    assert abs(expected).max() > 1e-4
    numpy.testing.assert_allclose(mock.appended[answer], expected, rtol=1e-4, atol=2e-6)


def plain_loss(model: Any) -> Tensor:
    return functional.cross_entropy(model(X), Y)


def normalised() -> nn.Module:
    return classifier(nn.BatchNorm1d(4))


@pytest.mark.parametrize("make", [normalised, tied, frozen, with_lora])
@pytest.mark.parametrize("mode", ["eval", "train"])
def test_loss_and_margin_are_those_of_the_given_model(play: Any, make: Callable[[], nn.Module], mode: str) -> None:
    model = make()
    reference = copy.deepcopy(model).train(mode == "train")
    mock = play(model, KEEP, probe("loss", mode), probe("margin", mode), "end", train=steps(model))
    check(mock, 1, reference, plain_loss)
    check(mock, 2, reference, lambda model: error_rate(model(X), Y))


def in_place(model: Any) -> Tensor:
    logits = model(X)
    logits[:, 0] = 0
    total = torch.zeros(())
    total += functional.cross_entropy(logits, Y)
    return total


@pytest.mark.parametrize(
    "loss",
    [
        in_place,
        lambda model: nn.CrossEntropyLoss(torch.tensor([1.0, 2, 3]), label_smoothing=0.1)(model(X), Y),
        lambda model: plain_loss(model) + 0.1 * sum(one.square().sum() for one in model.parameters()),
        lambda model: (model(X) - model(-X).detach()).abs().mean(),
        lambda model: plain_loss(lambda x: model[3](functional.dropout(model[:3](x), training=model.training))),
        lambda model: plain_loss(lambda x: checkpoint(model, x, use_reentrant=False)),
    ],
)
def test_the_loss_is_the_scripts_own(play: Any, loss: Loss) -> None:
    model = normalised()
    reference = copy.deepcopy(model).eval()
    check(play(model, KEEP, probe(), "end", train=lambda: loss(model).backward()), 1, reference, loss)


def test_the_margin_lacks_the_offsets_of_the_balanced_loss(play: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("medoid._balanced_loss._is_used", False)
    monkeypatch.setattr("medoid._balanced_loss._is_forbidden", False)
    model, loss = classifier(), medoid.balanced_loss(Y.bincount())
    mock = play(model, KEEP, probe(), probe("margin"), "end", train=lambda: loss(model(X), Y).backward())
    check(mock, 1, model, lambda model: loss(model(X), Y))
    check(mock, 2, model, lambda model: error_rate(model(X), Y))


def test_a_state_dict_a_compiled_model_and_a_scaled_loss(play: Any) -> None:
    model = normalised()
    reference, compiled = copy.deepcopy(model).eval(), torch.compile(model, backend="eager", fullgraph=True)
    scaler = torch.amp.GradScaler("cpu")
    mock = play(model.state_dict(), KEEP, probe(), "end", train=lambda: scaler.scale(plain_loss(compiled)).backward())
    check(mock, 1, reference, plain_loss)


def test_a_frozen_batch_norm_stays_frozen_in_train_mode(play: Any) -> None:
    model = normalised()
    requests = KEEP, {**KEEP, "step": 2}, probe(mode="train"), "end"
    check(play(model, *requests, train=steps(model), freeze_batch_norm=1), 2, normalised().eval(), plain_loss)


class WithSecondHead(nn.Module):
    """Like GoogLeNet, it has more outputs in training."""

    def __init__(self) -> None:
        super().__init__()
        self.main, self.second = normalised(), classifier()

    def forward(self, inputs: Tensor) -> Any:
        return (self.main(inputs), self.second(inputs)) if self.training else self.main(inputs)


@pytest.mark.parametrize("mode", ["train", "eval"])
def test_a_model_that_replays_only_in_train_mode_answers_in_that(play: Any, capsys: Any, mode: str) -> None:
    def loss(model: Any) -> Tensor:
        main, second = model(X)
        return functional.cross_entropy(main, Y) + functional.cross_entropy(second, Y)

    model = WithSecondHead()
    mock = play(model, KEEP, probe(mode=mode), probe(mode=mode), "end", train=lambda: loss(model).backward())

    check(mock, 1, WithSecondHead(), loss)
    assert capsys.readouterr().err.count("probes run in train mode") == (mode == "eval")


class Recurrent(nn.Module):
    """Follows the rule of cuDNN on the CPU."""

    def __init__(self) -> None:
        super().__init__()
        self.gru = nn.GRU(X.shape[1], 3, batch_first=True)

    def forward(self, inputs: Tensor) -> Any:
        outputs = self.gru(inputs[:, None])[0][:, -1]
        if outputs.requires_grad and not self.gru.training and torch.backends.cudnn.enabled:
            raise RuntimeError("cudnn RNN backward can only be called in training mode")
        return outputs


def test_a_recurrent_layer_replays_in_eval_mode_without_cudnn(play: Any, capsys: Any) -> None:
    model = Recurrent()
    check(play(model, KEEP, probe(), "end", train=steps(model)), 1, Recurrent(), plain_loss)
    assert torch.backends.cudnn.enabled and "warning" not in capsys.readouterr().err


def test_classes_are_drawn_equally_often(play: Any) -> None:
    model, labels = classifier(), torch.tensor([0] * 21 + [1, 1, 2])

    def train() -> None:
        for batch in labels.split(6):
            functional.cross_entropy(model(X[batch]), batch).backward()

    mock = play(model, KEEP, probe(samples=12), "end", train=train)
    check(mock, 1, model, lambda model: functional.cross_entropy(model(X[:3]), torch.arange(3)))


def test_class_weights_are_not_taken_for_samples(play: Any) -> None:
    def loss(model: Any) -> Tensor:
        return functional.cross_entropy(model(X[:3]), torch.tensor([0, 0, 2]), torch.tensor([1.0, 2, 9]))

    model = classifier()
    check(play(model, KEEP, probe(samples=3), "end", train=lambda: loss(model).backward()), 1, model, loss)


class Restless(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.calls = 0

    def forward(self, inputs: Tensor) -> Tensor:
        self.calls += 1
        return inputs * (1 + random.random() * numpy.random.rand() / self.calls)


def test_probes_repeat_for_a_draw_and_change_no_bit_of_the_training(play: Any) -> None:
    def run(*requests: object) -> Any:
        for seed in (torch.manual_seed, random.seed, numpy.random.seed):
            seed(0)
        model = classifier(nn.BatchNorm1d(4, momentum=None), nn.Dropout(), Restless())
        optimizer = torch.optim.Adam(model.parameters())

        def train() -> None:
            # Without zero_grad, a trace in `grad` would show.
            for rows in torch.randperm(200).split(20):
                functional.cross_entropy(model(X[rows]), Y[rows]).backward()
                optimizer.step()

        return play(model, *requests, "end", train=train)

    draws = [probe("margin", "train", samples=40, draw=draw) for draw in (1, 2, 1)]
    probed, plain = run(KEEP, *draws, probe(), (KEEP, other_model)), run("train", ("train", other_model))
    numpy.testing.assert_array_equal([probed.returned[0], probed.returned[-1]], plain.returned)
    assert probed.appended[1].tolist() == probed.appended[3].tolist() != probed.appended[2].tolist()


@pytest.mark.filterwarnings("ignore:Full backward hook")
@pytest.mark.parametrize(
    "make_step",
    [
        lambda model: steps(GradSampleModule(model)),
        lambda model: steps(model, forward=lambda x: checkpoint(model[1:], model[0](x), use_reentrant=True)),
        lambda model: torch.compile(lambda: plain_loss(model).backward(), backend="aot_eager"),
        lambda model: lambda: torch.compile(plain_loss, backend="aot_eager", fullgraph=True)(model).backward(),
    ],
)
def test_a_script_that_cannot_replay_says_so_and_gives_raw_gradients(play: Any, make_step: Any) -> None:
    model = classifier()
    [report] = play(model, KEEP, "end", train=make_step(model)).reports
    assert report["noReplay"] and "replays" not in report and report["gradients"] == ["loss"]


def test_lightning(daemon: Any) -> None:
    class Module(lightning.LightningModule):
        def __init__(self) -> None:
            super().__init__()
            self.net = normalised()

        def training_step(self, batch: list[Tensor]) -> Tensor:
            return functional.cross_entropy(self.net(batch[0]), batch[1])

        def configure_optimizers(self) -> torch.optim.Optimizer:
            return torch.optim.Adam(self.parameters(), 0.1)

    mock = daemon(KEEP, probe(), "end")
    trainer = lightning.Trainer(max_epochs=1, callbacks=[LightningCallback()], **QUIET)
    trainer.fit(Module(), torch.utils.data.DataLoader(torch.utils.data.TensorDataset(X, Y), batch_size=64))
    check(mock, 1, Module().eval(), lambda model: plain_loss(model.net))


def test_the_trainer_of_transformers(daemon: Any, tmp_path: Any) -> None:
    mock = daemon(KEEP, probe(), "end")
    options = dict(per_device_train_batch_size=10, save_strategy="no", use_cpu=True)
    arguments = transformers.TrainingArguments(str(tmp_path), **options)
    transformers.Trainer(llama(), arguments, train_dataset=DATA, callbacks=[TransformersCallback()]).train()
    tokens = torch.stack([row["input_ids"] for row in DATA])
    check(mock, 1, llama().eval(), lambda model: model(tokens, labels=tokens).loss)
