"""Facts that must be equal at all members, such as classes or the result of preprocessing a public sample."""

from __future__ import annotations

import hashlib
import itertools
import json
import math
import numbers
import random
import reprlib
from typing import Any, ItemsView, Iterator, KeysView, Mapping, Sequence, ValuesView

from ._fact_labels import split_labels
from ._model import is_instance
from ._preprocessing import keras_preprocessing, pipeline_facts

#: medoid refuses more facts, longer names and longer sketches.
_MAX_FACTS, _MAX_NAME_LENGTH, _SKETCH_LENGTH = 32, 64, 16
#: A fact is read value by value at every start. This many take some seconds.
_MAX_VALUES = 4_000_000
#: Enough for the class of a Pipeline's step, and the beginning of its digest.
_STEP_PREVIEW_LENGTH = 32
#: States when the script freezes BatchNorm. Unlike other facts, all members must have it, or none.
FREEZE_FACT = "medoid.freeze_batch_norm"


def check_facts(given: object) -> None:
    if not isinstance(given, (Mapping, type(None))):
        raise TypeError(f"facts is a {type(given).__name__}. Pass a dict, such as {{'classes': ['no', 'yes']}}.")


def stated_facts(model: object, given: Mapping[str, object] | None, local: Sequence[str] = ()) -> dict[str, object]:
    """The field `facts` of `hello`. With `local` tensors, members may rightly have their own labels or adapters."""
    check_facts(given)
    found = {} if local else _of_model(model)
    given, steps = given or {}, pipeline_facts(model)
    facts = {name: value for name, value in {**found, **steps, **given}.items() if value is not None}
    if len(facts) > _MAX_FACTS:
        raise ValueError(f"The script states {len(facts)} facts. Join some in a list, to have at most {_MAX_FACTS}.")
    for name in facts:
        if not isinstance(name, str) or not 0 < len(name) <= _MAX_NAME_LENGTH or name == "__proto__":
            raise ValueError(f"A fact is named {name!r}. Choose another text of 1 to {_MAX_NAME_LENGTH} characters.")
    stated = {name: _Fact(name, value).message() for name, value in facts.items()}
    if "id2label" in found.keys() - given.keys():
        stated["id2label"]["terms"] = _terms(found["id2label"])
    for name in steps.keys() - given.keys():
        stated[name]["preview"] = steps[name][:_STEP_PREVIEW_LENGTH]
    for name, values in ({} if local else _of_layers(model)).items():
        # A script that has used up its facts must keep working.
        if values and name not in given and len(stated) < _MAX_FACTS:
            stated[name] = _Fact(name, values).message()
            if name == "label2id":
                stated[name]["terms"] = _terms([label for labels in values for label in labels])
    return dict(stated)


def _terms(labels: Sequence[str]) -> object:
    return _Fact("terms", set(labels)).message()["digest"]


def _modules_of(model: Any) -> list[Any]:
    return list(model.modules()) if is_instance(model, "torch.nn", "Module") else []


def _of_layers(model: object) -> dict[str, list[Any]]:
    """The label maps, trainable tokens and preprocessing that a model's layers hold."""
    labels: list[dict[str, str]] = []
    tokens: list[object] = []
    has_id2label = "id2label" in _of_model(model)
    for module in _modules_of(model):
        if is_instance(module, "transformers.modeling_utils", "PreTrainedModel") and not has_id2label:
            known = getattr(module.config, "label2id", None)
            ids = {str(label): str(i) for label, i in known.items()} if isinstance(known, Mapping) else {}
            if ids not in labels and any(label != f"LABEL_{i}" for label, i in ids.items()):
                labels.append(ids)
        if is_instance(module, "peft.tuners.trainable_tokens.layer", "TrainableTokensLayer"):
            tokens += module.token_indices.values()
    return {"label2id": labels, "trainable_token_indices": tokens, "keras_preprocessing": keras_preprocessing(model)}


def _of_model(model: object) -> dict[str, list[str]]:
    """What gives the tensors of transformers and PEFT their meaning, also inside wrappers."""
    labels: list[list[str]] = []
    scalings: list[str] = []
    for module in _modules_of(model):
        if is_instance(module, "transformers.modeling_utils", "PreTrainedModel"):
            known = getattr(getattr(module, "config", None), "id2label", None)
            by_id = known if isinstance(known, Mapping) else dict(enumerate(known if isinstance(known, list) else ()))
            # A map that was read from JSON has its numbers as texts.
            names = [str(by_id[key]) for key in sorted(by_id, key=lambda key: str(key).zfill(12))]
            if names not in labels and names != [f"LABEL_{i}" for i in range(len(names))]:
                labels.append(names)
        if is_instance(module, "peft.tuners.tuners_utils", "BaseTunerLayer"):
            scaling = getattr(module, "scaling", None)
            values = scaling.values() if isinstance(scaling, dict) else ()
            scalings += [f"{float(one):.6g}" for one in values if isinstance(one, numbers.Real)]
    runs = [f"{value} in {len(list(run))} layers" for value, run in itertools.groupby(scalings)]
    found = {"id2label": [name for names in labels for name in names], "peft_scaling": runs}
    return {name: values for name, values in found.items() if values}


class _Fact:
    """A digest of the structure, texts and integers, and a sketch of the floats, whose last bits vary by machine.

    The sketch adds the floats into a few sums, with fixed random signs. So two sketches are about as far apart as the
    values are. `asinh` keeps one large value from hiding the others.
    """

    def __init__(self, name: str, value: object) -> None:
        self._name = name
        self._digest = hashlib.sha256()
        self._sums = [0.0] * _SKETCH_LENGTH
        self._floats = 0
        self._signs = random.Random(0)
        self._value = self._plain(self._with_labels(value))
        self._add(self._value)

    def message(self) -> dict[str, object]:
        preview = reprlib.repr(self._value)[:100]
        return {"digest": self._digest.hexdigest(), "sketch": self._sums[: self._floats], "preview": preview}

    def _with_labels(self, value: object) -> object:
        labelled = None if type(value) in (float, int, str) else split_labels(value)
        return value if labelled is None else [labelled.labels, labelled.values]

    def _plain(self, value: Any) -> object:
        size = math.prod(getattr(value, "shape", ()))
        if isinstance(value, Iterator):
            value = list(itertools.islice(value, _MAX_VALUES + 1))
            size = len(value)
        if size > _MAX_VALUES:
            raise ValueError(f"The fact {self._name} has more than {_MAX_VALUES} values. State a part of it.")
        if is_instance(value, "pandas", "DataFrame"):
            # The order of the columns matters to a model, and a dict would lose it.
            return list(value.items())
        if not hasattr(value, "tolist") and hasattr(value, "numpy"):
            value = value.numpy()
        return value.tolist() if hasattr(value, "tolist") else value

    def _add(self, value: object) -> None:
        value = self._with_labels(value)
        if isinstance(value, float) and math.isfinite(value):
            self._sums[self._floats % _SKETCH_LENGTH] += math.asinh(value if self._signs.random() < 0.5 else -value)
            self._floats += 1
            self._digest.update(b"~")
        elif value is None or isinstance(value, (str, int, float)):
            self._digest.update(json.dumps(value).encode() + b",")
        elif isinstance(value, Mapping):
            self._add(sorted(((str(key), one) for key, one in value.items()), key=lambda pair: pair[0]))
        elif isinstance(value, (set, frozenset)):
            self._add(sorted(value, key=str))
        elif isinstance(value, (Sequence, KeysView, ValuesView, ItemsView)):
            self._digest.update(b"[%d:" % len(value))
            for one in value:
                self._add(one)
        elif (plain := self._plain(value)) is not value:
            self._add(plain)
        else:
            kind = type(value).__name__
            raise TypeError(f"The fact {self._name} has a {kind}. Use texts, numbers, arrays, lists and dicts.")
