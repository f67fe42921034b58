# The client as one file, for builds that copy it or load it by its path. It has `join`, `receive` and `send`, and
# exchanges the whole `state_dict`. With this folder on the path, `import medoid` finds the package beside it instead.
"""Trains a model of yours in a medoid swarm. Three lines in an existing script:

    import medoid

    swarm = medoid.join(model)                # 1. your model: a PyTorch module, or a dict of arrays
    while swarm.receive():                    # 2. the swarm's model is now in `model`
        loss = train_one_epoch(model, data)   #    train as before
        swarm.send(samples=len(data), loss=loss)  # 3. send it back

Start the script with medoid:

    medoid up --swarm swarm.yaml --trainer 'python train.py'

Every member must start from the same model, so seed the script before it creates the model, for example by
`torch.manual_seed(0)`. When `receive` returns False, training is over, and `model` is the final one.

This file needs nothing but Python 3.8. It uses NumPy and PyTorch if your model does. src/model/trainer/README.md describes the protocol.
"""

import json
import math
import mmap
import os
import socket

VERSION = 1


def join(model, evaluate=None):
    """Connects to medoid, with the first model.

    model: a PyTorch module, or a dict from names to NumPy arrays, `array.array`s or lists of numbers. It is changed in place.
        Of a module, medoid trains the parameters with `requires_grad` and all floating-point buffers.
    evaluate: a function without arguments that measures `model` and returns a dict, such as
        `{"loss": 0.3, "accuracy": 0.9, "samples": 1000}`. medoid calls it now and then within `receive`.
    """
    return Swarm(model, evaluate)


class Swarm:
    def __init__(self, model, evaluate=None):
        path = os.environ.get("MEDOID_SOCKET")
        if path is None:
            raise RuntimeError("Start this script with medoid: medoid up --trainer 'python train.py'")
        self._model = model
        self._evaluate = evaluate
        self._shapes = [(tensor.name, tensor.shape) for tensor in _tensors_of(model)]
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.connect(path)
        self._lines = self._socket.makefile("r", encoding="utf-8")
        self._write(
            kind="hello",
            version=VERSION,
            tensors=[{"name": name, "shape": shape} for name, shape in self._shapes],
            evaluates=evaluate is not None,
        )
        welcome = self._read()
        with open(welcome["memory"], "r+b") as file:
            self._memory = mmap.mmap(file.fileno(), welcome["bytes"])
        self._store()
        self._write(kind="ready")

    def receive(self):
        """Waits for the swarm's model and puts it into yours. Returns False when training is over."""
        while True:
            kind = self._read()["kind"]
            for tensor, start, end in self._places():
                tensor.load(self._memory, start, end)
            if kind == "train":
                return True
            if kind == "end":
                self._socket.close()
                return False
            measured = dict(self._evaluate())
            self._report("evaluated", measured.pop("samples", 0), measured)

    def send(self, samples=0, **metrics):
        """Sends the trained model, with the number of samples and with metrics such as `loss=0.3`."""
        self._store()
        self._report("trained", samples, metrics)

    def _store(self):
        for tensor, start, end in self._places():
            tensor.store(self._memory, start, end)

    def _places(self):
        """The tensors as they are now, because a script may replace them, and where each lies in the memory."""
        start = 0
        tensors = _tensors_of(self._model)
        if [(tensor.name, tensor.shape) for tensor in tensors] != self._shapes:
            raise ValueError("The model has other tensors than when it joined. Names and shapes must stay.")
        for tensor in tensors:
            end = start + math.prod(tensor.shape)
            if end > start:
                yield tensor, start, end
            start = end

    def _report(self, kind, samples, metrics):
        numbers = {name: float(value) for name, value in metrics.items()}
        finite = {name: value for name, value in numbers.items() if math.isfinite(value)}
        self._write(kind=kind, samples=int(samples), metrics=finite)

    def _write(self, **message):
        self._socket.sendall((json.dumps(message) + "\n").encode())

    def _read(self):
        line = self._lines.readline()
        if not line:
            raise ConnectionError("medoid has ended the connection. Its log says why.")
        return json.loads(line)


def _tensors_of(model):
    if not hasattr(model, "state_dict"):
        return [
            _NumpyTensor(name, value) if hasattr(value, "dtype") else _Numbers(name, value)
            for name, value in model.items()
        ]
    frozen = {name for name, value in model.named_parameters() if not value.requires_grad}
    return [
        _TorchTensor(name, value)
        for name, value in model.state_dict().items()
        if name not in frozen and value.is_floating_point()
    ]


class _TorchTensor:
    def __init__(self, name, value):
        self.name, self.shape, self.value = name, list(value.shape), value

    def _view(self, memory, start, end):
        import torch

        return torch.frombuffer(memory, dtype=torch.float32, count=end - start, offset=4 * start).view(self.shape)

    def load(self, memory, start, end):
        self.value.copy_(self._view(memory, start, end))

    def store(self, memory, start, end):
        self._view(memory, start, end).copy_(self.value)


class _NumpyTensor:
    def __init__(self, name, value):
        self.name, self.shape, self.value = name, list(value.shape), value

    def _view(self, memory, start, end):
        import numpy

        return numpy.frombuffer(memory, numpy.float32, end - start, 4 * start).reshape(self.shape)

    def load(self, memory, start, end):
        self.value[...] = self._view(memory, start, end)

    def store(self, memory, start, end):
        self._view(memory, start, end)[...] = self.value


class _Numbers:
    """A list of numbers or an `array.array`."""

    def __init__(self, name, value):
        self.name, self.shape, self.value = name, [len(value)], value

    def load(self, memory, start, end):
        with memoryview(memory) as data, data.cast("f") as numbers:
            for i in range(start, end):
                self.value[i - start] = numbers[i]

    def store(self, memory, start, end):
        with memoryview(memory) as data, data.cast("f") as numbers:
            for i in range(start, end):
                numbers[i] = self.value[i - start]
