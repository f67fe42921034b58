"""Samples the labels and scores of `evaluate` for this member's own daemon, which runs the label check.

No message of this file may quote a label or a score, because messages go into the log.
"""

from __future__ import annotations

import itertools
import math
import os
import random
from collections import Counter
from typing import Any, Callable, Iterable, Iterator, Mapping

from ._balanced_loss import uses_balanced_loss
from ._environment import evaluates_only
from ._label_arrays import paired
from ._metrics import sample_count, single_number
from ._one_hot import decoded
from ._score_scale import NEUTRAL_SCORES, guess_scale

#: These keep a message within the daemon's limit.
_MAX_CLASSES, _MAX_RECORDS, _MAX_PER_CLASS = 100, 2000, 200
_MAX_COUNTS = 10_000


def take_labelled(
    metrics: dict[str, Any], on_batch: Callable[[Any, Any], None] | None = None, scale: str | None = None
) -> dict[str, object] | None:
    """Removes the arrays `labels`, `scores` and `classes` from `metrics`. Single numbers of these names are metrics."""
    if all(_is_number(metrics.get(name, 0)) for name in ("labels", "scores")):
        return None
    if "labels" not in metrics or "scores" not in metrics:
        raise TypeError("evaluate returned only one of labels and scores. Return both.")
    names = None if _is_number(metrics.get("classes", 0)) else metrics.pop("classes")
    # The script's own random numbers must stay as they are.
    chooser = random.Random(0)
    rows: dict[int, list[Any]] = {}
    arrays: list[Any] = []
    batches: list[Any] = []
    count, is_mask = 0, False
    samples = sample_count(metrics.get("samples", 0))
    for labels, scores in decoded(paired(metrics.pop("labels"), metrics.pop("scores")), samples):
        is_array = hasattr(labels, "shape")
        if is_array and labels.ndim > 1 and labels.size == samples:
            # These are stacked batches, and no masks.
            labels, scores = labels.reshape(-1), scores.reshape(samples, -1)
        batches.append(labels)
        if is_array:
            arrays.append(labels)
        count += labels.size if is_array else len(labels)
        is_mask = is_mask or (is_array and labels.ndim > 1)
        for label, row in _some_records(labels, scores, chooser) if is_array else zip(labels, scores):
            if not isinstance(label, (int, float)) or label % 1:
                raise TypeError("evaluate returned labels that are not class numbers. Number the classes from 0.")
            if label >= 0:
                rows.setdefault(int(label), []).append(row if hasattr(row, "__len__") else [row])
        if on_batch is not None:
            on_batch(labels, scores)
    if not rows:
        return None
    # A script may have flattened its masks.
    if is_mask or 0 < 100 * samples <= count:
        return {**_sample(rows, names, scale, chooser), "masks": True, "maskCounts": _mask_counts(arrays, samples)}
    return {**_sample(rows, names, scale, chooser), "masks": False, **_counts_for_advice(batches)}


def _counts_for_advice(batches: list[Any]) -> dict[str, list[int]]:
    """The field from which a rehearsal suggests the balanced loss. The sample has lost the class frequencies."""
    if "MEDOID_REHEARSAL" not in os.environ or evaluates_only or uses_balanced_loss():
        return {}
    counts = Counter(int(label) for labels in batches for label in getattr(labels, "flat", labels))
    return {"labelCounts": [counts[label] for label in range(min(max(counts) + 1, _MAX_COUNTS))]}


def _mask_counts(arrays: list[Any], samples: int) -> list[int]:
    """The number of masks in which each class occurs, the rarest first. Empty unless each sample has one mask."""
    if not arrays:
        return []
    import numpy

    masks = arrays
    batch_axes = max(array.ndim for array in arrays)
    if len(arrays) != samples and batch_axes > 1:
        # A batch of one sample has lost its first axis.
        masks = [mask for array in arrays for mask in (array if array.ndim == batch_axes else [array])]
    if len(masks) != samples:
        return []
    counts = Counter(label for mask in masks for label in numpy.unique(mask).tolist() if label >= 0)
    return sorted(counts.values())[:_MAX_CLASSES]


def _sample(rows: dict[int, list[Any]], names: Any, scale: str | None, chooser: random.Random) -> dict[str, object]:
    widths = {len(row) for some in rows.values() for row in some}
    width = max(2, *widths)
    if len(widths) > 1 or 0 in widths:
        raise ValueError("evaluate returned rows of scores that are empty or differ in length. Score every class.")
    if max(rows) >= width:
        raise ValueError(
            f"evaluate returned a label without a score. Number the classes from 0 to {width - 1}. "
            "Negative labels are skipped, so replace an ignore value such as 255 by -100, in a signed type."
        )
    names = range(width) if names is None else _class_names(names, width)
    columns = sorted(sorted(range(width), key=lambda one: -len(rows.get(one, ())))[:_MAX_CLASSES])
    most = min(_MAX_PER_CLASS, _MAX_RECORDS // min(len(rows), _MAX_CLASSES))
    # A single score belongs to class 1. Class 0 gets the threshold of the scale.
    is_single = widths == {1}
    threshold = NEUTRAL_SCORES[scale or guess_scale(float(row[0]) for some in rows.values() for row in some)]
    labels: list[int] = []
    scores: list[float] = []
    for index, label in enumerate(columns):
        some = rows.get(label, [])
        for row in chooser.sample(some, min(most, len(some))):
            values = [threshold, float(row[0])] if is_single else [float(row[one]) for one in columns]
            if all(map(math.isfinite, values)):
                labels.append(index)
                scores += values
    classes = [str(names[one])[:64] for one in columns]
    return {"classes": classes, "labels": labels, "scores": scores}


def _class_names(given: Any, count: int) -> list[object]:
    """The names in the order of the scores. A dict may lead from numbers to names, or from names to numbers."""
    if hasattr(given, "items"):
        numbers = [str(number) for number in range(count)]
        pairs = list(given.items())
        for by_number in ({str(key): name for key, name in pairs}, {str(value): name for name, value in pairs}):
            if by_number.keys() == set(numbers):
                return [by_number[number] for number in numbers]
    # The text of a tensor's entry would name its device.
    names = given.tolist() if hasattr(given, "tolist") else given
    is_ordered = isinstance(names, Iterable) and not isinstance(names, (str, set, frozenset, Mapping))
    listed = list(itertools.islice(names, count + 1)) if is_ordered else []
    if len(listed) != count:
        raise ValueError(f"evaluate returned scores for {count} classes. Make classes a list of as many names.")
    return listed


def _is_number(value: object) -> bool:
    return single_number(value) is not None


def _some_records(labels: Any, rows: Any, chooser: random.Random) -> Iterator[tuple[Any, Any]]:
    """Yields a sample of each class, so that a rare class is not lost among millions of pixels."""
    import numpy

    for label in numpy.unique(labels).tolist():
        places = numpy.argwhere(labels == label)
        for place in chooser.sample(range(len(places)), min(_MAX_PER_CLASS, len(places))):
            yield label, rows[tuple(places[place])]
