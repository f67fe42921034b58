"""Keeps a start in a copy of the project from writing past that copy. src/model/trainer/README.md has the rules."""

from __future__ import annotations

import functools
import os
import sys
import tempfile
from pathlib import Path
from typing import Any, Callable

from . import _environment


def guard_placeholders() -> None:
    """From now on, refuses to write outside the copy and the state directory. A later start could read such a file."""
    copy = os.environ.get("MEDOID_COPY")
    if not copy:
        return
    # The first call writes a file, to test the folder.
    tempfile.gettempdir()
    allowed = [Path(copy).resolve(), _environment.state_directory.resolve(), Path("/dev")]

    def allow_temporary(event: str, arguments: tuple[Any, ...]) -> None:
        """No later start knows such a random name."""
        if event in ("tempfile.mkstemp", "tempfile.mkdtemp"):
            allowed.append(Path(os.path.realpath(os.fsdecode(arguments[0]))))

    def check(path: Path) -> None:
        if path.suffix != ".lock" and not any(place in (path, *path.parents) for place in allowed):
            raise PermissionError(
                f"The script would write {path} before the common statistics are known, and could later use that "
                "file as a cache. Write it before common_statistics, under medoid.state_directory, or by a relative "
                "path within the working directory."
            )

    sys.addaudithook(allow_temporary)
    _watch_writes(check)


def guard_originals() -> None:
    """From now on, refuses to overwrite a file of the user's own project or state directory."""
    originals = [Path(folder) for folder in os.environ.get("MEDOID_ORIGINALS", "").split(os.pathsep) if folder]
    if not originals or not _environment.is_disposable:
        return
    own = [Path(os.environ["MEDOID_COPY"]), _environment.state_directory, _environment.dataset]
    allowed = [folder.resolve() for folder in own if folder is not None]

    def check(path: Path) -> None:
        if any(folder in path.parents for folder in allowed) or not path.is_file() or path.stat().st_size == 0:
            return
        # Tools keep their caches in hidden folders.
        if any(folder in path.parents and path.relative_to(folder).parts[0][0] != "." for folder in originals):
            raise PermissionError(
                f"The script would overwrite {path} in a run outside the swarm. Save under medoid.state_directory, "
                "or by a relative path within the working directory."
            )

    _watch_writes(check)


def _watch_writes(check: Callable[[Path], None]) -> None:
    """Calls `check` with the real path of each file that Python or PyTorch is about to create or replace."""

    def check_target(target: object) -> None:
        # `tempfile` passes a folder to `open`, together with an opener of its own.
        if isinstance(target, (str, bytes, os.PathLike)) and not os.path.isdir(target):
            check(Path(os.path.realpath(os.fsdecode(target))))

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        # A log that grows loses nothing, and is no cache.
        if event == "open" and arguments[2] & (os.O_CREAT | os.O_TRUNC) and not arguments[2] & os.O_APPEND:
            check_target(arguments[0])
        elif event in ("os.link", "os.rename"):
            check_target(arguments[1])

    sys.addaudithook(audit)

    # PyTorch opens the file in C++, which raises no audit event.
    torch = sys.modules.get("torch")
    if torch is not None:
        save = torch.save

        @functools.wraps(save)
        def checked_save(obj: object, f: object, *arguments: Any, **named: Any) -> None:
            check_target(f)
            save(obj, f, *arguments, **named)

        vars(torch)["save"] = checked_save
