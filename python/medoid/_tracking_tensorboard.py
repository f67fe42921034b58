"""Keeps one event file for each run.

TensorBoard needs the points of a curve in the order of their steps. So a point that is late or has changed starts a new
file with the whole run, which replaces the old one. A TensorBoard that is running then drops what it has read before.
A new parameter starts a new file too.
"""

from __future__ import annotations

import ctypes
import fcntl
from pathlib import Path
from typing import Iterator

from tensorboard.backend.event_processing.event_file_loader import LegacyEventFileLoader
from tensorboard.compat.proto.event_pb2 import Event, SessionLog
from tensorboard.compat.proto.summary_pb2 import Summary
from tensorboard.plugins.hparams import metadata
from tensorboard.plugins.hparams.summary_v2 import hparams_pb
from tensorboard.summary.writer.record_writer import RecordWriter

from ._tracking_curves import Curves, Point, Run, add_changes, count_points, find_changes

# TensorBoard reads the files whose names contain "tfevents", in the order of their names.
_PREFIX = "events.out.tfevents.medoid."


class TensorBoardTracker:
    def __init__(self, log_directory: str) -> None:
        self._root = Path(log_directory)
        self._root.mkdir(parents=True, exist_ok=True)
        #: For each run that is still training: its files as this process has left them, and their points.
        self._written: dict[str, tuple[dict[Path, int], Curves]] = {}

    def write(self, run: Run) -> int:
        folder = self._root / run["id"]
        folder.mkdir(parents=True, exist_ok=True)
        with open(folder / ".lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            files = _file_sizes(folder)
            own_files, stored = self._written.pop(run["id"], ({}, {}))
            # Another process may have left half an event, after which TensorBoard reads nothing.
            may_append = bool(files) and files == own_files
            if not may_append:
                stored = _read(list(files))
            changes = find_changes(run, stored, _float32)
            is_in_order = all(min(points) > max(stored.get(key, [-1])) for key, points in changes.items())
            add_changes(stored, changes)
            lacks_parameters = bool(files) and not run["parameters"].keys() <= _parameter_names(max(files))
            if may_append and is_in_order and not lacks_parameters:
                _append(max(files), _scalar_events(changes))
            elif changes or lacks_parameters:
                _replace(folder, list(files), run, stored)
            if run["state"] == "running" and (may_append or changes):
                self._written[run["id"]] = (_file_sizes(folder), stored)
        return count_points(changes)


def _float32(value: float) -> float:
    return ctypes.c_float(value).value


def _file_sizes(folder: Path) -> dict[Path, int]:
    return {path: path.stat().st_size for path in sorted(folder.glob(_PREFIX + "[0-9]" * 10))}


def _read(files: list[Path]) -> Curves:
    curves: Curves = {}
    for path in files:
        for event in LegacyEventFileLoader(str(path)).Load():
            for value in event.summary.value:
                if value.HasField("simple_value"):
                    point = Point(value.simple_value, round(1000 * event.wall_time))
                    curves.setdefault(value.tag, {})[event.step] = point
    return curves


def _parameter_names(path: Path) -> set[str]:
    for event in LegacyEventFileLoader(str(path)).Load():
        for value in event.summary.value:
            if value.tag == metadata.SESSION_START_INFO_TAG:
                return set(metadata.parse_session_start_info_plugin_data(value.metadata.plugin_data.content).hparams)
    return set()


def _scalar_events(curves: Curves) -> Iterator[Event]:
    for key, points in curves.items():
        for step, (value, time_ms) in sorted(points.items()):
            summary = Summary(value=[Summary.Value(tag=key, simple_value=value)])
            yield Event(wall_time=time_ms / 1000, step=step, summary=summary)


def _first_events(run: Run) -> Iterator[Event]:
    started = run["startedMs"] / 1000
    yield Event(wall_time=started, file_version="brain.Event:2")
    # This makes TensorBoard's Python reader drop the earlier files' points. Its faster reader goes by the steps.
    yield Event(wall_time=started, step=0, session_log=SessionLog(status=SessionLog.START))
    yield Event(wall_time=started, summary=hparams_pb(run["parameters"], trial_id=run["id"], start_time_secs=started))


def _append(path: Path, events: Iterator[Event]) -> None:
    with open(path, "ab") as file:
        writer = RecordWriter(file)
        for event in events:
            writer.write(event.SerializeToString())


def _replace(folder: Path, old_files: list[Path], run: Run, curves: Curves) -> None:
    unfinished = folder / ".unfinished"
    unfinished.write_bytes(b"")
    _append(unfinished, _first_events(run))
    _append(unfinished, _scalar_events(curves))
    number = int(old_files[-1].name[len(_PREFIX) :]) + 1 if old_files else 1
    unfinished.rename(folder / f"{_PREFIX}{number:010}")
    for path in old_files:
        path.unlink()
