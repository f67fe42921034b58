"""Decides which tensors of a model are exchanged, and copies them to and from the shared memory."""

from __future__ import annotations

import math
import os
from fnmatch import fnmatchcase
from typing import Hashable, Iterator, Mapping, Sequence

from ._environment import some_of, warn
from ._frozen import frozen_digest
from ._model import Model, Use
from ._tensors import Tensor

#: A warning proposes at most this many patterns.
_MAX_PATTERNS = 3
#: A larger entry of a dict is taken to be a weight, and no statistic. It is the limit for columns.
_MAX_STATISTIC_SIZE = 10_000


class Exchange:
    def __init__(
        self, model: Model, exchange: Sequence[str], local: Sequence[str], constant: Sequence[str] = ()
    ) -> None:
        self._model = model
        tensors, roles = model.tensors(), model.roles()
        roles.update({name: roles[name]._replace(use=Use.CONSTANT) for name in constant})
        self._names = set(tensors)
        kept = {name: roles[name].use for name in _matching(list(tensors), local)}
        for use, patterns in ((Use.EXCHANGED, exchange), (Use.LOCAL, local)):
            for name in _matching(list(tensors), patterns):
                roles[name] = roles[name]._replace(use=use)
        self._roles = roles
        own = [name for name, role in roles.items() if role.use is Use.LOCAL and (name in kept or not role.is_buffer)]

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
        unfrozen = set(_matching(list(tensors), exchange))
        self._chosen = unfrozen
        self._exact: set[str] = set()
        #: Whether a tensor of `local` gets its values from training.
        self.trains_local = any(use is Use.EXCHANGED or name in unfrozen for name, use in self.local.items())
        #: Whether the model has weights that may differ between members.
        self.keeps_weights = any(name not in self._ties for name in own)
        self._tied_local = [name for name in kept if name in self._ties]
        self._shapes = {name: tensor.shape for name, tensor in tensors.items() if roles[name].use is Use.EXCHANGED}
        self._places: dict[str, slice] = {}
        #: The size of the shared memory, in bytes.
        self.size = 0
        for name, shape in self._shapes.items():
            start, self.size = self.size, self.size + 4 * math.prod(shape)
            if self.size > start:
                self._places[name] = slice(start, self.size)
        if self.size == 0:
            raise ValueError(self._nothing_to_train())
        self._fixed = [name for name in tensors if roles[name].use in (Use.FROZEN, Use.CONSTANT)]
        self._checksums = {name: tensors[name].checksum() for name in self._fixed}

    @property
    def names(self) -> set[str]:
        """The exchanged tensors."""
        return set(self._shapes)

    @property
    def frozen(self) -> list[str]:
        """The frozen weights, without constants that a model computes itself."""
        return [name for name in self._fixed if self._roles[name].use is Use.FROZEN]

    @property
    def parameters(self) -> set[str]:
        """The exchanged tensors that are no buffers."""
        return {name for name in self._shapes if not self._roles[name].is_buffer}

    @property
    def places(self) -> dict[str, slice]:
        """The bytes of each exchanged tensor in the shared memory."""
        return dict(self._places)

    @property
    def parameter_places(self) -> dict[str, slice]:
        """The bytes of each exchanged parameter in the shared memory."""
        return {name: place for name, place in self._places.items() if not self._roles[name].is_buffer}

    @property
    def possible_constants(self) -> dict[str, slice]:
        """The bytes of each exchanged tensor that the script may never train, and has not named in `exchange`."""
        return {
            name: place
            for name, place in self._places.items()
            if name not in self._chosen
            and (
                self._roles[name].is_buffer
                or (self._roles[name].is_guess and math.prod(self._shapes[name]) <= _MAX_STATISTIC_SIZE)
            )
        }

    def check(self) -> None:
        """Refuses a choice of tensors that would run, but would not do what the script asks for."""
        if self.parameters.isdisjoint(self._places):
            raise ValueError(self._nothing_to_train())
        if self._tied_local:
            name = self._tied_local[0]
            raise ValueError(
                f"local= cannot keep {name} at this member: it is tied to {self._ties[name]}, which is exchanged. "
                "Name both in local=, or untie them before medoid.join."
            )

    def _nothing_to_train(self) -> str:
        parameters = {name: role.use for name, role in self._roles.items() if not role.is_buffer}
        if any(self.local.get(name) is Use.EXCHANGED for name in parameters):
            remedy = "local= keeps all trainable parameters at this member. Leave some of them out of it."
        elif parameters:
            remedy = (
                'Unfreeze some parameters before medoid.join. If a library unfreezes them later, pass exchange=["*"].'
            )
        else:
            remedy = "Make the tensors that the script trains parameters, and not buffers."
        return f"The model has nothing to train together, because no parameter is exchanged. {remedy}"

    def make_exact(self, patterns: Sequence[str]) -> None:
        """A tied tensor is exact if a pattern matches any of its names."""
        for pattern in patterns:
            names = {self._ties.get(name, name) for name in _matching(list(self._roles), [pattern])} & self.names
            if not names:
                raise ValueError(
                    f"exact= has {pattern!r}, which matches no exchanged tensor. "
                    "Name it in exchange= too, and not in local=."
                )
            self._exact |= names

    def listing(self) -> list[dict[str, object]]:
        """The field `tensors` of `hello`."""
        return [
            {
                "name": name,
                "shape": shape,
                **({"buffer": True} if self._roles[name].is_buffer else {}),
                **({"exact": True} if name in self._exact else {}),
            }
            for name, shape in self._shapes.items()
        ]

    def tables(self, patterns: Sequence[str]) -> list[str]:
        """The field `tables` of `hello`. A tied tensor is a table if it is one under any of its names."""
        names = [name for name, role in self._roles.items() if role.is_table]
        chosen = {self._ties.get(name, name) for name in [*names, *_matching(list(self._roles), patterns)]}
        return [name for name in self._shapes if name in chosen and not self._roles[name].is_buffer]

    def frozen_digest(self, replacements: Mapping[str, Tensor] | None = None) -> str | None:
        """The field `frozen` of `hello`."""
        return frozen_digest(self._model, {name: self._roles[name] for name in self._fixed}, replacements)

    def load(self, memory: memoryview) -> None:
        tensors = self._current()
        for name, place in self._places.items():
            tensors[name].load(memory[place])
        for name, first in self._loosened_ties(tensors):
            tensors[name].load(memory[self._places[first]])

    def put(self, values: Mapping[str, memoryview]) -> None:
        """Loads some of the exchanged tensors, under all their names."""
        tensors = self._model.tensors()
        for name, first in [*zip(values, values), *self._ties.items()]:
            if first in values and name in tensors and self.fits(first, tensors):
                tensors[name].load(values[first])

    def fits(self, name: str, tensors: Mapping[str, Tensor]) -> bool:
        """Whether an exchanged tensor is still there, with its shape. If not, `store` will say so."""
        return name in tensors and tensors[name].shape == self._shapes[name]

    def store_first(self, memory: memoryview) -> None:
        tensors = self._current()
        for name, place in self._places.items():
            tensors[name].store(memory[place])

    def store(self, memory: memoryview) -> None:
        tensors = self._current()
        for name, place in self._places.items():
            tensors[name].store_change(memory[place], self._roles[name].is_buffer or name in self._exact)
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
            self.keeps_weights = True
            parameters = {name for name, role in self._roles.items() if not role.is_buffer}
            patterns = patterns_for(changed, parameters.difference(changed))
            keep = f"pass local={patterns}"
            if len(patterns) > _MAX_PATTERNS:
                # A wider pattern costs only traffic in exchange=. In local=, it would end the sharing of other tensors.
                patterns, keep = [os.path.commonprefix(changed) + "*"], "name these tensors in local="
            warn(
                f"The script changes {some_of(changed)}, which medoid took as frozen or constant. The other members "
                f"do not get the change. To share it, start a new swarm with exchange={patterns} in "
                f"medoid.join. To keep it at this member, {keep}. A * matches any text."
            )


def patterns_for(names: list[str], others: set[str]) -> list[str]:
    """Few patterns that match all `names`, and none of the `others`."""
    if len(names) <= _MAX_PATTERNS:
        return names
    taken = {pattern for name in others for pattern in _enclosing(name)}
    widest = (next((one for one in _enclosing(name) if one not in taken), name) for name in names)
    return list(dict.fromkeys(widest))


def _enclosing(name: str) -> list[str]:
    """For `a.b.c`, the patterns `a.*` and `a.b.*`."""
    return [name[: i + 1] + "*" for i, letter in enumerate(name) if letter == "."]


def _matching(names: Sequence[str], patterns: Sequence[str]) -> Iterator[str]:
    for pattern in [patterns] if isinstance(patterns, str) else patterns:
        found = [name for name in names if name == pattern or fnmatchcase(name, pattern)]
        if not found:
            raise ValueError(f"No tensor matches {pattern!r}. The model has {some_of(names)}.")
        yield from found
