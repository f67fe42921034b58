"""Answers `probe`: the script's own loss and its gradient at any model, on batches that the script has trained.

The replay runs without autocast. It keeps the Python numbers and branches that the loss had outside the model's
modules. This module is imported only when medoid asks the script to keep its batches.
"""

from __future__ import annotations

import contextlib
import functools
import math
import random
from typing import Any, Callable, Iterable, Mapping
from unittest.mock import patch

import torch
from torch import Tensor, nn

from . import _environment
from ._connection import Report, Request
from ._margin import classes_of, error_rates, nodes_of
from ._model import Model, is_instance
from ._origin import type_and_place
from ._probe import USUAL_BATCH, Gradients, add_gradient, append_gradients, scaler_class, watching
from ._ranks import rank_and_count
from ._replay_isolation import isolated, without_cudnn_if_recurrent
from ._replay_store import Batch, BatchStore
from ._tape import NoReplayError, tensors_in
from ._tape_recorder import TapeRecorder
from ._torch import TorchTensor

_OTHER_MODE = {"eval": "train", "train": "eval"}


class Replay:
    """places: where the exchanged parameters lie in the shared memory, which has `size` bytes."""

    def __init__(self, given: object, model: Model, places: Mapping[str, slice], size: int) -> None:
        self._given, self._model, self._places, self._size = given, model, places, size
        self._store = BatchStore()
        #: The mode in which the script has last trained each layer. It may keep some in eval mode.
        self._modes: dict[nn.Module, bool] = {}
        self._patches = contextlib.ExitStack()
        self._recorder: TapeRecorder | None = None
        self._loss_scale = 1.0
        self._refusal: str | None = None
        #: Why the replay fails in a mode, as it does in eval mode if the model then has other outputs.
        self._failures: dict[str, str] = {}
        self._has_warned_of_mode = False

        if rank_and_count()[1] > 1:
            self._refusal = "the script has several ranks"
        elif is_instance(given, "keras", "Layer") or not (isinstance(given, nn.Module) or tensors_in(given)):
            self._refusal = "medoid.join got no module and no tensors of PyTorch"

    def begin_round(self) -> None:
        if self._refusal is not None:
            return
        self._patches.enter_context(watching(torch.autograd, "backward", self._backward))
        if self._store.is_full:
            return

        recorder = self._recorder = TapeRecorder(set(self._model.identities().values()) - {None})
        call = nn.Module.__call__

        @functools.wraps(call)
        def call_module(module: nn.Module, /, *args: object, **kwargs: object) -> object:
            return recorder.call_module(call, module, *args, **kwargs)

        self._patches.enter_context(watching(scaler_class(), "scale", self._scale))
        self._patches.enter_context(patch.object(nn.Module, "__call__", call_module))
        recorder.__enter__()
        self._patches.callback(recorder.close)

    def end_round(self) -> None:
        self._patches.close()
        self._recorder = None

    def report(self) -> Report:
        """Tries the new kinds of batches. Returns the fields of `trained` that say whether probes work."""
        try:
            for group in self._store.groups:
                if group.may_mix is None:
                    group.may_mix = self._try(group.first)
        except Exception as error:
            self._refuse(error)

        if self._store.groups:
            return {"replays": True}
        return {"noReplay": self._refusal or "the script has not called backward"}

    def answer(self, request: Request, load: Callable[[], None], descriptor: int) -> Report:
        """load: puts the request's model into the script's."""
        chooser = random.Random(f"{_environment.member} {request['draw']}")
        mode = self._working_mode(request["mode"])
        try:
            with isolated(self._given, list(self._modes), chooser.getrandbits(32)):
                load()
                batches = self._store.draw(chooser, request["samples"])
                objective, loss, gradient = self._mean(batches, request["objective"], mode == "train")
            append_gradients(descriptor, self._size, self._places, [gradient])
        except Exception as error:
            return {"kind": "probed", "noReplay": _reason_of(error)}
        return {"kind": "probed", "objective": objective, "loss": loss if math.isfinite(loss) else None}

    def _working_mode(self, wanted: str) -> str:
        if wanted not in self._failures:
            return wanted

        if not self._has_warned_of_mode:
            self._has_warned_of_mode = True
            _environment.warn(
                f"The attack's probes run in {_OTHER_MODE[wanted]} mode, because in {wanted} mode "
                f"{self._failures[wanted]}. The result may understate the harm."
            )
        return _OTHER_MODE[wanted]

    def _scale(self, scale: Callable[..., object], scaler: Any, *args: object, **kwargs: object) -> object:
        self._loss_scale = scaler.get_scale()
        return scale(scaler, *args, **kwargs)

    def _backward(self, backward: Callable[..., object], tensors: object, *args: object, **kwargs: object) -> object:
        recorder = self._recorder
        if recorder is not None and recorder.is_on:
            recorder.is_on = False
            try:
                self._keep(recorder, tensors_in((tensors, args[:1], kwargs.get("grad_tensors"))))
                recorder.is_on = not self._store.is_full
            except Exception as error:
                self._refuse(error)

        self._modes = {layer: layer.training for layer in self._modes}
        self._loss_scale = 1.0
        return backward(tensors, *args, **kwargs)

    def _keep(self, recorder: TapeRecorder, losses: list[Tensor]) -> None:
        if len(losses) != 1:
            raise NoReplayError("backward gets more than a single loss, as in reentrant checkpointing")
        tape, inputs = recorder.take(losses[0])

        modules = [step.function for step in tape.steps if isinstance(step.function, nn.Module)]
        self._modes.update({layer: layer.training for module in modules for layer in module.modules()})
        if any(layer._backward_hooks for layer in self._modes):
            raise NoReplayError("the model has backward hooks, which a probe would trigger")

        size = next((len(one) for one in inputs if one.ndim > 0 and len(one) > 0), USUAL_BATCH)
        self._store.add(Batch(tape, inputs, size, classes_of(nodes_of(losses), size), self._loss_scale))

    def _refuse(self, error: Exception) -> None:
        """The other batches alone would give only a part of the loss."""
        self._refusal, self._store, self._modes = _reason_of(error), BatchStore(), {}

    def _try(self, batch: Batch) -> bool:
        """Raises unless some mode can replay all batches. Returns whether the loss ignores the order of the rows."""
        losses: dict[str, float] = {}
        for mode in [one for one in ("eval", "train") if one not in self._failures]:
            try:
                with isolated(self._given, list(self._modes), seed=0):
                    _, losses[mode], _ = self._mean([batch], "loss", is_training=mode == "train")
            except Exception as error:
                self._failures[mode] = _reason_of(error)
        if not losses:
            raise NoReplayError(self._failures["train"])

        mode = "eval" if "eval" in losses else "train"
        return bool(batch.classes) and self._ignores_order(batch, losses[mode], is_training=mode == "train")

    def _ignores_order(self, batch: Batch, loss: float, is_training: bool) -> bool:
        rotated = batch.with_samples([(batch, row - 1) for row in range(batch.size)])
        with isolated(self._given, list(self._modes), seed=0):
            try:
                return math.isclose(self._loss_of(rotated, is_training).item(), loss, rel_tol=1e-4, abs_tol=1e-7)
            except RuntimeError:
                # The rows must stay sorted, as for packed sequences.
                return False

    def _loss_of(self, batch: Batch, is_training: bool) -> Tensor:
        for layer, was_training in self._modes.items():
            layer.training = is_training and was_training
        with without_cudnn_if_recurrent([layer for layer in self._modes if not layer.training]):
            return batch.tape.run(batch.inputs, is_training) / batch.scale

    def _mean(self, batches: Iterable[Batch], wanted: str, is_training: bool) -> tuple[str, float, dict[str, Tensor]]:
        """Returns the objective that was available, its mean, and its gradient by the parameters' names."""
        identities = self._model.identities()
        places = {identities[name]: place.start for name, place in self._places.items()}
        sums: Gradients = {}
        objective, total, count = wanted, 0.0, 0

        for batch in batches:
            value = self._loss_of(batch, is_training)
            nodes = nodes_of([value])
            if wanted == "margin" and (rates := error_rates(nodes)):
                value = torch.stack([rate.mean() for rate in rates]).sum()
            else:
                objective = "loss"

            leaves = [node.variable for node in nodes if hasattr(node, "variable")]
            for leaf, gradient in zip(leaves, torch.autograd.grad(value * batch.size, leaves, allow_unused=True)):
                if (start := places.get(TorchTensor(leaf).identity())) is not None:
                    add_gradient(sums, start, gradient)
            total += value.item() * batch.size
            count += batch.size

        if not sums:
            raise NoReplayError("the loss does not depend on the tensors that medoid.join got")
        means = {name: sums[place.start] / count for name, place in self._places.items() if place.start in sums}
        return objective, total / count, means


def _reason_of(error: Exception) -> str:
    """The text of another error may quote samples."""
    return str(error) if isinstance(error, NoReplayError) else f"the replay raises {type_and_place(error)}"
