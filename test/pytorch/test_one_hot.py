"""One-hot labels give the same cases as in the TypeScript client, which reads the same file."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Callable

import numpy
import pytest
import torch
from medoid._cases import take_lists

SHARED = json.loads((Path(__file__).parent.parent / "fixtures/data/one-hot-labels.json").read_text())


def converted(values: list[Any], convert: Callable[[Any], Any]) -> Any:
    """Batches of different sizes stay a list."""
    return convert(values) if len({len(one) for one in values}) == 1 else [convert(one) for one in values]


@pytest.mark.parametrize("convert", [list, numpy.array, torch.tensor])
@pytest.mark.parametrize("known", SHARED, ids=[one["name"] for one in SHARED])
def test_shared_cases(known: dict[str, Any], convert: Callable[[Any], Any]) -> None:
    lists = {name: converted(known["result"][name], convert) for name in ("labels", "scores")}
    assert take_lists({**known["result"], **lists}, "evaluate", True).cases == known["cases"]


def test_an_unknown_scale_is_refused() -> None:
    with pytest.raises(ValueError, match="Use one of: logits, probabilities"):
        take_lists({"labels": [0, 1], "scores": [0.2, 0.7], "scale": "softmax"}, "evaluate", True)
