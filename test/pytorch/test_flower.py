"""Scripts with a `NumPyClient` of Flower."""

import json
import subprocess
import sys

import numpy
import pytest
import torch
from flwr.client import NumPyClient
from flwr.clientapp import ClientApp
from medoid import flower
from test_daemons import medoid
from torch import nn


class TorchClient(NumPyClient):
    def __init__(self):
        self.net = nn.Sequential(nn.Linear(7, 7), nn.BatchNorm1d(7), nn.Linear(7, 7, bias=False))
        self.net[2].weight = self.net[0].weight
        self.configs = []

    def get_parameters(self, config):
        return [value.cpu().numpy() for value in self.net.state_dict().values()]

    def set_parameters(self, parameters):
        self.net.load_state_dict(dict(zip(self.net.state_dict(), map(torch.tensor, parameters))), strict=True)

    def fit(self, parameters, config):
        self.set_parameters(parameters)
        self.configs.append(config)
        self.net(torch.randn(4, 7))
        self.net[0].weight.data += 1
        return self.get_parameters({}), 4, {"loss": 0.25, "note": "text"}

    def evaluate(self, parameters, config):
        self.set_parameters(parameters)
        return self.net[0].weight[0, 0].item(), 9, {"accuracy": 0.5}


def test_a_pytorch_client_gets_names_buffers_and_ties(daemon):
    client = TorchClient()
    mock = daemon(("train", numpy.ones_like), "train", "evaluate", "end")
    final = flower.run(client.to_client(), lambda round: {"epochs": 2 * round})
    assert mock.names == ["0.weight", "0.bias", "1.weight", "1.bias", "1.running_mean", "1.running_var"]
    assert mock.buffers == mock.names[-2:]
    assert mock.hello["expectsFedAvg"]
    assert client.configs[1] == {"server_round": 2, "current_round": 2, "epochs": 4}
    assert [(one["samples"], one["metrics"]) for one in mock.reports[1:]] == [
        (4, {"loss": 0.25}),
        (9, {"loss": 3, "accuracy": 0.5}),
    ]
    assert (final[6].dtype, final[6].item(), final[7][0, 0]) == (numpy.int64, 2, 3)


class Echo(NumPyClient):
    def fit(self, parameters, config):
        return parameters, 1, {}


NORM = [numpy.ones(3), numpy.zeros(3), numpy.zeros(3), numpy.ones(3)]


@pytest.mark.parametrize("counter", [[numpy.array(0)], []], ids=["PyTorch's order", "Keras's order"])
def test_statistics_are_found_among_arrays_without_names(daemon, counter):
    mock = daemon()
    flower.run(Echo(), parameters=[numpy.ones((11, 3)), numpy.zeros(3), *NORM, *counter])
    assert (mock.names, mock.buffers, mock.hello["evaluates"]) == (list("012345"), ["4", "5"], False)


def test_a_client_without_arrays_is_refused(daemon):
    with pytest.raises(ValueError, match="Pass the initial model"):
        flower.run(Echo())
    daemon()
    with pytest.raises(ValueError, match="returned 0 arrays"):
        flower.run(NumPyClient(), parameters=NORM)


def test_a_client_app_is_sent_to_its_folder():
    with pytest.raises(TypeError, match="python -m medoid.flower FOLDER"):
        flower.run(ClientApp())


@pytest.mark.parametrize(("path", "error"), [("clinet.py", "clinet.py does not exist"), (".", "needs Flower 1.28")])
def test_a_wrong_path_and_an_old_flower_are_named(tmp_path, path, error):
    (tmp_path / "flwr.py").touch()
    done = subprocess.run([sys.executable, "-m", "medoid.flower", path], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 1 and error in done.stderr


SCRIPT = """
import sys, flwr, numpy

class Client(flwr.client.NumPyClient):
    def get_parameters(self, config):
        return [numpy.random.default_rng().normal(size=2)]

    def fit(self, parameters, config):
        print("received", config["server_round"], parameters[0].tolist())
        return [parameters[0] + float(sys.argv[1])], 1, {}

if __name__ == "__main__":
    flwr.client.%s
"""


@pytest.mark.parametrize(
    "start",
    [
        "start_numpy_client(server_address='127.0.0.1:1', client=Client())",
        "start_client(server_address='127.0.0.1:1', client_fn=lambda context: Client().to_client())",
    ],
)
def test_a_script_for_flower_runs_unchanged(daemon, tmp_path, start):
    (tmp_path / "client.py").write_text(SCRIPT % start)
    mock = daemon(("train", numpy.zeros_like), "train", "end")
    subprocess.run([sys.executable, "-m", "medoid.flower", "client.py", "1.5"], cwd=tmp_path, check=True)
    assert mock.returned[1].tolist() == [3, 3]


def test_clients_without_a_seed_start_from_one_model(tmp_path):
    start = "start_client(server_address='127.0.0.1:1', client=Client().to_client())"
    (tmp_path / "client.py").write_text(SCRIPT % start)
    medoid(tmp_path, "init", "swarm.yaml", "--set=n=2", "--set=f=0", "--set=training.steps=2")
    trainer = f"--trainer='{sys.executable}' -m medoid.flower client.py 1.5"
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", "--no-page", trainer)
    assert done.returncode == 0, done
    lines = (done.stdout + done.stderr).splitlines()
    first, second = ([json.loads(x.split(f"received {i}")[1]) for x in lines if f"received {i}" in x] for i in (1, 2))
    assert len(first) == 2 and first[0] == first[1]
    numpy.testing.assert_allclose(second, numpy.add(first, 1.5), atol=0.02)
