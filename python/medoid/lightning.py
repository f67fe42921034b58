"""Trains a LightningModule in a swarm, with one `fit` for the whole run:

from medoid.lightning import SwarmCallback

Trainer(callbacks=[SwarmCallback()]).fit(model, data)
"""

from __future__ import annotations

import copy
import importlib
import importlib.util
import math
import os
import sys
from functools import partial
from typing import TYPE_CHECKING, Mapping, Sequence

import torch

from ._batches import size_of
from ._environment import say, warn
from ._model import is_instance
from ._modules import is_older_fsdp
from ._phase import disable, is_outside_swarm
from ._schedules import repeat
from ._swarm import Evaluate, Swarm
from ._torch import in_eval_mode

# Lightning comes in two packages, and a Trainer accepts only the callbacks of its own.
_PACKAGES = [name for name in ("lightning.pytorch", "pytorch_lightning") if name in sys.modules] or [
    "lightning.pytorch" if importlib.util.find_spec("lightning") else "pytorch_lightning"
]

#: These schedules do not depend on the length of the training.
_ENDLESS_SCHEDULES = ("StepLR", "MultiStepLR", "ExponentialLR", "ReduceLROnPlateau")

if TYPE_CHECKING:
    from lightning.pytorch import Callback, LightningModule, Trainer
else:
    Callback = type("Callback", tuple(importlib.import_module(name).Callback for name in _PACKAGES), {})


class SwarmCallback(Callback):
    """Makes `epochs` epochs one round of the swarm. The swarm decides when `fit` ends.

    `evaluate` and `validate` run in eval mode and without gradients. `medoid.join` describes the arguments.
    Each round reports the mean loss of `training_step`, and the metrics that the module logs.
    """

    def __init__(
        self,
        evaluate: Evaluate | None = None,
        *,
        validate: Evaluate | None = None,
        epochs: int = 1,
        exchange: Sequence[str] = (),
        local: Sequence[str] = (),
        exact: Sequence[str] = (),
        facts: Mapping[str, object] | None = None,
        freeze_batch_norm: bool | int = False,
    ) -> None:
        if epochs < 1:
            raise ValueError(f"epochs is {epochs}. A round needs at least 1.")
        #: The connection to the swarm, once training has started.
        self.swarm: Swarm | None = None
        self._evaluate, self._epochs, self._exchange, self._local = evaluate, epochs, exchange, local
        self.__exact: Sequence[str] = exact
        self._validate = validate
        self.__facts = facts
        self.__freeze_batch_norm = freeze_batch_norm
        self._is_training = False
        self._epochs_done = self._samples = self._batches = 0
        self._loss: torch.Tensor | float = 0.0
        self._has_validated = self._has_warned = False
        #: The state of each schedule and its rates, before a checkpoint or a step has changed them.
        self._first_schedules: list[tuple[dict[str, object], list[float]]] = []
        #: The script's own `max_epochs` and `max_steps`.
        self.__limits: tuple[int | None, int] = (None, -1)
        for package in _PACKAGES if is_outside_swarm() else ():
            # A CSVLogger with a fixed version deletes its earlier file before any callback runs.
            disable(importlib.import_module(f"{package}.loggers.csv_logs").ExperimentWriter, "_check_log_dir_exists")

    def setup(self, trainer: Trainer, pl_module: LightningModule, stage: str) -> None:
        if is_outside_swarm():
            disable(trainer, "save_checkpoint")
            for logger in trainer.loggers:
                disable(logger, "log_hyperparams", "log_graph", "log_metrics", "save")

    def on_fit_start(self, trainer: Trainer, pl_module: LightningModule) -> None:
        self.__limits = trainer.max_epochs, trainer.max_steps
        for config in trainer.lr_scheduler_configs:
            rates = [copy.copy(group["lr"]) for group in config.scheduler.optimizer.param_groups]
            self._first_schedules.append((copy.copy(config.scheduler.state_dict()), rates))
        if trainer.ckpt_path is not None:
            # Lightning would refuse or skip a checkpoint beyond the script's own limits.
            trainer.fit_loop.max_epochs = trainer.fit_loop.epoch_loop.max_steps = -1

    def on_train_start(self, trainer: Trainer, pl_module: LightningModule) -> None:
        if self.swarm is not None:
            raise RuntimeError("The script calls fit twice. With SwarmCallback, one fit trains all rounds.")
        evaluate, validate = (
            None if one is None else partial(in_eval_mode, pl_module, one) for one in (self._evaluate, self._validate)
        )
        if is_outside_swarm():
            # The checkpoints belong to the swarm's run.
            _remove(trainer, trainer.checkpoint_callbacks)
        wrapper = trainer.strategy.model
        model = wrapper if wrapper is not None and is_older_fsdp(wrapper) else pl_module
        schedules = _schedules_of(trainer)
        self.swarm = Swarm(
            model,
            evaluate,
            validate=validate,
            exchange=self._exchange,
            local=self._local,
            exact=self.__exact,
            schedules=schedules,
            facts=self.__facts,
            freeze_batch_norm=self.__freeze_batch_norm,
        )
        if schedules is not None:
            # No watcher needs to inspect the script. `on_train_end` stands for the end of the block.
            self.swarm.__enter__()
        self._receive(trainer, self.swarm)
        if trainer.is_global_zero:
            say(f"The swarm decides when fit ends. It has {self.swarm.rounds} rounds, with epochs={self._epochs}.")
            _warn_of_other_length(trainer, *self.__limits, epochs=self.swarm.steps * self._epochs)
        trainer.fit_loop.epoch_loop.max_steps = -1
        trainer.fit_loop.min_epochs = trainer.fit_loop.epoch_loop.min_steps = None

    def _receive(self, trainer: Trainer, swarm: Swarm) -> None:
        self._is_training = swarm.receive()
        self._epochs_done = self._samples = self._batches = 0
        self._loss = 0.0
        rounds_left = max(swarm.rounds - swarm.round, 0) + 1 if self._is_training else 0
        length = self._epochs * max(swarm.steps // max(swarm.rounds, 1), 1)
        if self._is_training and _epochs_of(trainer) // length != swarm.round - 1:
            self._move_to(trainer, (swarm.round - 1) * length)
        trainer.fit_loop.max_epochs = _epochs_of(trainer) + rounds_left * length

    def _move_to(self, trainer: Trainer, epoch: int) -> None:
        """Moves the counters and the schedules, after a restart or after rounds that the script has missed."""
        loop, module, before = trainer.fit_loop, trainer.lightning_module, _epochs_of(trainer)
        for counts in (loop.epoch_progress.current, loop.epoch_progress.total):
            for name in ("ready", "started", "processed", "completed"):
                setattr(counts, name, getattr(counts, name) + epoch - before)
        # Otherwise only the script knows its steps, and medoid measures them as in a plain loop.
        if not module.automatic_optimization or math.isinf(trainer.num_training_batches):
            return
        batches = int(trainer.num_training_batches)
        stepping = [i for i in range(1, batches + 1) if i % trainer.accumulate_grad_batches == 0 or i == batches]
        steps = (epoch - before) * len(stepping)
        loop.epoch_loop.automatic_optimization.optim_progress.optimizer.step.total.completed += steps
        loop.epoch_loop._batches_that_stepped += steps
        start = before if epoch > before else 0
        # A schedule cannot step back, so it begins again. One that follows a metric stays.
        for config, (state, rates) in zip(trainer.lr_scheduler_configs, self._first_schedules):
            if epoch < before and not config.reduce_on_plateau:
                config.scheduler.load_state_dict(copy.copy(state))
                for group, rate in zip(config.scheduler.optimizer.param_groups, rates):
                    group["lr"] = copy.copy(rate)
        for config in (one for one in trainer.lr_scheduler_configs if not one.reduce_on_plateau):
            times = epoch // config.frequency - start // config.frequency
            if config.interval == "step":
                times = (epoch - start) * sum(i % config.frequency == 0 for i in stepping)
            repeat(partial(module.lr_scheduler_step, config.scheduler, None), times)

    def on_train_batch_end(
        self, trainer: Trainer, pl_module: LightningModule, outputs: object, batch: object, batch_idx: int
    ) -> None:
        self._samples += size_of(batch) * trainer.world_size
        loss = outputs.get("loss") if isinstance(outputs, Mapping) else outputs
        if isinstance(loss, torch.Tensor):
            # Lightning has divided the loss by the number of accumulated batches.
            self._loss = self._loss + loss.detach().float().mean() * trainer.accumulate_grad_batches
            self._batches += 1

    def on_train_epoch_start(self, trainer: Trainer, pl_module: LightningModule) -> None:
        self._has_validated = False

    def on_validation_end(self, trainer: Trainer, pl_module: LightningModule) -> None:
        self._has_validated = not trainer.sanity_checking

    def on_train_epoch_end(self, trainer: Trainer, pl_module: LightningModule) -> None:
        self._epochs_done += 1
        if self.swarm is None or self._epochs_done < self._epochs:
            return
        metrics = {name: value for name, value in trainer.callback_metrics.items() if name != "samples"}
        if self._batches > 0:
            metrics["loss"] = torch.as_tensor(self._loss / self._batches)
        self.swarm.send(self._samples, **metrics)
        self._receive(trainer, self.swarm)
        self._score_again(trainer, set(metrics))

    def _score_again(self, trainer: Trainer, logged: set[str]) -> None:
        """The checkpoints of this epoch will hold the swarm's model, and the scores so far are the member's."""
        savers = [one for one in trainer.checkpoint_callbacks if hasattr(one, "_should_save_on_train_epoch_end")]
        monitors = logged & {vars(one).get("monitor") for one in savers if one._should_save_on_train_epoch_end(trainer)}
        if monitors and self._has_validated:
            validation = trainer.fit_loop.epoch_loop.val_loop
            hook = trainer.lightning_module._current_fx_name
            # Early stopping must count each epoch once.
            callbacks = _remove(trainer, trainer.early_stopping_callbacks)
            trainer.validating = True
            try:
                validation.run()
            finally:
                trainer.training = True
                vars(trainer)["callbacks"], trainer.lightning_module._current_fx_name = callbacks, hook
            # Lightning may append `_epoch` or the number of a loader to a name.
            names = [one.meta.name for one in validation._results.values()]
            measured = tuple(name + end for name in names for end in ("/", "_epoch/"))
            monitors = {one for one in monitors if not f"{one}/".startswith(measured)}
        if monitors and not self._has_warned and trainer.is_global_zero and "MEDOID_SOCKET" in os.environ:
            self._has_warned = True
            warn(
                f"A checkpoint holds the swarm's model, but its score {min(monitors)!r} is that of this member's "
                "local model. Monitor a metric of validation_step, and validate in each epoch that saves."
            )

    def on_train_end(self, trainer: Trainer, pl_module: LightningModule) -> None:
        if self.swarm is not None:
            self.swarm.leave()


def _warn_of_other_length(trainer: Trainer, max_epochs: int | None, max_steps: int, epochs: int) -> None:
    """`configure_optimizers` has seen the script's own limits, which the swarm overrides."""
    names = [type(config.scheduler).__name__ for config in trainer.lr_scheduler_configs]
    names = [name for name in names if name not in _ENDLESS_SCHEDULES]
    if not names or epochs == 0 or math.isinf(trainer.num_training_batches) or is_outside_swarm():
        return
    per_epoch = math.ceil(trainer.num_training_batches / trainer.accumulate_grad_batches)
    planned = min((limit for limit in ((max_epochs or 0) * per_epoch, max_steps) if limit > 0), default=None)
    if planned is not None and planned != epochs * per_epoch:
        warn(
            f"The Trainer plans {planned} optimiser steps, but the swarm's run has {epochs * per_epoch}. If {names[0]} "
            "takes its length from estimated_stepping_batches, max_epochs or max_steps, it does not fit the run. "
            f"Pass max_epochs={epochs} to the Trainer, and no max_steps."
        )


def _schedules_of(trainer: Trainer) -> list[torch.optim.lr_scheduler.LRScheduler] | None:
    """None if the module has a schedule that Lightning does not know."""
    known = [config.scheduler for config in trainer.lr_scheduler_configs]
    others = [one for one in trainer.optimizers if all(schedule.optimizer is not one for schedule in known)]
    if any("initial_lr" in group for one in others for group in one.param_groups):
        return None
    return [one for one in known if is_instance(one, "torch.optim.lr_scheduler", "LRScheduler")]


def _remove(trainer: Trainer, unwanted: Sequence[Callback]) -> list[Callback]:
    """Returns the former list of callbacks, which Lightning may be going through."""
    former: list[Callback] = vars(trainer)["callbacks"]
    vars(trainer)["callbacks"] = [one for one in former if one not in unwanted]
    return former


def _epochs_of(trainer: Trainer) -> int:
    """Unlike `current_epoch`, this counts an epoch whose last hooks are running."""
    return int(trainer.fit_loop.epoch_progress.current.state_dict()["processed"])
