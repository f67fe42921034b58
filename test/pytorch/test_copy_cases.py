"""Plays the table test/fixtures/project-copies.json with the copy of a run outside the swarm."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

TABLE = json.loads((Path(__file__).parents[1] / "fixtures/project-copies.json").read_text())
CASES = [case for case in TABLE["cases"] if case.get("python", "kept") in ("kept", "named")]

SCRIPT = """
import shutil, subprocess, sys, types
from medoid._working_copy import enter_working_copy

command, free = sys.argv[1:]
if free:
    shutil.disk_usage = lambda _: types.SimpleNamespace(free=int(free))
enter_working_copy()
subprocess.run(command, shell=True, check=True)
"""

#: Root reads everything, unless it gives up that right.
WITHOUT_RIGHTS = ["setpriv", "--bounding-set=-dac_override,-dac_read_search", "--inh-caps=-all"]


def build(case: dict[str, Any], project: Path, environment: dict[str, str]) -> None:
    def place(path: str) -> Path:
        whole = Path(os.path.normpath(project / path))
        whole.parent.mkdir(parents=True, exist_ok=True)
        return whole

    for path in ["keep.txt", *case.get("files", [])]:
        place(path).write_text("old")
    for path, text in case.get("texts", {}).items():
        place(path).write_text(text)
    for path, size in case.get("sizes", {}).items():
        place(path).write_text("x" * size)
    for folder, count in case.get("many", {}).items():
        first = place(f"{folder}/0")
        first.touch()
        for i in range(1, count):
            os.link(first, first.with_name(str(i)))
    for path, target in case.get("links", {}).items():
        place(path).symlink_to(target.replace("$PROJECT", str(project)))
    subprocess.run(case.get("setup", ""), shell=True, check=True, cwd=project, env=environment)


def contents(world: Path) -> dict[Path, str | bytes]:
    found: dict[Path, str | bytes] = {}
    for path in world.rglob("*"):
        if "__pycache__" not in path.parts:
            found[path] = os.readlink(path) if path.is_symlink() else "folder" if path.is_dir() else path.read_bytes()
    return found


@pytest.mark.parametrize("case", CASES, ids=[case["name"] for case in CASES])
def test_the_copy_keeps_the_contract(case: dict[str, Any], tmp_path: Path) -> None:
    world, state = tmp_path / "world", tmp_path / "state"
    project = world / "project"
    state.mkdir()
    environment = {
        **{name: value for name, value in os.environ.items() if name not in ("VIRTUAL_ENV", "UV_NO_SYNC")},
        "PATH": f"{os.environ['PATH']}{os.pathsep}{Path(sys.executable).parent}",
        "PROJECT": str(project),
        "PYTHON": sys.executable,
        "UV_CACHE_DIR": str(tmp_path / "cache"),
        "UV_OFFLINE": "1",
        "MEDOID_PHASE": "alone",
        "MEDOID_STATE": str(state),
        "MEDOID_DATASET": str(project / case["dataset"]) if "dataset" in case else "",
    }
    build(case, project, environment)
    before = contents(world)
    unreadable = [project / path for path in case.get("unreadable", [])]
    for path in unreadable:
        path.chmod(0)

    def run() -> str:
        prefix = WITHOUT_RIGHTS if unreadable and os.getuid() == 0 else []
        words = [*prefix, sys.executable, "-c", SCRIPT, case["command"], str(case.get("freeBytes", ""))]
        ended = subprocess.run(words, cwd=project, env=environment, capture_output=True, text=True)
        assert ended.returncode == 0, ended.stderr
        return "\n".join(line for line in ended.stderr.splitlines() if line.startswith("medoid:"))

    if case.get("python") == "named":
        assert case["names"] in run()
        return

    assert (run(), run()) == ("", "")
    for path in unreadable:
        path.chmod(0o700)
    assert contents(world) == before
