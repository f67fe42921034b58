"""Apps of Flower: a `pyproject.toml`, a `ServerApp` and a `ClientApp`."""

import json
import sys

import numpy
import pytest
from medoid import _environment, flower
from medoid._config import Config
from safetensors.numpy import load_file
from test_daemons import medoid

PROJECT = """
[project]
name = "line"
version = "1.0.0"

[tool.flwr.app]
publisher = "nobody"

[tool.flwr.app.components]
serverapp = "line.app:server"
clientapp = "line.app:client"

[tool.flwr.app.config]
num-server-rounds = 99
step.size = 0.5
"""

APP = """
import numpy
from flwr.app import Array, ArrayRecord, ConfigRecord, Error, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from flwr.serverapp import ServerApp
from flwr.serverapp.strategy import *

server, client, seen = ServerApp(), ClientApp(), []
strategy, options = FedAvg(fraction_train=0.1, min_available_nodes=7), {}
first = {"w": numpy.random.default_rng().normal(size=2), "bn.running_var": numpy.ones(1), "count": numpy.array(0)}

def record(arrays):
    return ArrayRecord({name: Array(numpy.asarray(value)) for name, value in arrays.items()})

def arrays_in(message):
    return {name: value.numpy() for name, value in message.content["arrays"].items()}

def reply(message, metrics, **records):
    return Message(RecordDict({"metrics": MetricRecord({"num-examples": 5, **metrics}), **records}), reply_to=message)

def step(arrays, context):
    goal = context.node_config["partition-id"] * 10
    w = arrays["w"] + context.run_config["step.size"] * (goal - arrays["w"])
    return {**arrays, "w": w, "count": arrays["count"] + 1}

@client.train()
def train(message, context):
    state = context.state.setdefault("own", ConfigRecord({"calls": 0}))
    state["calls"] += 1
    seen.append({**message.content["config"], **context.node_config, **context.run_config, **state})
    return reply(message, {"train_loss": 0.25}, arrays=record(step(arrays_in(message), context)))

def loss_of(message, context):
    return float(abs(arrays_in(message)["w"] - context.node_config["partition-id"] * 10).max())

@client.evaluate()
def evaluate(message, context):
    return reply(message, {"eval_loss": loss_of(message, context), "curve": [1.0, 2.0]})

@server.main()
def main(grid, context):
    global result
    rounds = context.run_config["num-server-rounds"]
    result = strategy.start(grid, record(first), rounds, train_config=ConfigRecord({"lr": 0.1}), **options)
    print("final", result.arrays["w"].numpy().tolist())
"""

VALIDATE = """
@client.evaluate("validate")
def validate(message, context):
    return reply(message, {"val_loss": loss_of(message, context) + 1})
"""


def write(folder, more):
    (folder / "line").mkdir(exist_ok=True)
    (folder / "pyproject.toml").write_text(PROJECT)
    (folder / "line/app.py").write_text(APP + more)


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Runs the app with more code at its end, as member 2 of 3. Returns its module."""
    for name, value in {"MEDOID_MEMBERS": "3", "MEDOID_STEPS": "4", "MEDOID_STATE": str(tmp_path)}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(_environment, "member", 2)
    monkeypatch.setattr(_environment, "state_directory", tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))

    def start(more="", *flags, folder=tmp_path):
        write(folder, more)
        try:
            flower._main([str(folder), *flags])
            return sys.modules["line.app"]
        finally:
            sys.modules.pop("line.app", None), sys.modules.pop("line", None)

    return start


def request(round):
    return {"kind": "train", "step": round, "steps": 4}


def test_the_client_gets_its_message_and_context_and_the_server_the_final_model(daemon, run):
    mock = daemon((request(1), numpy.zeros_like), request(2), ("end", lambda model: model + 1))
    app = run()
    assert (mock.names, mock.buffers) == (["w", "bn.running_var"], ["bn.running_var"])
    assert mock.first[:2].tolist() == app.first["w"].astype("float32").tolist()
    configuration = {"partition-id": 1, "num-partitions": 3, "num-server-rounds": 4, "step.size": 0.5, "lr": 0.1}
    assert app.seen == [{**configuration, "server-round": i, "calls": i} for i in (1, 2)]
    assert (mock.reports[0]["samples"], mock.reports[0]["metrics"]) == (5, {"loss": 0.25, "train_loss": 0.25})
    assert [one.tolist() for one in app.result.arrays.to_numpy_ndarrays()] == [[8.5, 8.5], [1], 2]


def test_flags_replace_the_configuration(daemon, run):
    mock = daemon(("train", numpy.zeros_like), "end")
    flags = ["--node-config", "partition-id=7 path='here'", "--local", "bn.*", "--facts", "line.app:FACTS"]
    app = run("FACTS = {'unit': 'mm'}", "-c", "step.size=1", *flags)
    assert mock.hello["facts"]["unit"]["preview"] == "'mm'"
    assert mock.returned[0].tolist() == [70, 70]
    assert app.seen[0]["path"] == "here" and "num-partitions" not in app.seen[0]


def test_the_config_of_the_swarm_is_the_run_config(daemon, run, monkeypatch, capsys):
    config = Config({"step__size": 1, "undeclared": 2})
    monkeypatch.setattr("medoid._flower_app.config", config)
    daemon()
    assert repr(run().seen[0]["step.size"]) == "1.0"
    config.warn_of_unread()
    assert "never read config.undeclared." in capsys.readouterr().err
    with pytest.raises(SystemExit, match="from --run-config"):
        run("", "-c", "step.size=0.3")


def test_a_newcomer_takes_the_free_partition_and_nobody_gets_another(daemon, run, monkeypatch):
    monkeypatch.setattr(_environment, "member", 4)
    monkeypatch.setenv("MEDOID_SHARES", "1 4 3")
    daemon("train", "end")
    assert run().seen[0]["partition-id"] == 1
    monkeypatch.setenv("MEDOID_MEMBERS", "4")
    with pytest.raises(SystemExit, match="--node-config 'partition-id=1 num-partitions=3'"):
        run()


def test_evaluate_measures_the_model_of_the_swarm(daemon, run):
    mock = daemon("train", ("evaluate", lambda model: 0 * model + 7), "validate", "end")
    app = run(VALIDATE + "options = {'evaluate_fn': lambda round, arrays: MetricRecord({'accuracy': round / 2})}")
    assert mock.hello["evaluates"] and mock.hello["validates"]
    assert mock.hello["expectsFedAvg"]
    assert [(one["samples"], one["metrics"]) for one in mock.reports[1:]] == [
        (5, {"loss": 3, "eval_loss": 3, "server_accuracy": 0.5}),
        (5, {"loss": 4, "val_loss": 4}),
    ]
    assert app.result.evaluate_metrics_clientapp[1]["eval_loss"] == 3


def test_a_restarted_app_has_its_state_and_the_schedule_of_its_strategy(daemon, run):
    halving = """
class Halving(FedAvg):
    def configure_train(self, server_round, arrays, config, grid):
        config["lr"] /= 2
        return super().configure_train(server_round, arrays, config, grid)
strategy = Halving()
"""
    daemon(request(1), "end")
    run(halving)
    daemon(request(3), "end")
    [seen] = run(halving).seen
    assert (seen["server-round"], seen["lr"], seen["calls"]) == (3, 0.1 / 8, 2)


def test_a_restarted_client_gets_its_local_arrays(daemon, run):
    for round in (1, 2):
        daemon({**request(round), "swarms": ["id"]}, "end")
        app = run("first.update(w=numpy.zeros(2), shared=numpy.ones(1))", "--local", "w")
    assert app.result.arrays["w"].numpy().tolist() == [7.5, 7.5]


def test_a_strategy_configures_the_client_and_its_own_aggregation_gets_a_warning(daemon, run, capsys):
    daemon()
    assert run("strategy = FedProx(proximal_mu=0.3)").seen[0]["proximal-mu"] == 0.3
    assert "medoid: warning" not in capsys.readouterr().err
    daemon()
    run("strategy = FedAdam()")
    assert "FedAdam.aggregate_train does not run" in capsys.readouterr().err


def test_an_app_with_a_client_fn_and_a_server_fn_runs(daemon, run):
    mock = daemon("train", "evaluate", "end")
    run("""
from flwr import client as clients, server as servers

class Client(clients.NumPyClient):
    def get_parameters(self, config):
        return [numpy.ones(2)]

    def fit(self, parameters, config):
        return [parameters[0] + config["by"]], 3, {}

    def evaluate(self, parameters, config):
        return float(parameters[0][0]), 4, {"accuracy": 0.5}

client = ClientApp(client_fn=lambda context: Client().to_client())
strategy = servers.strategy.FedAvg(on_fit_config_fn=lambda round: {"by": 2 * round})
server = ServerApp(server_fn=lambda context: servers.ServerAppComponents(strategy=strategy))
""")
    assert mock.returned[0].tolist() == [3, 3]
    assert (mock.reports[1]["samples"], mock.reports[1]["metrics"]) == (4, {"loss": 3, "accuracy": 0.5})


OWN_MAIN = "server = ServerApp()\nserver.main()(lambda grid, context: %s)"


@pytest.mark.parametrize(
    ("more", "error"),
    [
        ("first = {'trees': numpy.zeros(0, 'uint8')}", "no trees"),
        ("strategy = DifferentialPrivacyServerSideFixedClipping(FedAvg(), 1.0, 1.0, 2)", "adds its noise at a server"),
        (OWN_MAIN % "grid.send_and_receive([Message(RecordDict(), 2, 'query')])", "sends messages itself"),
        (OWN_MAIN % "None", "ended without training"),
    ],
)
def test_an_app_that_needs_a_server_is_refused_before_it_joins(monkeypatch, tmp_path, run, more, error):
    monkeypatch.setenv("MEDOID_SOCKET", str(tmp_path / "none"))
    with pytest.raises((ValueError, RuntimeError), match=error):
        run(more)


@pytest.mark.parametrize(
    ("more", "error"),
    [
        ("step = lambda arrays, context: {'w': arrays['w']}", "These differ: bn.running_var, count"),
        ("reply = lambda message, *_, **__: Message(Error(0, 'no data'), reply_to=message)", "an error: no data"),
        ("strategy = FedAvg(fraction_train=0.0)", "lets no node train"),
    ],
)
def test_a_round_without_a_trained_model_is_an_error(daemon, run, more, error):
    daemon()
    with pytest.raises((ValueError, RuntimeError), match=error):
        run(more)


def test_two_members_train_an_app_and_its_evaluations_judge_and_choose_their_models(tmp_path):
    write(tmp_path, VALIDATE)
    medoid(tmp_path, "init", "swarm.yaml", "--set=n=2", "--set=f=0", "--set=training.steps=2")
    trainer = f"--trainer='{sys.executable}' -m medoid.flower . -c step.size=1"
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", "--no-page", "--report=report.json", trainer)
    assert done.returncode == 0, done
    finals = [json.loads(x.split("| final")[1]) for x in (done.stdout + done.stderr).splitlines() if "| final" in x]
    # The members' goals are 0 and 10.
    assert len(finals) == 2 and finals[0] == finals[1] == pytest.approx([5, 5], abs=0.1)
    peers = json.loads((tmp_path / "report.json").read_text())["peers"]
    assert [peer["loss"] for peer in peers] == pytest.approx([5, 5], abs=0.1)
    own = sorted(load_file(path)["w"][0] for path in tmp_path.rglob("own.safetensors"))
    assert own == pytest.approx([0, 10], abs=0.1)


@pytest.mark.parametrize(
    ("more", "warning"),
    [
        ("strategy = FedAvg(evaluate_metrics_aggr_fn=lambda *_: None)", "evaluate_metrics_aggr_fn does not run"),
        ("class Own(FedAvg):\n  def aggregate_evaluate(*_): ...\nstrategy = Own()", "Own.aggregate_evaluate does not"),
        (OWN_MAIN % "strategy.start(grid, record(first), 9)", "plans 9 rounds, but this run has 4"),
    ],
)
def test_code_that_does_not_run_and_another_number_of_rounds_get_a_warning(daemon, run, capsys, more, warning):
    daemon()
    run(more)
    assert warning in capsys.readouterr().err
