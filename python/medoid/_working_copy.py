"""A disposable working directory, for code that knows nothing of medoid's phases and may save files in any of them."""

from __future__ import annotations

import contextlib
import itertools
import os
import shutil
import tempfile
from pathlib import Path

from . import _environment
from ._phase import is_outside_swarm

#: The copy must cost little beside a training. Data sets exceed these limits, and results seldom do.
_MAX_BYTES, _MAX_ENTRIES = 2**30, 10_000
#: These files mark a member's state directory and an environment of Python.
_FOREIGN = ("identity.key", "pyvenv.cfg", "conda-meta")


def enter_working_copy() -> None:
    """Outside the swarm's run, copies the working directory and changes to the copy. Links stand in for the rest."""
    if not is_outside_swarm() or not os.environ.get("MEDOID_STATE"):
        return
    # Such a run has a temporary state directory.
    origin, root = Path.cwd(), Path(tempfile.mkdtemp(dir=_environment.state_directory)).resolve()

    def twin(path: Path) -> Path:
        return root.joinpath(*path.parts[1:])

    # The parents have links, so that `../data` keeps its meaning.
    way = {origin, *origin.parents}
    links = [one for parent in origin.parents for one in _entries(parent) if one not in way]
    folders, room = [origin], _MAX_ENTRIES
    files: dict[Path, os.stat_result] = {}
    large: list[Path] = []
    for folder in folders:
        entries = _entries(folder)
        if len(entries) > room and folder != origin:
            large.append(folder)
            continue
        if len(entries) > room:
            return _environment.warn(f"{origin} has too many files to copy, so this run may overwrite them.")
        room -= len(entries)
        twin(folder).mkdir(parents=True, exist_ok=True)
        for one in entries:
            if one == root or not _may_hold_results(one):
                links.append(one)
            elif one.is_dir():
                folders.append(one)
            else:
                # Another member of a rehearsal may remove a file meanwhile.
                with contextlib.suppress(FileNotFoundError):
                    files[one] = one.stat()

    space = min(_MAX_BYTES, shutil.disk_usage(root).free // 4)
    # Results are newer than the data that they come from.
    for file, status in sorted(files.items(), key=lambda pair: -pair[1].st_mtime):
        if status.st_size > space:
            large.append(file)
            continue
        space -= status.st_size
        with contextlib.suppress(FileNotFoundError):
            shutil.copy2(file, twin(file))
    for one in (*links, *large):
        twin(one).symlink_to(one)
    if large:
        names = _environment.some_of([str(one.relative_to(origin)) for one in large])
        _environment.say(f"This run works in a copy of {origin}, but shares {names} with it for lack of room.")
    os.chdir(twin(origin))
    os.environ["PWD"] = os.getcwd()


def _entries(folder: Path) -> list[Path]:
    try:
        with os.scandir(folder) as found:
            return [Path(one) for one in itertools.islice(found, _MAX_ENTRIES + 1)]
    except OSError:
        return []


def _may_hold_results(path: Path) -> bool:
    if path.name.startswith(".") or not os.access(path, os.R_OK | os.W_OK):
        return False
    real = path.resolve()
    if _environment.dataset is not None and real == _environment.dataset.resolve():
        return False
    # A link to a folder above would have no end.
    if path.is_dir() and real not in [one.resolve() for one in path.parents]:
        return not any(os.path.exists(path / name) for name in _FOREIGN)
    return path.is_file()
