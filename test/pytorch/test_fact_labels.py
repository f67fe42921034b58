"""Facts whose values mean nothing without their labels."""

import collections
import enum

import numpy
import pandas
import pytest
from medoid._facts import stated_facts

FORMS = {
    "series": lambda names: pandas.Series([0, 1], index=names),
    "frame": lambda names: pandas.DataFrame({"code": [0, 1]}, index=names),
    "nested series": lambda names: {"label": [pandas.Series([0, 1], index=names)]},
    "multi-index": lambda names: pandas.Series([0, 1], index=pandas.MultiIndex.from_product([["x"], names])),
    "categorical": lambda names: pandas.Categorical(["benign", "malignant"], categories=names),
    "categorical column": lambda names: pandas.DataFrame({"y": pandas.Categorical(["benign"], categories=names)}),
    "structured array": lambda names: numpy.array([(0, 1)], dtype=[(name, int) for name in names]),
    "named tuple": lambda names: collections.namedtuple("Codes", names)(0, 1),
    "enum": lambda names: list(enum.IntEnum("Label", names)),
}


def digest(value):
    return stated_facts({}, {"classes": value})["classes"]["digest"]


@pytest.mark.parametrize("form", FORMS.values(), ids=FORMS)
def test_opposite_label_maps_differ(form, monkeypatch, capsys):
    names = ["benign", "malignant"]
    monkeypatch.setenv("MEDOID_SOCKET", "unused")
    assert digest(form(names)) == digest(form(names)) != digest(form(names[::-1]))
    assert capsys.readouterr().err == ""


def test_a_series_with_the_default_index_equals_a_list():
    assert digest(pandas.Series(["no", "yes"])) == digest(["no", "yes"])
