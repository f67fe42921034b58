import contextlib
import gc
import json
import os
import socket
import tempfile
import threading

import numpy
import pytest
from preloaded import Preloaded

try:
    import torch
except ModuleNotFoundError:
    # The script `versions` runs some tests without PyTorch.
    torch = None

# device/run has these tests, because they need an accelerator.
collect_ignore = ["device"]


def pytest_collection_finish():
    """`medoid.join` searches the heap. Hides the objects of the imported frameworks, and collects as usual again."""
    gc.freeze()
    gc.set_threshold(700)


def pytest_runtest_setup():
    """Also hides what earlier tests have imported or left behind."""
    gc.collect()
    gc.freeze()


@pytest.fixture(autouse=True)
def own_statistics(monkeypatch):
    """Each test is a program of its own, whose models must fit only the statistics that it has asked for."""
    monkeypatch.setattr("medoid._statistics_watch._returned", [])
    monkeypatch.setattr("medoid._statistics_watch._loaded", {})


@pytest.fixture(scope="session")
def preloaded():
    with contextlib.ExitStack() as stack:
        yield Preloaded(stack)


class Daemon:
    """Speaks medoid's side of the protocol in a thread.

    Each request is a message or a kind, optionally with a function that changes the model before it is sent.
    """

    def __init__(self, folder, requests, refusal):
        self.path = os.path.join(folder, "socket")
        self.sent, self.returned, self.reports = [], [], []
        #: For each answer, the numbers that follow the model in the shared memory.
        self.appended = []
        self.stops = 0
        self._server = socket.socket(socket.AF_UNIX)
        self._server.bind(self.path)
        self._server.listen()
        self._thread = threading.Thread(target=self._serve, args=(folder, requests, refusal), daemon=True)
        self._thread.start()

    def _serve(self, folder, requests, refusal):
        with self._server, self._server.accept()[0] as connection, connection.makefile("r") as lines:

            def write(message):
                connection.sendall((json.dumps(message) + "\n").encode())

            self.hello = json.loads(lines.readline())
            if refusal:
                return write({"kind": "abort", "reason": refusal})
            count = sum(int(numpy.prod(tensor["shape"])) for tensor in self.hello["tensors"])
            memory = numpy.memmap(os.path.join(folder, "memory"), numpy.float32, "w+", shape=count)
            write({"kind": "welcome", "version": 1, "memory": memory.filename, "bytes": 4 * count})
            lines.readline()
            self.first = numpy.array(memory)
            step = 0
            answers = (line for line in lines if not self._is_stop(line))
            for request in requests:
                message, change = request if isinstance(request, tuple) else (request, lambda model: model)
                step += message == "train"
                if isinstance(message, str):
                    message = {"kind": message, "step": step}
                memory[:] = change(numpy.array(memory))
                self.sent.append(numpy.array(memory))
                write(message)
                if message["kind"] in ("end", "abort") or not (line := next(answers, "")):
                    return
                self.appended.append(numpy.fromfile(memory.filename, numpy.float32)[count:])
                self.reports.append(json.loads(line))
                self.returned.append(numpy.array(memory))

    def _is_stop(self, line):
        is_stop = json.loads(line)["kind"] == "stop"
        self.stops += is_stop
        return is_stop

    @property
    def names(self):
        return [tensor["name"] for tensor in self.hello["tensors"]]

    @property
    def buffers(self):
        return [tensor["name"] for tensor in self.hello["tensors"] if tensor.get("buffer")]


@pytest.fixture
def daemon(monkeypatch):
    """Starts a mock of medoid, which the next `medoid.join` finds."""
    if torch is not None:
        torch.manual_seed(0)
    # The path of a socket must be short.
    with tempfile.TemporaryDirectory() as root:

        def start(*requests, refusal=None):
            started = Daemon(tempfile.mkdtemp(dir=root), requests or ("train", "end"), refusal)
            monkeypatch.setenv("MEDOID_SOCKET", started.path)
            return started

        yield start


@pytest.fixture
def play(daemon):
    """Runs the usual loop against a mock of medoid, and returns the mock."""
    import medoid

    def run(model, *requests, train=lambda: None, library=medoid, **options):
        started = daemon(*requests)
        swarm = library.join(model, **options)
        while swarm.receive():
            train()
            swarm.send()
        return started

    return run
