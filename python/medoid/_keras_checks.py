"""Checks the values that a Keras loss gets, which are unknown while Keras compiles it."""

from __future__ import annotations

import math
from typing import Any

import keras
from keras import ops

#: Fewer rows of logits may look like probabilities by chance.
_MIN_TELLING_ROWS = 4


def are_probabilities(rows: Any) -> Any:
    """Whether the rows come from a softmax in float32, as a boolean tensor."""
    fits = ops.logical_and(ops.min(rows, -1) >= 0, ops.abs(ops.sum(rows, -1) - 1) < 1e-5)
    return ops.logical_and(ops.all(fits), ops.size(fits) >= _MIN_TELLING_ROWS)


def refused_if(is_wrong: Any, values: Any, message: str) -> Any:
    """Returns `values`, or raises. TensorFlow's compiler drops assertions, so there they become NaN instead."""

    def check(is_wrong: Any) -> None:
        if is_wrong:
            raise ValueError(message)

    if keras.backend.backend() == "jax":
        import jax

        jax.debug.callback(check, is_wrong)
    elif keras.backend.backend() == "torch" and not is_wrong.is_meta:
        check(is_wrong)
    return values * ops.where(is_wrong, math.nan, 1.0)
