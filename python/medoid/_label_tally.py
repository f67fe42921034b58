"""Compares the first training batches with the counts of the balanced loss, as src/client/label-tally.ts does."""

from __future__ import annotations

import math
from typing import Sequence

from ._environment import warn

#: The pixels of one mask are correlated, so a few masks tell nothing.
_MIN_SAMPLES = 100
_ENOUGH_SAMPLES = 2000
#: A class contradicts its count if it exceeds both limits.
_MAX_RATIO = 1.5
_MAX_DEVIATIONS = 5


class LabelTally:
    #: A script may build its loss again in each round.
    has_warned = False

    def __init__(self, counts: Sequence[float]) -> None:
        self._counts = counts
        self._seen = [0] * len(counts)
        self._samples = 0

    def is_complete(self) -> bool:
        return self.has_warned or not self._counts or self._has_seen(_ENOUGH_SAMPLES)

    def add(self, batch_counts: Sequence[int], samples: int) -> None:
        self._seen = [seen + count for seen, count in zip(self._seen, batch_counts)]
        self._samples += samples
        if self._has_seen(_MIN_SAMPLES) and self._contradicts_counts():
            LabelTally.has_warned = True
            warn(
                "The training batches have other class frequencies than the counts of balanced_loss, so its "
                "probabilities are wrong. Remove any sampler that balances the classes, and count this site's "
                "training labels."
            )

    def _has_seen(self, samples: int) -> bool:
        """Batches may be sorted by class, so only whole epochs tell."""
        return self._samples >= samples and sum(self._seen) >= sum(self._counts)

    def _contradicts_counts(self) -> bool:
        labels, total = sum(self._seen), sum(self._counts)
        beyond_epoch = labels % total
        pairs = (sorted([seen, count * labels / total]) for seen, count in zip(self._seen, self._counts))
        return any(
            more > _MAX_RATIO * less and more - less > beyond_epoch + _MAX_DEVIATIONS * math.sqrt(more)
            for less, more in pairs
        )
