"""Copy on write: a copy of the project links to what lies around it, and a change must not follow such a link."""

from __future__ import annotations

import os
import threading
from pathlib import Path

from ._watch_writes import Change, watch_changes

#: Changes there are those of tools.
TOOL_FOLDERS = frozenset({"__pycache__", "node_modules"})

_unsharing = threading.local()


def unshare_on_write() -> None:
    """From now on, a change by a path within the copy stays in the copy."""
    copy = os.environ.get("MEDOID_COPY_ROOT")
    if not copy:
        return
    root = Path(copy).resolve()

    def watcher(path: Path, change: Change) -> None:
        # `_unshare` changes files too.
        if root not in path.parents or getattr(_unsharing, "is_busy", False):
            return
        _unsharing.is_busy = True
        try:
            _unshare(root, path.relative_to(root).parts, change)
        finally:
            _unsharing.is_busy = False

    watch_changes(watcher)


def _unshare(root: Path, names: tuple[str, ...], change: Change) -> None:
    if TOOL_FOLDERS.intersection(names):
        return
    folder = root
    for depth, name in enumerate(names, start=1):
        place = folder / name
        folder = Path(os.path.realpath(place))
        if root in folder.parents:
            continue
        is_last = depth == len(names)
        if folder.is_dir():
            # Tools keep their caches in hidden folders.
            if name.startswith("."):
                return
            if not is_last or change == "tree":
                _replace_by_folder(place, [] if is_last else list(folder.iterdir()))
        elif is_last and change == "write" and folder.is_file():
            place.unlink(missing_ok=True)
        folder = place


def _replace_by_folder(link: Path, originals: list[Path]) -> None:
    """The processes of one script may do this at the same time."""
    try:
        link.unlink()
    except OSError:
        if link.is_symlink():
            raise
    link.mkdir(exist_ok=True)
    for original in originals:
        try:
            (link / original.name).symlink_to(original)
        except FileExistsError:
            continue
