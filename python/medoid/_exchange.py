"""Decides which tensors of a model are exchanged, and copies them to and from the shared memory."""

from __future__ import annotations

import math
from fnmatch import fnmatchcase
from typing import Hashable, Iterator, Sequence

from ._environment import some_of, warn
from ._frozen import frozen_digest
from ._model import Model, Use
from ._tensors import Tensor


class Exchange:
    def __init__(self, model: Model, exchange: Sequence[str], local: Sequence[str]) -> None:
        self._model = model
        tensors, roles = model.tensors(), model.roles()
        self._names = set(tensors)
        kept = {name: roles[name].use for name in _matching(list(tensors), local)}
        for use, patterns in ((Use.EXCHANGED, exchange), (Use.LOCAL, local)):
            for name in _matching(list(tensors), patterns):
                roles[name] = roles[name]._replace(use=use)
        self._roles = roles

        #: For each further name of an exchanged tensor, the name under which it travels.
        self._ties: dict[str, str] = {}
        identities = model.identities()
        first: dict[Hashable, str] = {}
        for name in sorted(tensors, key=lambda name: roles[name].use is not Use.EXCHANGED):
            identity = name if identities[name] is None else identities[name]
            if first.setdefault(identity, name) != name:
                if roles[first[identity]].use is Use.EXCHANGED:
                    self._ties[name] = first[identity]
                roles[name] = roles[name]._replace(use=Use.LOCAL)

        #: The tensors of `local`, with the use that each would have otherwise.
        self.local = {name: use for name, use in kept.items() if name not in self._ties}
        self._shapes = {name: tensor.shape for name, tensor in tensors.items() if roles[name].use is Use.EXCHANGED}
        self._places: dict[str, slice] = {}
        #: The size of the shared memory, in bytes.
        self.size = 0
        for name, shape in self._shapes.items():
            start, self.size = self.size, self.size + 4 * math.prod(shape)
            if self.size > start:
                self._places[name] = slice(start, self.size)
        if self.size == 0:
            raise ValueError("The model has nothing to train. Unfreeze some parameters before medoid.join.")
        self._fixed = [name for name in tensors if roles[name].use in (Use.FROZEN, Use.CONSTANT)]
        self._checksums = {name: tensors[name].checksum() for name in self._fixed}

    @property
    def names(self) -> set[str]:
        """The exchanged tensors."""
        return set(self._shapes)

    def listing(self) -> list[dict[str, object]]:
        """The field `tensors` of `hello`."""
        return [
            {"name": name, "shape": shape, **({"buffer": True} if self._roles[name].is_buffer else {})}
            for name, shape in self._shapes.items()
        ]

    def tables(self, patterns: Sequence[str]) -> list[str]:
        """The field `tables` of `hello`. A tied tensor is a table if it is one under any of its names."""
        names = [name for name, role in self._roles.items() if role.is_table]
        chosen = {self._ties.get(name, name) for name in [*names, *_matching(list(self._roles), patterns)]}
        return [name for name in self._shapes if name in chosen and not self._roles[name].is_buffer]

    def frozen_digest(self) -> str | None:
        """The field `frozen` of `hello`."""
        return frozen_digest(self._model, {name: self._roles[name] for name in self._fixed})

    def load(self, memory: memoryview) -> None:
        tensors = self._current()
        for name, place in self._places.items():
            tensors[name].load(memory[place])
        for name, first in self._loosened_ties(tensors):
            tensors[name].load(memory[self._places[first]])

    def store_first(self, memory: memoryview) -> None:
        tensors = self._current()
        for name, place in self._places.items():
            tensors[name].store(memory[place])

    def store(self, memory: memoryview) -> None:
        tensors = self._current()
        for name, place in self._places.items():
            tensors[name].store_change(memory[place], self._roles[name].is_buffer)
        self._warn_of_changes(tensors)
        for name, first in self._loosened_ties(tensors):
            if tensors[name].checksum() != tensors[first].checksum():
                raise ValueError(f"{name} was tied to {first} at medoid.join and now differs. Untie them before.")

    def _loosened_ties(self, tensors: dict[str, Tensor]) -> Iterator[tuple[str, str]]:
        """The tied tensors that share no memory, as in a copy of a `state_dict`."""
        for name, first in self._ties.items():
            identity = tensors[name].identity()
            if identity is None or identity != tensors[first].identity():
                yield name, first

    def _current(self) -> dict[str, Tensor]:
        tensors = self._model.tensors()
        other = [name for name, shape in self._shapes.items() if name not in tensors or tensors[name].shape != shape]
        other += [name for name in self._ties if name not in tensors]
        if tensors.keys() - self._names:
            roles = self._model.roles()
            other += [name for name in tensors if name not in self._names and roles[name].use is Use.EXCHANGED]
            self._names.update(tensors)
        if other:
            raise ValueError(
                f"The model has other tensors than when it joined: {some_of(other)}. Names and shapes must stay."
            )
        return tensors

    def _warn_of_changes(self, tensors: dict[str, Tensor]) -> None:
        changed = []
        for name, (old_type, old_sum) in list(self._checksums.items()):
            if name in tensors:
                new_type, new_sum = self._checksums[name] = tensors[name].checksum()
                # A conversion, such as `model.half()`, is no change.
                if new_type == old_type and new_sum != old_sum:
                    changed.append(name)
                    del self._checksums[name]
        if changed:
            warn(
                f"The script changes {some_of(changed)}, which medoid took as frozen or constant. The other members "
                f"do not get the change. To share it, start a new swarm with exchange=[{changed[0]!r}] in "
                f"medoid.join. To keep it at this member, pass local=[{changed[0]!r}]. A * matches any text."
            )


def exchange_of(model: Model, exchange: Sequence[str], local: Sequence[str]) -> Exchange:
    if not model.is_sharded:
        return Exchange(model, exchange, local)
    from ._sharded import ShardedExchange, ShardedModule

    assert isinstance(model, ShardedModule)
    return ShardedExchange(model, exchange, local)


def _matching(names: Sequence[str], patterns: Sequence[str]) -> Iterator[str]:
    for pattern in [patterns] if isinstance(patterns, str) else patterns:
        found = [name for name in names if name == pattern or fnmatchcase(name, pattern)]
        if not found:
            raise ValueError(f"No tensor matches {pattern!r}. The model has {some_of(names)}.")
        yield from found
