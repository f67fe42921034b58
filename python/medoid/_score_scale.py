"""What a script's scores are. src/util/score-scale.ts has the same rules."""

from __future__ import annotations

import math
from typing import Any, Iterable

#: For each scale, the value above which a single score predicts class 1.
NEUTRAL_SCORES = {"logits": 0.0, "probabilities": 0.5, "log-probabilities": math.log(0.5)}


def take_scale(metrics: dict[str, Any]) -> str | None:
    """Removes the text `scale` from `metrics`, and returns it. A number of that name is a metric."""
    if not isinstance(metrics.get("scale"), str):
        return None
    scale: str = metrics.pop("scale")
    if scale not in NEUTRAL_SCORES:
        raise ValueError(f"evaluate returned the scale {scale!r}. Use one of: {', '.join(NEUTRAL_SCORES)}.")
    return scale


def is_probability(score: float) -> bool:
    """Allows for rounding, as in a mean of probabilities."""
    return -1e-6 <= score <= 1.01


def fits_scale(scores: Iterable[float], scale: str | None) -> bool:
    if scale == "log-probabilities":
        return all(score <= math.log(1.01) for score in scores)
    return scale != "probabilities" or all(map(is_probability, scores))


def guess_scale(scores: Iterable[float]) -> str:
    finite = [score for score in scores if math.isfinite(score)]
    return "probabilities" if all(map(is_probability, finite)) and any(finite) else "logits"
