"""scikit-learn's linear models and multi-layer perceptrons as models, also at the end of a Pipeline."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

import numpy

from ._environment import say, some_of, warn
from ._model import Model, tensor_of
from ._preprocessing import pipeline_facts, steps_of
from ._tensors import Tensor

if TYPE_CHECKING:
    from numpy.typing import NDArray

_WEIGHTS = ("coef_", "intercept_", "coefs_", "intercepts_")

#: `fit` forgets its start if its result moves by less than this share of the distance between two starts.
_LEAST_INFLUENCE = 0.05


class Estimator(Model):
    def __init__(self, model: object) -> None:
        self._model, self._preprocessing = model, pipeline_facts(model)
        estimator = (steps_of(model) or [model])[-1]
        self._name = type(estimator).__name__
        self._fields = vars(estimator)
        if self._fields.get("average"):
            raise ValueError(f"{self._name} with `average` keeps weights that medoid cannot set. Use average=False.")
        self.has_shapes = bool(self._weights())
        if hasattr(estimator, "n_features_in_") or "steps" in self._fields:
            self._require_weights()
        if self._fields.get("warm_start") is False:
            self._fields["warm_start"] = True
            say(f"{self._name} now has warm_start=True. Without it, fit ignores the swarm's model.")
        self._start = numpy.zeros(0)
        self._previous: tuple[NDArray[numpy.float64], NDArray[numpy.float64]] | None = None
        self._has_warned = False
        can_go_on = "warm_start" in self._fields or hasattr(estimator, "partial_fit")
        if not can_go_on or self._fields.get("solver") == "liblinear":
            self._warn_of_forgetting()

    def _weights(self) -> list[str]:
        return [key for key in _WEIGHTS if key in self._fields]

    def _require_weights(self) -> None:
        if not {"coef_", "coefs_"} & set(self._fields):
            raise TypeError(
                f"{self._name} has no coef_ or coefs_ that members could combine. Use a linear model or an MLP."
            )

    def _require_same_preprocessing(self) -> None:
        changed = [name for name, fact in pipeline_facts(self._model).items() if fact != self._preprocessing.get(name)]
        if changed:
            raise ValueError(
                f"The loop has fitted or changed {some_of(changed)}, but this preprocessing must be equal at all "
                "members. Fit the earlier steps once before medoid.join, on data that all members have. In the loop, "
                "train only the last step: model[-1].fit(model[:-1].transform(X), y)."
            )

    def tensors(self) -> dict[str, Tensor]:
        tensors = {}
        for key in self._weights():
            if isinstance(self._fields[key], list):
                layers = {f"{key}.{i}": layer for i, layer in enumerate(self._fields[key])}
                tensors.update({name: tensor_of(layers, name) for name in layers})
            else:
                tensors[key] = tensor_of(self._fields, key)
        return tensors

    def description(self) -> str:
        # Equal shapes do not show that the rows of coef_ mean the same classes.
        return repr(numpy.asarray(self._fields["classes_"]).tolist()) if "classes_" in self._fields else ""

    def make_first(self) -> None:
        self._require_weights()
        self._require_same_preprocessing()
        random = numpy.random.RandomState(0)
        for name, tensor in self.tensors().items():
            # The layers of an MLP get Glorot's initialisation, as in scikit-learn. Linear models start at 0.
            bound = math.sqrt(6 / sum(tensor.shape)) if name.startswith("coefs_") else 0
            tensor.load(memoryview(random.uniform(-bound, bound, math.prod(tensor.shape)).astype("f")).cast("B"))
        self.has_shapes = True

    def _vector(self) -> NDArray[numpy.float64]:
        data = b"".join(piece for tensor in self.tensors().values() for piece in tensor.pieces())
        return numpy.frombuffer(data, numpy.float32).astype(numpy.float64)

    def begin(self) -> None:
        self._start = self._vector()

    def finish(self, has_trained: bool) -> bool:
        if has_trained:
            self._require_same_preprocessing()
            result = self._vector()
            if self._previous is not None and result.shape == self._start.shape:
                start_moved = numpy.linalg.norm(self._start - self._previous[0])
                if numpy.linalg.norm(result - self._previous[1]) < _LEAST_INFLUENCE * start_moved:
                    self._warn_of_forgetting()
            self._previous = self._start, result
        return False

    def _warn_of_forgetting(self) -> None:
        if not self._has_warned:
            warn(
                f"The result of {self._name}.fit does not depend on the swarm's model, so the swarm only averages "
                "local fits. Use partial_fit, or a solver that supports warm_start with a small max_iter."
            )
        self._has_warned = True
