"""Decodes one-hot labels, as `fromOneHot` in src/client/predictions.ts does."""

from __future__ import annotations

import itertools
from typing import Any, Iterator, Tuple

#: Labels, and their scores with a last axis of classes.
_Pair = Tuple[Any, Any]


def decoded(pairs: Iterator[_Pair], samples: int) -> Iterator[_Pair]:
    """Returns the pairs with class numbers if all their labels are one-hot rows, and otherwise as they are.

    samples: 0 if it is unknown.
    """
    candidates: list[_Pair] = []
    for pair in pairs:
        candidates.append(pair)
        if not _may_be_one_hot(*pair):
            return itertools.chain(candidates, pairs)

    size = sum(labels.size for labels, _ in candidates)
    lengths = {labels.shape[-1] for labels, _ in candidates}
    has_rows = len(lengths) == 1 and (len(candidates) > 1 or candidates[0][0].ndim > 1)
    widths = [*(lengths if has_rows else ()), *([size // samples] if samples and size % samples == 0 else ())]
    # Batches of two classes can look like such rows.
    for width in widths if size != samples else ():
        if width >= 2 and all(_has_hot_rows(labels, width) for labels, _ in candidates):
            return (_with_class_numbers(labels, scores, width) for labels, scores in candidates)
    return iter(candidates)


def _may_be_one_hot(labels: Any, scores: Any) -> bool:
    """Whether each label has a single score, and at most half of them are 1, and the others 0."""
    if not hasattr(labels, "shape") or labels.ndim == 0 or labels.size != scores.size:
        return False
    return bool(((labels == 0) | (labels == 1)).all()) and 0 < 2 * int((labels == 1).sum()) <= labels.size


def _has_hot_rows(labels: Any, width: int) -> bool:
    return labels.size % width == 0 and bool(((labels.reshape(-1, width) == 1).sum(axis=1) == 1).all())


def _with_class_numbers(labels: Any, scores: Any, width: int) -> _Pair:
    # A one-hot mask keeps its other axes.
    shape = labels.shape if labels.ndim > 1 and labels.shape[-1] == width else (-1, width)
    return labels.reshape(shape).argmax(axis=-1), scores.reshape(shape)
