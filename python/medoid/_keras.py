"""The models of Keras 3."""

from __future__ import annotations

import os
import re
from fnmatch import fnmatchcase
from typing import Sequence

from keras import Layer, Variable, layers

from ._exchange import Exchange
from ._model import Model, Role, Use, is_instance
from ._numpy import ReplacedTensor
from ._renamed import Renamed
from ._tensors import Tensor


def keras_model(layer: Layer, check_output: bool, exchange: Sequence[str], local: Sequence[str]) -> Model:
    if not layer.weights:
        raise ValueError("The Keras model has no weights yet. Build it, or call it once, before medoid.join.")
    if not is_instance(layer, "torch.nn", "Module"):
        return KerasModel(layer)
    from ._modules import Module, entries_of

    # On PyTorch, a model is a module, and keeps the names with which earlier releases founded swarms.
    known = os.environ.get("MEDOID_FROZEN", "").split()
    if known and Exchange(Module(layer, False), exchange, local).frozen_digest() in known:
        return Module(layer, check_output)
    statistics = {id(one.value) for one in _statistics_of(layer)}
    tables = {id(one.value) for one in _tables_of(layer)}
    # Such as the seeds of Dropout.
    states = {id(one.value) for one in layer.variables} - {id(one.value) for one in layer.weights}
    patterns = [exchange] if isinstance(exchange, str) else exchange

    class KerasModule(Module):
        def roles(self) -> dict[str, Role]:
            roles = super().roles()
            for name, entry in entries_of(layer):
                is_chosen = any(fnmatchcase(name, one) for one in patterns)
                if id(entry.value) in states:
                    roles[name] = Role(Use.LOCAL, is_buffer=not is_chosen)
                elif id(entry.value) in statistics and not is_chosen:
                    roles[name] = Role(Use.EXCHANGED, is_buffer=True)
                elif id(entry.value) in tables:
                    roles[name] = roles[name]._replace(is_table=True)
            return roles

    return KerasModule(layer, check_output)


def with_stable_names(layer: Layer, model: Model) -> Model:
    """Names each weight by its position and kind, as in `w0.kernel`, on every backend and as medoid/client does."""
    # Keras numbers unnamed weights through the whole process.
    names = [f"w{i}.{re.sub(r'^variable_[0-9]+$', 'variable', one.name)}" for i, one in enumerate(layer.weights)]
    if isinstance(model, KerasModel):
        return Renamed(model, dict(zip(model.tensors(), names)))
    from ._modules import entries_of

    paths: dict[int, list[str]] = {}
    for path, entry in entries_of(layer):
        paths.setdefault(id(entry.value), []).append(path)
    weights = zip(names, layer.weights)
    return Renamed(model, {path: name for name, one in weights for path in paths.get(id(one.value), ())})


class KerasModel(Model):
    """A weight is named by its position, as in `0.kernel`. The names of layers depend on what else a script builds."""

    def __init__(self, layer: Layer) -> None:
        self._layer = layer

    def tensors(self) -> dict[str, Tensor]:
        return {f"{i}.{one.name}": ReplacedTensor(one.value, one.assign) for i, one in enumerate(self._layer.weights)}

    def roles(self) -> dict[str, Role]:
        statistics = set(map(id, _statistics_of(self._layer)))
        tables = set(map(id, _tables_of(self._layer)))
        return {
            name: Role(
                Use.EXCHANGED if one.trainable or id(one) in statistics else Use.FROZEN,
                id(one) in statistics,
                id(one) in tables,
            )
            for name, one in zip(self.tensors(), self._layer.weights)
        }


def _tables_of(root: Layer) -> list[Variable]:
    found = [one for one in root._flatten_layers() if isinstance(one, layers.Embedding)]
    return [one for layer in found for one in layer.weights if one.name == "embeddings"]


def _statistics_of(root: Layer) -> list[Variable]:
    """The variables that BatchNorm updates. A frozen layer updates none."""
    norms = [one for one in root._flatten_layers() if isinstance(one, layers.BatchNormalization)]
    return [one for norm in norms if norm.trainable and norm.built for one in (norm.moving_mean, norm.moving_variance)]
