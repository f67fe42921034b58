"""The working directory of a run outside the swarm."""

import os
from pathlib import Path
from types import SimpleNamespace

import pytest
from medoid._working_copy import enter_working_copy

RESULTS = ["last.pt", ".checkpoints/1.pt", "state/head.pt", "linked/best.pt"]


@pytest.fixture(autouse=True)
def site(tmp_path, monkeypatch):
    for name in ("work", "far", "temporary"):
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / "work")
    for name, target in {"linked": tmp_path / "far", "latest": "last.pt", "up": "..", "broken": "none"}.items():
        Path(name).symlink_to(target)
    for name in [*RESULTS, "state/identity.key", "data/scans/ill/1.png", "../beside"]:
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text("swarm")
    for name, value in {"MEDOID_PHASE": "alone", "MEDOID_STATE": "set", "PWD": os.getcwd()}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr("medoid._environment.state_directory", tmp_path / "temporary")
    monkeypatch.setattr("medoid._environment.dataset", tmp_path / "work/data/scans")
    return tmp_path / "work"


def listings():
    return sorted(Path().rglob("*")), sorted((folder, sorted(files)) for folder, _, files in os.walk("."))


@pytest.mark.parametrize("free", [0, 10**9])
def test_the_copy_lists_the_same_files_with_and_without_room(monkeypatch, capsys, free):
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(free=free))
    before = listings()
    enter_working_copy()
    assert listings() == before
    assert {Path(name).read_text() for name in [*RESULTS, "../beside", "up/beside", "latest"]} == {"swarm"}
    assert ("no room" in capsys.readouterr().err) == (free == 0)


def test_no_folder_is_too_large_to_list():
    Path("many").mkdir()
    for i in range(10_001):
        os.link("last.pt", f"many/{i}.pt")
    before = listings()
    enter_working_copy()
    assert listings() == before


def test_no_file_is_too_large_to_copy(site):
    os.truncate("last.pt", 2**31)
    enter_working_copy()
    assert os.path.getsize("last.pt") == 2**31
    Path("last.pt").write_text("alone")
    assert os.path.getsize(site / "last.pt") == 2**31


def test_writes_stay_in_the_copy_and_secrets_stay_out_of_it(site):
    enter_working_copy()
    for name in [*RESULTS, "latest", "data/scans/cache"]:
        with open(name, "a") as file:
            file.write(" alone")
    assert Path("last.pt").read_text() == "swarm alone alone"
    assert {(site / name).read_text() for name in RESULTS} == {"swarm"} and not (site / "data/scans/cache").exists()
    assert Path("state/identity.key").is_symlink() and Path("data/scans/ill/1.png").is_symlink()


def test_a_data_set_that_contains_the_working_directory_is_copied(site, monkeypatch):
    monkeypatch.setattr("medoid._environment.dataset", site)
    enter_working_copy()
    assert Path.cwd() != site and not Path("data/scans/ill/1.png").is_symlink()


@pytest.mark.parametrize("times", [3.9, 4.1])
def test_the_copy_takes_at_most_a_quarter_of_the_free_space(monkeypatch, times):
    Path("last.pt").write_bytes(os.urandom(2**22))
    free = times * 512 * os.stat("last.pt").st_blocks
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(free=free))
    enter_working_copy()
    assert Path("last.pt").is_symlink() == (times < 4)
