"""Keeps a script's first training batches, and draws batches from them. src/client/replay/batch-store.ts is alike."""

from __future__ import annotations

import random
from typing import Iterable, Iterator, NamedTuple, TypeVar

import torch
from torch import Tensor

from ._tape import Tape

#: The store ends with the batch that reaches one of these limits. That is enough for twenty probes without a repeat.
MAX_BYTES = 128 << 20
_MAX_SAMPLES = 4096
_MAX_BATCHES = 256

Item = TypeVar("Item")


def bytes_of(tensors: Iterable[Tensor]) -> int:
    return sum(one.numel() * one.element_size() for one in tensors)


class Batch(NamedTuple):
    tape: Tape
    inputs: list[Tensor]
    size: int
    #: The class of each sample. Empty unless the loss is a cross-entropy with one label for each sample.
    classes: list[int]
    #: The factor by which a GradScaler has multiplied the loss.
    scale: float

    def has_rows(self, tensor: Tensor) -> bool:
        return tensor.shape[:1] == (self.size,)

    def differs_only_in_samples(self, other: Batch) -> bool:
        return self.tape == other.tape and all(
            other.has_rows(theirs) and own.shape[1:] == theirs.shape[1:] if self.has_rows(own) else own.equal(theirs)
            for own, theirs in zip(self.inputs, other.inputs)
        )

    def with_samples(self, samples: list[tuple[Batch, int]]) -> Batch:
        """Each sample is a row of a batch that differs from this one only in its samples."""
        inputs = [
            torch.stack([batch.inputs[i][row] for batch, row in samples]) if self.has_rows(tensor) else tensor
            for i, tensor in enumerate(self.inputs)
        ]
        return self._replace(inputs=inputs, classes=[batch.classes[row] for batch, row in samples])


class Group:
    """Batches that differ only in their samples."""

    def __init__(self, first: Batch) -> None:
        self.first = first
        self.samples_by_class: dict[int, list[tuple[Batch, int]]] = {}
        #: Whether the rows of the inputs are samples, which may form new batches. None until that is tested.
        self.may_mix: bool | None = None


class BatchStore:
    def __init__(self) -> None:
        self.groups: list[Group] = []
        self._batches: list[tuple[Batch, Group]] = []
        self._samples = self._bytes = 0

    @property
    def is_full(self) -> bool:
        return self._samples >= _MAX_SAMPLES or self._bytes >= MAX_BYTES or len(self._batches) >= _MAX_BATCHES

    def add(self, batch: Batch) -> None:
        group = next((one for one in self.groups if one.first.differs_only_in_samples(batch)), None)
        if group is None:
            group = Group(batch)
            self.groups.append(group)

        for row, label in enumerate(batch.classes):
            group.samples_by_class.setdefault(label, []).append((batch, row))
        self._batches.append((batch, group))
        self._samples += batch.size
        self._bytes += bytes_of(batch.inputs)

    def draw(self, chooser: random.Random, samples: int) -> Iterator[Batch]:
        """Yields about `samples` samples, and all classes equally often, which makes attacks strongest.

        A request for more than the store can hold gets all batches as they were trained.
        """
        if samples >= max(self._samples, _MAX_SAMPLES):
            yield from (batch for batch, _ in self._batches)
            return

        count = 0
        for batch, group in _shuffled_forever(self._batches, chooser):
            if count > 0 and count + batch.size / 2 > samples:
                return
            count += batch.size

            if group.may_mix:
                classes = _shuffled_forever(list(group.samples_by_class.values()), chooser)
                yield batch.with_samples([chooser.choice(next(classes)) for _ in range(batch.size)])
            else:
                yield batch
                if count >= self._samples:
                    return


def _shuffled_forever(items: list[Item], chooser: random.Random) -> Iterator[Item]:
    while items:
        yield from chooser.sample(items, len(items))
