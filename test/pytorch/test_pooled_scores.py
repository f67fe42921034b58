"""The pooled AUC of real daemons, against scikit-learn's on all cases."""

import json

import numpy
import pytest
from sklearn.metrics import average_precision_score, roc_auc_score
from test_daemons import medoid

SCRIPT = """
import sys, medoid, torch

torch.manual_seed(0)
model = torch.nn.Linear(3, 3)
torch.manual_seed(medoid.member)
present = torch.tensor([1, 2] if medoid.member == 2 else [0, 1, 2])

def draw(count):
    y = present[torch.arange(count) % len(present)]
    return torch.randn(count, 3) + 1.2 * torch.eye(3)[y] + torch.tensor([0.4 * medoid.member, 0, 0]), y

(x, y), (test_x, test_y) = draw(200), draw(60 + 30 * medoid.member)

@torch.no_grad()
def evaluate():
    logits = model(test_x)
    torch.column_stack([test_y, logits.softmax(1)]).numpy().tofile(f"{sys.argv[1]}/cases-{medoid.member}")
    return {"samples": len(test_y), "labels": test_y, "scores": logits, "classes": ["a", "b", "c"]}

optimizer = torch.optim.SGD(model.parameters(), 0.2)
swarm = medoid.join(model, evaluate)
while swarm.receive():
    for _ in range(10):
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(model(x), y).backward()
        optimizer.step()
    swarm.send(samples=len(y))
"""


def test_three_classes_of_which_one_site_lacks_one(tmp_path, tmp_path_factory, preloaded):
    saved = tmp_path_factory.mktemp("cases")
    (tmp_path / "train.py").write_text(SCRIPT)
    medoid(tmp_path, "init", "swarm.yaml", "--script", "--set=n=4", "--set=training.steps=3")
    trainer = f"--trainer='{preloaded.torch()}' train.py '{saved}'"
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", "--no-page", "--report=report.json", trainer)
    assert done.returncode == 0, done

    cases = numpy.concatenate([numpy.fromfile(path, "float32") for path in saved.glob("cases-*")]).reshape(-1, 4)
    (results,) = json.loads((tmp_path / "report.json").read_text())["pooledScores"]
    assert [one["positives"] for one in results["classes"]] == [140, 200, 200]
    expected = [roc_auc_score(cases[:, 0] == label, cases[:, 1 + label]) for label in range(3)]
    assert [one["auc"]["value"] for one in results["classes"]] == pytest.approx(expected, abs=1e-4)
    expected = [average_precision_score(cases[:, 0] == label, cases[:, 1 + label]) for label in range(3)]
    assert [one["averagePrecision"]["value"] for one in results["classes"]] == pytest.approx(expected, abs=1e-4)
