"""Training loops that know nothing of the measuring round, each with the batches that should count."""

from __future__ import annotations

import copy
import io
import pickle
from dataclasses import dataclass, field
from typing import Any, Callable, Iterable, Mapping, Sequence

import torch
from torch import Tensor, nn
from torch.optim.swa_utils import AveragedModel, update_bn
from torch.utils.checkpoint import checkpoint

_SAMPLES = 1 + 2 * torch.randn(44, 3, generator=torch.Generator().manual_seed(1))
BATCHES = _SAMPLES.split(8)
OTHER_BATCHES = [3 * batch - 5 for batch in BATCHES]


def run_on(batches: Iterable[Tensor]) -> Callable[[Any], object]:
    return lambda model: [model(batch) for batch in batches]


@dataclass
class Loop:
    model: nn.Module
    train: Callable[[], object]
    #: Makes just those calls that should count, on a model with the received weights. Other layers keep their values.
    counted: Callable[[Any], object] = run_on(BATCHES)
    #: A part of the reason, if medoid should say that it has not measured.
    reason: str | None = None
    #: What `join` gets, if that is not the model.
    joined: object = None
    options: Mapping[str, object] = field(default_factory=dict)
    #: Another model, which the measuring round must train like any other round.
    bystander: nn.Module | None = None


LOOPS: list[Callable[[], Loop]] = []


def listed(loop: Callable[[], Loop]) -> Callable[[], Loop]:
    LOOPS.append(loop)
    return loop


def network(norm: Callable[[int], nn.Module] = nn.BatchNorm1d) -> nn.Sequential:
    return nn.Sequential(nn.Linear(3, 4), norm(4), nn.Tanh(), nn.Linear(4, 3), nn.BatchNorm1d(3))


def norms_of(model: nn.Module) -> list[nn.BatchNorm1d]:
    return [part for part in model.modules() if isinstance(part, nn.BatchNorm1d)]


def set_momentum(model: nn.Module, momentum: float | None) -> None:
    for norm in norms_of(model):
        norm.momentum = momentum


def loss_of(model: Callable[[Tensor], Tensor], batch: Tensor) -> Tensor:
    return (model(batch) - batch).square().mean()


def epoch(model: Any, batches: Iterable[Tensor] = BATCHES, forward: Callable[[Tensor], Tensor] | None = None) -> None:
    optimizer = torch.optim.SGD(model.parameters(), 0.1, weight_decay=0.1)
    for batch in batches:
        optimizer.zero_grad()
        loss_of(forward or model, batch).backward()
        optimizer.step()


def step_by_hand(model: nn.Module, rate: float = 0.1) -> None:
    for parameter in model.parameters():
        if parameter.grad is not None:
            parameter.data -= rate * parameter.grad
    model.zero_grad()


def epoch_by_hand(model: nn.Module) -> None:
    for batch in BATCHES:
        loss_of(model, batch).backward()
        step_by_hand(model)


def follow(average: nn.Module, model: nn.Module) -> None:
    """Moves an exponential moving average of weights and statistics."""
    for old, new in zip(average.state_dict().values(), model.state_dict().values()):
        if old.is_floating_point():
            old.lerp_(new, 0.3)


def plain(model: nn.Module, **expected: Any) -> Loop:
    return Loop(model, lambda: epoch(model), **expected)


# How a script takes its steps.


@listed
def with_a_schedule() -> Loop:
    model = network()
    optimizer = torch.optim.AdamW(model.parameters(), 0.1)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, 0.1, total_steps=3 * len(BATCHES))

    def train() -> None:
        for batch in BATCHES:
            optimizer.zero_grad()
            loss_of(model, batch).backward()
            optimizer.step()
            schedule.step()

    return Loop(model, train)


@listed
def without_an_optimiser() -> Loop:
    model = network()
    return Loop(model, lambda: epoch_by_hand(model))


@listed
def compiled() -> Loop:
    model = network()
    fast = torch.compile(model, backend="eager")
    return Loop(model, lambda: epoch(fast))


@listed
def with_exports() -> Loop:
    model = network()

    def train() -> None:
        epoch(model, BATCHES[:3])
        pickle.dumps(model)
        torch.jit.save(torch.jit.script(model), io.BytesIO())
        torch.jit.trace(model.eval(), BATCHES[0])
        epoch(model.train(), BATCHES[3:])

    return Loop(model, train)


@listed
def with_autocast() -> Loop:
    model = network()

    def forward(some: nn.Module, batch: Tensor) -> Any:
        with torch.autocast("cpu", torch.bfloat16):
            return some(batch)

    return Loop(
        model,
        lambda: epoch(model, forward=lambda batch: forward(model, batch)),
        lambda reference: [forward(reference, batch) for batch in BATCHES],
    )


def _with_activation_checkpoints(is_reentrant: bool) -> Loop:
    """Only some batches are computed twice."""
    model = network()

    def train() -> None:
        epoch(model, BATCHES[:2], lambda batch: checkpoint(model[1:], model[0](batch), use_reentrant=is_reentrant))
        epoch(model, BATCHES[2:])

    return Loop(model, train)


@listed
def with_activation_checkpoints() -> Loop:
    return _with_activation_checkpoints(is_reentrant=False)


@listed
def with_reentrant_activation_checkpoints() -> Loop:
    return _with_activation_checkpoints(is_reentrant=True)


@listed
def with_sharpness_aware_steps() -> Loop:
    model = network()

    def train() -> None:
        for batch in BATCHES:
            set_momentum(model, 0.1)
            loss_of(model, batch).backward()
            before = [parameter.detach().clone() for parameter in model.parameters()]
            step_by_hand(model, rate=-0.5)

            set_momentum(model, 0)
            loss_of(model, batch).backward()
            for parameter, value in zip(model.parameters(), before):
                parameter.data = value
            step_by_hand(model)

    return Loop(model, train)


# Kinds of layers.


@listed
def without_momentum() -> Loop:
    return plain(network(lambda size: nn.BatchNorm1d(size, momentum=None)))


@listed
def with_sync_batch_norm() -> Loop:
    return plain(network(nn.SyncBatchNorm))


@listed
def with_instance_norm() -> Loop:
    norm = nn.InstanceNorm1d(2, track_running_stats=True)
    return plain(nn.Sequential(nn.Linear(3, 8), nn.Unflatten(1, (2, 4)), norm, nn.Flatten(), nn.Linear(8, 3)))


class ScalingNorm(nn.BatchNorm1d):
    """It normalises something other than its input."""

    def forward(self, batch: Tensor) -> Tensor:
        return super().forward(2 * batch + 1).relu_()


@listed
def with_a_subclass() -> Loop:
    return plain(network(ScalingNorm))


class OwnNorm(nn.Module):
    """It keeps a variance without PyTorch's functions, as EvoNorm-B0 does."""

    running_var: Tensor

    def __init__(self, size: int) -> None:
        super().__init__()
        self.register_buffer("running_var", torch.ones(size))

    def forward(self, batch: Tensor) -> Tensor:
        self.running_var.lerp_(batch.detach().var(0), 0.1)
        return batch / batch.std(0)


@listed
def with_an_unknown_layer() -> Loop:
    return plain(network(OwnNorm), reason="1.running_var. They change outside")


@listed
def with_torchscript() -> Loop:
    return plain(torch.jit.script(network()), counted=run_on([]), reason="TorchScript")


@listed
def with_a_frozen_block() -> Loop:
    model = network()
    model[:2].requires_grad_(False)

    def train() -> None:
        model[1].eval()
        epoch(model)

    return Loop(model, train, lambda reference: run_on(BATCHES)(nn.Sequential(reference[:2].eval(), reference[2:])))


# Which batches count.


@listed
def with_one_batch_of_eight() -> Loop:
    model = network()
    return Loop(model, lambda: epoch(model, BATCHES[:1]), run_on([]), reason="fewer than 16 samples")


def _with_excluded_batches(exclude: Callable[[nn.Module, bool], object]) -> Loop:
    model = network()

    def train() -> None:
        for batch, distorted in zip(BATCHES, OTHER_BATCHES):
            epoch(model, [batch])
            exclude(model, True)
            epoch(model, [distorted])
            exclude(model, False)

    return Loop(model, train)


@listed
def excluding_by_momentum() -> Loop:
    return _with_excluded_batches(lambda model, excludes: set_momentum(model, 0 if excludes else 0.1))


@listed
def excluding_by_tracking() -> Loop:
    def exclude(model: nn.Module, excludes: bool) -> None:
        for norm in norms_of(model):
            norm.track_running_stats = not excludes

    return _with_excluded_batches(exclude)


@listed
def excluding_by_removing_the_statistics() -> Loop:
    removed: dict[nn.Module, Any] = {}

    def exclude(model: nn.Module, excludes: bool) -> None:
        for norm in norms_of(model):
            present = norm.running_mean, norm.running_var
            norm.running_mean, norm.running_var = (None, None) if excludes else removed[norm]
            removed[norm] = present

    return _with_excluded_batches(exclude)


@listed
def with_a_layer_frozen_by_momentum() -> Loop:
    model = network(lambda size: nn.BatchNorm1d(size, momentum=0))
    return plain(model)


@listed
def with_update_bn() -> Loop:
    model = network()

    def train() -> None:
        epoch(model, OTHER_BATCHES)
        update_bn(BATCHES, model)

    return Loop(model, train)


@listed
def with_a_reset_of_one_layer() -> Loop:
    model = network()

    def train() -> None:
        epoch(model, OTHER_BATCHES)
        norms_of(model)[1].reset_running_stats()
        epoch(model)

    return Loop(model, train, lambda reference: (run_on(OTHER_BATCHES)(reference[:2]), run_on(BATCHES)(reference)))


@listed
def with_a_reset_of_the_counter() -> Loop:
    model = network()
    set_momentum(model, None)

    def train() -> None:
        epoch(model, OTHER_BATCHES)
        for norm in norms_of(model):
            norm.num_batches_tracked = torch.tensor(0)
        epoch(model)

    return Loop(model, train)


@listed
def with_early_stopping_that_restores_the_received_state() -> Loop:
    model = network()

    def train() -> None:
        best = copy.deepcopy(model.state_dict())
        epoch(model.train())
        with torch.inference_mode():
            run_on(OTHER_BATCHES)(model.eval())
        model.train().load_state_dict(best)

    return Loop(model, train)


# Which model has joined.


@listed
def joined_as_a_state_dict() -> Loop:
    model = network()
    return plain(model, joined=model.state_dict())


@listed
def on_a_copy() -> Loop:
    model = network()

    def train() -> None:
        twin = copy.deepcopy(model)
        epoch_by_hand(twin)
        model.load_state_dict(twin.state_dict())

    return Loop(model, train)


@listed
def joined_as_a_moving_average() -> Loop:
    average, student = network(), network()

    def train() -> None:
        student.load_state_dict(average.state_dict())
        for batch in BATCHES:
            epoch(student, [batch])
            follow(average, student)

    return Loop(average, train)


@listed
def beside_a_second_model() -> Loop:
    model, second = network(), network()

    def train() -> None:
        epoch(second, OTHER_BATCHES)
        epoch(model)

    return Loop(model, train, bystander=second)


@listed
def beside_a_personalised_copy() -> Loop:
    model, personal = network(), network()

    def train() -> None:
        personal.load_state_dict(model.state_dict())
        epoch(model)
        epoch(personal, OTHER_BATCHES)

    return Loop(model, train, bystander=personal)


@listed
def beside_a_mean_teacher() -> Loop:
    model, teacher = network(), network()

    def train() -> None:
        for batch, other in zip(BATCHES, OTHER_BATCHES):
            (model(batch) - teacher(other).detach()).square().mean().backward()
            step_by_hand(model)
            follow(teacher, model)

    return Loop(model, train)


# The loops of public scripts.


@listed
def like_torchvision() -> Loop:
    """The reference for classification: images, a scaler, clipping, a moving average, and an evaluation of both."""
    image = nn.Sequential(nn.Linear(3, 9), nn.Unflatten(1, (1, 3, 3)))
    model = nn.Sequential(image, nn.Conv2d(1, 2, 2), nn.BatchNorm2d(2), nn.Flatten(), nn.Linear(8, 3))
    average = AveragedModel(model, use_buffers=True)
    optimizer, scaler = torch.optim.SGD(model.parameters(), 0.1, momentum=0.9), torch.amp.GradScaler("cpu")

    def train() -> None:
        model.train()
        for batch in BATCHES:
            optimizer.zero_grad()
            scaler.scale(loss_of(model, batch)).backward()
            scaler.unscale_(optimizer)
            nn.utils.clip_grad_norm_(model.parameters(), 1)
            scaler.step(optimizer)
            scaler.update()
            average.update_parameters(model)
        with torch.inference_mode():
            run_on(OTHER_BATCHES)(model.eval())
            run_on(OTHER_BATCHES)(average.eval())

    return Loop(model, train)


@listed
def like_ultralytics() -> Loop:
    """Accumulation, a warm-up by hand, and a moving average that is validated and saved in half precision."""
    model = network(lambda size: nn.BatchNorm1d(size, eps=1e-3, momentum=0.03))
    average = copy.deepcopy(model).eval().requires_grad_(False)
    optimizer = torch.optim.SGD(model.parameters(), 0.1, momentum=0.9, nesterov=True)

    def train() -> None:
        for i, batch in enumerate(BATCHES):
            optimizer.param_groups[0]["lr"] = 0.01 * (i + 1)
            loss_of(model, batch).backward()
            if i % 2 == 1:
                optimizer.step()
                optimizer.zero_grad()
                follow(average, model)
        run_on(OTHER_BATCHES)(average)
        torch.save(copy.deepcopy(average).half(), io.BytesIO())

    return Loop(model, train)


@listed
def like_dcgan() -> Loop:
    """Two optimisers. The discriminator sees real samples once, and generated ones twice."""
    model = nn.ModuleDict({"generator": network(), "discriminator": network()})
    generator, discriminator = model["generator"], model["discriminator"]
    optimizers = {name: torch.optim.Adam(part.parameters(), 0.01) for name, part in model.items()}

    def train() -> None:
        for real, noise in zip(BATCHES, OTHER_BATCHES):
            discriminator.zero_grad()
            discriminator(real).sigmoid().log().mean().neg().backward()
            fake = generator(noise)
            discriminator(fake.detach()).sigmoid().mean().backward()
            optimizers["discriminator"].step()

            generator.zero_grad()
            discriminator(fake).sigmoid().log().mean().neg().backward()
            optimizers["generator"].step()

    def counted(reference: nn.ModuleDict) -> None:
        fakes: Sequence[Tensor] = [reference["generator"](noise) for noise in OTHER_BATCHES]
        run_on([*BATCHES, *fakes, *fakes])(reference["discriminator"])

    return Loop(model, train, counted)


class Contrast(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.query, self.key = network(), network().requires_grad_(False)

    def forward(self, batch: Tensor) -> Tensor:
        queries: Tensor = self.query(batch)
        for key, query in zip(self.key.parameters(), self.query.parameters()):
            key.data = 0.9 * key.data + 0.1 * query.data
        return queries * self.key(-batch).detach()


@listed
def like_moco() -> Loop:
    """The key encoder follows the query encoder within the forward pass."""
    return plain(
        Contrast(),
        counted=lambda reference: [(reference.query(batch), reference.key(-batch)) for batch in BATCHES],
        options={"exchange": ["key.*.weight", "key.*.bias"]},
    )


@listed
def like_fixmatch() -> Loop:
    """TorchSSL keeps the unlabelled batches out by saving the statistics, and putting them back."""
    saved: list[Tensor] = []

    def exclude(model: nn.Module, excludes: bool) -> None:
        if excludes:
            saved[:] = [buffer.clone() for buffer in model.buffers()]
        else:
            for buffer, value in zip(model.buffers(), saved):
                buffer.data = value

    return _with_excluded_batches(exclude)
