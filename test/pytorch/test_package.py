"""Scripts and builds that were written for a release, and the installation."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import medoid
import pytest

ROOT = Path(__file__).resolve().parents[2]
NAMES = ["round", "rounds", "steps", "member", "name", "dataset", "_records", "_exchange", "_connection"]


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("kind", ["instance", "before join", "class", "property", "mixin"])
def test_a_script_keeps_its_own_attributes(daemon, name, kind):
    class Early(medoid.Swarm):
        def __init__(self, model):
            setattr(self, name, "own")
            super().__init__(model)

    make = {
        "instance": medoid.join,
        "before join": Early,
        "class": type("Own", (medoid.Swarm,), {name: "own"}),
        "property": type("Own", (medoid.Swarm,), {name: property(lambda _: "own")}),
        "mixin": type("Own", (medoid.Swarm, type("Mixin", (), {name: "own"})), {}),
    }
    daemon({"kind": "train", "step": 3, "steps": 7, "member": 2, "name": "north"}, "end")
    swarm = make[kind]({"w": [0.0]})
    if kind == "instance":
        setattr(swarm, name, "own")
    while swarm.receive():
        swarm.send()
    assert getattr(swarm, name) == "own" and (swarm.round == 3 or name == "round")


PARTS = """import contextlib, medoid
def connect(): return medoid.join({"w": [0.0]})
def loop(swarm):
    while swarm.receive(): swarm.send()
    print(swarm.round, "of", swarm.steps)
def main():
    swarm = connect()
    while swarm.receive(): swarm.send()
    print(swarm.round, "of", swarm.steps)
"""
WITH_FALLBACK = [
    "try: swarm = medoid.join({'w': [0.0]})\nexcept RuntimeError: print('own')\nelse: loop(swarm)",
    "try: main()\nexcept (ImportError, RuntimeError) as error: print('own' * ('Start this script' in str(error)))",
    "try: swarm = connect()\nexcept Exception: print('own')\nelse: loop(swarm)",
    "try: swarm = medoid.Swarm({'w': [0.0]})\nexcept: print('own')\nelse: loop(swarm)",
    "swarm = None\nwith contextlib.suppress(RuntimeError): swarm = connect()\nloop(swarm) if swarm else print('own')",
]
WITHOUT_FALLBACK = [
    "main()",
    "try: main()\nexcept Exception: print('failed')",
    "try: loop(connect())\nexcept Exception: print('failed')",
    "try: main()\nexcept RuntimeError:\n    print('failed')\n    raise",
    "try: main()\nexcept medoid.AbortedError: print('failed')",
    "swarm = connect()\ntry: loop(swarm)\nexcept RuntimeError: print('failed')",
    "try: swarm = medoid.join({'w': [0.0], 'v': [0.0]}, local=['v'])\nexcept RuntimeError: pass\nloop(swarm)",
]


def python(*arguments, cwd, input=None, **variables):
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "python"), **variables}
    command = [sys.executable, *arguments]
    done = subprocess.run(command, cwd=cwd, env=environment, input=input, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("script", WITH_FALLBACK + WITHOUT_FALLBACK)
def test_without_medoid_a_script_takes_its_own_fallback_if_it_has_one(tmp_path, script):
    (tmp_path / "train.py").write_text(PARTS + script)
    assert python("-S", "train.py", cwd=tmp_path) == ("own\n" if script in WITH_FALLBACK else "10 of 10\n")
    assert python("-S", "train.py", cwd=tmp_path, MEDOID_ROUNDS="3") == "3 of 3\n"


def test_a_script_without_a_file_takes_its_own_fallback(tmp_path):
    # Before 3.10, Python does not keep the source of -c. As on stdin, the handler must then name RuntimeError.
    fallback = WITH_FALLBACK[2] if sys.version_info >= (3, 10) else WITH_FALLBACK[0]
    assert python("-S", "-c", PARTS + fallback, cwd=tmp_path) == "own\n"
    assert python("-S", "-", cwd=tmp_path, input=PARTS + WITH_FALLBACK[0]) == "own\n"


def test_a_build_may_copy_the_single_file(daemon, tmp_path):
    shutil.copy(ROOT / "python/medoid.py", tmp_path)
    started = daemon()
    script = "import medoid\nm = {'w': [1.0]}\ns = medoid.join(m)\nwhile s.receive(): m['w'][0] += 2; s.send()"
    python("-S", "-c", script, cwd=tmp_path, PYTHONPATH="")
    assert started.returned[0].tolist() == [3]


INSTALLERS = {
    "pip": ["-m", "pip", "install", "--no-index", "--no-build-isolation", "--target=site"],
    "uv": ["-m", "uv", "pip", "install", "--offline", "--no-cache", "--no-build-isolation", "--target=site"],
}


@pytest.mark.parametrize("form", ["folder", "wheel"])
@pytest.mark.parametrize("installer", INSTALLERS)
def test_an_installer_writes_nothing_into_the_folder_and_installs_the_version_of_medoid(tmp_path, installer, form):
    version = json.loads((ROOT / "package.json").read_text())["version"]
    source = shutil.copytree(ROOT / "python", tmp_path / "python", ignore=shutil.ignore_patterns("__pycache__"))
    files = [source, *source.rglob("*")]
    before = [path.stat().st_mtime_ns for path in files]
    if form == "wheel":
        python("-m", "pip", "wheel", "--no-index", "--no-build-isolation", "./python", cwd=tmp_path)
    package = f"./medoid-{version}-py3-none-any.whl" if form == "wheel" else "./python"
    python(*INSTALLERS[installer], package, cwd=tmp_path)
    # The times also show a file that was written and removed. Permissions would not stop root.
    assert [path.stat().st_mtime_ns for path in files] == before
    script = "import importlib.metadata, medoid; print(medoid.__version__, importlib.metadata.version('medoid'))"
    assert python("-S", "-c", script, cwd=tmp_path, PYTHONPATH="site").split() == [version, version]

    def contents(folder):
        return {path.relative_to(folder) for path in folder.rglob("*") if "__pycache__" not in path.parts}

    assert contents(tmp_path / "site/medoid") == contents(source / "medoid")
