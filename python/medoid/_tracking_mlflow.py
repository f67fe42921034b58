"""Keeps one MLflow run for each run, and finds it again by a tag."""

from __future__ import annotations

import contextlib
import fcntl
import os
import re
import time
import uuid
from typing import Any, Iterator

from mlflow.entities import LifecycleStage, Metric, Param
from mlflow.exceptions import MlflowException
from mlflow.tracking import MlflowClient

from ._tracking_curves import Curves, Point, Run, TrackerError, add_changes, count_points, find_changes

_ID_TAG = "medoid.run"
_SETTINGS_TAG = "medoid.settings"
# Tells a process whether another one has written since it last did.
_WRITER_TAG = "medoid.writer"
_STATUSES = {"running": "RUNNING", "finished": "FINISHED", "failed": "FAILED", "cancelled": "KILLED"}


class MlflowTracker:
    def __init__(self, uri: str) -> None:
        if uri.partition(":")[0].partition("+")[0] in ("sqlite", "postgresql", "mysql", "mssql"):
            # Without these packages, MLflow would call the URI unsupported.
            import alembic  # noqa: F401
            import sqlalchemy  # noqa: F401
        self._client = MlflowClient(uri)
        self._writer = uuid.uuid4().hex
        #: The points that MLflow has of each run that is still training.
        self._written: dict[str, Curves] = {}

    def write(self, run: Run) -> int:
        with _lock(run["data"]), _with_remedies():
            found = self._find_or_create(run)
            run_id = found.info.run_id
            # After a failure, this entry is gone, because MLflow may have stored a part of the points.
            stored = self._written.pop(run_id, None)
            if stored is None or found.data.tags.get(_WRITER_TAG) != self._writer:
                self._client.set_tag(run_id, _WRITER_TAG, self._writer, synchronous=True)
                stored = {key: self._read_curve(run_id, key) for key in found.data.metrics}
            changes = _after_replaced_points(find_changes(run, stored), stored)
            metrics = [
                Metric(key, value, time_ms, step)
                for key, points in changes.items()
                for step, (value, time_ms) in sorted(points.items())
            ]
            # MLflow refuses to change a parameter.
            parameters = [
                Param(name, str(value)) for name, value in run["parameters"].items() if name not in found.data.params
            ]
            self._client.log_batch(run_id, metrics, parameters, synchronous=True)
            self._set_status(found, run)
        add_changes(stored, changes)
        if run["state"] == "running":
            self._written[run_id] = stored
        return count_points(changes)

    def _experiment_id(self, swarm: str) -> str:
        """A deleted experiment keeps its name, and takes no runs. So the default name then gets a number."""
        chosen = os.environ.get("MLFLOW_EXPERIMENT_NAME")
        # The prefix keeps a founder from choosing one of the site's own experiments.
        name = chosen or f"medoid {swarm}"
        number = 1
        while experiment := self._client.get_experiment_by_name(name):
            if experiment.lifecycle_stage == LifecycleStage.ACTIVE:
                return str(experiment.experiment_id)
            if chosen:
                remedy = "Restore it, or name another one in MLFLOW_EXPERIMENT_NAME."
                raise TrackerError(f"The experiment {name!r} is deleted", remedy)
            number += 1
            name = f"medoid {swarm} ({number})"
        return str(self._client.create_experiment(name))

    def _find_or_create(self, run: Run) -> Any:
        experiment_id = self._experiment_id(run["experiment"])
        found = self._client.search_runs([experiment_id], f"tags.`{_ID_TAG}` = '{run['id']}'", max_results=1)
        if found:
            return found[0]
        return self._client.create_run(experiment_id, int(run["startedMs"]), {_ID_TAG: run["id"]}, run["title"])

    def _read_curve(self, run_id: str, key: str) -> dict[int, Point]:
        history = sorted(self._client.get_metric_history(run_id, key), key=lambda metric: metric.timestamp)
        return {metric.step: Point(metric.value, metric.timestamp) for metric in history}

    def _set_status(self, found: Any, run: Run) -> None:
        run_id = found.info.run_id
        status = _STATUSES[run["state"]]
        ended_ms = run.get("endedMs") and int(run["endedMs"])
        if found.data.tags.get(_SETTINGS_TAG) != run["description"]:
            self._client.set_tag(run_id, _SETTINGS_TAG, run["description"], synchronous=True)
        if status == "RUNNING":
            if found.info.status != status:
                self._client.update_run(run_id, status)
        elif found.info.status != status or ended_ms not in (None, found.info.end_time):
            self._client.set_terminated(run_id, status, ended_ms)


def _after_replaced_points(changes: Curves, stored: Curves) -> Curves:
    """MLflow cannot remove a point. Of two values at one step, it takes the one with the later time."""
    now_ms = round(1000 * time.time())
    for key, points in changes.items():
        for step in points.keys() & stored.get(key, {}).keys():
            points[step] = Point(points[step].value, max(now_ms, stored[key][step].time_ms + 1))
    return changes


@contextlib.contextmanager
def _with_remedies() -> Iterator[None]:
    try:
        yield
    except MlflowException as error:
        # Some versions of MLflow have the status of a proxy only in their message.
        if error.get_http_status_code() in (401, 403) or re.search(r"error code 40[13]\b", str(error)):
            remedy = "Check MLFLOW_TRACKING_TOKEN, or MLFLOW_TRACKING_USERNAME and MLFLOW_TRACKING_PASSWORD."
            raise TrackerError(str(error), remedy) from error
        raise


@contextlib.contextmanager
def _lock(directory: str) -> Iterator[None]:
    """Makes two copies of one directory take turns. A peer never takes this lock."""
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        # NFS cannot lock a directory.
        with contextlib.suppress(OSError):
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)
