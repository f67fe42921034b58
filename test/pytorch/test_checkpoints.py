"""A rehearsal's warning about checkpoints that hold the local model."""

import atexit
import gzip
import pickle
from pathlib import Path

import medoid
import pytest
import torch
from safetensors.torch import save_file
from torch import nn


def saving(name, convert=lambda value: value):
    return lambda model: torch.save({key: convert(value) for key, value in model.state_dict().items()}, name)


def compressed(model):
    Path("model.pkl.gz").write_bytes(gzip.compress(pickle.dumps(model)))


def logs(model):
    Path("model.log").write_text(str(model.bias))
    for name in ("last_optimizer.pt", "features.pt", "training_args.bin"):
        torch.save(torch.rand(9), name)
    # The daemon writes this one.
    save_file(model.state_dict(), "state/checkpoint.safetensors")


@pytest.fixture
def rehearse(daemon, tmp_path, monkeypatch, capsys):
    """Runs a script that calls the given function at each named place, and returns its warnings."""
    (tmp_path / "state").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MEDOID_REHEARSAL", "1")
    monkeypatch.setattr(medoid._environment, "phase", "swarm")
    monkeypatch.setattr(medoid._environment, "state_directory", tmp_path / "state")

    def run(**places):
        model, at_exit = nn.Linear(4, 8), []
        monkeypatch.setattr(atexit, "register", at_exit.append)

        def reach(place):
            places.get(place, id)(model)
            return {}

        combined = ("evaluate", lambda values: values / 3)
        daemon("train", combined, "train", combined, "end")
        with medoid.join(model, lambda: reach("evaluate")) as swarm:
            while swarm.receive():
                reach("received")
                model.bias.data += torch.rand(8)
                reach("trained")
                reach(f"round_{swarm.round}")
                swarm.send()
                reach("sent")
        reach("after")
        for handler in at_exit:
            if handler.__module__ == "medoid._checkpoints":
                handler()
        return capsys.readouterr().err

    return run


@pytest.mark.parametrize(
    ("places", "name"),
    [
        ({"round_1": saving("state/best.pt"), "after": saving("final.pt")}, "$MEDOID_STATE/best.pt"),
        ({"sent": saving("unet")}, "unet"),
        ({"trained": saving("net.pt", torch.Tensor.half)}, "net.pt"),
        ({"trained": saving("best_ema.pth.tar", lambda value: value * 0.9)}, "best_ema.pth.tar"),
        ({"trained": compressed, "sent": logs}, "model.pkl.gz"),
    ],
)
def test_a_checkpoint_of_the_local_model_is_named(rehearse, places, name):
    assert rehearse(**places).startswith(f"medoid: warning: The script saved {name} inside its loop.")


@pytest.mark.parametrize(
    "places",
    [
        {"trained": logs},
        {"evaluate": compressed},
        {"received": saving("best.pt")},
        {"trained": saving("last.pt"), "after": saving("last.pt")},
        {"trained": saving("last.pt"), "after": lambda _: Path("last.pt").unlink()},
    ],
)
def test_other_files_get_no_warning(rehearse, places):
    assert rehearse(**places) == ""


def test_a_real_run_is_not_watched(rehearse, monkeypatch):
    monkeypatch.delenv("MEDOID_REHEARSAL")
    assert rehearse(trained=saving("best.pt")) == ""
