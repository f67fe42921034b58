"""Seeds the script's generators of random numbers in secret.

Under a known seed, the numbers that one record draws would decide those of the next.
"""

from __future__ import annotations

import contextlib
import random
import sys
from typing import Iterable, Iterator

import torch

from . import _secure
from ._device import has_mps, started_backends


class Generators:
    """The global generators of PyTorch, Python and NumPy, and those in `own`."""

    def __init__(self, own: Iterable[object]) -> None:
        on_gpus = [one for backend in started_backends(torch).values() for one in backend.default_generators]
        on_apple = [torch.mps._get_default_mps_generator()] if has_mps(torch) else []
        found = [torch.default_generator, *on_gpus, *on_apple, random._inst, *own]
        if "numpy" in sys.modules:
            import numpy.random

            found.append(numpy.random.mtrand._rand)
        self._of_torch = [one for one in found if isinstance(one, torch.Generator)]
        self._others = [one for one in found if not isinstance(one, torch.Generator)]
        self._seeds: list[int] = []

    def seed(self, common: int | None = None) -> None:
        """Gives all generators new seeds. With `common`, those outside PyTorch start from that seed.

        Under vmap, one number from Python or NumPy serves a whole chunk. All records of a step must then get the same
        one, or their numbers would depend on which records share a chunk.
        """
        self._seeds = [one.manual_seed(_secure.seed()).initial_seed() for one in self._of_torch]
        for place, other in enumerate(self._others):
            _seed(other, _secure.seed() if common is None else common + place)

    def has_known_seed(self) -> bool:
        """Whether the script has seeded a generator of PyTorch since `seed`."""
        return self._seeds != [one.initial_seed() for one in self._of_torch]

    @contextlib.contextmanager
    def restored(self) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            for one in self._of_torch:
                stack.callback(one.set_state, one.get_state())
            for other in self._others:
                _restore_at_exit(other, stack)
            yield


def _seed(generator: object, seed: int) -> None:
    if isinstance(generator, random.Random):
        generator.seed(seed)
        return
    import numpy.random

    if isinstance(generator, numpy.random.RandomState):
        generator.seed(seed % 2**32)
    elif isinstance(generator, numpy.random.Generator):
        generator.bit_generator.state = type(generator.bit_generator)(seed).state


def _restore_at_exit(generator: object, stack: contextlib.ExitStack) -> None:
    if isinstance(generator, random.Random):
        stack.callback(generator.setstate, generator.getstate())
        return
    import numpy.random

    if isinstance(generator, numpy.random.RandomState):
        stack.callback(generator.set_state, generator.get_state(legacy=False))
    elif isinstance(generator, numpy.random.Generator):
        stack.callback(setattr, generator.bit_generator, "state", generator.bit_generator.state)
