"""The labels and scores that `evaluate` may return."""

import random

import medoid
import pytest
import torch
from medoid._labels import take_labelled

LABELS = torch.arange(120).reshape(2, 6, 10) % 3
SCORES = torch.eye(3)[LABELS]


@pytest.mark.parametrize(
    "labels, scores, masks",
    [
        (LABELS.flatten().tolist(), SCORES.reshape(-1, 3).tolist(), False),
        (LABELS.flatten().cpu().numpy(), SCORES.reshape(-1, 3).bfloat16().requires_grad_(), False),
        (list(LABELS.flatten()), list(SCORES.reshape(-1, 3)), False),
        (LABELS.flatten().split(17), SCORES.reshape(-1, 3).split(17), False),
        (LABELS, SCORES, True),
        (LABELS[:, None], SCORES.movedim(-1, 1), True),
        (list(LABELS), list(SCORES.movedim(-1, 1)), True),
    ],
)
def test_each_score_stays_with_its_label(labels, scores, masks):
    sample = take_labelled({"labels": labels, "scores": scores})
    assert torch.tensor(sample["scores"]).reshape(120, 3).argmax(1).tolist() == sample["labels"]
    assert sample["masks"] == masks


def test_a_rare_class_is_kept_and_no_random_number_of_the_script_is_used(daemon):
    mock = daemon("evaluate", "end")
    mask = torch.arange(90_000).reshape(300, 300) < 12
    swarm = medoid.join({"w": [0.0]}, lambda: {"labels": mask, "scores": mask / 2, "classes": ["no", "yes"], "loss": 1})
    state = random.getstate()
    assert not swarm.receive()
    (report,) = mock.reports
    assert (report["metrics"], report["labelled"]["classes"]) == ({"loss": 1}, ["no", "yes"])
    assert (report["labelled"]["labels"], random.getstate()) == ([0] * 200 + [1] * 12, state)


@pytest.mark.parametrize(
    "arrange, sizes",
    [
        (lambda masks: masks, [1, 21]),
        (list, [1, 21]),
        (lambda masks: masks.split(10), [1, 21]),
        (lambda masks: masks.flatten(), []),
    ],
    ids=["one batch", "images", "a last batch of one", "flattened"],
)
def test_a_class_of_masks_counts_its_samples_and_not_its_pixels(arrange, sizes):
    masks = torch.zeros(21, 12, 12)
    masks[20, :11] = 1
    labelled = take_labelled({"samples": 21, "labels": arrange(masks), "scores": arrange(masks)})
    assert labelled["maskCounts"] == sizes


def test_single_numbers_of_these_names_stay_metrics():
    metrics = {"labels": 3, "scores": torch.tensor([0.5]), "classes": 2}
    assert take_labelled(metrics) is None and len(metrics) == 3


@pytest.mark.parametrize("labels", [["x77", "y"], [77, 0], [0.77, 1], [0], torch.zeros(5)])
def test_an_error_quotes_no_value(labels):
    with pytest.raises((TypeError, ValueError), match="^evaluate returned") as caught:
        take_labelled({"labels": labels, "scores": [0.77, 0.1]})
    assert "77" not in str(caught.value)
