"""The settings that medoid prints for a strategy, against Flower's own aggregation."""

import json
import re
import sys

import numpy
import pytest
from flwr.app import ArrayRecord, Message, MetricRecord, RecordDict
from flwr.common import ndarrays_to_parameters
from flwr.server import strategy as older
from flwr.serverapp import strategy as strategies
from flwr.supercore.task_identity import TaskIdentity
from medoid._flower_strategy import aggregation_warning
from test_daemons import medoid
from test_flower_app import PROJECT

ROUNDS = 5
APP = """
import numpy
from flwr.app import ArrayRecord, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from flwr.serverapp import ServerApp
from flwr.serverapp.strategy import *

server, client, strategy = ServerApp(), ClientApp(), %s

def trained(w, site):
    goal = numpy.random.default_rng(site).normal(size=3)
    return w + 0.2 * (goal - w), 100 + 30 * site

@client.train()
def train(message, context):
    w, size = trained(message.content["arrays"]["0"].numpy(), context.node_config["partition-id"])
    return Message(RecordDict({"a": ArrayRecord([w]), "m": MetricRecord({"num-examples": size})}), reply_to=message)

@server.main()
def main(grid, context):
    result = strategy.start(grid, ArrayRecord([numpy.zeros(3)]), context.run_config["num-server-rounds"])
    print("final", result.arrays["0"].numpy().tolist())
"""


def final_in_flower(strategy, trained, members):
    TaskIdentity.task_id = TaskIdentity.run_id = TaskIdentity.node_id = 1
    w = numpy.zeros(3)
    for round in range(1, ROUNDS + 1):
        strategy.current_arrays, replies = {"0": w}, []
        for site in range(members):
            result, size = trained(w, site)
            content = RecordDict({"a": ArrayRecord([result]), "m": MetricRecord({"num-examples": size})})
            replies.append(Message(content, reply_to=Message(RecordDict(), site + 2, "train")))
        w = strategy.aggregate_train(round, replies)[0]["0"].numpy()
    return w


def distance_from_flower(folder, monkeypatch, strategy, members):
    """Rehearses with the printed settings. Returns the largest difference between the final models."""
    app = {}
    exec(APP % strategy, app)
    monkeypatch.setenv("MEDOID_AGGREGATION", json.dumps({"n": members}))
    printed = re.findall(r"--set (\S+)", aggregation_warning(app["strategy"], "aggregate_train"))
    (folder / "line").mkdir()
    (folder / "line/app.py").write_text(APP % strategy)
    (folder / "pyproject.toml").write_text(PROJECT)
    settings = [f"--set={one}" for one in (f"n={members}", f"training.steps={ROUNDS}", *printed)]
    done = medoid(folder, "init", "s.yaml", "--script", *settings)
    assert done.returncode == 0, done.stderr
    done = medoid(folder, "rehearse", "--swarm=s.yaml", "--no-page", f"--trainer='{sys.executable}' -m medoid.flower .")
    output = done.stdout + done.stderr
    assert done.returncode == 0 and "does not run" not in output, output
    finals = numpy.array([json.loads(one) for one in re.findall(r"\| final (.*)", output)])
    return abs(finals - final_in_flower(app["strategy"], app["trained"], members)).max()


def test_the_printed_settings_give_the_model_of_fedadam_and_end_the_warning(tmp_path, monkeypatch):
    assert distance_from_flower(tmp_path, monkeypatch, "FedAdam(eta=0.5, beta_1=0.7, beta_2=0.9, tau=1e-7)", 2) < 1e-5


class OwnAdam(strategies.FedAdam):
    def aggregate_train(self, *_): ...


@pytest.mark.parametrize(
    ("strategy", "advice"),
    [
        (older.FedAdam(initial_parameters=ndarrays_to_parameters([])), "rate=0.1,beta1=0.9,beta2=0.99,epsilon=1e-09"),
        (strategies.FedMedian(), "agreement.rule=median"),
        (older.FedTrimmedAvg(beta=0.3), "agreement.rule=trmean --set f=2"),
        (strategies.Krum(num_malicious_nodes=1), "agreement.rule=krum --set f=1"),
        (older.Krum(num_malicious_clients=2), "agreement.rule=krum --set f=2"),
        (strategies.MultiKrum(num_nodes_to_select=3), "no setting"),
        (strategies.FedTrimmedAvg(beta=0.45), "no setting"),
        (strategies.FedAdam(tau=0), "no setting"),
        (strategies.FedYogi(eta=0.3), "no setting that reproduces it, so eta=0.3, "),
        (strategies.FedAvgM(server_momentum=0.9), "server_momentum=0.9 have no effect"),
        (OwnAdam(), "no setting"),
    ],
)
def test_a_strategy_gets_its_own_values_or_no_setting(monkeypatch, strategy, advice):
    monkeypatch.setenv("MEDOID_AGGREGATION", '{"n": 7, "agreement.serverOptimiser": "adam:rate=0.01"}')
    method = "aggregate_fit" if isinstance(strategy, older.Strategy) else "aggregate_train"
    assert advice in aggregation_warning(strategy, method)
