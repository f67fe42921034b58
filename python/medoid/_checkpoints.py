"""Warns in a rehearsal of checkpoints that the loop has saved, because they hold the member's local model.

It compares the files before and after each pass through the loop. A few weights in a changed file tell the local model
from the swarm's. If the file has neither, as when it is compressed or holds a moving average, its name decides.
"""

from __future__ import annotations

import atexit
import contextlib
import itertools
import math
import os
import re
import struct
from pathlib import Path
from typing import Collection, Iterator, NamedTuple

from . import _environment
from ._model import Model
from ._tensors import Tensor

#: A directory may hold a data set of any size, and it is listed twice in each round.
_MAX_ENTRIES = 20_000
#: This many weights in a row do not occur in a file by chance.
_SAMPLE_LENGTH = 8
_READ_BYTES = 1 << 22
#: Logs and data, which are not worth a look.
_OTHER_FILE = re.compile(r"\.(log|txt|csv|tsv|jsonl?|ya?ml|py|png|jpe?g|dcm|tmp)$|tfevents|\.sqlite", re.IGNORECASE)
_MODEL_FORMAT = re.compile(r"\.(pth?|ckpt|safetensors|bin|h5|keras|npz|pkl|pickle|joblib|msgpack|onnx)(\.\w+)?$")
_MODEL_NAME = re.compile(r"best|last|model|weights|checkpoint|ckpt|epoch", re.IGNORECASE)
_TRAINING_STATE_NAME = re.compile(r"optim|sched|scaler|rng|history|metric|score|loss(es)?\.|pred", re.IGNORECASE)
#: The models that medoid itself writes into the state directory during a rehearsal.
_MEDOIDS_FILE = re.compile(r"(model|checkpoint|local(-\w+)?)\.safetensors|first-model\.bin|medoid[-.].*")


class _Version(NamedTuple):
    modified_ns: int
    size: int


class _Saved(NamedTuple):
    version: _Version
    #: The pass through the loop that has written it, from 0.
    turn: int


class CheckpointWatch:
    def __init__(self, model: Model, parameters: Collection[str]) -> None:
        self._model = model
        shapes = {name: tensor.shape for name, tensor in model.tensors().items() if name in parameters}
        sizes = {name: math.prod(shape) for name, shape in shapes.items()}
        # A vector has one order in every memory layout. Among equals, the last layer is the most surely trained.
        self._sampled = max(reversed(shapes), key=lambda name: (min(sizes[name], _SAMPLE_LENGTH), -len(shapes[name])))
        self._state, self._working = _environment.state_directory.resolve(), Path.cwd()
        #: For each pass, a sample of the swarm's model at its start, and one of the local model at its end.
        self._received: list[set[bytes]] = []
        self._trained: list[set[bytes]] = []
        self._before: dict[Path, _Version] | None = None
        self._saved: dict[Path, _Saved] = {}
        self._process = os.getpid()

    def begin_pass(self) -> None:
        self._received.append(self._sample())
        self._before = self._versions()

    def end_pass(self) -> None:
        """Call it before the swarm's model replaces the local one."""
        before, self._before = self._before, None
        if before is None:
            return
        for path, version in self._versions().items():
            if before.get(path) != version:
                self._saved[path] = _Saved(version, len(self._trained))
        self._trained.append(self._sample())

    def end_loop(self) -> None:
        self._received.append(self._sample())
        # The script may free its model, and may still save over its checkpoints.
        del self._model
        atexit.register(self._report)

    def _report(self) -> None:
        if os.getpid() != self._process:
            return
        names = sorted(self._name_of(path) for path, saved in self._saved.items() if self._is_local(path, saved))
        if names:
            _environment.warn(
                f"The script saved {_environment.some_of(names)} inside its loop. A checkpoint saved there holds one "
                "member's local model, and not the swarm's. Save the model to ship after the loop, or within evaluate "
                "for the best round. See docs/guides/scripts.md#save-the-global-model."
            )

    def _is_local(self, path: Path, saved: _Saved) -> bool:
        # Members share the working directory, so another one may have saved the next round's model meanwhile.
        swarms = self._received[saved.turn] | self._received[saved.turn + 1] | self._received[-1]
        try:
            if _contains_any(path, self._trained[saved.turn] - swarms):
                return True
            is_saved_again = _version_of(path) != saved.version
            return not is_saved_again and _is_named_as_model(path.name) and not _contains_any(path, swarms)
        except OSError:
            # The script has removed the file.
            return False

    def _name_of(self, path: Path) -> str:
        if self._state in path.parents:
            return f"$MEDOID_STATE/{path.relative_to(self._state)}"
        return str(path.relative_to(self._working))

    def _sample(self) -> set[bytes]:
        tensor = self._model.tensors().get(self._sampled)
        return set() if tensor is None else _encodings_of(tensor)

    def _versions(self) -> dict[Path, _Version]:
        versions = {}
        for root in {self._state, self._working}:
            for entry in itertools.islice(_entries_below(root), _MAX_ENTRIES):
                if _OTHER_FILE.search(entry.name):
                    continue
                path = Path(entry.path)
                with contextlib.suppress(OSError):
                    if entry.is_file() and not (path.parent == self._state and _MEDOIDS_FILE.fullmatch(path.name)):
                        versions[path] = _version_of(path)
        return versions


def checkpoint_watch(model: Model, parameters: Collection[str]) -> CheckpointWatch | None:
    """None outside a rehearsal's swarm, for a single member, and for a model that one rank cannot read."""
    is_rehearsed = os.environ.get("MEDOID_REHEARSAL") == "1" and _environment.phase == "swarm"
    if not is_rehearsed or os.environ.get("MEDOID_MEMBERS") == "1" or model.is_sharded or not parameters:
        return None
    return CheckpointWatch(model, parameters)


def _is_named_as_model(name: str) -> bool:
    return bool(_MODEL_FORMAT.search(name) and _MODEL_NAME.search(name) and not _TRAINING_STATE_NAME.search(name))


def _contains_any(path: Path, samples: Collection[bytes]) -> bool:
    overlap, window = max(map(len, samples), default=1), b""
    with open(path, "rb") as file:
        while chunk := file.read(_READ_BYTES):
            window = window[-overlap:] + chunk
            if any(sample in window for sample in samples):
                return True
    return False


def _version_of(path: Path) -> _Version:
    status = path.stat()
    return _Version(status.st_mtime_ns, status.st_size)


def _encodings_of(tensor: Tensor) -> set[bytes]:
    """The first weights of the tensor, in each form in which a file may have them."""
    values = list(tensor.exact().cast("d" if tensor.is_wide else "f")[:_SAMPLE_LENGTH])
    # pickle writes each float of a list big-endian, after the letter G.
    forms = {b"".join(b"G" + struct.pack(">d", value) for value in values)}
    for code in "dfe":
        with contextlib.suppress(OverflowError):
            forms.add(struct.pack(f"<{len(values)}{code}", *values))
    with contextlib.suppress(OverflowError):
        # bfloat16 is the upper half of float32.
        forms.add(b"".join(struct.pack("<f", value)[2:] for value in values))
    return {form for form in forms if len(form) >= _SAMPLE_LENGTH}


def _entries_below(root: Path) -> Iterator[os.DirEntry[str]]:
    """Breadth first, without hidden entries, installed packages and the state directories of other members."""
    folders = [str(root)]
    for folder in folders:
        with contextlib.suppress(OSError), os.scandir(folder) as entries:
            for entry in entries:
                if entry.name.startswith(".") or entry.name in ("__pycache__", "site-packages", "node_modules"):
                    continue
                yield entry
                if entry.is_dir(follow_symlinks=False) and not any(
                    os.path.exists(Path(entry, mark)) for mark in ("identity.key", "medoid-key.txt")
                ):
                    folders.append(entry.path)
