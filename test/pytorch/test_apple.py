"""Apple's graphics processor, as an imitation."""

import types

import pytest
import torch
from medoid._device import with_device
from medoid._seeds import Generators


@pytest.fixture(autouse=True)
def generator(monkeypatch):
    imitation = torch.Generator().manual_seed(0)
    monkeypatch.setattr(torch.backends.mps, "is_available", lambda: True)
    monkeypatch.setattr(torch.mps, "_default_mps_generator", imitation)
    return imitation


def test_its_generator_gets_a_secret_seed(generator):
    generators = Generators([])
    with generators.restored():
        generators.seed()
        assert generator.initial_seed() != 0
        generator.manual_seed(1)
        assert generators.has_known_seed()


@pytest.mark.parametrize(("allocated", "device"), [(0, "cpu"), (256, "cpu and mps:0")])
def test_medoid_learns_that_an_app_has_tensors_there(monkeypatch, allocated, device):
    monkeypatch.setattr(torch.mps, "current_allocated_memory", lambda: allocated)
    arrays = types.SimpleNamespace(tensors=lambda: {"w": types.SimpleNamespace(device="cpu")})
    assert with_device({}, arrays) == {"device": device}
