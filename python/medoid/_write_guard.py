"""Keeps a start in a copy of the project from writing past that copy. src/model/trainer/README.md has the rules."""

from __future__ import annotations

import os
import sys
import tempfile
from pathlib import Path
from typing import Any, Callable

from . import _environment
from ._unshare import TOOL_FOLDERS, unshare_on_write
from ._watch_writes import watch_writes


def guard_copy() -> None:
    """From now on, keeps changes in the copy. A simulated or rehearsed member may write no shared file."""
    unshare_on_write()
    if not os.environ.get("MEDOID_COPY_ROOT") or _environment.is_disposable:
        return
    is_original = _find_originals()
    beside_data = _environment.dataset and _environment.dataset.resolve().parent

    def check(path: Path) -> None:
        if is_original(path) or (path.parent == beside_data and not path.name.startswith(".")):
            raise PermissionError(
                f"The script would write {path}, which all members on this machine share. Save under "
                "medoid.state_directory, or by a relative path."
            )

    _check_lasting_files(check)


def guard_trial(is_over: Callable[[], bool]) -> None:
    """Until `is_over`, refuses to write outside the copy and the state directory. The swarm's run could read it."""
    copy = os.environ.get("MEDOID_COPY")
    if not copy:
        return
    allowed = [Path(copy).resolve(), _environment.state_directory.resolve(), Path("/dev")]

    def check(path: Path) -> None:
        if not is_over() and not any(place in path.parents for place in allowed):
            raise PermissionError(
                f"The script would write {path} in a trial with this member's own statistics, and could later use "
                "that file as a cache. Write it before common_statistics, under medoid.state_directory, or by a "
                "relative path within the working directory."
            )

    _check_lasting_files(check)


def guard_originals() -> None:
    """From now on, refuses to overwrite a file of the user's own project or state directory."""
    if not os.environ.get("MEDOID_COPY_ROOT") or not _environment.is_disposable:
        return
    is_original = _find_originals()

    def check(path: Path) -> None:
        if is_original(path) and path.is_file() and path.stat().st_size > 0:
            raise PermissionError(
                f"The script would overwrite {path} in a run outside the swarm. Save under medoid.state_directory, "
                "or by a relative path."
            )

    watch_writes(check)


def _find_originals() -> Callable[[Path], bool]:
    """Returns a test for the real paths of the user's own files. Tools keep their caches in hidden folders."""
    originals = [Path(folder) for folder in os.environ.get("MEDOID_ORIGINALS", "").split(os.pathsep) if folder]
    own = [Path(os.environ["MEDOID_COPY_ROOT"]), _environment.state_directory, _environment.dataset]
    allowed = [folder.resolve() for folder in own if folder is not None]

    def is_original(path: Path) -> bool:
        if TOOL_FOLDERS.intersection(path.parts) or any(folder in path.parents for folder in allowed):
            return False
        return any(folder in path.parents and path.relative_to(folder).parts[0][0] != "." for folder in originals)

    return is_original


def _check_lasting_files(check: Callable[[Path], None]) -> None:
    """Calls `check` before each write, except of locks and of temporary files, whose names no other start knows."""
    # The first call writes a file, to test the folder.
    tempfile.gettempdir()
    temporary: set[Path] = set()

    def note_temporary(event: str, arguments: tuple[Any, ...]) -> None:
        if event in ("tempfile.mkstemp", "tempfile.mkdtemp"):
            temporary.add(Path(os.path.realpath(os.fsdecode(arguments[0]))))

    def check_lasting(path: Path) -> None:
        if path.suffix != ".lock" and temporary.isdisjoint((path, *path.parents)):
            check(path)

    sys.addaudithook(note_temporary)
    watch_writes(check_lasting)
