"""A disposable working directory, so that a run outside the swarm leaves no file behind by a relative path.

The copy has the shape of the original: a folder for every folder, and a file for every file. So `os.walk` and `rglob`
find the same names. A link may stand in for a single file. The swarm's results do not depend on which files are links,
because the daemon has a backup of them (src/baseline/script-files.ts).
"""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from . import _environment
from ._phase import is_outside_swarm

_PREFIX = "medoid-copy-"
#: The copies leave most of the free disk space to the script, and to other members on this machine.
_SHARE_OF_DISK = 0.25
#: The unit of `st_blocks`, and the holes of a sparse file that are worth a process to keep them.
_BLOCK_BYTES, _MIN_HOLE_BYTES = 512, 2**24
#: Folders of tools and of the system hold neither data nor results, and each becomes one link.
_TOOL_NAMES = (".git", "node_modules", "__pycache__", "site-packages")
_ENVIRONMENT_MARKS = ("pyvenv.cfg", "conda-meta")
_SYSTEM_FOLDERS = ("/dev", "/proc", "/run", "/sys", "/usr", "/var")
#: A linked folder with more entries stays one link.
_MAX_LINKED_ENTRIES = 20_000


def enter_working_copy() -> None:
    """Outside the swarm's run, copies the working directory and changes to the copy."""
    if not is_outside_swarm() or not os.environ.get("MEDOID_STATE"):
        return
    origin = Path.cwd()
    # Such a run has a temporary state directory.
    copy = _Copy(origin, Path(tempfile.mkdtemp(prefix=_PREFIX, dir=_environment.state_directory)).resolve())
    copy.make()
    os.chdir(copy.twin(origin))
    os.environ["PWD"] = os.getcwd()
    # A `uv run` of the script would install the copy into the user's environment.
    environment = os.environ.get("UV_PROJECT_ENVIRONMENT") or ".venv"
    if any(os.path.exists(folder / environment / "pyvenv.cfg") for folder in (origin, *origin.parents)):
        os.environ["UV_NO_SYNC"] = "1"


class _Copy:
    """`root` stands for the root of the file system, so that `..` and the targets of links have a place."""

    def __init__(self, origin: Path, root: Path) -> None:
        self._origin, self._root = origin, root
        self._folders: set[Path] = set()
        self._files: dict[Path, os.stat_result] = {}

    def twin(self, path: Path) -> Path:
        return self._root.joinpath(*path.parts[1:])

    def make(self) -> None:
        tops = self._make_folders_and_links()
        self._make_files()
        # Everything beside the copied trees is a link, so that `../data` keeps its meaning.
        for parent in {parent for top in tops for parent in top.parents} | self._folders:
            for path in _entries(parent):
                if path not in self._files and not os.path.lexists(self.twin(path)):
                    self.twin(path).symlink_to(path)

    def _make_folders_and_links(self) -> set[Path]:
        """Returns the working directory and the targets of its links."""
        tops, waiting = {self._origin}, [self._origin]
        while waiting:
            path = waiting.pop()
            # Another member in this folder may remove a file meanwhile.
            with contextlib.suppress(FileNotFoundError, PermissionError):
                if path.is_symlink():
                    target = Path(os.path.realpath(path))
                    # A write to a broken link creates its target.
                    if os.path.isdir(target.parent) and not target.is_symlink() and not self._is_too_large(target):
                        self.twin(target.parent).mkdir(parents=True, exist_ok=True)
                        self.twin(path).symlink_to(self.twin(target))
                        tops.add(target)
                        waiting.append(target)
                elif path.is_file():
                    self._files[path] = path.stat()
                elif path.is_dir() and path not in self._folders and self._belongs(path):
                    self._folders.add(path)
                    self.twin(path).mkdir(parents=True, exist_ok=True)
                    waiting.extend(_entries(path))
        return tops

    def _is_too_large(self, target: Path) -> bool:
        """Warns of a linked folder whose links alone could use up the disk. The data set is expected to be large."""
        if self._origin in (target, *target.parents) or not self._belongs(target):
            return False
        entries = 0
        for _, folders, files in os.walk(target):
            entries += len(folders) + len(files)
            if entries > _MAX_LINKED_ENTRIES:
                if not (_environment.dataset and _environment.dataset.resolve() == target):
                    _environment.warn(f"{target} has too many files for a copy, so this run uses the originals.")
                return True
        return False

    def _belongs(self, folder: Path) -> bool:
        if folder == self._origin:
            return True
        is_tool = folder.name in _TOOL_NAMES or any((folder / mark).exists() for mark in _ENVIRONMENT_MARKS)
        is_settings = folder.name.startswith(".") and str(folder.parent) == os.path.expanduser("~")
        has_no_end = folder in self._origin.parents or folder.name.startswith(_PREFIX)
        return not (is_tool or is_settings or has_no_end or str(folder) in _SYSTEM_FOLDERS)

    def _make_files(self) -> None:
        dataset = _environment.dataset and _environment.dataset.resolve()
        # With `--dataset .`, the data cannot be told from the results.
        if dataset in (self._origin, *self._origin.parents):
            dataset = None
        room = shutil.disk_usage(self._root).free * _SHARE_OF_DISK
        left_out = []
        # Results are newer than the data that they come from.
        for path, status in sorted(self._files.items(), key=lambda pair: -pair[1].st_mtime):
            is_secret = path.name == "identity.key" or (dataset is not None and dataset in (path, *path.parents))
            if not is_secret and os.access(path, os.R_OK | os.W_OK):
                used = status.st_blocks * _BLOCK_BYTES
                if used < room and _try_copy(path, self.twin(path), status.st_size - used > _MIN_HOLE_BYTES):
                    room -= used
                    continue
                left_out.append(path)
            self.twin(path).symlink_to(path)
        if names := [os.path.relpath(path) for path in left_out if path.exists()]:
            _environment.warn(
                f"The copy of the working directory has no room for {_environment.some_of(names)}, so this run uses "
                "the originals. Name data by --dataset, or set TMPDIR to a larger disk."
            )


def _try_copy(path: Path, twin: Path, is_sparse: bool) -> bool:
    try:
        if is_sparse:
            # Python would fill the holes. An LMDB database may have a terabyte of them.
            subprocess.run(["cp", "-p", path, twin], check=True, capture_output=True)
        else:
            shutil.copy2(path, twin)
    except (OSError, subprocess.CalledProcessError):
        twin.unlink(missing_ok=True)
        return False
    return True


def _entries(folder: Path) -> list[Path]:
    try:
        return list(folder.iterdir())
    except OSError:
        return []
