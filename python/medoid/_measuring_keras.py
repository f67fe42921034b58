"""The measuring round in Keras 3, on every backend.

The patches are on Keras's classes, so they do not end up in a saved model. They act only on the model that has joined.
"""

from __future__ import annotations

import contextlib
import functools
import math
import threading
from typing import Any, Iterable, Iterator, NamedTuple, Sequence
from unittest.mock import patch

import numpy
from keras import Layer, Variable, layers, ops, optimizers

from ._keras_eager import eager_keras, values_of
from ._measuring_outcome import MIN_SAMPLES, Outcome

_UNOBSERVED = (
    "The script sets them itself, or copies them from another model. "
    "While swarm.is_measuring is true, train the joined model itself, or set them to their mean over the batches."
)


class KerasMeasurement:
    def __init__(self, model: Layer) -> None:
        parts = model._flatten_layers()
        norms = [part for part in parts if isinstance(part, layers.BatchNormalization) and part.built]
        statistics = {id(one) for norm in norms for one in (norm.moving_mean, norm.moving_variance)}

        self._averages = {id(norm): _BatchAverage(norm) for norm in norms}
        self._weights = _HeldWeights(parts, [one for one in model.weights if id(one) not in statistics])

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        call = layers.BatchNormalization.call

        @functools.wraps(call)
        def averaging_call(layer: Any, inputs: Any, training: bool | None = None, mask: Any = None) -> object:
            average = self._averages.get(id(layer))
            # The momentum of Keras is the weight of the old statistics. With 1, a script excludes a batch.
            if average is None or not (training and layer.trainable) or layer.momentum == 1:
                return call(layer, inputs, training, mask)

            with average.adding(inputs, mask):
                return call(layer, inputs, training, mask)

        with eager_keras(), self._weights.held(), patch.object(layers.BatchNormalization, "call", averaging_call):
            yield

    def finish(self, outcome: Outcome) -> None:
        """Gives each layer its measured statistics, or else the received ones."""
        self._weights.restore()

        scarce: list[str] = []
        unobserved: list[str] = []
        for average in self._averages.values():
            if average.is_frozen or (outcome.is_known and average.is_overwritten):
                continue

            samples = average.conclude()
            if samples >= MIN_SAMPLES:
                outcome.has_measured = True
            else:
                average.restore()
                (scarce if samples else unobserved).append(average.name)

        outcome.add_too_few_samples(scarce)
        outcome.add_unmeasured(unobserved, _UNOBSERVED)


class _Count(NamedTuple):
    samples: int = 0
    #: For each channel. An image has one for each pixel.
    values: int = 0


class _BatchAverage:
    """Keeps a layer's statistics at the mean of the batches that it has seen.

    The count belongs to the statistics' values. So it goes back with a script that restores earlier ones, as early
    stopping does, and starts again if a script resets them.
    """

    def __init__(self, layer: Any) -> None:
        self._layer = layer
        self._received = self._latest = self._read()
        self._usual_momentum = layer.momentum
        self._counts: dict[int, _Count] = {}
        #: How often the count has begun at zero.
        self._starts = 0

    @property
    def name(self) -> str:
        return str(self._layer.name)

    @property
    def is_frozen(self) -> bool:
        """Whether neither a batch nor the script has changed the statistics."""
        return not self._counts and _key_of(self._read()) == _key_of(self._received)

    @property
    def is_overwritten(self) -> bool:
        """Whether the script has given the layer statistics of its own making."""
        return _key_of(self._read()) not in (_key_of(self._received), *self._counts)

    def conclude(self) -> int:
        """Returns the number of samples that the layer's statistics describe."""
        # Early stopping sees no progress in this round, and so it may go back to a model from before it.
        if self._starts == 1 and _key_of(self._read()) not in self._counts:
            self._write(self._latest)
        return self._count_of(self._read()).samples

    def restore(self) -> None:
        self._write(self._received)

    @contextlib.contextmanager
    def adding(self, inputs: Any, mask: Any) -> Iterator[None]:
        """Surrounds a call of the layer, and replaces its update of the statistics."""
        before = self._read()
        yield

        batch = values_of(ops.stack(self._layer._moments(ops.cast(inputs, self._dtype), mask)))
        if before is None or batch is None:
            return

        # A script that estimates the statistics itself may discard the old ones in this way.
        is_reset = self._layer.momentum == 0 and self._usual_momentum != 0
        earlier = _Count() if is_reset else self._count_of(before)
        values = math.prod(inputs.shape) // batch.shape[1] if mask is None else int(values_of(mask).sum())
        count = _Count(earlier.samples + inputs.shape[0], earlier.values + values)

        # The old statistics may be huge after an attack, so they stay out of the arithmetic.
        self._write(before + (batch - before) * (values / count.values) if earlier.values else batch)
        self._latest = self._read()
        self._counts[_key_of(self._latest)] = count
        self._starts += earlier.samples == 0

    @property
    def _dtype(self) -> str:
        return "float64" if self._layer.compute_dtype == "float64" else "float32"

    def _count_of(self, statistics: Any) -> _Count:
        return self._counts.get(_key_of(statistics), _Count())

    def _read(self) -> Any:
        """Returns two rows: the means and the variances."""
        return values_of(ops.stack([self._layer.moving_mean.value, self._layer.moving_variance.value]))

    def _write(self, statistics: Any) -> None:
        self._layer.moving_mean.assign(statistics[0])
        self._layer.moving_variance.assign(statistics[1])


def _key_of(statistics: numpy.ndarray[Any, Any]) -> int:
    return hash(statistics.tobytes())


class _HeldWeights:
    """Undoes each change of the weights: after an optimiser's step, and at the latest before they are used again."""

    def __init__(self, parts: Iterable[Layer], weights: Sequence[Variable]) -> None:
        self._parts = {id(part) for part in parts}
        self._weights = weights
        self._copies = {id(one): ops.copy(ops.stop_gradient(one.value)) for one in weights}
        #: Each replica of a distribution strategy has a thread.
        self._thread = threading.local()

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        methods = [
            (Layer, "__call__", self._call),
            (Layer, "stateless_call", self._stateless_call),
            (optimizers.Optimizer, "apply", self._apply),
            (optimizers.Optimizer, "finalize_variable_values", self._finalize),
        ]
        with contextlib.ExitStack() as patches:
            for owner, name, around in methods:
                patches.enter_context(patch.object(owner, name, _wrapped(getattr(owner, name), around)))
            yield

    def restore(self) -> None:
        self._restore(self._weights)

    def _call(self, call: Any, layer: Layer, /, *args: object, **kwargs: object) -> object:
        if id(layer) not in self._parts or getattr(self._thread, "is_in_model", False):
            return call(layer, *args, **kwargs)

        self._restore(layer.weights)
        with patch.object(self._thread, "is_in_model", True, create=True):
            return call(layer, *args, **kwargs)

    def _stateless_call(
        self, call: Any, layer: Layer, /, trainable_variables: Sequence[object], *args: object, **kwargs: object
    ) -> object:
        """On JAX, a loop carries the weights outside the variables."""
        held = [self._copies.get(id(one), value) for one, value in zip(layer.trainable_variables, trainable_variables)]
        return call(layer, held, *args, **kwargs)

    def _apply(self, apply: Any, optimizer: Any, /, *args: object, **kwargs: object) -> object:
        result = apply(optimizer, *args, **kwargs)
        self._restore(optimizer._trainable_variables)
        return result

    def _finalize(self, finalize: Any, optimizer: Any, /, var_list: Sequence[Variable]) -> None:
        """With `use_ema`, this replaces the weights by their averages."""
        finalize(optimizer, var_list)
        self._restore(var_list)

    def _restore(self, variables: Iterable[Variable]) -> None:
        for variable in variables:
            copy = self._copies.get(id(variable))
            # PyTorch refuses a backward pass if a weight has been assigned since its use, even its own value.
            if copy is not None and values_of(ops.any(ops.not_equal(variable.value, copy))):
                variable.assign(copy)


def _wrapped(method: Any, around: Any) -> Any:
    @functools.wraps(method)
    def wrapper(*args: object, **kwargs: object) -> object:
        return around(method, *args, **kwargs)

    return wrapper
