"""Samples the labels and scores of `evaluate` for this member's own daemon, which runs the label check.

No message of this file may quote a label or a score, because messages go into the log.
"""

from __future__ import annotations

import math
import random
from typing import Any, Iterator

#: These keep a message within the daemon's limit.
_MAX_CLASSES, _MAX_RECORDS, _MAX_PER_CLASS = 100, 2000, 200
_SHAPES = "scores must have the shape of labels, or that shape with an axis of classes"


def take_labelled(metrics: dict[str, Any]) -> dict[str, object] | None:
    """Removes the arrays `labels`, `scores` and `classes` from `metrics`. Single numbers of these names are metrics."""
    if all(_is_number(metrics.get(name, 0)) for name in ("labels", "scores")):
        return None
    if "labels" not in metrics or "scores" not in metrics:
        raise TypeError("evaluate returned only one of labels and scores. Return both.")
    names = None if _is_number(metrics.get("classes", 0)) else metrics.pop("classes")
    # The script's own random numbers must stay as they are.
    chooser = random.Random(0)
    rows: dict[int, list[Any]] = {}
    count, is_mask = 0, False
    for labels, scores in _parts(metrics.pop("labels"), metrics.pop("scores")):
        is_array = hasattr(labels, "shape")
        count += labels.size if is_array else len(labels)
        is_mask = is_mask or (is_array and labels.squeeze().ndim > 1)
        for label, row in _some_records(labels, scores, chooser) if is_array else zip(labels, scores):
            if not isinstance(label, (int, float)) or label % 1:
                raise TypeError("evaluate returned labels that are no class numbers. Number the classes from 0.")
            if label >= 0:
                rows.setdefault(int(label), []).append(row if hasattr(row, "__len__") else [row])
    if not rows:
        return None
    # A script may have flattened its masks.
    return {**_sample(rows, names, chooser), "masks": is_mask or 0 < 100 * float(metrics.get("samples", 0)) <= count}


def _sample(rows: dict[int, list[Any]], names: Any, chooser: random.Random) -> dict[str, object]:
    widths = {len(row) for some in rows.values() for row in some}
    width = max(2, *widths)
    if len(widths) > 1 or 0 in widths or max(rows) >= width:
        raise ValueError(f"evaluate returned a label without a score. Number the classes from 0 to {width - 1}.")
    if names is not None and (isinstance(names, str) or len(names) != width):
        raise ValueError(f"evaluate returned scores for {width} classes. Make classes a list of as many names.")
    columns = sorted(sorted(range(width), key=lambda one: -len(rows.get(one, ())))[:_MAX_CLASSES])
    most = min(_MAX_PER_CLASS, _MAX_RECORDS // min(len(rows), _MAX_CLASSES))
    # A single score belongs to class 1. Class 0 gets the threshold: that of probabilities, or of logits.
    is_single = widths == {1}
    threshold = 0.5 if is_single and all(0 <= row[0] <= 1 for some in rows.values() for row in some) else 0.0
    labels: list[int] = []
    scores: list[float] = []
    for index, label in enumerate(columns):
        some = rows.get(label, [])
        for row in chooser.sample(some, min(most, len(some))):
            values = [threshold, float(row[0])] if is_single else [float(row[one]) for one in columns]
            if all(map(math.isfinite, values)):
                labels.append(index)
                scores += values
    classes = [str(one if names is None else names[one])[:64] for one in columns]
    return {"classes": classes, "labels": labels, "scores": scores}


def _is_number(value: Any) -> bool:
    try:
        float(value.item() if hasattr(value, "item") else value)
    except (TypeError, ValueError, RuntimeError):
        return False
    return True


def _is_plain(values: Any, depth: int) -> bool:
    """Whether these are Python's own numbers, in lists up to this depth. They need no NumPy."""
    if isinstance(values, (list, tuple)):
        return depth > 0 and all(_is_plain(one, depth - 1) for one in values)
    return isinstance(values, (int, float))


def _parts(labels: Any, scores: Any) -> Iterator[tuple[Any, Any]]:
    """Yields plain lists, or arrays of NumPy. A list may hold batches or pictures of different sizes."""
    if not (isinstance(labels, (list, tuple)) and isinstance(scores, (list, tuple))):
        yield _array(labels), _array(scores)
    elif len(labels) != len(scores):
        raise ValueError(f"evaluate returned {len(labels)} labels and {len(scores)} scores, but {_SHAPES}.")
    elif _is_plain(labels, 1) and _is_plain(scores, 2):
        yield labels, scores
    else:
        yield from zip(map(_array, labels), map(_array, scores))


def _array(values: Any) -> Any:
    import numpy

    # NumPy has no bfloat16.
    array = numpy.asarray(values.detach().cpu().float() if hasattr(values, "detach") else values)
    if array.dtype.kind in "OSU":
        raise TypeError("evaluate returned labels or scores that are no numbers. Number the classes from 0.")
    return array


def _some_records(labels: Any, scores: Any, chooser: random.Random) -> Iterator[tuple[Any, Any]]:
    """Yields a sample of each class, so that a rare class is not lost among millions of pixels."""
    import numpy

    labels, scores = labels.squeeze(), scores.squeeze()
    if scores.shape == labels.shape:
        scores = scores[..., None]
    # If several axes fit: batches of pictures have their classes first, and tokens last.
    for axis in (1, -1, 0) if scores.ndim > 3 else (-1, 1, 0)[: scores.ndim]:
        if numpy.moveaxis(scores, axis, -1).shape[:-1] == labels.shape:
            break
    else:
        raise ValueError(f"evaluate returned labels of {labels.shape} and scores of {scores.shape}, but {_SHAPES}.")
    rows = numpy.moveaxis(scores, axis, -1)
    for label in numpy.unique(labels).tolist():
        places = numpy.argwhere(labels == label)
        for place in chooser.sample(range(len(places)), min(_MAX_PER_CLASS, len(places))):
            yield label, rows[tuple(places[place])]
