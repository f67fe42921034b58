"""Means and standard deviations that are equal at all members. src/model/trainer/README.md has the exchange."""

from __future__ import annotations

import contextlib
import json
import math
import os
import socket
import sys
from pathlib import Path
from typing import Any, Iterator, NamedTuple, NoReturn, Sequence

from ._environment import phase, say, some_of, warn
from ._machines import from_rank_0, is_remote
from ._model import is_instance
from ._statistics_watch import note_returned_statistics
from ._write_guard import guard_trial

#: medoid refuses more columns and longer names.
_MAX_COLUMNS, _MAX_NAME_LENGTH = 10_000, 256
#: Members combine their statistics as float32.
_MAX_VALUE = 3.4e38
_NO_TABLE = "common_statistics takes a table with one row for each sample, and equally many columns in each row."
_CALL_ONCE = (
    "Call common_statistics once, before medoid.join, and use its result for all samples. "
    "Pass a target as a further column."
)


class Statistics(NamedTuple):
    """The result of `common_statistics` and `load_statistics`. Each list has one value for each column."""

    #: The median of the members' means.
    mean: list[float]
    #: The standard deviation within and between members, or 1 if that is 0. It is 1e29 if the column has one value at
    #: all members, and 1e30 if too few report it. Such a column then has no influence.
    std: list[float]

    def scaler(self, columns: Sequence[str] | None = None) -> Any:
        """Returns a fitted `StandardScaler` of scikit-learn with these values. Do not fit it again.

        columns: the names of the columns, if the scaler will get DataFrames.
        """
        import numpy
        from sklearn.preprocessing import StandardScaler

        scaler = StandardScaler()
        scaler.mean_, scaler.scale_ = numpy.array(self.mean), numpy.array(self.std)
        scaler.var_, scaler.n_features_in_ = scaler.scale_**2, len(self.mean)
        if columns is not None:
            scaler.feature_names_in_ = numpy.array(columns, dtype=object)
        return scaler


#: The field `statistics` of `hello`.
_own: dict[str, object] = {}
_has_joined = False
_was_called = False


def common_statistics(features: Any, columns: Sequence[str] | None = None) -> Statistics:
    """Returns means and standard deviations that are equal at all members. Call it once, before `join`.

    Until the members have agreed, the call ends the script, and medoid starts it again. Without medoid and in
    `doctor`, the result describes `features`, so a program that predicts must call `load_statistics` instead. To scale
    a target too, pass it as the last column. A private swarm refuses the call.

    features: this member's training samples, one in each row: an array, a tensor, a DataFrame or a list of lists.
        NaN and None count as missing. The other members learn the mean and the deviation of each column
        that has at least ten values.
    columns: the names of the columns, which must be equal at all members. A DataFrame has its own.
    """
    global _was_called
    names, own, counts = _summarise(features, columns)
    if "MEDOID_SOCKET" not in os.environ:
        if _was_called or _has_joined:
            warn(f"The script calls common_statistics twice, or too late, which fails in a swarm. {_CALL_ONCE}")
        _was_called = True
        return _noted(Statistics(own.mean, [deviation or 1.0 for deviation in own.std]))
    if _own or _has_joined:
        raise RuntimeError(_CALL_ONCE)
    source = os.environ.get("MEDOID_STATISTICS")
    if not source:
        raise RuntimeError("common_statistics needs medoid 0.5.0 or later, and its variable MEDOID_STATISTICS.")
    _own.update(columns=names, mean=own.mean, std=own.std, count=counts)
    if source == "unknown":
        if constant := [name for name, deviation in zip(names, own.std) if deviation == 0]:
            say(f"These columns are empty or constant at this member: {some_of(constant)}.")
        _ask_for_statistics()
    common = json.loads(from_rank_0("statistics", Path(source).read_bytes))
    if common["columns"] != names:
        raise ValueError(f"The columns have changed during the run. Pass those that {source} lists, in that order.")
    statistics = Statistics([float(one) for one in common["mean"]], [float(one) for one in common["std"]])
    if phase != "doctor":
        return _noted(statistics)
    guard_trial(lambda: _has_joined)
    return statistics


def _ask_for_statistics() -> NoReturn:
    """Waits until medoid kills the script. No handler of the script may run, because it could go on without them."""
    is_flower_app = f"{__package__}._flower_arrays" in sys.modules
    request = {"kind": "wants-statistics", "statistics": _own, "expectsFedAvg": is_flower_app}
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
        connection.connect(os.environ["MEDOID_SOCKET"])
        connection.sendall(f"{json.dumps(request)}\n".encode())
        connection.recv(1)
    # A rank on another machine has no socket. It waits until the store of rank 0 closes.
    if is_remote():
        with contextlib.suppress(Exception):
            from_rank_0("statistics", bytes)
    os._exit(1)


def _noted(statistics: Statistics) -> Statistics:
    note_returned_statistics(*statistics)
    return statistics


def statistics_for_hello() -> dict[str, object]:
    """The fields to add to `hello`. After this, a call of `common_statistics` comes too late."""
    global _has_joined
    _has_joined = True
    return {"statistics": _own} if _own else {}


def may_hold_statistics(size: int) -> bool:
    """Whether a tensor of `size` values could be the common means and deviations."""
    columns = _own.get("columns")
    return isinstance(columns, list) and size <= 2 * len(columns)


def _summarise(features: Any, columns: Sequence[str] | None) -> tuple[list[str], Statistics, list[int]]:
    width = _width_of(features)
    if not 0 < width <= _MAX_COLUMNS:
        raise ValueError(f"The features have {width} columns. Pass 1 to {_MAX_COLUMNS}.")
    names = [str(name) for name in (getattr(features, "columns", range(width)) if columns is None else columns)]
    if isinstance(columns, str) or len(names) != width or max(map(len, names)) > _MAX_NAME_LENGTH:
        raise ValueError(f"columns must be a list of {width} names, each of at most {_MAX_NAME_LENGTH} characters.")
    moments = [_moments(name, values) for name, values in zip(names, _columns_of(features, width))]
    means, deviations, counts = zip(*moments)
    return names, Statistics(list(means), list(deviations)), list(counts)


def _width_of(features: Any) -> int:
    if hasattr(features, "tocsr"):
        raise TypeError("common_statistics takes no sparse matrix. Pass features.toarray().")
    if hasattr(features, "shape"):
        if len(features.shape) != 2:
            raise ValueError(f"{_NO_TABLE} These features have the shape {tuple(features.shape)}.")
        return int(features.shape[1])
    if not isinstance(features, (list, tuple)) or not all(map(_is_row, features)):
        raise TypeError(_NO_TABLE)
    if len({len(row) for row in features}) != 1:
        raise ValueError(_NO_TABLE)
    return len(features[0])


def _is_row(row: object) -> bool:
    return isinstance(row, (list, tuple)) or len(getattr(row, "shape", ())) == 1


def _columns_of(features: Any, width: int) -> Iterator[Sequence[Any]]:
    """One column at a time, because Python's floats take several times the memory of an array."""
    for i in range(width):
        if is_instance(features, "pandas", "DataFrame"):
            yield features.iloc[:, i].dropna().tolist()
        elif hasattr(features, "shape"):
            column = features[:, i]
            yield column.tolist() if hasattr(column, "tolist") else column
        else:
            yield [row[i] for row in features]


def _moments(name: str, column: Sequence[Any]) -> tuple[float, float, int]:
    """The mean, the standard deviation, and the number of values."""
    try:
        numbers = [float(value) for value in column if value is not None]
    except (TypeError, ValueError):
        # The cause would quote a patient's value in the log.
        raise TypeError(f"The column {name} has a non-numeric value. Encode it, or replace it by NaN.") from None
    values = [number for number in numbers if not math.isnan(number)]
    low, high = min(values, default=0.0), max(values, default=0.0)
    if max(-low, high) > _MAX_VALUE:
        raise ValueError(f"The column {name} has a value that is infinite as float32. Replace it by NaN.")
    # Rounding would give a constant column a tiny deviation.
    if low == high:
        return low, 0.0, len(values)
    mean = math.fsum(values) / len(values)
    return mean, math.sqrt(math.fsum((value - mean) ** 2 for value in values) / len(values)), len(values)
