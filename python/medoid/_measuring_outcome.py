"""The result of a measuring round, which the parts for PyTorch and Keras fill in."""

from __future__ import annotations

from typing import TYPE_CHECKING, Sequence

from ._environment import some_of

if TYPE_CHECKING:
    from ._connection import Report

#: The statistics of fewer samples are so noisy that the old ones fit better.
MIN_SAMPLES = 16
#: medoid refuses a longer `notMeasured`.
_MAX_REASON_LENGTH = 1024


class Outcome:
    """What the pass tells medoid. The part for each framework adds to it."""

    def __init__(self) -> None:
        #: Whether the script has asked if this round measures. It may then measure in its own way.
        self.is_known = False
        #: Whether medoid has measured a layer.
        self.has_measured = False
        self._reasons: list[str] = []

    def add_unmeasured(self, names: Sequence[str], reason: str) -> None:
        """`names` keep their old statistics, if there are any. `reason` has whole sentences, and ends with a remedy."""
        if names:
            self._reasons.append(f"The old values remain in {some_of(names)}. {reason}")

    def add_too_few_samples(self, names: Sequence[str]) -> None:
        self.add_unmeasured(names, f"The round had fewer than {MIN_SAMPLES} samples for them. Train more in a round.")

    def report(self) -> Report:
        if self._reasons:
            return {"measured": False, "notMeasured": " ".join(self._reasons)[:_MAX_REASON_LENGTH]}
        return {"measured": self.is_known or self.has_measured}
