"""Preprocessing that belongs to a model without being one of its tensors: steps of a Pipeline, and layers of Keras.

It may have been fitted to patients' records. So it becomes a digest, because a fact's floats can be read back.
"""

from __future__ import annotations

import hashlib
import inspect
import numbers
import re
from typing import Any, Iterator, Mapping, Sequence

from ._model import is_instance

#: These attributes of scikit-learn say how a step was fitted, and not what it computes.
_INCIDENTAL = {"copy", "memory", "n_features_in_", "n_iter_", "n_jobs", "n_samples_seen_", "random_state", "verbose"}
#: Machines differ in the last bits of a fit. A smaller value is what they leave of a 0, such as a centred mean.
_DIGITS, _NEARLY_ZERO = 6, 1e-12
#: The attributes in which layers of Keras keep constants. An adapted Normalization has frozen weights instead.
_KERAS_CONSTANTS = {
    "Normalization": ("input_mean", "input_variance"),
    "Rescaling": ("scale", "offset"),
    "Discretization": ("bin_boundaries",),
}
_KERAS_VOCABULARIES = ("TextVectorization", "StringLookup", "IntegerLookup")


def is_pipeline(model: object) -> bool:
    return is_instance(model, "sklearn.pipeline", "Pipeline")


def steps_of(model: Any) -> list[Any]:
    """The steps of a Pipeline, with those of nested ones in their place. Any other model is its only step."""
    if not is_pipeline(model):
        return [model]
    return [inner for _, step in model.steps if step not in (None, "passthrough") for inner in steps_of(step)]


def pipeline_facts(model: object) -> dict[str, str]:
    """A fact for each step before the last, and one for their order. Samplers do not act on predictions."""
    if not is_pipeline(model):
        return {}
    steps = [step for step in steps_of(model)[:-1] if hasattr(step, "transform")]
    facts = {f"pipeline step {i}": _summary(step, step) for i, step in enumerate(steps, 1)}
    return {"pipeline": ", ".join(type(step).__name__ for step in steps), **facts}


def keras_preprocessing(model: Any) -> list[str]:
    found = []
    for layer in model._flatten_layers() if is_instance(model, "keras", "Layer") else ():
        kinds = [kind for kind in _KERAS_CONSTANTS if is_instance(layer, "keras.layers", kind)]
        values = [getattr(layer, name, None) for kind in kinds for name in _KERAS_CONSTANTS[kind]]
        if any(is_instance(layer, "keras.layers", kind) for kind in _KERAS_VOCABULARIES):
            values.append(layer.get_vocabulary())
        if any(value is not None for value in values):
            found.append(_summary(layer, values))
    return found


def _summary(owner: object, state: object) -> str:
    digest = hashlib.sha256()
    for token in _tokens(state, ()):
        digest.update(token.encode() + b"\n")
    return f"{type(owner).__name__} {digest.hexdigest()}"


def _tokens(value: Any, parents: tuple[int, ...]) -> Iterator[str]:
    """Unlike a pickle, these do not depend on the order of a dict, on shared objects, or on the last bits of floats."""
    if isinstance(value, numbers.Real):
        yield _rounded(value)
    elif isinstance(value, str):
        yield ascii(str(value))
    elif value is None or isinstance(value, (bytes, re.Pattern)):
        yield ascii(value)
    elif inspect.isroutine(value) or inspect.isclass(value) or is_instance(value, "numpy", "ufunc"):
        yield getattr(value, "__name__", "function")
    elif hasattr(value, "tolist") and not hasattr(value, "to_dict"):
        yield from _tokens(value.tolist(), parents)
    elif id(value) not in parents:
        yield "["
        for part in _parts_of(value):
            yield from _tokens(part, (*parents, id(value)))
        yield "]"


def _rounded(number: Any) -> str:
    # A category may be a long code, also in a column of floats.
    if isinstance(number, numbers.Integral) or float(number).is_integer():
        return str(int(number))
    return "0" if abs(number) < _NEARLY_ZERO else f"{float(number):.{_DIGITS}g}"


def _parts_of(value: Any) -> Sequence[object]:
    if isinstance(value, Mapping):
        return [(key, value[key]) for key in sorted(value, key=str)]
    if isinstance(value, (set, frozenset)):
        return sorted(value, key=str)
    if isinstance(value, Sequence):
        return value
    if hasattr(value, "get_params"):
        state = {name: one for name, one in vars(value).items() if _shapes_output(value, name, one)}
        return [type(value).__name__, state]
    if hasattr(value, "tocoo"):
        sparse = value.tocoo()
        return [sparse.row, sparse.col, sparse.data]
    if hasattr(value, "to_dict"):
        return [value.to_dict()]
    if hasattr(value, "numpy"):
        return [value.numpy()]
    try:
        # The arguments and the state from which pickle would rebuild it, as for a spline or a tree.
        return [type(value).__name__, *value.__reduce_ex__(2)[1:3]]
    except TypeError:
        return [type(value).__name__]


def _shapes_output(step: object, name: str, value: object) -> bool:
    if name in ("vocabulary_", "fixed_vocabulary_"):
        # A vectoriser with a given vocabulary needs no fit, and sets these at its first use.
        return getattr(step, "vocabulary", None) is None
    if name.startswith("_") and type(step).__module__.startswith("sklearn."):
        # Most are caches. But TfidfVectorizer keeps its weights in such an estimator, and KNNImputer its samples.
        return hasattr(value, "get_params") or hasattr(value, "shape")
    # The second is a memory address, which subclasses of the vectorisers inherit.
    return name not in _INCIDENTAL and name != "_stop_words_id"
