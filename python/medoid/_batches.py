"""Counts the records in batches. Their sum is the member's size, which decides its weight."""

from __future__ import annotations

from typing import Any, Mapping, Sequence

import torch


def size_of(batch: object) -> int:
    """The number of records in a batch, or 0 if the batch has no tensor that shows it."""
    if isinstance(batch, torch.Tensor):
        return len(batch) if batch.ndim > 0 else 1
    parts = batch.values() if isinstance(batch, Mapping) else batch if isinstance(batch, (tuple, list)) else ()
    return max(_packed_in(batch), next((size for size in map(size_of, parts) if size > 0), 0))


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
