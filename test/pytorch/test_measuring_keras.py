"""The measuring round in Keras, against statistics that NumPy computes. keras_loops.py has the scripts.

It runs on each installed backend. The script `keras-on-tensorflow` installs that one.
"""

import functools
import importlib.util
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy
import pytest
from conftest import Daemon

SCRIPT = Path(__file__).with_name("keras_loops.py")
BACKENDS = [name for name in ("jax", "torch", "tensorflow") if importlib.util.find_spec(name)]

#: The batches differ in their size, mean and variance.
ROWS = (numpy.random.default_rng(1).normal(size=(80, 2)) * numpy.linspace(1, 3, 80)[:, None]).astype("f") + 1
BATCHES = [ROWS[:32], ROWS[32:64], ROWS[64:]]

#: For each loop, the batches that must count.
MEASURED = {
    "fit": BATCHES,
    "several_steps_per_execution": BATCHES[:2],
    "compile_in_each_round": BATCHES,
    "average_of_weights": BATCHES,
    "scaled_and_accumulated_gradients": BATCHES,
    "train_on_batch": BATCHES,
    "backbone": BATCHES,
    "frozen_base": BATCHES,
    "early_stopping": BATCHES,
    "restoring_the_received_model": BATCHES,
    "batch_with_momentum_one": BATCHES,
    "batch_that_is_undone": BATCHES,
    "reset_and_estimate": BATCHES,
    "estimate_by_momentum": BATCHES,
    "own_step": BATCHES,
    "gan": BATCHES,
    "augmenting_dataset": BATCHES,
    "rounds_as_epochs": BATCHES,
    "masked_rows": [batch[1:] for batch in BATCHES],
}
#: For each loop, a part of the reason.
UNMEASURED = {
    "training_a_clone": "copies them from another model",
    "undoing_every_batch": "sets them itself",
    "one_small_batch": "fewer than 16 samples",
}
ONLY_ON = {"gan": ("torch", "tensorflow"), "augmenting_dataset": ("tensorflow",)}


#: Rounds 1 and 3 measure: as the script's first pass, and after a compiled one.
REQUESTS = [*({"kind": "train", "step": step, "measure": step % 2 == 1} for step in (1, 2, 3, 4)), "end"]


def on_backends(loops):
    return [(backend, loop) for backend in BACKENDS for loop in loops if backend in ONLY_ON.get(loop, BACKENDS)]


@functools.cache
def run_all_loops(backend):
    """Returns each loop's mock, and its traceback if it has failed. One process saves JAX from compiling again."""
    loops = [loop for on, loop in on_backends([*MEASURED, *UNMEASURED, "frozen_batch_norm"]) if on == backend]

    # The path of a socket must be short.
    with tempfile.TemporaryDirectory() as folder:
        mocks = {loop: Daemon(tempfile.mkdtemp(dir=folder), REQUESTS, None) for loop in loops}
        numpy.save(Path(folder, "rows.npy"), ROWS)

        environment = {**os.environ, "KERAS_BACKEND": backend, "KERAS_HOME": folder}
        command = [sys.executable, SCRIPT, *(f"{loop}={mock.path}" for loop, mock in mocks.items())]
        subprocess.run(command, cwd=folder, env=environment, check=True)
        return mocks, {path.stem: path.read_text() for path in Path(folder).glob("*.error")}


def run(backend, loop):
    mocks, errors = run_all_loops(backend)
    assert loop not in errors, errors[loop]
    return mocks[loop]


def is_statistic(mock):
    sizes = [numpy.prod(tensor["shape"]) for tensor in mock.hello["tensors"]]
    return numpy.repeat([name in mock.buffers for name in mock.names], sizes)


@pytest.mark.parametrize(("backend", "loop"), on_backends(MEASURED))
def test_the_weights_stay_and_the_statistics_are_the_mean_of_the_batches(backend, loop):
    mock = run(backend, loop)
    statistics = is_statistic(mock)

    for index in (0, 2):
        sent, returned = mock.sent[index], mock.returned[index]
        # A frozen first layer is not exchanged, and is the identity.
        kernel, bias = (numpy.eye(2), 0) if loop == "frozen_base" else (sent[:4].reshape(2, 2), sent[4:6])
        inputs = [batch @ kernel + bias for batch in MEASURED[loop]]
        mean = numpy.concatenate(inputs).mean(0)
        variance = numpy.average([batch.var(0) for batch in inputs], axis=0, weights=list(map(len, inputs)))

        numpy.testing.assert_array_equal(returned[~statistics], sent[~statistics])
        numpy.testing.assert_allclose(returned[statistics], [*mean, *variance], rtol=1e-4, atol=1e-5)

    assert [report.get("measured") for report in mock.reports] == [True, None, True, None]
    for index in (1, 3) if loop != "restoring_the_received_model" else ():
        assert (mock.returned[index] != mock.sent[index])[~statistics].any()


@pytest.mark.parametrize(("backend", "loop"), on_backends(UNMEASURED))
def test_a_loop_that_cannot_be_measured_keeps_the_model_and_says_so(backend, loop):
    mock = run(backend, loop)

    for index in (0, 2):
        numpy.testing.assert_array_equal(mock.returned[index], mock.sent[index])
        assert mock.reports[index]["measured"] is False
        assert UNMEASURED[loop] in mock.reports[index]["notMeasured"]


@pytest.mark.parametrize("backend", BACKENDS)
def test_a_momentum_of_one_keeps_the_statistics_without_a_warning(backend):
    mock = run(backend, "frozen_batch_norm")

    for index in (0, 2):
        numpy.testing.assert_array_equal(mock.returned[index], mock.sent[index])
        assert "notMeasured" not in mock.reports[index]
