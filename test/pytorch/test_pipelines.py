"""The fitted steps of a scikit-learn Pipeline must be equal at all members."""

import pickle

import numpy
import pytest
from medoid._facts import stated_facts
from sklearn import preprocessing
from sklearn.base import BaseEstimator, TransformerMixin, clone
from sklearn.compose import make_column_transformer
from sklearn.decomposition import PCA
from sklearn.feature_extraction.text import CountVectorizer, TfidfVectorizer
from sklearn.feature_selection import SelectFromModel, SelectKBest
from sklearn.impute import KNNImputer, SimpleImputer
from sklearn.linear_model import SGDClassifier
from sklearn.pipeline import make_pipeline, make_union
from sklearn.preprocessing import StandardScaler
from sklearn.tree import DecisionTreeClassifier

X, OTHER = numpy.random.RandomState(0).normal(50, 10, (2, 30, 3))
y = numpy.arange(30) % 2


class Centre(TransformerMixin, BaseEstimator):
    def fit(self, X, y=None):
        self._mean = X.mean(0)
        return self

    def transform(self, X):
        return X - self._mean


def fitted(step, data):
    return make_pipeline(clone(step), SGDClassifier(max_iter=1, tol=None)).fit(data, y)


def facts(model):
    return stated_facts(model, None)


STEPS = [
    StandardScaler(),
    KNNImputer(),
    Centre(),
    SelectKBest(k=2),
    SelectFromModel(DecisionTreeClassifier(random_state=0)),
    preprocessing.SplineTransformer(),
    preprocessing.OneHotEncoder(),
    make_pipeline(preprocessing.FunctionTransformer(numpy.log1p), "passthrough", PCA(2)),
    make_union(preprocessing.Normalizer(), preprocessing.PowerTransformer()),
    make_column_transformer((make_pipeline(SimpleImputer(), StandardScaler()), slice(2)), remainder="passthrough"),
]
TEXTS = (TfidfVectorizer(stop_words=["the"]), ["no pain", "pain"] * 15, ["no pain", "no"] * 15)


@pytest.mark.parametrize(("step", "data", "other"), [*((step, X, OTHER) for step in STEPS), TEXTS])
def test_only_a_fit_on_other_data_is_another_fact(step, data, other):
    model = fitted(step, data)
    loaded = pickle.loads(pickle.dumps(model))
    loaded.predict(data)
    assert facts(model) == facts(loaded) == facts(fitted(step, data)) != facts(fitted(step, other))
    # A sketch would give the fitted values away.
    assert all(one["sketch"] == [] for one in facts(model).values())


def test_the_last_bits_do_not_count_and_a_further_step_does():
    steps = make_pipeline(StandardScaler(), PCA(2))
    assert facts(fitted(steps, X)) == facts(fitted(steps, X[::-1]))
    assert facts(fitted(steps, X))["pipeline"] != facts(fitted(steps[0], X))["pipeline"]


@pytest.mark.parametrize("local", [[], ["intercept_"]])
def test_the_last_step_is_trained_also_in_a_nested_pipeline(play, local):
    scaler, last = StandardScaler().fit(X), SGDClassifier()
    model, end = make_pipeline(scaler, make_pipeline(last)), ("end", lambda values: values * 0 + 2)
    daemon = play(model, "train", end, train=lambda: last.partial_fit(scaler.transform(X), y, [0, 1]), local=local)
    assert daemon.hello["facts"]["pipeline step 1"]["preview"].startswith("StandardScaler ")
    assert last.coef_.tolist() == [[2, 2, 2]]


def test_a_loop_that_fits_the_earlier_steps_is_refused(play):
    for model in (make_pipeline(StandardScaler(), SGDClassifier()), fitted(StandardScaler(), X)):
        with pytest.raises(ValueError, match="has fitted or changed pipeline step 1"):
            play(model, train=lambda model=model: model.fit(OTHER, y))


def test_a_given_vocabulary_is_the_same_fact_after_its_first_use():
    model, other = (make_pipeline(CountVectorizer(vocabulary=[word]), SGDClassifier()) for word in ("pain", "no"))
    before = facts(model)
    model[0].transform(["no pain"])
    assert before == facts(model) != facts(other)
