"""Freezes the running statistics of BatchNorm in the later rounds, as in FixBN (Zhong, Chen and Chao, 2023).

Attackers can push each statistic to an end of its honest range. Training never corrects that, because it normalises by
the batch. In eval mode, all honest members send the same statistics, and the weights adapt to them.
"""

from __future__ import annotations

import contextlib
import math
from typing import Callable, Collection, Iterator
from unittest.mock import patch

from torch import Tensor, nn

from . import _environment
from ._modules import entries_of


class BatchNormFreeze:
    """Decides from the round alone, so that members agree also after a restart.

    after: the last round in which statistics may change, or True for half of the rounds.
    """

    def __init__(self, model: object, after: bool | int, exchanged: Collection[str]) -> None:
        assert isinstance(model, nn.Module)
        self._model, self._after = model, after
        self._names = [name for name in norm_layers(model) if name in exchanged]
        if not self._names:
            raise ValueError(
                "freeze_batch_norm finds no running statistics that members exchange. "
                "The model has none, or they are local or frozen already. Remove the argument."
            )
        self._hold = contextlib.ExitStack()
        #: The variances at the start of a frozen round.
        self._received: dict[str, Tensor] = {}
        self._is_pending = self._has_warned = False

    def begin_round(self, number: int, rounds: int, continues_after: int | None) -> None:
        self._is_pending = number <= self._last_unfrozen_round(rounds, continues_after)
        if self._is_pending:
            return
        layers = norm_layers(self._model)
        self.release()
        self._hold.enter_context(held_in_eval_mode([layers[name] for name in self._names]))
        self._received = self._variances()

    def end_round(self) -> None:
        if not self._received or self._has_warned:
            return
        changed = [name for name, now in self._variances().items() if not now.equal(self._received[name].to(now))]
        if changed:
            self._has_warned = True
            _environment.warn(
                f"The script changes {_environment.some_of(changed)} despite freeze_batch_norm, so attackers can "
                "still move the statistics. Train the module that medoid.join got, and not a copy or a trace of it."
            )

    def end_run(self) -> None:
        self.release()
        if self._is_pending:
            _environment.warn(
                "Training ended before freeze_batch_norm took effect. Pass the number of an earlier round instead."
            )

    def release(self) -> None:
        self._hold.close()

    def _last_unfrozen_round(self, rounds: int, continues_after: int | None) -> int:
        # A personalised model counts its rounds from 1, but begins with weights that fit the frozen statistics.
        if _environment.phase == "own":
            return 0
        if self._after is not True:
            return self._after
        half = math.ceil(rounds / 2)
        # Added rounds must not thaw the statistics.
        return half if continues_after is None else min(half, continues_after)

    def _variances(self) -> dict[str, Tensor]:
        entries = dict(entries_of(self._model))
        return {name: entries[name].value.clone() for name in self._names}


def norm_layers(model: nn.Module) -> dict[str, nn.Module]:
    """The layers with running statistics, by the name of their variance."""
    return {name: entry.owner for name, entry in entries_of(model) if entry.key == "running_var"}


@contextlib.contextmanager
def held_in_eval_mode(layers: Collection[nn.Module]) -> Iterator[None]:
    """Patches the layers' classes. A hook would end up in a saved model, and compiled code would not notice it."""
    held = {id(layer) for layer in layers}

    def holding(assign: Callable[..., None]) -> Callable[..., None]:
        def assign_unless_held(layer: nn.Module, name: str, value: object) -> None:
            if name != "training" or id(layer) not in held:
                assign(layer, name, value)

        return assign_unless_held

    for layer in layers:
        layer.training = False
    with contextlib.ExitStack() as patches:
        for kind in {type(layer) for layer in layers}:
            patches.enter_context(patch.object(kind, "__setattr__", holding(kind.__setattr__)))
        yield
