"""Sees the files that Python or PyTorch is about to change."""

from __future__ import annotations

import functools
import os
import sys
from pathlib import Path
from typing import Any, Callable, Literal

#: `write` creates or replaces a file, `entry` makes a folder or removes a name, and `tree` a whole folder.
Change = Literal["write", "entry", "tree"]
Watcher = Callable[[Path, Change], None]

_watchers: list[Watcher] = []


def watch_changes(watcher: Watcher) -> None:
    """Calls `watcher` with the absolute path before each change, after the earlier watchers. Links stay unresolved."""
    if not _watchers:
        sys.addaudithook(_audit)
    _watchers.append(watcher)
    _watch_pytorch()


def watch_writes(check: Callable[[Path], None]) -> None:
    """Calls `check` with the real path of each file that is about to be created or replaced."""
    watch_changes(lambda path, change: check(Path(os.path.realpath(path))) if change == "write" else None)


def _announce(target: object, change: Change, folder_descriptor: int | None = None) -> None:
    if not isinstance(target, (str, bytes, os.PathLike)) or folder_descriptor not in (None, -1):
        return
    # `tempfile` passes a folder to `open`, together with an opener of its own.
    if change == "write" and os.path.isdir(target):
        return
    for watcher in _watchers:
        watcher(Path(os.path.abspath(os.fsdecode(target))), change)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "open":
        # The script may import PyTorch later than medoid, and each import opens files.
        _watch_pytorch()
        # A log that grows loses nothing, and is no cache.
        if arguments[2] & (os.O_CREAT | os.O_TRUNC) and not arguments[2] & os.O_APPEND:
            _announce(arguments[0], "write")
    elif event == "os.rename":
        _announce(arguments[0], "entry", arguments[2])
        _announce(arguments[1], "write", arguments[3])
    elif event == "os.link":
        _announce(arguments[1], "write", arguments[3])
    elif event in ("os.mkdir", "os.remove"):
        _announce(arguments[0], "entry", arguments[-1])
    elif event == "shutil.rmtree":
        _announce(arguments[0], "tree")


def _watch_pytorch() -> None:
    """`torch.save` opens its file in C++, which raises no audit event."""
    members = getattr(sys.modules.get("torch"), "__dict__", {})
    save = members.get("save")
    if save is None or hasattr(save, "medoid_watches"):
        return

    @functools.wraps(save)
    def watched_save(obj: object, f: object, *arguments: Any, **named: Any) -> None:
        _announce(f, "write")
        save(obj, f, *arguments, **named)

    vars(watched_save)["medoid_watches"] = True
    members["save"] = watched_save
