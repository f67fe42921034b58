"""The measuring round in PyTorch. torch_loops.py has the table of loops, and test_batch_norm.py has torchrun."""

from __future__ import annotations

import copy
import math
from typing import Any, Callable

import lightning
import medoid
import medoid.flower
import medoid.lightning
import numpy
import pytest
import torch
from test_lightning import QUIET
from torch import Tensor, nn
from torch.nn.modules.batchnorm import _NormBase
from torch_loops import (
    BATCHES,
    LOOPS,
    Loop,
    ScalingNorm,
    beside_a_personalised_copy,
    beside_a_second_model,
    epoch,
    epoch_by_hand,
    loss_of,
    network,
    run_on,
    set_momentum,
)

MEASURE = {"kind": "train", "step": 2, "measure": True}
#: The other members have changed the model before the second round, which measures.
ROUNDS = ("train", (MEASURE, lambda values: 1.25 * values + 0.01), {"kind": "train", "step": 3}, "end")


def tensors_in(mock: Any, values: Any) -> dict[str, Tensor]:
    shapes = {tensor["name"]: tensor["shape"] for tensor in mock.hello["tensors"]}
    parts = torch.tensor(values).split([math.prod(shape) for shape in shapes.values()])
    return {name: part.view(shape) for (name, shape), part in zip(shapes.items(), parts)}


def computed_directly(reference: nn.Module, counted: Callable[[Any], object]) -> dict[str, Tensor]:
    """Each layer's mean and variance of a batch, averaged over the counted batches by their sizes."""
    inputs: dict[str, list[Tensor]] = {}
    for name, layer in reference.named_modules():
        if isinstance(layer, _NormBase) and layer.momentum != 0:
            seen = inputs[name] = []
            layer.register_forward_pre_hook(
                lambda layer, given, seen=seen: seen.append(given[0].double()) if layer.training else None
            )
    with torch.no_grad():
        counted(reference)

    statistics = {}
    for name, batches in inputs.items():
        layer = reference.get_submodule(name)
        if isinstance(layer, ScalingNorm):
            batches = [2 * batch + 1 for batch in batches]
        if isinstance(layer, nn.InstanceNorm1d):
            batches = [sample[None] for batch in batches for sample in batch]
        channels = [batch.transpose(0, 1).flatten(1).numpy() for batch in batches]
        if sizes := [len(batch) for batch in batches]:
            means, variances = [one.mean(1) for one in channels], [one.var(1, ddof=1) for one in channels]
            statistics[f"{name}.running_mean"] = torch.tensor(numpy.average(means, 0, sizes)).float()
            statistics[f"{name}.running_var"] = torch.tensor(numpy.average(variances, 0, sizes)).float()
    return statistics


def assert_second_round_measures(
    mock: Any, reference: nn.Module, counted: Callable[[Any], object] = run_on(BATCHES)
) -> None:
    """`reference` is a new model of the same kind."""
    sent, returned = tensors_in(mock, mock.sent[1]), tensors_in(mock, mock.returned[1])
    assert not reference.load_state_dict(sent, strict=False).unexpected_keys
    measured = computed_directly(reference, counted)

    torch.testing.assert_close({name: returned.pop(name) for name in measured}, measured)
    torch.testing.assert_close(returned, {name: sent[name] for name in returned}, rtol=0, atol=0)


def seeded(make: Callable[[], Loop]) -> Loop:
    torch.manual_seed(0)
    return make()


@pytest.mark.filterwarnings("error::UserWarning", "ignore::DeprecationWarning")
@pytest.mark.parametrize("make", LOOPS)
def test_the_weights_stay_and_the_statistics_are_those_computed_directly(
    play: Any, capsys: pytest.CaptureFixture[str], make: Callable[[], Loop]
) -> None:
    loop = seeded(make)
    mock = play(loop.joined or loop.model, *ROUNDS, train=loop.train, **loop.options)

    assert_second_round_measures(mock, seeded(make).model, loop.counted)
    assert [report.get("measured") for report in mock.reports] == [None, loop.reason is None, None]
    assert (loop.reason or "no reason") in mock.reports[1].get("notMeasured", "no reason")
    assert "warning" not in capsys.readouterr().err or loop.bystander is not None

    # The next round trains as the first has done.
    assert numpy.array_equal(mock.returned[2], mock.sent[2]) == numpy.array_equal(mock.returned[0], mock.sent[0])


@pytest.mark.parametrize("make", [beside_a_second_model, beside_a_personalised_copy])
def test_another_model_trains_as_in_any_round(play: Any, make: Callable[[], Loop]) -> None:
    def bystander_after(request: object) -> object:
        loop = seeded(make)
        play(loop.model, request, "end", train=loop.train)
        assert loop.bystander is not None
        return loop.bystander.state_dict()

    torch.testing.assert_close(bystander_after(MEASURE), bystander_after("train"), rtol=0, atol=0)


def test_lightning_measures(daemon: Any) -> None:
    class Module(lightning.LightningModule):
        def __init__(self) -> None:
            super().__init__()
            self.network = network()

        def training_step(self, batch: Tensor) -> Tensor:
            return loss_of(self.network, batch)

        def configure_optimizers(self) -> torch.optim.Optimizer:
            return torch.optim.Adam(self.parameters(), 0.1)

    mock = daemon(*ROUNDS)
    loader: Any = torch.utils.data.DataLoader(list(torch.cat(BATCHES)), 8)  # type: ignore[arg-type]
    lightning.Trainer(callbacks=[medoid.lightning.SwarmCallback()], **QUIET).fit(Module(), loader)

    assert_second_round_measures(mock, Module(), lambda reference: run_on(BATCHES)(reference.network))


def test_a_flower_client_measures(daemon: Any) -> None:
    model = network()

    class Client:
        def get_parameters(self, config: object) -> list[Any]:
            return [value.numpy() for value in model.state_dict().values()]

        def fit(self, parameters: list[Any], config: object) -> tuple[list[Any], int, dict[str, Any]]:
            model.load_state_dict(dict(zip(model.state_dict(), map(torch.tensor, parameters))))
            epoch_by_hand(model)
            return self.get_parameters(config), 1, {}

    mock = daemon(*ROUNDS)
    client: Any = Client()
    medoid.flower.run(client)

    assert_second_round_measures(mock, network())
    assert mock.reports[1]["measured"]


@pytest.mark.parametrize("freeze", [nn.Module.eval, lambda model: set_momentum(model, 0)], ids=["eval", "momentum"])
def test_a_network_with_frozen_statistics_stays_as_it_is(play: Any, freeze: Callable[[nn.Module], object]) -> None:
    model = network()
    freeze(model)
    mock = play(model, *ROUNDS, train=lambda: epoch(model), exchange=["*running*"])

    assert numpy.array_equal(mock.returned[1], mock.sent[1])
    assert "notMeasured" not in mock.reports[1]


@pytest.mark.parametrize("wrap", [copy.copy, torch.jit.script], ids=["observed", "unobserved"])
def test_a_script_that_knows_the_round_may_set_the_statistics(daemon: Any, wrap: Callable[[Any], Any]) -> None:
    model, mock = wrap(network()), daemon(*ROUNDS)
    with medoid.join(model) as swarm:
        while swarm.receive():
            epoch(model)
            if swarm.is_measuring:
                model.state_dict()["1.running_var"].fill_(7)
            swarm.send()

    assert tensors_in(mock, mock.returned[1])["1.running_var"].tolist() == [7] * 4
    assert mock.reports[1]["measured"]
