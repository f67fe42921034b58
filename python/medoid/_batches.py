"""Counts the records in batches. Their sum is the member's size, which decides its weight."""

from __future__ import annotations

from typing import Any, Callable, Mapping, Sequence

import torch


def size_of(batch: Any) -> int:
    """The number of records in a batch, or 0 if the batch has no tensor or array that shows it."""
    if _is_detection_batch(batch):
        return len(batch[0])
    return _rows_in(batch, torch.is_tensor) or _rows_in(batch, lambda part: hasattr(part, "ndim"))


def _rows_in(batch: Any, is_array: Callable[[object], bool]) -> int:
    if is_array(batch):
        return len(batch) if batch.ndim > 0 else 1
    parts = batch.values() if isinstance(batch, Mapping) else batch if isinstance(batch, (tuple, list)) else ()
    sizes = (_rows_in(part, is_array) for part in parts)
    return max(_packed_in(batch), next((size for size in sizes if size > 0), 0))


def _is_detection_batch(batch: object) -> bool:
    """torchvision's detectors take a list of single images, and a list with a dict of targets for each."""
    if not isinstance(batch, (tuple, list)) or len(batch) != 2:
        return False
    images, targets = batch
    if not isinstance(images, (tuple, list)) or not isinstance(targets, (tuple, list)):
        return False
    return len(images) == len(targets) and all(isinstance(one, Mapping) and "boxes" in one for one in targets)


def size_of_step(batches: Sequence[object], loader: Any, ranks: int) -> int:
    """The records of all ranks in the batches that accelerate's `loader` has just yielded.

    A collator may give a batch any shape, so the loader's count comes first.
    """
    try:
        len(loader)
        drawn = len(batches) * int(loader.total_batch_size)
    except (AttributeError, TypeError):
        # A stream, or a sampler whose batches have no fixed size.
        return ranks * sum(map(size_of, batches))
    if loader.end_of_dataloader and loader.remainder > 0:
        drawn -= loader.total_batch_size - loader.remainder
    return max(drawn, ranks * sum(map(_packed_in, batches)))


def _packed_in(batch: object) -> int:
    """The records of a batch without padding. They share one row, in which the positions of each begin at 0."""
    positions = batch.get("position_ids") if isinstance(batch, Mapping) else None
    if not isinstance(positions, torch.Tensor) or positions.shape[:-1] != (1,):
        return 0
    # Padding has the position 0 too.
    return int(((positions[0, :-1] == 0) & (positions[0, 1:] == 1)).sum())
