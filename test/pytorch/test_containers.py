"""Wherever the client takes a value, it takes the usual containers whole, or names the problem."""

import collections

import medoid
import numpy
import pandas
import pytest
import torch
from medoid._flower_arrays import numbers_in
from medoid._labels import take_labelled
from medoid._torch import in_eval_mode
from test_private import joined
from torch import nn

LABELS = torch.tensor([2, 0, 0, 1, 2, 2, 1, 0, 1, 1, 0, 2])
SCORES = torch.arange(36.0).view(12, 3)
CONTAINERS = {
    "tensor": lambda values: values,
    "bf16 with grad": lambda values: list(values.bfloat16().requires_grad_()),
    "array": lambda values: values.cpu().numpy(),
    "numbers": torch.Tensor.tolist,
    "rows": list,
    "lists of 0-d tensors": lambda values: [list(row.view(-1)) for row in values],
    "equal batches": lambda values: values.split(3),
    "ragged batches": lambda values: values.split(5),
    "ragged lists": lambda values: [batch.tolist() for batch in values.split(5)],
    "last batch of one": lambda values: collections.deque(values.split(11)),
    "generator": lambda values: (batch for batch in values.split(5)),
    "series": lambda values: pandas.Series(values.tolist(), index=range(12, 0, -1)),
    "nullable frame": lambda values: pandas.DataFrame(values.tolist()).convert_dtypes(),
}


@pytest.fixture(autouse=True)
def no_earlier_warnings(monkeypatch):
    monkeypatch.setattr("medoid._metrics._warned", set())


def records_of(labels, scores):
    sample = take_labelled({"labels": labels, "scores": scores})
    assert not sample["masks"]
    return sorted(zip(sample["labels"], numpy.reshape(sample["scores"], (12, -1)).tolist()))


@pytest.mark.parametrize("of_scores", CONTAINERS)
def test_labels_and_scores_may_come_in_any_two_containers(of_scores):
    pack_scores = CONTAINERS[of_scores]
    by_class = sorted(zip(LABELS.tolist(), SCORES.tolist()))
    binary = sorted((label % 2, [0, row[0]]) for label, row in by_class)
    for name, pack_labels in CONTAINERS.items():
        assert records_of(pack_labels(LABELS), pack_scores(SCORES)) == by_class, name
        assert records_of(pack_labels(LABELS % 2), pack_scores(SCORES[:, 0])) == binary, name


def test_the_callbacks_read_a_generator_of_scores_in_eval_mode():
    model = nn.Dropout()
    metrics = in_eval_mode(model, lambda: {"scores": map(model, SCORES.split(5))})
    assert torch.equal(torch.cat(list(metrics["scores"])), SCORES)


@pytest.mark.parametrize(
    "classes",
    [
        dict.fromkeys("789").keys(),
        iter("789"),
        {2: "9", 0: "7", 1: "8"},
        {"2": "9", "0": "7", "1": "8"},
        {"9": 2, "7": 0, "8": 1},
        pandas.Series(list("789"), index=[5, 1, 3]),
        torch.tensor([7, 8, 9]),
    ],
)
def test_names_of_classes_follow_the_scores(classes):
    assert take_labelled({"labels": LABELS, "scores": SCORES, "classes": classes})["classes"] == list("789")


@pytest.mark.parametrize(
    "given, message",
    [
        ({"labels": LABELS.where(LABELS > 0, 255)}, "Negative labels are skipped"),
        ({"scores": {"logits": SCORES}}, "in a dict"),
        ({"scores": [SCORES[:6], SCORES[6:, :2]]}, "parts of different shapes"),
        ({"scores": SCORES.split(5)[:2]}, r"labels of \(12,\) and scores of \(2, 5, 3\)"),
        ({"classes": {"a", "b", "c"}}, "Make classes a list"),
        ({"samples": [5, 7]}, "samples is a list"),
        ({"samples": numpy.nan}, "samples is negative or not finite"),
    ],
)
def test_an_unusable_evaluation_names_its_problem(play, given, message):
    with pytest.raises((TypeError, ValueError), match=message):
        play({"w": [0.0]}, "evaluate", evaluate=lambda: {"labels": LABELS, "scores": SCORES, **given})


@pytest.mark.parametrize(
    "pack", [list, tuple, iter, CONTAINERS["array"], torch.Tensor.bfloat16, lambda values: dict(enumerate(values))]
)
def test_a_metric_by_class_is_spread(play, pack):
    def evaluate():
        return {"f1": pack(torch.tensor([0.25, 0.5])), "loss": [numpy.array(2.0)], "samples": torch.tensor(7)}

    (report,) = play({"w": [0.0]}, "evaluate", "end", evaluate=evaluate).reports
    assert (report["metrics"], report["samples"]) == ({"f1_0": 0.25, "f1_1": 0.5, "loss": 2}, 7)


def test_a_flower_app_reports_single_numbers_and_is_told_of_its_lists(capsys):
    assert numbers_in({"dice": torch.tensor(0.5), "ages": [70, 80], "note": "3"}) == {"dice": 0.5}
    assert "The metric ages is left out: it is a list" in capsys.readouterr().err


@pytest.mark.parametrize(
    "name, value, reason",
    [
        ("report", "77 patients", "it has a str"),
        ("auc", None, "it has a NoneType"),
        ("predictions", torch.full((50,), 77), "it has more than 32 values"),
        ("loss", [77, 78], "it has several values"),
        ("top", [77, 78], "one of its entries would get the name of another"),
    ],
)
def test_an_unusable_metric_gets_one_warning_without_its_value(play, capsys, name, value, reason):
    mock = play({"w": [0.0]}, "evaluate", "evaluate", "end", evaluate=lambda: {name: value, "top_1": 1})
    assert [report["metrics"] for report in mock.reports] == [{"top_1": 1}] * 2
    errors = capsys.readouterr().err
    assert errors.count(f"warning: The metric {name} is left out: {reason}") == 1 and "77" not in errors


@pytest.mark.parametrize("pack", [set, iter, numpy.array, pandas.Series])
def test_names_of_tensors_come_in_any_container(play, pack):
    model = nn.Sequential(nn.Linear(2, 2).requires_grad_(False), nn.Linear(2, 2))
    first = ["0.weight", "0.bias"]
    mock = play(model, "end", exchange=pack(first), tables=pack(first), local=pack(["1.weight", "1.bias"]))
    assert mock.names == mock.hello["tables"] == first


@pytest.mark.parametrize("pack", [lambda one: one, lambda one: iter([one]), lambda one: {"main": one}])
def test_optimisers_and_schedulers_come_in_any_container(play, pack):
    model = nn.Linear(2, 2)
    optimizer = torch.optim.SGD(model.parameters(), 0.1)
    scheduler = torch.optim.lr_scheduler.ExponentialLR(optimizer, 0.9)
    rounds = [{"kind": "train", "step": step} for step in (5, 6)]
    options = {"optimizers": pack(optimizer), "schedules": pack(scheduler)}
    play(model, *rounds, "end", train=lambda: [optimizer.step(), scheduler.step()], **options)
    assert scheduler.last_epoch == 6


@pytest.mark.parametrize(
    "options, message",
    [
        ({"schedules": [object()]}, r"as in timm, pass schedules=\[\] .* swarm.round"),
        ({"local": list(nn.Linear(2, 2).parameters())}, "local has a Parameter. Pass names"),
        ({"facts": pandas.Series([1, 2])}, "facts is a Series"),
    ],
)
def test_an_unusable_argument_names_its_problem(options, message):
    with pytest.raises(TypeError, match=message):
        medoid.join(nn.Linear(2, 2), **options)


def test_a_fact_is_the_same_in_any_container(play):
    table = {"age": [1.5, 2.5]}
    forms = [table, pandas.DataFrame(table), {"age": iter(table["age"])}, {"age": list(torch.tensor(table["age"]))}]
    stated = [play({"w": [0.0]}, "end", facts={"a": form}).hello["facts"]["a"] for form in forms]
    assert len({(one["digest"], *one["sketch"]) for one in stated}) == 1


def test_the_number_of_private_records_may_come_from_numpy(play):
    assert play(nn.Linear(2, 2), "end", private_records=numpy.int64(3)).hello["records"] == 3


@pytest.mark.parametrize("pack", [iter, torch.utils.data.DataLoader, pandas.DataFrame])
def test_private_records_must_have_an_index(daemon, pack):
    model, data = nn.Linear(1, 1), [[1.0], [2.0]]
    with pytest.raises(TypeError, match="cannot draw records from a"):
        joined(daemon, model, data).private_gradient(model, pack(data))
