"""`medoid track`. TensorBoard's and MLflow's own readers check what it has written."""

import contextlib
import fcntl
import http.server
import json
import math
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest

# This must precede the import of MLflow.
os.environ["MLFLOW_DISABLE_TELEMETRY"] = "true"

ROOT = Path(__file__).resolve().parents[2]
CLI = ["node", os.environ.get("MEDOID_CLI", str(ROOT / "src/cli.ts"))]


class TensorBoard:
    name = "tensorboard"

    def __init__(self, folder):
        self.folder = folder / "logs"
        self.location = str(self.folder)

    def _readers(self):
        from tensorboard.backend.event_processing.event_accumulator import EventAccumulator

        folders = sorted({path.parent for path in self.folder.rglob("*tfevents*")})
        return [EventAccumulator(str(folder), {"scalars": 0}).Reload() for folder in folders]

    def curves(self):
        """For each run, the pairs of step and value by key."""
        return [
            {tag: [(event.step, event.value) for event in reader.Scalars(tag)] for tag in reader.Tags()["scalars"]}
            for reader in self._readers()
        ]

    def followed_curves(self):
        """Like `curves`, but waits while a writer replaces a file."""
        with contextlib.ExitStack() as stack:
            for path in self.folder.rglob(".lock"):
                fcntl.flock(stack.enter_context(open(path)), fcntl.LOCK_SH)
            return self.curves()

    def parameters(self):
        from tensorboard.plugins.hparams import metadata

        contents = [one.PluginTagToContent("hparams")[metadata.SESSION_START_INFO_TAG] for one in self._readers()]
        runs = [metadata.parse_session_start_info_plugin_data(content).hparams for content in contents]
        return [{name: str(getattr(one, one.WhichOneof("kind"))) for name, one in run.items()} for run in runs]


class Mlflow:
    name = "mlflow"

    def __init__(self, folder):
        from mlflow import MlflowClient

        self.location = f"sqlite:///{folder}/mlflow.db"
        self.client = MlflowClient(self.location)

    def runs(self):
        experiments = [one.experiment_id for one in self.client.search_experiments()]
        return self.client.search_runs(experiments, order_by=["start_time"])

    def curves(self):
        def history(run, key):
            metrics = self.client.get_metric_history(run.info.run_id, key)
            return [(one.step, one.value) for one in sorted(metrics, key=lambda one: (one.step, one.timestamp))]

        return [{key: history(run, key) for key in run.data.metrics} for run in self.runs()]

    def parameters(self):
        return [run.data.params for run in self.runs()]


@pytest.fixture(scope="module")
def empty_database(tmp_path_factory):
    """MLflow takes seconds to create its tables."""
    folder = tmp_path_factory.mktemp("mlflow")
    Mlflow(folder)
    return folder / "mlflow.db"


@pytest.fixture
def mlflow(tmp_path, empty_database):
    shutil.copy(empty_database, tmp_path)
    return Mlflow(tmp_path)


@pytest.fixture
def tensorboard(tmp_path):
    return TensorBoard(tmp_path)


@pytest.fixture(params=["tensorboard", "mlflow"])
def tracker(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def start_writer(tmp_path):
    """Each call stands for a new `medoid track`. Its result writes points of the form (curve, step, figures)."""
    from medoid._tracking import _open

    def start(tracker):
        writer = _open(tracker.name, tracker.location)

        def write(*points, **changes):
            run = dict(id="run", data=str(tmp_path), experiment="heart", title="title", description="", names={})
            run.update(parameters={}, startedMs=1000, state="running", keepNames=False)
            rows = [dict(curve=curve, step=step, timeMs=1000, figures=figures) for curve, step, figures in points]
            return writer.write({**run, "points": rows, **changes})

        return write

    return start


def losses(*steps, loss=0.5):
    return [("this peer", step, {"loss": loss}) for step in steps]


def test_a_restart_adds_only_the_missing_points(tracker, start_writer):
    write = start_writer(tracker)
    # 0.1 is another number in TensorBoard's float32.
    assert [write(*losses(1, loss=0.1)), write(*losses(1, 2, loss=0.1))] == [1, 1]
    assert start_writer(tracker)(*losses(1, 2, 5, loss=0.1)) == 1
    assert tracker.curves() == [{"loss/this peer": [(step, pytest.approx(0.1)) for step in (1, 2, 5)]}]


def test_a_late_point_takes_its_place_and_a_thinned_record_removes_none(tracker, start_writer):
    write = start_writer(tracker)
    write(*losses(1, 2, 4))
    write(*losses(1, 3, 4))
    assert tracker.curves() == [{"loss/this peer": [(1, 0.5), (2, 0.5), (3, 0.5), (4, 0.5)]}]


def test_two_writers_of_one_run_write_each_point_once(tracker, start_writer):
    writers = [start_writer(tracker), start_writer(tracker)]
    assert [writers[step % 2](*losses(*range(1, step + 1))) for step in range(1, 5)] == [1, 1, 1, 1]
    assert tracker.curves() == [{"loss/this peer": [(step, 0.5) for step in range(1, 5)]}]


def test_a_repeated_round_replaces_its_value_in_tensorboard_and_follows_it_in_mlflow(tensorboard, mlflow, start_writer):
    for tracker in (tensorboard, mlflow):
        start_writer(tracker)(*losses(1, 2, 3))
        repeated = [*losses(1, 2), *losses(3, loss=0.25)]
        assert [start_writer(tracker)(*repeated), start_writer(tracker)(*repeated)] == [1, 0]
    assert tensorboard.curves() == [{"loss/this peer": [(1, 0.5), (2, 0.5), (3, 0.25)]}]
    assert mlflow.curves() == [{"loss/this peer": [(1, 0.5), (2, 0.5), (3, 0.5), (3, 0.25)]}]
    assert mlflow.runs()[0].data.metrics == {"loss/this peer": 0.25}


def test_half_an_event_from_a_killed_writer_hides_no_later_point(tensorboard, start_writer):
    start_writer(tensorboard)(*losses(1, 2))
    (file,) = tensorboard.folder.rglob("*tfevents*")
    file.write_bytes(file.read_bytes()[:-7])
    assert start_writer(tensorboard)(*losses(1, 2, 3)) == 2
    assert tensorboard.curves() == [{"loss/this peer": [(1, 0.5), (2, 0.5), (3, 0.5)]}]


@pytest.mark.parametrize("keep_names", [False, True])
def test_odd_names_get_curves_of_their_own(tracker, start_writer, keep_names):
    metrics = ["a/b", "a_b", "a.b", "a b", "a b ", "../../x", "", "_", ".", "größe", "\ud800", "\n"]
    metrics += ["界" * 63 + "1", "界" * 63 + "2", "a//b", "/a", "a/", "a/./b", "a_.b3dda5b6"]
    names = {"…aaaaaa": "../a", "…bbbbbb": "../a", "…cccccc": "this peer", "…dddddd": "界" * 64}
    points = [
        (curve, 1, {metric: 100 * i + j for j, metric in enumerate(metrics)})
        for i, curve in enumerate(["this peer", *names])
    ]
    start_writer(tracker)(*points, names=names, keepNames=keep_names)
    (curves,) = tracker.curves()
    assert sorted(curves.values()) == sorted([(1, value)] for *_, figures in points for value in figures.values())
    assert all(".." not in key for key in curves)
    assert "größe/this peer.cccccc" in curves


def test_a_name_with_a_slash_stays_only_on_request_and_no_curve_changes_its_name(tracker, start_writer):
    both = {"val/auc": 1, "val/mAP.5": 2}
    start_writer(tracker)(("this peer", 1, {"val/auc": 1}))
    start_writer(tracker)(("this peer", 2, both), keepNames=True)
    start_writer(tracker)(("this peer", 3, both))
    assert tracker.curves() == [
        {"val_auc.7a8f0f0a/this peer": [(1, 1), (2, 1), (3, 1)], "val/mAP.5/this peer": [(2, 2), (3, 2)]}
    ]


def test_nan_is_written_once(tracker, start_writer):
    assert [start_writer(tracker)(*losses(1), *losses(2, loss=None)) for _ in range(2)] == [2, 0]
    first, last = tracker.curves()[0]["loss/this peer"]
    assert first == (1, 0.5) and math.isnan(last[1])


def test_a_copied_run_gains_a_new_parameter(tracker, start_writer):
    start_writer(tracker)(*losses(1), parameters={"rule": "mean"})
    start_writer(tracker)(*losses(1), parameters={"rule": "mean", "attack": "alie"})
    assert tracker.parameters() == [{"rule": "mean", "attack": "alie"}]
    assert tracker.curves() == [{"loss/this peer": [(1, 0.5)]}]


def test_a_deleted_experiment_stays_deleted_and_blocks_no_run(mlflow, start_writer, monkeypatch):
    write = start_writer(mlflow)
    write(*losses(1))
    mlflow.client.delete_experiment(mlflow.runs()[0].info.experiment_id)
    assert [write(*losses(1)), write(*losses(1))] == [1, 0]
    assert {one.name for one in mlflow.client.search_experiments()} == {"Default", "medoid heart (2)"}
    monkeypatch.setenv("MLFLOW_EXPERIMENT_NAME", "medoid heart")
    with pytest.raises(Exception, match="is deleted") as raised:
        write(*losses(1))
    assert "MLFLOW_EXPERIMENT_NAME" in raised.value.remedy


def test_a_renamed_member_keeps_its_curve(tracker, start_writer):
    points = [("…aaaaaa", step, {"loss": 1e300 if step == 3 else 0.5}) for step in (1, 2, 3)]
    start_writer(tracker)(points[0], names={"…aaaaaa": "Bonn"})
    assert [start_writer(tracker)(*points, names={"…aaaaaa": "Cork"}) for _ in range(2)] == [2, 0]
    assert list(tracker.curves()[0]) == ["loss/Bonn.aaaaaa"]


def test_mlflow_follows_the_state_of_a_run(mlflow, start_writer):
    write = start_writer(mlflow)
    statuses = []
    for state in ("running", "failed", "running", "finished", "cancelled"):
        write(*losses(1), state=state)
        statuses += [run.info.status for run in mlflow.runs()]
    assert statuses == ["RUNNING", "FAILED", "RUNNING", "FINISHED", "KILLED"]


# The loss is 100 times the sum of all updates, plus the member's number.
SCRIPT = """
import os, sys, time, medoid
model = {"w": [0.0]}
site, lr = int(sys.argv[1]), medoid.config.get("lr", 1)
def evaluate():
    loss = round(100 * model["w"][0]) + site
    with open(f"losses-{site}", "a") as file:
        print(loss, file=file)
    return {"loss": loss, "dice": 1 if loss < 50 else float("nan"), "samples": 50}
with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        while os.path.exists(f"hold-{swarm.round}"):
            time.sleep(0.05)
        model["w"][0] += lr
        swarm.send(samples=50, loss=-swarm.round)
"""
SETTINGS = ["--set=f=0", "--set=evaluation.everySteps=1"]


def environment(**variables):
    return {**os.environ, "MEDOID_PYTHON": sys.executable, **variables}


def medoid(folder, *arguments, code=0, **variables):
    options = dict(cwd=folder, env=environment(**variables), capture_output=True, text=True, timeout=600)
    done = subprocess.run([*CLI, *arguments], **options)
    assert done.returncode == code, done
    return done.stdout + done.stderr


class Background:
    def __init__(self, folder, log, arguments):
        self.log = log
        with open(log, "w") as output:
            self.process = subprocess.Popen(
                [*CLI, *arguments], cwd=folder, env=environment(), stdout=output, stderr=output
            )

    def wait_until(self, condition):
        deadline = time.monotonic() + 300
        while not (result := condition()):
            assert self.process.poll() is None and time.monotonic() < deadline, self.log.read_text()
            time.sleep(0.2)
        return result

    def wait_for(self, text):
        self.wait_until(lambda: text in self.log.read_text())

    def finish(self):
        assert self.process.wait(300) == 0, self.log.read_text()

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.process.wait(300)


@pytest.fixture
def background(tmp_path):
    started = []

    def start(*arguments):
        started.append(Background(tmp_path, tmp_path / f"{len(started)}.log", arguments))
        return started[-1]

    yield start
    for one in started:
        one.stop()


def free_address():
    # No other test uses this address, so nothing takes the port while a daemon restarts.
    host = "127.0.0.19" if sys.platform == "linux" else "127.0.0.1"
    with socket.socket() as probe:
        probe.bind((host, 0))
        return f"/ip4/{host}/tcp/{probe.getsockname()[1]}"


def test_a_site_has_one_curve_across_a_restart_and_more_rounds(tmp_path, tensorboard, mlflow, background):
    (tmp_path / "train.py").write_text(SCRIPT)
    (tmp_path / "hold-3").touch()
    ids = [json.loads(medoid(tmp_path, "key", f"--data={site}", "--json"))["peer"] for site in "12"]
    settings = [*SETTINGS, "--set=n=2", "--set=training.steps=4", f"--admit={ids[1]}"]
    medoid(tmp_path, "init", "swarm.yaml", "--data=1", *settings)
    addresses = [free_address(), free_address()]

    def up(site, *options):
        common = [f"--listen={addresses[site - 1]}", "--no-page", "--no-baseline", "--threads=1", "--publish-metrics"]
        return background("up", f"--data={site}", *common, f"--trainer='{sys.executable}' train.py {site}", *options)

    follower = background("track", "--data=1", "--tensorboard", tensorboard.location, "--follow")
    follower.wait_for("no run yet")
    first = up(1, "--swarm=swarm.yaml")
    invitation = first.wait_until(lambda: re.search(r"--join \S+ --swarm-id \w+", first.log.read_text()))
    second = up(2, *invitation[0].split(), "--name=Bonn")
    other = f"loss/Bonn.{ids[1][-6:]}"

    def has_round(step):
        return any(step in dict(run.get(other, [])) for run in tensorboard.followed_curves())

    second.wait_until(lambda: has_round(2))
    first.stop()
    assert ": running, " in medoid(tmp_path, "track", "--data=1", "--mlflow", mlflow.location)

    (tmp_path / "hold-3").unlink()
    for member in [up(1), second]:
        member.finish()
    for member in [up(1, "--rounds=6"), up(2, "--rounds=6")]:
        member.finish()
    follower.wait_until(lambda: has_round(6))
    follower.stop()
    assert follower.process.returncode == 0 and "warning" not in follower.log.read_text()

    for tracker in (tensorboard, mlflow):
        assert ": finished, " in medoid(tmp_path, "track", "--data=1", f"--{tracker.name}", tracker.location)
        (curves,) = tracker.curves()
        own = dict(curves["loss/this peer"])
        assert curves["loss/this peer"] == sorted(own.items()) and {1, 2, 4, 5, 6} <= own.keys()
        assert set(own.values()) == set(map(int, (tmp_path / "losses-1").read_text().split()))
        # Of a fast member's results, the daemon may record only the latest.
        assert curves[other] == [(step, own[step] + 1) for step in sorted({*dict(curves[other]), 2, 4, 6})]
        assert curves["loss/pooled"] == [(step, loss - 0.5) for step, loss in curves[other]]
        assert {(1, -1), (2, -2), (5, -5), (6, -6)} <= set(curves["loss in training/this peer"])
        assert [key for key in curves if "in training" in key] == ["loss in training/this peer"]
        assert math.isnan(dict(curves["dice/this peer"])[6])
        assert float(tracker.parameters()[0]["seed"]) == 1
    assert mlflow.runs()[0].info.status == "FINISHED"


@pytest.fixture(scope="module")
def study(tmp_path_factory):
    """The directory of a site that has finished two runs."""
    folder = tmp_path_factory.mktemp("study")
    (folder / "code").mkdir()
    (folder / "code/train.py").write_text(SCRIPT)
    settings = [*SETTINGS, "--set=n=2", "--set=training.steps=2", "--set=config.lr=1", "--vary=config.lr=[0.5, 0.25]"]
    medoid(folder, "init", "study.yaml", "--study", *settings)
    options = ["--code=code", f"--trainer='{sys.executable}' train.py 0", "--no-page", "--out=sites"]
    medoid(folder, "study", "rehearse", "study.yaml", *options, "--set=config.lr=[0.5, 0.25]")
    return min((folder / "sites").glob("site-*/accepted-study.yaml")).parent


def test_each_run_of_a_study_is_a_run_with_its_settings(tmp_path, study, tracker):
    medoid(tmp_path, "track", f"--data={study}", f"--{tracker.name}", tracker.location)
    assert [run["loss/this peer"][-2:] for run in tracker.curves()] == [[(1, 50), (2, 100)], [(1, 25), (2, 50)]]
    assert [run["config.lr"] for run in tracker.parameters()] == ["0.5", "0.25"]


def test_a_damaged_run_is_an_error_that_costs_only_its_own_curves(tmp_path, study, tensorboard):
    shutil.copytree(study, tmp_path / "site")
    (tmp_path / "site/runs/001/state/runs.sqlite").write_text("damaged" * 100)
    output = medoid(tmp_path, "track", "--data=site", "--tensorboard=logs", code=2)
    assert "runs/001/state" in output
    assert [run["config.lr"] for run in tensorboard.parameters()] == ["0.25"]


def test_a_follower_warns_of_a_failing_tracker_and_catches_up(tmp_path, study, tensorboard, background):
    medoid(tmp_path, "track", f"--data={study}", "--tensorboard=logs")
    (folder,) = tensorboard.folder.iterdir()
    expected = tensorboard.curves()
    shutil.rmtree(folder)
    folder.touch()
    follower = background("track", f"--data={study}", "--tensorboard=logs", "--follow")
    follower.wait_for("warning: TRACKER_FAILED")
    folder.unlink()
    follower.wait_for("up to date again")
    # As text, because NaN differs from itself.
    assert json.dumps(tensorboard.curves(), sort_keys=True) == json.dumps(expected, sort_keys=True)


def test_an_absent_server_is_one_error_without_the_password(tmp_path, study):
    with socket.socket() as unanswered:
        unanswered.bind(("127.0.0.1", 0))
        uri = f"http://site:opensesame@127.0.0.1:{unanswered.getsockname()[1]}"
        output = medoid(tmp_path, "track", f"--data={study}", "--mlflow", uri, code=1, no_proxy="127.0.0.1")
    assert output.startswith("TRACKER_FAILED") and output.count("\n") == 1 and "opensesame" not in output


def test_a_refused_login_names_the_variable_for_the_token(tmp_path, study):
    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_error(401)

    with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        uri = f"http://127.0.0.1:{server.server_port}"
        output = medoid(tmp_path, "track", f"--data={study}", "--mlflow", uri, code=1, no_proxy="127.0.0.1")
        server.shutdown()
    assert output.startswith("TRACKER_FAILED") and "MLFLOW_TRACKING_TOKEN" in output


def test_mlflow_is_imported_without_telemetry(tmp_path, study):
    stand_in = "import os; raise ImportError('off: ' + os.environ['MLFLOW_DISABLE_TELEMETRY'])"
    (tmp_path / "mlflow.py").write_text(stand_in)
    variables = dict(PYTHONPATH=str(tmp_path), MLFLOW_DISABLE_TELEMETRY="false")
    output = medoid(tmp_path, "track", f"--data={study}", "--mlflow=sqlite:///mlflow.db", code=1, **variables)
    assert output.startswith("TRACKER_NOT_INSTALLED") and "off: true" in output
    assert f"{sys.executable} -m pip install mlflow-skinny sqlalchemy alembic" in output
