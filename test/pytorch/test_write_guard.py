"""A trial with the member's own statistics writes only into its copy."""

import json
import os
import subprocess
import sys
from pathlib import Path

import medoid
import pytest

PREAMBLE = """
import os, pathlib, shutil, sys, tempfile, medoid
statistics = medoid.common_statistics([[1.0], [2.0]], ["x"])
"""


def start(tmp_path: Path, code: str, imports: str = "") -> "subprocess.CompletedProcess[str]":
    for name in ("copy", "state", "outside"):
        (tmp_path / name).mkdir()
    (tmp_path / "copy/link").symlink_to(tmp_path / "outside")
    (tmp_path / "own.json").write_text(json.dumps({"columns": ["x"], "mean": [1.5], "std": [0.5]}))
    variables = {
        **os.environ,
        "MEDOID_SOCKET": "unused",
        "MEDOID_PHASE": "doctor",
        "MEDOID_STATISTICS": str(tmp_path / "own.json"),
        "MEDOID_COPY": str(tmp_path / "copy"),
        "MEDOID_STATE": str(tmp_path / "state"),
        "PYTHONPATH": str(Path(medoid.__file__).parents[1]),
    }
    command = [sys.executable, "-c", imports + PREAMBLE + code]
    return subprocess.run(command, cwd=tmp_path / "copy", env=variables, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("imports", "code"),
    [
        ("", "open('../outside/cache', 'w')"),
        ("", "pathlib.Path('link/cache').write_text('0')"),
        ("", "open('own', 'w').close(); os.replace('own', '../outside/cache')"),
        ("import numpy", "numpy.save('../outside/cache', [0.0])"),
        ("import torch", "torch.save([0.0], '../outside/cache')"),
    ],
)
def test_a_cache_outside_the_copy_is_refused(tmp_path: Path, imports: str, code: str) -> None:
    assert "in a trial with this member's own statistics" in start(tmp_path, code, imports).stderr
    assert not os.listdir(tmp_path / "outside")


def test_the_copy_the_state_directory_temporary_files_and_logs_may_be_written(tmp_path: Path) -> None:
    code = """
for path in ["cache", medoid.state_directory / "cache", tempfile.mkdtemp(dir="../outside") + "/file", os.devnull]:
    open(path, "w").close()
tempfile.NamedTemporaryFile().close()
open("../outside/log", "a").close()
"""
    done = start(tmp_path, code)
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "copy/cache").exists() and (tmp_path / "outside/log").exists()
