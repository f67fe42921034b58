"""Turns off the compiler of Keras's backend for a block, without losing the code that it has compiled.

A model's `run_eagerly` would not do: `compile` resets it, and it reaches no outer model and no step of the script.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
from typing import Any, Iterator
from unittest.mock import patch

import keras
import numpy


@contextlib.contextmanager
def eager_keras() -> Iterator[None]:
    backend = keras.backend.backend()
    with contextlib.ExitStack() as stack:
        if backend == "jax":
            import jax

            stack.enter_context(jax.disable_jit())
        elif backend == "torch":
            from ._eager import eager

            stack.enter_context(eager())
        elif backend == "tensorflow":
            stack.enter_context(_without_tf_function())
        yield


def values_of(tensor: Any) -> Any:
    """Returns a NumPy array, or None where Keras or its backend only traces the computation."""
    backend = keras.backend.backend()
    tensor = keras.ops.stop_gradient(tensor)

    if backend == "jax":
        import jax

        if isinstance(tensor, jax.core.Tracer):
            return None
    elif backend == "tensorflow":
        if not _tensorflow().executing_eagerly():
            return None
    elif backend == "torch" and tensor.is_meta:
        return None

    # On the CPU, the conversion may share the tensor's memory.
    return numpy.array(keras.ops.convert_to_numpy(tensor))


def _tensorflow() -> Any:
    """TensorFlow has no types, and mypy would take any folder of that name for it."""
    return importlib.import_module("tensorflow")


def _without_tf_function() -> contextlib.AbstractContextManager[object]:
    """Unlike `tf.config.run_functions_eagerly`, this converts NumPy's arrays, and leaves `tf.data` its AutoGraph."""
    tf = _tensorflow()
    function_class = type(tf.function(lambda: None))
    call = function_class.__call__

    def converted(value: object) -> object:
        return tf.convert_to_tensor(value) if isinstance(value, (numpy.ndarray, numpy.generic)) else value

    def as_declared(value: object, spec: object) -> object:
        return tf.convert_to_tensor(value, spec.dtype) if isinstance(spec, tf.TensorSpec) else value

    @functools.wraps(call)
    def eager_call(function: Any, /, *args: object, **kwargs: object) -> object:
        # A subclass, such as the functions of a SavedModel, has only its graph.
        if type(function) is not function_class or not tf.executing_eagerly():
            return call(function, *args, **kwargs)

        declared = tuple(map(as_declared, args, function.input_signature or ()))
        args, kwargs = tf.nest.map_structure(converted, (declared + args[len(declared) :], kwargs))
        return function.python_function(*args, **kwargs)

    return patch.object(function_class, "__call__", eager_call)
