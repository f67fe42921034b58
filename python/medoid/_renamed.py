"""A model whose tensors have other names."""

from __future__ import annotations

from typing import Hashable, Mapping, TypeVar

from ._model import Model, Role
from ._tensors import Tensor

Value = TypeVar("Value")


class Renamed(Model):
    """`names` maps old names to new ones, in the new order. Several may share a new one. Other tensors follow."""

    def __init__(self, model: Model, names: Mapping[str, str]) -> None:
        self._model, self._names = model, names

    def tensors(self) -> dict[str, Tensor]:
        return self._renamed(self._model.tensors())

    def roles(self) -> dict[str, Role]:
        return self._renamed(self._model.roles())

    def begin(self) -> None:
        self._model.begin()

    def finish(self, has_trained: bool) -> bool:
        return self._model.finish(has_trained)

    def identities(self) -> dict[str, Hashable]:
        return self._renamed(self._model.identities())

    def names_in_module(self, names: set[str]) -> set[str]:
        first = {new: old for old, new in reversed(list(self._names.items()))}
        return {first.get(name, name) for name in names}

    def _renamed(self, values: Mapping[str, Value]) -> dict[str, Value]:
        renamed = {new: values[old] for old, new in self._names.items() if old in values}
        return {**renamed, **{name: value for name, value in values.items() if name not in self._names}}
