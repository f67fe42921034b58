"""Takes each case's label, scores and loss from the result of `evaluate`, for this member's own daemon.

No message of this file may quote one of them, because messages go into the log. src/client/report-evaluation.ts has the
same rules.
"""

from __future__ import annotations

import itertools
import math
from array import array
from typing import Any, Iterator, Mapping, NamedTuple, Sequence

from ._environment import warn
from ._label_arrays import _opened
from ._labels import _class_names, take_labelled
from ._metrics import _MAX_ENTRIES, sample_count, single_number
from ._score_scale import fits_scale, take_scale

#: The daemon's limits: for labels, scores and losses together, and for classes.
_MAX_NUMBERS, _MAX_CLASSES = 1_048_576, 10_000

#: PyTorch's label of a sample without a class. Nobody calls a class so.
_IGNORE_INDEX = -100

#: A sample with this many labels is a mask or a text.
_MIN_MASK_LABELS = 100

#: An integration sets this key if its labels and scores are not those of all samples in their order.
ONLY_LABEL_CHECK = "medoid: only the label check"

_warned: set[str] = set()


class Lists(NamedTuple):
    """The fields `labelled` and `cases` of the answer."""

    labelled: dict[str, Any] | None
    cases: dict[str, object] | None


class _Predictions:
    """Collects the labels and scores that the label check reads, because a generator gives them only once."""

    def __init__(self) -> None:
        self.count = 0
        #: The number of labels that are not negative.
        self.known = 0
        self.width = 0
        self.is_mask = False
        #: Empty once there are too many numbers.
        self.batches: list[tuple[Any, Any]] = []
        self._labels: list[Any] = []

    def add(self, labels: Any, scores: Any) -> None:
        if hasattr(labels, "shape"):
            self.is_mask = self.is_mask or labels.ndim > 1
            if self.is_mask or labels.size == 0:
                self.count += labels.size
                self.width = max(self.width, scores.shape[-1] if scores.ndim else 1)
                return
            labels, scores = labels.reshape(-1), scores.reshape(labels.size, -1)
            self.known += int((labels >= 0).sum())
        else:
            self.known += sum(label >= 0 for label in labels)
        if len(labels) == 0:
            return

        self.count += len(labels)
        self.width = max(self.width, len(_row(scores[0])))
        self._labels.append(labels)
        self.batches.append((labels, scores))
        if self.size > _MAX_NUMBERS:
            self.batches.clear()

    @property
    def size(self) -> int:
        """How many numbers the cases with a known label have."""
        return self.known * (1 + self.width)

    def covers(self, samples: int) -> bool:
        """Whether there is one label for each sample. `samples` is 0 if it is unknown."""
        return self.known > 0 and not self.is_mask and samples in (0, self.count, self.known)

    def skips_class(self, names: Any) -> bool:
        """Whether a negative label seems to be a class, as in -1 and 1, or in -1, 0 and 1."""
        if self.is_mask or self.known in (0, self.count):
            return False
        occurring = {int(label) for labels in self._labels for label in labels} - {_IGNORE_INDEX}
        skipped = {str(label) for label in occurring if label < 0}
        count = max(2, self.width)
        is_named = names is not None and single_number(names) is None
        if is_named and skipped.intersection(map(str, _class_names(names, count))):
            return True
        return bool(skipped) and (len(occurring) - len(skipped) == 1 or count - 1 not in occurring)

    def are_known(self) -> Iterator[bool]:
        return (label >= 0 for labels in self._labels for label in labels)

    def known_cases(self) -> tuple[list[int], list[float]]:
        labels: list[int] = []
        scores: list[float] = []
        for batch in self.batches:
            for label, row in zip(*batch):
                if label >= 0:
                    labels.append(int(label))
                    scores.extend(map(float, _row(row)))
        return labels, scores


def take_lists(metrics: dict[str, Any], kind: str, wants_cases: bool) -> Lists:
    """Removes the lists that describe single cases from `metrics`. `losses` gives a missing `loss` or `samples`.

    kind: `evaluate` or `validate`, for a message.
    wants_cases: whether the request has `cases`. An older daemon has no room for them.
    """
    is_partial = metrics.pop(ONLY_LABEL_CHECK, False)
    names = metrics.get("classes")
    if isinstance(names, Iterator):
        names = metrics["classes"] = list(itertools.islice(names, _MAX_CLASSES + 1))
    scale = take_scale(metrics)
    predictions = _Predictions()
    labelled = take_labelled(metrics, predictions.add, scale)

    samples = sample_count(metrics.get("samples", 0))
    labels_per_sample = predictions.count / samples if samples else 0
    skips_class = not is_partial and predictions.skips_class(names) and not (labelled or {}).get("masks")
    per_case = predictions if predictions.covers(samples) and not (is_partial or skips_class) else None
    if skips_class:
        labelled = None
        _warn_once(
            f"{kind} returned negative labels that seem to be a class, so medoid uses neither labels nor scores. "
            "If -1 is a class, number the classes from 0. To skip a sample, label it -100."
        )
    elif wants_cases and not per_case and predictions.width == 1 and 1 < labels_per_sample < _MIN_MASK_LABELS:
        _warn_once(
            f"{kind} returned several labels for each sample that are not one-hot, so medoid computes no AUC. "
            "Report the metrics of a multi-label model yourself."
        )
    elif wants_cases and not (is_partial or per_case or predictions.is_mask) and 0 < predictions.count < samples:
        _warn_once(
            f"{kind} returned {predictions.count} labels for {samples} samples, so medoid computes no AUC. "
            "Return the labels and scores of all samples."
        )

    losses = _take_losses(metrics, kind, samples, per_case)
    if losses and metrics.get("loss") is None:
        metrics["loss"] = sum(losses) / len(losses)
    if losses and samples == 0:
        metrics["samples"] = len(losses)
    return Lists(labelled, _cases(kind, per_case, names, scale, losses) if wants_cases else None)


def _take_losses(metrics: dict[str, Any], kind: str, samples: int, per_case: _Predictions | None) -> Sequence[float]:
    """Removes `losses` and returns them, without those of unknown labels.

    A short list that has no entry for each sample stays a metric, such as the parts of a loss.
    """
    given = metrics.get("losses")
    if given is None or isinstance(given, Mapping) or single_number(given) is not None:
        return ()
    if isinstance(given, Iterator):
        given = metrics["losses"] = list(given)

    losses = array("d")
    try:
        axes = _append_numbers(given, losses)
    except (TypeError, ValueError, RuntimeError, ImportError):
        # It may be a list of dicts. As a metric, it is spread or gets a warning.
        return ()

    fitting = (per_case.count, per_case.known) if per_case else (samples,)
    if not losses or (len(losses) <= _MAX_ENTRIES and len(losses) not in fitting):
        if losses and "loss" not in metrics:
            _warn_once(
                f"{kind} returned {len(losses)} losses, which become metrics of their own and enter the log. "
                "If each belongs to one sample, report their number as samples."
            )
        return ()

    del metrics["losses"]
    if per_case and len(losses) == per_case.count:
        return array("d", itertools.compress(losses, per_case.are_known()))
    if len(losses) in fitting or (samples == 0 and not per_case and axes <= 1):
        return losses

    _warn_once(
        f"{kind} returned {len(losses)} losses, which are ignored. Return one loss for each sample, and report samples."
    )
    return ()


def _append_numbers(values: Any, numbers: array[float]) -> int:
    """Appends all numbers in their order. Returns the most axes longer than 1 that one of the arrays has."""
    if isinstance(values, (int, float)):
        numbers.append(values)
        return 0

    opened = _opened(values)
    if isinstance(opened, list):
        return max((_append_numbers(entry, numbers) for entry in opened), default=0)

    numbers.frombytes(opened.astype("float64").tobytes())
    return int(opened.squeeze().ndim)


def _cases(
    kind: str, per_case: _Predictions | None, names: Any, scale: str | None, losses: Sequence[float]
) -> dict[str, object] | None:
    predictions = per_case or _Predictions()
    consequence = "so medoid computes no figures from its cases"
    if predictions.size + len(losses) > _MAX_NUMBERS or predictions.width > _MAX_CLASSES:
        _warn_once(
            f"{kind} returned more than {_MAX_NUMBERS} labels, scores and losses, or more than {_MAX_CLASSES} classes, "
            f"{consequence}. Measure fewer samples, or return only losses."
        )
        return None

    labels, scores = predictions.known_cases()
    if not all(map(math.isfinite, itertools.chain(scores, losses))):
        _warn_once(
            f"{kind} returned scores or losses that are not finite, {consequence}. Check the data and the model."
        )
        return None

    if not fits_scale(scores, scale):
        _warn_once(f"{kind} returned scores that are no {scale}, {consequence}. Correct the scores or their scale.")
        return None

    cases: dict[str, object] = {"losses": list(losses)} if losses else {}
    if labels:
        cases.update(labels=labels, scores=scores)
    if labels and scale is not None:
        cases["scale"] = scale
    if labels and names is not None and single_number(names) is None:
        count = max(2, len(scores) // len(labels))
        cases["classes"] = [str(name)[:64] for name in _class_names(names, count)]
    return cases or None


def _row(scores: Any) -> Any:
    """One case's scores."""
    return scores if hasattr(scores, "__len__") else [scores]


def _warn_once(text: str) -> None:
    if text not in _warned:
        _warned.add(text)
        warn(text)
