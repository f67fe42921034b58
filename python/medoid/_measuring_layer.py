"""Averages the batches that one of PyTorch's normalising layers gets, and changes nothing about the layer.

It observes the inputs where the layer passes them to PyTorch's function, because a subclass may reshape them first.
"""

from __future__ import annotations

import contextlib
import inspect
from collections import deque
from typing import Any, Callable, Mapping, NamedTuple, Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional
from torch.overrides import TorchFunctionMode

_SIGNATURES: dict[object, inspect.Signature] = {
    function: inspect.signature(function) for function in (functional.batch_norm, functional.instance_norm)
}
_KEYS = ("running_mean", "running_var")
#: A script may take back this many batches at once, by restoring a layer's earlier statistics.
_MAX_UNDONE_BATCHES = 8


class Sums(NamedTuple):
    """Sums over batches, in which each batch counts once for each of its samples."""

    samples: int = 0
    #: Three rows, with a column for each channel: means, squared means and variances.
    rows: Tensor | float = 0.0

    def plus(self, other: Sums) -> Sums:
        return Sums(self.samples + other.samples, self.rows + other.rows)

    def statistics(self, is_pooled: bool) -> tuple[Tensor, Tensor]:
        """The mean and the variance. A pooled variance includes that between the batches."""
        mean, squared_mean, variance = torch.as_tensor(self.rows, device="cpu") / self.samples
        return mean, variance + squared_mean - mean**2 if is_pooled else variance


class LayerWatch:
    """Call `before_forward` and `after_forward` around each call of the layer."""

    def __init__(self, layer: nn.Module) -> None:
        self._layer = layer
        #: Whether the layer normalises over several ranks. The batches of this rank are then only parts.
        self.is_pooled = isinstance(layer, nn.SyncBatchNorm) and _has_several_ranks()
        self._mode = contextlib.ExitStack()
        #: The batches since the last reset, without and with those that the script has taken back.
        self._kept = self._all = Sums()
        #: The layer's own statistics at the start, and after its latest call.
        self._first = self._latest = self._statistics()
        self._latest_count = self._batch_count()
        #: For each recent batch, the layer's statistics and the kept sums before it.
        self._history: deque[tuple[Tensor, Sums]] = deque(maxlen=_MAX_UNDONE_BATCHES)

    def has_statistics(self) -> bool:
        """A script may take them away for a while, so that the layer normalises by the batch in eval mode too."""
        return all(getattr(self._layer, key, None) is not None for key in _KEYS)

    def before_forward(self) -> None:
        now = self._statistics()
        if self._is_reset(now):
            self._kept = self._all = Sums()
            self._history.clear()
        self._kept = self._kept_at(now)
        self._latest = now
        self._mode.enter_context(_Calls(self._observe_call))

    def after_forward(self, inputs: Sequence[object]) -> None:
        self._mode.close()
        layer = self._layer
        # Over several ranks, the layer does without `batch_norm`.
        if self.is_pooled and layer.training and layer.track_running_stats and layer.momentum != 0 and inputs:
            self._observe(inputs[0], is_per_instance=False)
        self._latest, self._latest_count = self._statistics(), self._batch_count()

    def sums(self) -> Sums:
        now = self._statistics()
        # Early stopping sees no progress in this round, and so it may take back all of it.
        return self._all if now.equal(self._first) else self._kept_at(now)

    @staticmethod
    def is_overwritten(watches: Sequence[LayerWatch]) -> bool:
        """Whether the script has given a layer statistics of its own making since the last call.

        The `watches` are all those of the layer. `nn.DataParallel` makes a replica of it for each batch, and each
        replica writes to the same statistics.
        """
        known = {
            _key_of(statistics)
            for watch in watches
            for statistics in (watch._first, watch._latest, *(earlier for earlier, _ in watch._history))
        }
        return any(_key_of(watch._statistics()) not in known for watch in watches)

    def _is_reset(self, now: Tensor) -> bool:
        means, variances = now
        is_initial = bool((means == 0).all() and (variances == 1).all())
        # Without a momentum, a counter of 0 lets the next batch replace the statistics.
        is_counted_anew = getattr(self._layer, "momentum", 0) is None and self._batch_count() == 0 < self._latest_count
        return is_initial or is_counted_anew

    def _kept_at(self, now: Tensor) -> Sums:
        """Some scripts exclude a batch by restoring the statistics from before it."""
        if now.equal(self._latest):
            return self._kept
        return next((sums for statistics, sums in reversed(self._history) if now.equal(statistics)), self._kept)

    def _observe_call(self, function: object, arguments: Mapping[str, Any]) -> None:
        is_per_instance = function is functional.instance_norm
        updates = arguments["use_input_stats" if is_per_instance else "training"] and arguments["momentum"] != 0
        if updates and arguments["running_var"] is self._layer._buffers["running_var"] and not self.is_pooled:
            self._observe(arguments["input"], is_per_instance)

    def _observe(self, batch: object, is_per_instance: bool) -> None:
        # Activation checkpointing repeats a call during the backward pass.
        if not isinstance(batch, Tensor) or batch.numel() == 0 or torch._C._current_graph_task_id() != -1:
            return

        rows = _moments_of(batch, is_per_instance)
        if rows.isfinite().all():
            sums = Sums(len(batch), len(batch) * rows)
            self._history.append((self._latest, self._kept))
            self._kept, self._all = self._kept.plus(sums), self._all.plus(sums)

    def _statistics(self) -> Tensor:
        buffers: Mapping[str, Any] = self._layer._buffers
        return torch.stack([buffers[key].detach().flatten().cpu() for key in _KEYS]).double()

    def _batch_count(self) -> int:
        return int(getattr(self._layer, "num_batches_tracked", None) or 0)


class _Calls(TorchFunctionMode):
    """Shows each successful call of a normalising function to `observe`, with its arguments by name."""

    def __init__(self, observe: Callable[[object, Mapping[str, Any]], None]) -> None:
        super().__init__()
        self._observe = observe

    def __torch_function__(
        self, function: Any, types: object, args: Sequence[object] = (), kwargs: Mapping[str, object] | None = None
    ) -> object:
        result = function(*args, **(kwargs or {}))
        if function in _SIGNATURES:
            call = _SIGNATURES[function].bind(*args, **(kwargs or {}))
            call.apply_defaults()
            self._observe(function, call.arguments)
        return result


def _key_of(statistics: Tensor) -> tuple[float, ...]:
    return tuple(statistics.flatten().tolist())


def _moments_of(batch: Tensor, is_per_instance: bool) -> Tensor:
    """The rows of `Sums` for one sample of this batch."""
    values = batch.detach().as_subclass(Tensor).to(torch.promote_types(batch.dtype, torch.float32))
    positions = list(range(2, values.dim()))
    if is_per_instance:
        variance, mean = (one.mean(0) for one in torch.var_mean(values, positions))
    else:
        variance, mean = torch.var_mean(values, [0, *positions])

    # The CPU converts, because Apple's GPU has no float64.
    mean, variance = mean.cpu().double(), variance.cpu().double()
    return torch.stack([mean, mean**2, variance])


def _has_several_ranks() -> bool:
    distributed = torch.distributed
    return distributed.is_available() and distributed.is_initialized() and distributed.get_world_size() > 1
