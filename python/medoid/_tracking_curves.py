"""Turns a run into named curves, such as `accuracy/this peer` and `accuracy/Bonn.x7Qk2a`. Both trackers use them."""

from __future__ import annotations

import hashlib
import math
import re
from typing import Any, Callable, Container, Dict, Iterable, NamedTuple

Run = Dict[str, Any]


class TrackerError(Exception):
    """A failure whose remedy is known."""

    def __init__(self, reason: str, remedy: str) -> None:
        super().__init__(reason)
        self.remedy = remedy


class Point(NamedTuple):
    value: float
    time_ms: int


#: The points of each curve, by step.
Curves = Dict[str, Dict[int, Point]]

# MLflow allows keys of 250 characters, and its file store turns their parts into file names.
_MAX_NAME_BYTES = 100

# It begins the label of another member's curve, and the end of that member's id follows.
_OTHER_MEMBER = "…"


def _plain(text: str) -> str:
    """Keeps what MLflow allows, except for dots and slashes."""
    allowed = re.sub(r"[^\w -]", "_", text)
    return allowed.encode()[:_MAX_NAME_BYTES].decode(errors="ignore").strip() or "_"


def _distinct(text: str) -> str:
    """A text that had to change gets a dot and its digest, so that `a/b` differs from `a_b` and from `a.b`."""
    plain = _plain(text)
    if plain == text:
        return text
    return f"{plain}.{hashlib.sha256(text.encode(errors='surrogatepass')).hexdigest()[:8]}"


def _metric(name: str, known_metrics: Container[str], keep_names: bool) -> str:
    """Keeps a name such as `val/auc` if asked to. A curve that the tracker has goes on under its name."""
    # MLflow takes a key for a path, so each dot or slash must stand between other characters.
    is_allowed = re.fullmatch(r"[\w -]+([./][\w -]+)*", name) and len(_plain(name)) == len(name)
    has_digest = re.search(r"\.[0-9a-f]{8}$", name)
    escaped = _distinct(name)
    is_wanted = name in known_metrics or (keep_names and escaped not in known_metrics)
    return name if is_wanted and is_allowed and not has_digest else escaped


def _is_same(old: float, new: float) -> bool:
    return old == new or (math.isnan(old) and math.isnan(new))


def _site(label: str, name: str | None, known_sites: Iterable[str]) -> str:
    """Names are not unique, and may change. So a member is known by its id, and keeps its first name in the tracker."""
    if not label.startswith(_OTHER_MEMBER):
        return _distinct(label)
    ending = "." + _plain(label[len(_OTHER_MEMBER) :])
    return next((site for site in known_sites if site.endswith(ending)), _plain(name or "member") + ending)


def find_changes(run: Run, stored: Curves, as_stored: Callable[[float], float] = float) -> Curves:
    """Returns the points that `stored` lacks, or has with another value. `as_stored` rounds like the tracker."""
    known_sites = {key.rpartition("/")[2] for key in stored}
    labels = {point["curve"] for point in run["points"]}
    sites = {label: _site(label, run["names"].get(label), known_sites) for label in labels}
    known_metrics = {key.rpartition("/")[0] for key in stored}
    names = {name for point in run["points"] for name in point["figures"]}
    metrics = {name: _metric(name, known_metrics, run["keepNames"]) for name in names}
    changes: Curves = {}
    for point in run["points"]:
        for name, figure in point["figures"].items():
            value = math.nan if figure is None else as_stored(figure)
            key = f"{metrics[name]}/{sites[point['curve']]}"
            old = stored.get(key, {}).get(point["step"])
            if old is None or not _is_same(old.value, value):
                changes.setdefault(key, {})[point["step"]] = Point(value, int(point["timeMs"]))
    return changes


def add_changes(stored: Curves, changes: Curves) -> None:
    for key, points in changes.items():
        stored.setdefault(key, {}).update(points)


def count_points(curves: Curves) -> int:
    return sum(len(points) for points in curves.values())
