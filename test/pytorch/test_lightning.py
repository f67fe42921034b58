"""The callback for Lightning."""

import copy

import lightning
import numpy
import pytest
import pytorch_lightning
import torch
from medoid.lightning import SwarmCallback
from torch import nn
from torch.distributed.fsdp import FullyShardedDataParallel

DATA = torch.utils.data.DataLoader(torch.linspace(-1, 1, 24).view(12, 2), batch_size=4)
QUIET = dict(logger=False, enable_checkpointing=False, enable_progress_bar=False, enable_model_summary=False)


def module_of(package):
    class Module(package.LightningModule):
        def __init__(self):
            super().__init__()
            self.net = nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2))

        def training_step(self, batch, _):
            self.log("dice", 0.5)
            return (self.net(batch) - batch).square().mean()

        def configure_optimizers(self):
            return torch.optim.Adam(self.parameters(), 0.1)

    return Module()


@pytest.mark.parametrize("package", [lightning, pytorch_lightning])
def test_one_fit_trains_all_rounds_exactly_as_without_a_swarm(daemon, package):
    model = module_of(package)
    plain = copy.deepcopy(model)
    package.Trainer(max_epochs=6, **QUIET).fit(plain, DATA)
    mock = daemon("train", "evaluate", "train", "train", "end")
    callback = SwarmCallback(lambda: {"training": model.net.training}, epochs=2, facts={"unit": "mm"})
    package.Trainer(max_epochs=1, callbacks=[callback], **QUIET).fit(model, DATA)
    torch.testing.assert_close(model.state_dict(), plain.state_dict(), rtol=0, atol=0)
    assert list(mock.hello["facts"]) == ["unit"]
    first, evaluated, _, last = mock.reports
    assert (first["samples"], first["metrics"]["dice"], evaluated["metrics"]) == (24, 0.5, {"training": 0})
    assert last["metrics"]["loss"] < first["metrics"]["loss"]


@pytest.mark.parametrize("rounds", [0, 1])
def test_fit_ends_with_the_swarms_model(daemon, rounds):
    model = module_of(lightning)
    daemon(*["train"] * rounds, ("end", numpy.ones_like))
    lightning.Trainer(max_epochs=9, min_epochs=5, callbacks=[SwarmCallback()], **QUIET).fit(model, DATA)
    assert model.net[0].weight.tolist() == [[1, 1], [1, 1]]


@pytest.mark.parametrize("package", [lightning, pytorch_lightning])
def test_nan_is_noticed_in_a_module_without_forward(daemon, package):
    model = module_of(package)
    mock = daemon(("evaluate", lambda values: -numpy.ones_like(values)), "end")
    callback = SwarmCallback(lambda: {"mean": model.net(torch.ones(1, 2)).mean()})
    package.Trainer(max_epochs=1, callbacks=[callback], **QUIET).fit(model, DATA)
    assert mock.reports[0]["nanOutput"]


def test_early_stopping_votes_for_the_end_and_fit_returns_with_the_final_model(daemon):
    mock, model = daemon(*["train"] * 3, ("end", numpy.ones_like)), module_of(lightning)
    callbacks = [SwarmCallback(), lightning.pytorch.callbacks.EarlyStopping("dice", patience=1)]
    lightning.Trainer(max_epochs=5, callbacks=callbacks, **QUIET).fit(model, DATA)
    assert (mock.stops, [report.get("left") for report in mock.reports]) == (1, [None, None, True])
    assert model.net[0].weight.tolist() == [[1, 1], [1, 1]]


class Scored(lightning.LightningModule):
    """Records its counters and rates at the start of each epoch."""

    def __init__(self):
        super().__init__()
        self.net, self.seen = nn.Linear(2, 2), []

    def loss(self, batch=DATA.dataset):
        return (self.net(batch) - batch).square().mean()

    def training_step(self, batch, index):
        if index == 0:
            rates = [group["lr"] for group in self.trainer.optimizers[0].param_groups]
            self.seen.append(pytest.approx([self.current_epoch, self.global_step, *rates]))
        self.log("train", self.loss(batch), on_step=False, on_epoch=True)
        return self.loss(batch)

    def validation_step(self, batch):
        self.log("val", self.loss(batch), logger=False)

    def configure_optimizers(self):
        optimizer = torch.optim.SGD(self.parameters(), 0.3)
        by_epoch = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 12)
        by_step = torch.optim.lr_scheduler.ExponentialLR(optimizer, 0.9)
        return [optimizer], [by_epoch, {"scheduler": by_step, "interval": "step"}]


def fit(*callbacks, ckpt_path=None, **options):
    model = Scored()
    options = {**QUIET, "enable_checkpointing": len(callbacks) > 1, "max_epochs": 1, **options}
    lightning.Trainer(callbacks=list(callbacks), accumulate_grad_batches=2, **options).fit(
        model, DATA, DATA, ckpt_path=ckpt_path, weights_only=False
    )
    return model


def rounds_of(*numbers):
    return [{"kind": "train", "step": number, "steps": 6} for number in numbers] + ["end"]


def test_a_checkpoint_has_the_score_of_the_model_that_it_holds(daemon, tmp_path, capsys):
    daemon("train", *[("train", lambda values, k=k: values + k) for k in (1, -0.9)], ("end", numpy.ones_like))
    best = lightning.pytorch.callbacks.ModelCheckpoint(tmp_path, monitor="val", save_top_k=3)
    model = fit(SwarmCallback(), best)
    assert len(best.best_k_models) == 3 and "checkpoint holds" not in capsys.readouterr().err
    for path, score in best.best_k_models.items():
        model.load_state_dict(torch.load(path, weights_only=False)["state_dict"])
        assert model.loss().item() == pytest.approx(score.item())


def test_a_checkpoint_by_the_loss_of_training_gets_a_warning(daemon, tmp_path, capsys):
    daemon()
    fit(SwarmCallback(), lightning.pytorch.callbacks.ModelCheckpoint(tmp_path, monitor="train"))
    assert "its score 'train' is that of this member's local model" in capsys.readouterr().err


@pytest.mark.parametrize("checkpoint", [None, 1, 7])
def test_counters_and_schedules_are_where_the_round_says(daemon, tmp_path, monkeypatch, checkpoint):
    """The script starts in round 3, with no checkpoint, an older or a later one. Then it misses round 4."""
    for watcher in ("_schedules._live_schedules", "_farewell._may_have_rounds"):
        monkeypatch.setattr(f"medoid.{watcher}", lambda *_: pytest.fail("A watcher inspects the script."))
    every = lightning.pytorch.callbacks.ModelCheckpoint(tmp_path, "{epoch}", save_top_k=-1)
    daemon(*rounds_of(1, 2, 3, 4, 5))
    whole = [one.expected for one in fit(SwarmCallback(epochs=2), every).seen]
    assert [one[:2] for one in whole] == [[epoch, 2 * epoch] for epoch in range(10)]
    daemon(*rounds_of(3, 5))
    restarted = fit(SwarmCallback(epochs=2), ckpt_path=checkpoint and tmp_path / f"epoch={checkpoint}.ckpt")
    assert restarted.seen == whole[4:6] + whole[8:]


def test_validate_runs_in_eval_mode_on_the_given_model(daemon):
    model = module_of(lightning)
    mock = daemon("train", ("validate", numpy.ones_like), "evaluate", "end")

    def validate():
        return {"loss": model.net[0].bias.sum(), "training": model.net.training or torch.is_grad_enabled()}

    lightning.Trainer(callbacks=[SwarmCallback(lambda: {"test": 1}, validate=validate)], **QUIET).fit(model, DATA)
    assert mock.hello["validates"] and model.net.training
    assert [report["metrics"] for report in mock.reports[1:]] == [{"loss": 2, "training": 0}, {"test": 1}]


def test_training_alone_for_the_verdict_saves_no_checkpoint(daemon, tmp_path, monkeypatch):
    monkeypatch.setenv("MEDOID_PHASE", "alone")
    daemon()
    fit(SwarmCallback(), lightning.pytorch.callbacks.ModelCheckpoint(tmp_path))
    assert not list(tmp_path.iterdir())


def test_a_run_outside_the_swarm_keeps_its_logs_and_the_checkpoints_of_a_hook(daemon, tmp_path, monkeypatch):
    def files_after(phase):
        monkeypatch.setenv("MEDOID_PHASE", phase)
        daemon()
        model = module_of(lightning)
        model.on_train_epoch_end = lambda: model.trainer.save_checkpoint(tmp_path / "own.ckpt")
        options = {**QUIET, "logger": lightning.pytorch.loggers.CSVLogger(tmp_path, version=0), "log_every_n_steps": 1}
        lightning.Trainer(callbacks=[SwarmCallback()], **options).fit(model, DATA)
        return {path.name: (path.read_bytes(), path.stat().st_mtime_ns) for path in tmp_path.rglob("*.*")}

    saved = files_after("swarm")
    assert {"own.ckpt", "metrics.csv"} <= saved.keys() and files_after("alone") == saved


def test_a_strategy_with_the_older_fsdp_trains_on_one_card(daemon, monkeypatch, request):
    """Lightning's own strategy needs a card. This one wraps the module in the same way."""

    class Wrapping(lightning.pytorch.strategies.SingleDeviceStrategy):
        def _setup_model(self, model):
            return FullyShardedDataParallel(model, device_id=torch.device("cpu"), use_orig_params=True)

    monkeypatch.setenv("GLOO_SOCKET_IFNAME", "lo")
    monkeypatch.setattr("medoid._sharded._is_on_card", lambda _: True)
    torch.distributed.init_process_group("gloo", store=torch.distributed.HashStore(), rank=0, world_size=1)
    request.addfinalizer(torch.distributed.destroy_process_group)
    mock, model = daemon("train", ("end", numpy.ones_like)), module_of(lightning)
    lightning.Trainer(strategy=Wrapping("cpu"), callbacks=[SwarmCallback()], **QUIET).fit(model, DATA)
    assert mock.names[0] == "net.0.weight" and (mock.returned[0][:4] != mock.sent[0][:4]).all()
    assert (model.net[0].weight == 1).all()


@pytest.mark.parametrize(
    ("limits", "planned"), [({"max_epochs": 100}, 300), ({"max_steps": 4}, 4), ({"max_epochs": 2}, 0)]
)
def test_a_schedule_that_is_planned_for_another_length_gets_a_warning(daemon, monkeypatch, capsys, limits, planned):
    model = module_of(lightning)

    def configure_optimizers():
        optimizer = torch.optim.SGD(model.parameters(), 0.1)
        schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, model.trainer.estimated_stepping_batches)
        return [optimizer], [{"scheduler": schedule, "interval": "step"}]

    model.configure_optimizers = configure_optimizers
    monkeypatch.setenv("MEDOID_STEPS", "2")
    daemon("train", "train", "end")
    lightning.Trainer(callbacks=[SwarmCallback()], **limits, **QUIET).fit(model, DATA)
    printed = capsys.readouterr().err
    assert ("Pass max_epochs=2" in printed) == bool(planned)
    assert not planned or f"plans {planned} optimiser steps, but the swarm's run has 6" in printed
