"""test/unit/client/contract.test.ts has the figures that both clients share."""

import os
import pickle
import subprocess
from collections import Counter

import medoid
import numpy
import pandas
import pytest
import torch
from medoid._margin import error_rates, nodes_of
from torch import nn
from torch.nn import functional


@pytest.fixture(autouse=True)
def new_script(monkeypatch):
    for name in ("_is_used", "_is_forbidden"):
        monkeypatch.setattr(f"medoid._balanced_loss.{name}", False)
    torch.manual_seed(0)


@pytest.mark.parametrize(("counts", "width"), [([90, 9, 1], 3), ([97, 3], 1), ([20_000, 1], 1)])
def test_a_model_without_inputs_learns_the_frequencies_of_its_site_only_after_calibration(counts, width):
    labels = torch.arange(len(counts)).repeat_interleave(torch.tensor(counts))
    loss, logits = medoid.balanced_loss(labels.bincount()), torch.randn(1, width).double().requires_grad_()
    optimizer = torch.optim.LBFGS([logits], max_iter=100, tolerance_change=0, line_search_fn="strong_wolfe")

    def step():
        optimizer.zero_grad()
        value = loss(logits.expand(len(labels), -1), labels)
        value.backward()
        return value

    optimizer.step(step)
    shares = [count / len(labels) for count in counts][-width:]
    for form in (logits, logits.detach().numpy()):
        assert loss.probabilities(form)[0].tolist() == pytest.approx(shares, rel=1e-3)
    if min(loss.offsets) > -4:
        raw = logits.sigmoid() if width == 1 else logits.softmax(1)
        assert raw[0].tolist() == pytest.approx([1 / len(counts)] * width, rel=1e-3)


def test_all_forms_of_a_batch_have_the_same_loss():
    loss, single, labels = medoid.balanced_loss([50, 3]), torch.randn(6), torch.tensor([0, 1, 0, 0, 1, 0])
    logits = torch.stack([torch.zeros(6), single], 1)
    forms = [
        loss(single, labels.bool()),
        loss(single[:, None], labels.float()),
        loss(logits, functional.one_hot(labels).float()),
        loss(logits.T.reshape(1, 2, 2, 3), labels.reshape(1, 2, 3)),
        loss(logits.repeat(2, 1), functional.pad(labels, (0, 6), value=-100)),
        loss(single.repeat(2), functional.pad(labels, (0, 6), value=-100)),
        loss.to("cpu")(single.repeat(2), functional.pad(labels, (0, 6), value=255), ignore_index=255),
        medoid.balanced_loss([50, 3], ignore_index=9)(logits.repeat(2, 1), functional.pad(labels, (0, 6), value=9)),
        2 * loss(logits.repeat(2, 1), functional.pad(functional.one_hot(labels).float(), (0, 0, 0, 6))),
        torch.vmap(loss)(logits[:, None], functional.one_hot(labels).float()[:, None]).mean(),
        loss(logits.half().repeat(50_000, 1), labels.repeat(50_000)),
        sum(map(loss, logits.split(1), labels.split(1))) / 6,
    ]
    assert [one.item() for one in forms] == pytest.approx([loss(logits, labels).item()] * len(forms), rel=1e-3)


def test_counts_and_labels_that_would_mislead_are_refused():
    labels = [1, 1, 0]
    for counts in (pandas.Series(labels).value_counts(), Counter(labels), [0.9, 0.1], None):
        with pytest.raises(ValueError, match="bincount"):
            medoid.balanced_loss(counts)
    loss = medoid.balanced_loss(pandas.Series(labels).value_counts().sort_index())
    with pytest.raises(ValueError, match="0 or 1"):
        loss(torch.zeros(2), torch.tensor([-1, 1]))
    with pytest.raises(TypeError, match="and then the labels"):
        loss(torch.zeros(2), torch.zeros(2, requires_grad=True))


def test_several_labels_and_label_smoothing_are_refused():
    loss, logits = medoid.balanced_loss([5, 3, 2]), torch.zeros(2, 3)
    for dtype in (torch.float, torch.long, torch.bool):
        with pytest.raises(ValueError, match="several labels"):
            loss(logits, torch.tensor([[0, 0, 1], [1, 1, 0]], dtype=dtype))
    with pytest.raises(ValueError, match="Remove label_smoothing"):
        loss(logits, torch.tensor([0, 1]), label_smoothing=0.1)


@pytest.mark.parametrize(("width", "encode"), [(1, torch.clone), (2, torch.clone), (2, torch.eye(2).__getitem__)])
def test_only_training_batches_that_contradict_the_counts_get_a_warning(width, encode, capsys, monkeypatch):
    labels = (torch.arange(400) < 20).long()

    def warnings(rows, is_training=True):
        loss = medoid.balanced_loss(labels.bincount())
        for batch in rows.split(60):
            loss(torch.zeros(len(batch), width, requires_grad=is_training), encode(labels[batch]))
        return capsys.readouterr().err.count("sampler")

    monkeypatch.setattr("medoid._label_tally.LabelTally.has_warned", False)
    balanced = torch.multinomial(1 / labels.bincount()[labels], 1200, True)
    assert warnings(torch.arange(1200) % 400) == warnings(torch.randint(400, [1200])) == warnings(balanced, False) == 0
    assert [warnings(balanced), warnings(balanced)] == [1, 0]


@pytest.mark.parametrize("shape", [(5, 2), (5, 2, 3), (5, 2, 3, 4), (5,)])
def test_a_staged_attack_gets_the_margin_of_the_model_without_the_offsets(shape):
    logits, labels = torch.randn(shape, requires_grad=True), torch.randint(2, (5, *shape[2:]))
    is_single = len(shape) == 1
    plain = functional.binary_cross_entropy_with_logits if is_single else functional.cross_entropy
    (own,), (expected,) = (
        error_rates(nodes_of([loss(logits, labels.float() if is_single else labels)]))
        for loss in (medoid.balanced_loss([100, 1]), plain)
    )
    torch.testing.assert_close(own, expected)


def test_a_private_script_cannot_build_the_loss_after_join(daemon):
    daemon("end")
    with medoid.join(nn.Linear(1, 2), private_records=9) as swarm:
        with pytest.raises(RuntimeError, match="get no noise"):
            medoid.balanced_loss([4, 5])
        assert not swarm.receive()


def test_a_rehearsal_counts_the_labels_of_all_batches(play, monkeypatch):
    monkeypatch.setenv("MEDOID_REHEARSAL", "1")
    labels = torch.tensor([0] * 499 + [-1, 2])
    metrics = {"labels": labels.split(250), "scores": torch.zeros(501, 3).split(250)}
    assert play(nn.Linear(1, 3), "evaluate", "end", evaluate=lambda: metrics).reports[0]["labelCounts"] == [499, 0, 1]


KERAS = """
import keras, medoid, numpy, pytest

single, labels = numpy.array([[0.5], [-1.0], [2.0]]), numpy.array([0, 1, 1])
both = numpy.hstack([0 * single, single])
for x, y in [(single, labels), (both, labels), (both, numpy.eye(2)[labels])]:
    model = keras.Sequential([keras.layers.Dense(x.shape[1], kernel_initializer="identity")])
    model.compile("sgd", medoid.balanced_loss([50, 3]).for_keras)
    print(model.fit(x, y, verbose=0).history["loss"][0])
mistakes = [("softmax", 1, "Remove the last"), (None, 2, "from 0 to 1"), (None, [1, 1], "several labels")]
for activation, label, remedy in mistakes:
    model = keras.Sequential([keras.layers.Dense(2, activation)])
    model.compile("sgd", medoid.balanced_loss([50, 3]).for_keras)
    with pytest.raises(Exception, match=remedy):
        model.fit(numpy.ones((4, 2)), numpy.array([label] * 4), verbose=0)
"""


def test_keras_has_the_same_loss_and_refuses_a_softmax(tmp_path, preloaded):
    environment = {**os.environ, "KERAS_BACKEND": "jax", "KERAS_HOME": str(tmp_path)}
    printed = subprocess.check_output([preloaded.keras("jax"), "-c", KERAS], env=environment, text=True)
    expected = medoid.balanced_loss([50, 3])(torch.tensor([0.5, -1, 2]), torch.tensor([0, 1, 1])).item()
    assert numpy.array(printed.split(), float) == pytest.approx([expected] * 3, rel=1e-5)


@pytest.mark.parametrize("width", [1, 2])
def test_a_loss_that_was_pickled_with_only_its_public_attributes_still_works(width):
    loss = medoid.balanced_loss([9, 1])
    earlier = object.__new__(type(loss))
    vars(earlier).update(weights=loss.weights, offsets=loss.offsets)
    unpickled = pickle.loads(pickle.dumps(earlier))
    logits, labels = torch.randn(3, width, requires_grad=True), torch.tensor([0, 1, -100])
    assert unpickled(logits, labels) == loss(logits, labels)
