"""Exports a model from PyTorch, trains it with medoid, and loads both result files in Python: npm run test:pytorch

Needs PyTorch, NumPy and onnx.
"""

import json
import os
import pathlib
import subprocess
import tempfile

import numpy
import onnx
import onnx.numpy_helper
import torch
from torch import nn

CLI = os.environ.get("MEDOID_CLI", pathlib.Path(__file__).resolve().parents[2] / "src" / "cli.ts")


def medoid(folder, *arguments):
    return subprocess.run(["node", CLI, *arguments], cwd=folder, check=True, stdout=subprocess.PIPE, text=True, timeout=600).stdout


def load_safetensors(path):
    """Debian 12 has no package for this format: a length, a JSON header, and the numbers."""
    content = path.read_bytes()
    start = 8 + int.from_bytes(content[:8], "little")
    header = json.loads(content[8:start])
    del header["__metadata__"]
    numbers = lambda entry: numpy.frombuffer(content[start:][slice(*entry["data_offsets"])], "<f4")
    return {name: torch.tensor(numbers(entry)).view(entry["shape"]) for name, entry in header.items()}


torch.manual_seed(0)
# The last layer has an output that no class uses.
model = nn.Sequential(nn.Conv1d(1, 4, 3), nn.BatchNorm1d(4), nn.ReLU(), nn.Dropout(0.1), nn.Linear(8, 5), nn.Flatten(), nn.Linear(20, 3))
signals = torch.randn(400, 1, 10)
labels = (signals.sum((1, 2)) > 0).long()

with tempfile.TemporaryDirectory() as name:
    folder = pathlib.Path(name)
    torch.onnx.export(
        model, (signals[:2],), str(folder / "own.onnx"), training=torch.onnx.TrainingMode.TRAINING, do_constant_folding=False,
        input_names=["signal"], dynamic_axes={"signal": {0: "batch"}}, **({"dynamo": False} if torch.__version__ >= "2.5" else {}),
    )
    numpy.savez(folder / "data.npz", signal=signals.numpy(), label=labels.numpy())
    settings = ["n=1", "f=0", "model=own.onnx", "task.data=own", "data.kind=arrays"]
    medoid(folder, "init", "swarm.yaml", *(f"--set={setting}" for setting in settings))
    medoid(folder, "up", "--swarm=swarm.yaml", "--dataset=data.npz", "--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--log-level=error")
    state = folder / ".medoid" / "founder"

    model.load_state_dict(load_safetensors(state / "model.safetensors"))
    probabilities = model.eval()(signals)[:, :2].softmax(1).detach()
    accuracy = float((probabilities.argmax(1) == labels).float().mean())
    assert accuracy > 0.8, accuracy
    measured = json.loads(medoid(folder, "evaluate", state, "data.npz", "--json", "--no-calibration"))
    assert abs(measured["accuracy"] - accuracy) < 0.01, (measured, accuracy)
    lines = medoid(folder, "predict", state, "data.npz", "--json", "--no-calibration").splitlines()
    numpy.testing.assert_allclose([list(json.loads(line)["probabilities"].values()) for line in lines], probabilities, atol=1e-4)

    trained = onnx.load(str(state / "model.onnx"))
    onnx.checker.check_model(trained)
    weights = {tensor.name: onnx.numpy_helper.to_array(tensor) for tensor in trained.graph.initializer}
    for key, parameter in model.named_parameters():
        numpy.testing.assert_array_equal(weights[key], parameter.detach())

print(f"PyTorch {torch.__version__} and onnx {onnx.__version__} load the trained model; accuracy {accuracy:.3f}, as in medoid")
