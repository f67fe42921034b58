"""Watches the first steps that the optimisers of PyTorch take in a round.

By the first, the script has loaded whatever it loads. So the weights must be the swarm's, and the schedule at its
round. By the second, an optimiser with its own copy of the weights has written that over them.
"""

from __future__ import annotations

import contextlib
import functools
import weakref
from typing import Any, Collection, Dict, Mapping

import torch
from torch import nn
from torch.optim import LBFGS, Optimizer

from ._ending import REPLACED
from ._environment import warn
from ._modules import entries_of
from ._nan import is_traced
from ._schedules import Schedules

#: How many values of each parameter are compared.
_VALUES = 16
#: How many of the script's results are remembered.
_RESULTS = 10

Sample = Dict[str, torch.Tensor]


class StepWatch:
    """`names` are the exchanged parameters of `model`. Unless that is a module or a dict, only schedules count.

    If the script names its `optimizers`, the weights are compared only at their steps.
    """

    def __init__(
        self, model: object, names: Collection[str], schedules: Schedules, optimizers: Collection[object]
    ) -> None:
        self._model, self._names, self._optimizers = model, names, optimizers
        self._schedules = schedules
        self._round = self._steps = 0
        self._stepped: set[int] = set()
        self._received: Sample = {}
        #: The script's first model, and its latest results.
        self._own = [_sample(model, names)]
        self._has_warned = False

    def begin(self, round: int) -> None:
        _in_round.clear()
        _in_round.add(self)
        self._round, self._steps, self._stepped = round, 0, set()
        self._received = _sample(self._model, self._names)
        self._schedules.begin_round()

    def finish(self) -> None:
        _in_round.clear()
        self._own.append(_sample(self._model, self._names))
        del self._own[1:-_RESULTS]

    def before_step(self, optimizer: Optimizer) -> None:
        if not self._has_warned and (not self._optimizers or optimizer in self._optimizers):
            self._check(optimizer)
        self._stepped.add(id(optimizer))
        self.place_schedules(optimizer)

    def place_schedules(self, optimizer: Optimizer) -> None:
        self._schedules.place(optimizer, self._round)

    @torch.no_grad()
    def _check(self, optimizer: Optimizer) -> None:
        # The first steps of several optimisers count as one.
        if self._steps > 0 and id(optimizer) not in self._stepped:
            return
        self._steps += 1
        if self._steps == 1 and self._is_replaced():
            self._warn(
                f"{REPLACED} in round {self._round}, before its first step. So it trains on from other weights. Load "
                "checkpoints only before medoid.join. With transformers or Lightning, use medoid's SwarmCallback."
            )
        # One step of L-BFGS is many iterations, which may well end where those of the last round did.
        elif self._steps == 2 and not isinstance(optimizer, LBFGS) and self._is_undone():
            self._warn(
                f"{REPLACED} in round {self._round}: its first step leads back to its own last result. So it trains "
                "alone. If the optimiser keeps its own copy of the weights, refresh that copy after each receive."
            )
        elif self._steps == 1 and optimizer.state and "ScheduleFree" in type(optimizer).__name__:
            self._warn(
                f"{type(optimizer).__name__} keeps its own sequence of weights, which undoes a part of the other "
                "members' work in each round. Use another optimiser, such as AdamW."
            )

    def _warn(self, text: str) -> None:
        self._has_warned = True
        warn(text)

    def _vectors(self) -> tuple[list[int], list[torch.Tensor]]:
        """The size of each tensor's sample. Then the samples of the present, the received and the own weights."""
        sample, earlier = _sample(self._model, self._names), [self._received, *self._own]
        names = [name for name, one in sample.items() if _fits(one, *(other.get(name) for other in earlier))]
        parts = [[one[name].to(sample[name].dtype).double() for name in names] for one in (sample, *earlier)]
        return [len(sample[name]) for name in names], [torch.cat(one) for one in parts if one]

    def _is_undone(self) -> bool:
        """Whether the weights are back at the script's last result. One honest step of several gets about half way."""
        sizes, vectors = self._vectors()
        if not sizes:
            return False
        now, received, *_, own = vectors
        return bool(3 * (now - own).norm() < (now - received).norm())

    def _is_replaced(self) -> bool:
        """Whether the weights are back at the script's own, or unlike the swarm's. Clips and norms are neither."""
        sizes, vectors = self._vectors()
        if not sizes:
            return False
        now, received, *owns = vectors
        # Each tensor may have been scaled on its own.
        kept = sum(b.norm() * (a @ b) / a.norm() for a, b in zip(now.split(sizes), received.split(sizes)) if a.any())
        is_unlike = kept < 0.7 * (received @ received) and (now != received).double().mean() > 0.5
        return bool(is_unlike or min((now - own).norm() for own in owns) < 0.5 * (now - received).norm())


def _before_step(optimizer: Optimizer, *_: object) -> None:
    if not is_traced():
        for watch in _in_round:
            watch.before_step(optimizer)


def _watch_scaler(scaler: Any) -> None:
    """A GradScaler skips the optimiser and its hooks while float16 overflows, but the script steps its scheduler."""
    step = scaler.step

    @functools.wraps(step)
    def watched_step(self: object, optimizer: object, *args: object, **kwargs: object) -> object:
        if isinstance(optimizer, Optimizer) and not is_traced():
            for watch in _in_round:
                watch.place_schedules(optimizer)
        return step(self, optimizer, *args, **kwargs)

    scaler.step = watched_step


_in_round: weakref.WeakSet[StepWatch] = weakref.WeakSet()
# PyTorch has this hook since version 2.
with contextlib.suppress(ImportError):
    from torch.optim.optimizer import register_optimizer_step_pre_hook

    register_optimizer_step_pre_hook(_before_step)
    # Before PyTorch 2.3, only CUDA has a scaler.
    _watch_scaler(getattr(torch.amp, "GradScaler", None) or torch.cuda.amp.GradScaler)


@torch.no_grad()
def _sample(model: object, names: Collection[str]) -> Sample:
    values = dict(model) if isinstance(model, Mapping) else {}
    if isinstance(model, nn.Module):
        values = {name: entry.value for name, entry in entries_of(model) if type(entry.value) is nn.Parameter}
    sample = {}
    for name, value in values.items():
        # Shards come and go, also in plain parameters of the older FSDP.
        is_whole = type(value) in (nn.Parameter, torch.Tensor) and not hasattr(value, "_fsdp_flattened")
        if name in names and is_whole and value.is_floating_point() and value.layout == torch.strided:
            sample[name] = value.detach().flatten()[:: value.numel() // _VALUES | 1].to("cpu", copy=True)
    return sample


def _fits(values: torch.Tensor, *others: torch.Tensor | None) -> bool:
    return all(other is not None and other.shape == values.shape for other in others)
