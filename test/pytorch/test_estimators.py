"""scikit-learn's estimators."""

import medoid
import numpy
import pytest
from sklearn.datasets import load_iris
from sklearn.linear_model import LinearRegression, LogisticRegression, SGDClassifier
from sklearn.neural_network import MLPClassifier
from sklearn.pipeline import make_pipeline
from sklearn.tree import DecisionTreeClassifier

pytestmark = pytest.mark.filterwarnings("ignore::sklearn.exceptions.ConvergenceWarning")
X, y = load_iris(return_X_y=True)
X = X - X.mean(0)


def test_fit_starts_from_the_swarms_model_and_its_new_coef_is_sent(play, capsys):
    model = LogisticRegression(max_iter=1).fit(X, y)
    daemon = play(model, ("train", lambda values: values * 0 + 5), "train", "end", train=lambda: model.fit(X, y))
    expected = LogisticRegression(max_iter=1, warm_start=True)
    expected.coef_, expected.intercept_ = numpy.full((3, 4), 5.0), numpy.full(3, 5.0)
    assert daemon.names == ["coef_", "intercept_"]
    numpy.testing.assert_allclose(daemon.returned[0][:12], expected.fit(X, y).coef_.ravel(), rtol=1e-6)
    assert capsys.readouterr().err == (
        "medoid: LogisticRegression now has warm_start=True. Without it, fit ignores the swarm's model.\n"
    )


@pytest.mark.parametrize(
    "make",
    [
        lambda seed: SGDClassifier(random_state=seed),
        lambda seed: MLPClassifier(8, learning_rate_init=0.1, random_state=seed),
    ],
)
def test_unfitted_estimators_of_two_members_start_equal_and_learn(play, make):
    firsts = []
    for member in (0, 1):
        model, rows = make(member), slice(member, None, 2)
        daemon = play(
            model, *["train"] * 20, "end", train=lambda m=model, r=rows: m.partial_fit(X[r], y[r], classes=[0, 1, 2])
        )
        firsts.append((daemon.first.tolist(), daemon.hello["frozen"]))
        assert len(daemon.reports) == 20 and model.score(X, y) > 0.7
    assert firsts[0] == firsts[1]


def test_other_classes_give_another_digest(play):
    digests = [play(LogisticRegression().fit(X, y + shift)).hello["frozen"] for shift in (0, 1)]
    assert digests[0] != digests[1]


@pytest.mark.parametrize("model", [LinearRegression(), LogisticRegression(solver="liblinear"), LogisticRegression()])
def test_a_fit_that_forgets_the_swarms_model_gets_one_warning(play, capsys, model):
    requests = [("train", lambda values: values + 1)] * 3
    play(model, *requests, ("end", lambda values: values * 0 + 2), train=lambda: model.fit(X, y == 1))
    assert capsys.readouterr().err.count("does not depend on the swarm's model") == 1
    assert numpy.all(model.intercept_ == 2)


def test_an_estimator_without_weights_is_refused(play):
    for model in (DecisionTreeClassifier().fit(X, y), make_pipeline(DecisionTreeClassifier()).fit(X, y)):
        with pytest.raises(TypeError, match="has no coef_"):
            medoid.join(model)
    tree = DecisionTreeClassifier()
    with pytest.raises(TypeError, match="has no coef_"):
        play(tree, train=lambda: tree.fit(X, y))
