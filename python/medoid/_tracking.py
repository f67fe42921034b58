"""The Python side of `medoid track`. Training scripts never import it.

It reads one line of JSON for each request, and answers on file descriptor 3. The first request names the tracker. Each
further one is a whole run (`TrackedRun` in src/lab/tracking/tracked-runs.ts), with `keepNames`. An answer has
`written`, the number of new points, or else `missing` or `failure` with a reason. A failure may have a `remedy`.
"""

from __future__ import annotations

import json
import os
import sys
from typing import Any, Callable, Protocol

from ._tracking_curves import Run, TrackerError


class Tracker(Protocol):
    def write(self, run: Run) -> int:
        """Adds the points that the tracker lacks, and returns their number."""


def _load(tracker: str) -> Callable[[str], Tracker]:
    if tracker == "tensorboard":
        from ._tracking_tensorboard import TensorBoardTracker

        return TensorBoardTracker
    # MLflow reads this while it is imported.
    os.environ["MLFLOW_DISABLE_TELEMETRY"] = "true"
    # By default, MLflow retries for minutes without a word. `medoid track` warns, and then retries by itself.
    os.environ.setdefault("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "0")
    from ._tracking_mlflow import MlflowTracker

    return MlflowTracker


def _open(tracker: str, location: str) -> Tracker:
    try:
        create = _load(tracker)
    except Exception as error:
        # A library may also refuse the version of another one, such as protobuf.
        raise ImportError(str(error)) from error
    return create(location)


def main() -> None:
    tracker = None
    with open(3, "w") as answers:
        for line in sys.stdin.buffer:
            request = json.loads(line)
            answer: dict[str, Any] = {}
            try:
                if tracker is None:
                    tracker = _open(**request)
                else:
                    answer["written"] = tracker.write(request)
            except ImportError as error:
                answer["missing"] = str(error)
            except TrackerError as error:
                answer.update(failure=" ".join(str(error).split()), remedy=error.remedy)
            except Exception as error:
                answer["failure"] = " ".join(f"{type(error).__name__}: {error}".split())
            print(json.dumps(answer), file=answers, flush=True)
