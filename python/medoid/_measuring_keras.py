"""The measuring round in Keras 3, on every backend."""

from __future__ import annotations

import contextlib
import functools
from typing import Any, Callable, Iterator
from unittest.mock import patch

from keras import Layer, Model, layers, optimizers


@contextlib.contextmanager
def measuring_in_keras(share_of_batch: Callable[[object, int], float], model: object) -> Iterator[None]:
    if not isinstance(model, Layer):
        yield
        return

    call = layers.BatchNormalization.call

    @functools.wraps(call)
    def averaging_call(layer: Any, inputs: Any, training: bool | None = None, **options: object) -> object:
        if not (training and layer.trainable):
            return call(layer, inputs, training=training, **options)

        # The momentum of Keras is the weight of the old value.
        with patch.object(layer, "momentum", 1 - share_of_batch(layer, inputs.shape[0] or 1)):
            return call(layer, inputs, training=training, **options)

    with contextlib.ExitStack() as patches:
        patches.enter_context(patch.object(layers.BatchNormalization, "call", averaging_call))
        patches.enter_context(patch.object(optimizers.Optimizer, "apply", lambda *_, **__: None))
        for part in model._flatten_layers():
            if isinstance(part, Model) and part.compiled:
                patches.enter_context(_training_eagerly(part))
        yield


@contextlib.contextmanager
def _training_eagerly(model: Model) -> Iterator[None]:
    """A compiled step contains the optimiser's update, and the momentum as a constant."""
    before = model.run_eagerly, model.train_function
    model.run_eagerly, model.train_function = True, None
    try:
        yield
    finally:
        model.run_eagerly, model.train_function = before
