"""Freezes the running statistics of BatchNorm in the later rounds, as in FixBN (Zhong, Chen and Chao, 2023).

Attackers can push each statistic to an end of its honest range. Training never corrects that, because it normalises by
the batch. In eval mode, all honest members send the same statistics, and the weights adapt to them.
"""

from __future__ import annotations

import contextlib
import math
from typing import Collection

from torch import nn

from . import _environment
from ._held_layers import HeldLayer, held_in_eval_mode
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
        #: The frozen layers, by the name of their variance.
        self._held: dict[str, HeldLayer] = {}
        self._is_pending = self._has_warned_of_change = self._has_warned_of_reset = False

    def begin_round(self, number: int, rounds: int, continues_after: int | None) -> None:
        self._is_pending = number <= self._last_unfrozen_round(rounds, continues_after)
        if self._is_pending:
            return
        layers = norm_layers(self._model)
        # A new hold makes torch.compile start over, so it is only for layers that the script has replaced.
        if [held.layer for held in self._held.values()] != [layers[name] for name in self._names]:
            self.release()
            self._held = {name: HeldLayer(layers[name]) for name in self._names}
            self._hold.enter_context(held_in_eval_mode(self._held.values()))

    def note_received(self) -> None:
        for held in self._held.values():
            held.note_received()

    def end_round(self) -> None:
        self.undo_resets()
        changed = [name for name, held in self._held.items() if held.has_changed()]
        if changed and not self._has_warned_of_change:
            self._has_warned_of_change = True
            _environment.warn(
                f"The script changes {_environment.some_of(changed)} despite freeze_batch_norm, so attackers can "
                "still move the statistics. Train the module that medoid.join got, and not a copy, a trace or an "
                "export of it. Load no statistics into it, such as those of an AveragedModel after update_bn. "
                "In compiled code, set the mode with train(), and not past __setattr__."
            )

    def undo_resets(self) -> None:
        for held in self._held.values():
            held.undo_reset()
        reset = [name for name, held in self._held.items() if held.was_reset]
        if reset and not self._has_warned_of_reset:
            self._has_warned_of_reset = True
            _environment.warn(
                f"The script resets or re-estimates {_environment.some_of(reset)}, as update_bn does. "
                "freeze_batch_norm keeps the frozen statistics instead, because the weights have adapted to them. "
                "Remove that step."
            )

    def end_run(self) -> None:
        self.release()
        if self._is_pending:
            _environment.warn(
                "Training ended before freeze_batch_norm took effect. Pass the number of an earlier round instead."
            )

    def release(self) -> None:
        self._hold.close()
        self._held = {}

    def _last_unfrozen_round(self, rounds: int, continues_after: int | None) -> int:
        # A personalised model counts its rounds from 1, but begins with weights that fit the frozen statistics.
        if _environment.phase == "own":
            return 0
        if self._after is not True:
            return self._after
        half = math.ceil(rounds / 2)
        # Added rounds must not thaw the statistics.
        return half if continues_after is None else min(half, continues_after)


def norm_layers(model: nn.Module) -> dict[str, nn.Module]:
    """The layers with running statistics, by the name of their variance."""
    return {name: entry.owner for name, entry in entries_of(model) if entry.key == "running_var"}
