"""`medoid.config` and `medoid.common_statistics`. test/scenarios/e2e/script-inputs.test.ts tries them with daemons."""

import json
import pickle

import medoid
import numpy
import pandas
import pytest
import torch
from medoid import _statistics
from medoid._config import Config
from sklearn.impute import SimpleImputer
from sklearn.linear_model import SGDClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

X = numpy.random.RandomState(0).normal(50, 10, (30, 3))
X[::4, 1], X[:, 2] = numpy.nan, 0.1


def test_a_whole_number_is_a_float_only_beside_a_float_default():
    config = Config({"share": 1, "on": True, "augment": "no"})
    values = [config["share"], config.get("share", 3), config.get("share", 0.5), config.get("on", 0.5)]
    assert repr(values) == "[1, 1, 1.0, True]"
    with pytest.raises(TypeError, match="true or false"):
        config.get("augment", False)


def test_a_list_follows_the_type_of_its_default_and_cannot_be_changed():
    config = Config({"weights": [1, 0.5], "masks": ["no"]})
    config["weights"].append(2)
    assert repr([config["weights"], config.get("weights", (0.1, 0.2))]) == "[[1, 0.5], [1.0, 0.5]]"
    with pytest.raises(TypeError, match="true or false"):
        config.get("masks", [True])


def test_printing_the_config_reads_no_key_but_unpacking_does(capsys):
    config = Config({"lr": 0.1})
    assert (str(config), "lr" in config, list(config)) == ("{'lr': 0.1}", True, ["lr"])
    config.warn_of_unread()
    assert "config.lr" in capsys.readouterr().err
    assert {**config} == {"lr": 0.1}
    config.warn_of_unread()
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("table", [numpy.asarray, torch.tensor, list, numpy.ndarray.tolist, numpy.ma.masked_invalid])
def test_alone_the_statistics_are_those_of_scikit_learn(table):
    scaled = medoid.common_statistics(table(X)).scaler().transform(X)
    numpy.testing.assert_allclose(scaled, StandardScaler().fit_transform(X), atol=1e-12)


@pytest.mark.parametrize("features", [[], [1, 2], ["12"], [[1], [1, 2]], X[0], X[None], [[numpy.inf]], [["Smith"]]])
def test_other_features_are_refused_without_quoting_them(features):
    with pytest.raises((TypeError, ValueError), match=r"one row for each sample|The column 0") as refusal:
        medoid.common_statistics(features)
    assert "Smith" not in str(refusal.value)


@pytest.mark.filterwarnings("error")
def test_the_scaler_of_a_data_frame_knows_its_columns():
    frame = pandas.DataFrame({"age": pandas.array([40, None, 60], dtype="Int64"), "smokes": [True, True, True]})
    scaler = medoid.common_statistics(frame).scaler(frame.columns)
    assert scaler.transform(frame[:1]).tolist() == [[-1, 0]]
    with pytest.raises(ValueError, match="same order"):
        scaler.transform(frame[["smokes", "age"]])


@pytest.fixture
def agreed(monkeypatch, tmp_path):
    """A fresh process, which medoid has started with the agreed statistics."""
    monkeypatch.setattr(_statistics, "_own", {})
    monkeypatch.setattr(_statistics, "_has_joined", False)
    (tmp_path / "common").write_text(json.dumps({"columns": ["0", "1", "2"], "mean": [40, 60, 0], "std": [5, 2, 1]}))
    monkeypatch.setenv("MEDOID_STATISTICS", str(tmp_path / "common"))


def test_the_recipe_gives_a_pipeline_that_loads_without_medoid(daemon, agreed):
    mock = daemon()
    scaler = medoid.common_statistics(X).scaler()
    imputer = SimpleImputer(strategy="constant", fill_value=0).fit([[0.0] * X.shape[1]])
    model = make_pipeline(scaler, imputer, SGDClassifier(loss="log_loss"))
    with medoid.join(model) as swarm:
        while swarm.receive():
            model[-1].partial_fit(model[:-1].transform(X), numpy.arange(30) % 2, classes=[0, 1])
            swarm.send(samples=len(X))
    assert mock.hello["statistics"]["mean"] == pytest.approx(numpy.nanmean(X, 0))
    assert mock.hello["statistics"]["std"][2] == 0
    assert model[:-1].transform([[50, numpy.nan, 3]]).tolist() == [[2, 0, 3]]
    assert b"medoid" not in pickle.dumps(model)


def test_a_call_after_join_is_refused(play, agreed):
    assert "statistics" not in play({"w": [0.0]}).hello
    with pytest.raises(RuntimeError, match="once, before"):
        medoid.common_statistics(X)
