"""Several processes of one script, as torchrun starts them.

Rank 0 talks to medoid, and passes each request on. The ranks of its machine share its memory, and others get a copy.
The script's process group carries no model: it may not exist yet, and its timeout is shorter than a round's wait.
"""

from __future__ import annotations

import array
import contextlib
import hashlib
import json
import mmap
import os
import signal
import socket
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Mapping

from . import _machines
from ._connection import AbortedError, Alone, Connection, Daemon, Lines, Report, Request
from ._environment import say

#: How long rank 0 holds back the first request for ranks that have not joined. They may still join later.
_GATHER_SECONDS = 20
_POLL_SECONDS = 0.1
#: The longest path of a socket on macOS. Linux allows 107 bytes.
_MAX_SOCKET_BYTES = 103
#: The key under which rank 0 tells the script's process group where it listens.
_PLACE = "medoid/place"
_LOST_RANK = "Another rank of the script has ended. Its output says why."
_LOST_LEADER = "Rank 0 of the script has ended. Its output says why."


def connect() -> Connection:
    rank, ranks = rank_and_count()
    if rank > 0:
        return RemoteFollower() if _machines.is_remote() else Follower()
    path = os.environ.get("MEDOID_SOCKET")
    connection = Alone() if path is None else Daemon(path)
    return connection if ranks == 1 else Leader(connection, ranks - 1)


def _distributed() -> Any:
    """`torch.distributed`, or None if the script has no process group."""
    found = sys.modules.get("torch.distributed")
    return found if found is not None and found.is_available() and found.is_initialized() else None


def _group_store() -> Any:
    return _distributed() and _distributed().distributed_c10d._get_default_store()


def rank_and_count() -> tuple[int, int]:
    distributed = _distributed()
    if distributed is not None:
        return distributed.get_rank(), distributed.get_world_size()
    # Launchers set LOCAL_RANK. A site may use RANK and WORLD_SIZE alone to choose its share of the data.
    ranks = int(os.environ.get("WORLD_SIZE") or 1) if "LOCAL_RANK" in os.environ else 1
    return (int(os.environ.get("RANK") or os.environ.get("LOCAL_RANK") or 0), ranks) if ranks > 1 else (0, 1)


def end_with_torchrun() -> None:
    """Kills this worker and its children when torchrun dies.

    medoid kills the process group of its command. That misses torchrun's workers, which have sessions of their own.
    """
    if not ("MEDOID_SOCKET" in os.environ and "TORCHELASTIC_RUN_ID" in os.environ and os.getsid(0) == os.getpid()):
        return
    parent = os.getppid()

    def watch() -> None:
        while parent != 1 and os.getppid() == parent:
            time.sleep(_POLL_SECONDS)
        os.killpg(0, signal.SIGKILL)

    threading.Thread(target=watch, daemon=True).start()


def _meeting_point() -> Path:
    """The path of rank 0's socket, in a folder that only this user can open."""
    run = os.environ.get("MEDOID_SOCKET") or os.environ.get("MASTER_PORT") or str(os.getppid())
    name = hashlib.sha256(run.encode()).hexdigest()[:16]
    folder = Path(tempfile.gettempdir(), f"medoid-ranks-{os.getuid()}")
    if len(os.fsencode(folder / name)) > _MAX_SOCKET_BYTES:
        folder = Path("/tmp", folder.name)
    folder.mkdir(0o700, exist_ok=True)
    status = folder.lstat()
    if status.st_uid != os.getuid() or status.st_mode & 0o077:
        raise PermissionError(f"Other users have access to {folder}. Remove it, or set TMPDIR to another folder.")
    return folder / name


def _place() -> bytes:
    """Ranks with the same place can meet at a local socket."""
    return os.fsencode(f"{socket.gethostname()} {_meeting_point().parent}")


class Leader:
    """Rank 0. It needs no other rank, because a script may join on rank 0 only and broadcast the model itself."""

    def __init__(self, connection: Connection, expected: int) -> None:
        self._connection = connection
        self._expected = expected
        self._path = _meeting_point()
        self._changed = threading.Condition()
        self._followers: list[Lines] = []
        #: The request whose model is in the memory. A rank that joins late starts with it.
        self._request: Request | None = None
        self._has_waited = False

    def greet(self, hello: Mapping[str, object], size: int) -> int:
        memory, digest = self._connection.greet(hello, size), _digest_of(hello)
        remote = self._expected + 1 - int(os.environ["LOCAL_WORLD_SIZE"]) if _machines.has_several() else 0
        local = self._expected - remote
        self._path.unlink(missing_ok=True)
        server = socket.socket(socket.AF_UNIX)
        server.bind(str(self._path))
        server.listen(local)
        if _group_store() is not None:
            _group_store().set(_PLACE, _place())
        threading.Thread(target=self._accept_local, args=(server, local, os.dup(memory), digest), daemon=True).start()
        if remote > 0:
            facts = (_machines.Gate(), remote, mmap.mmap(memory, size), digest)
            threading.Thread(target=self._accept_remote, args=facts, daemon=True).start()
        return memory

    def _accept_local(self, server: socket.socket, count: int, memory: int, digest: bytes) -> None:
        rights = [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [memory]))]
        for _ in range(count):
            connected = server.accept()[0]
            connected.sendmsg([digest], rights)
            self._add(Lines(connected, _LOST_RANK))
        self._path.unlink(missing_ok=True)
        server.close()
        os.close(memory)

    def _accept_remote(self, gate: _machines.Gate, count: int, memory: mmap.mmap, digest: bytes) -> None:
        for _ in range(count):
            connected = gate.accept()
            connected.sendall(digest)
            self._add(_ToRemote(connected, memory))
        gate.close()

    def _add(self, follower: Lines) -> None:
        with self._changed:
            self._followers.append(follower)
            if self._request is not None:
                follower.write(self._request)
            self._changed.notify()

    def ready(self) -> None:
        self._connection.ready()

    def read(self) -> Request:
        try:
            request = self._connection.read()
        except AbortedError as error:
            with contextlib.suppress(ConnectionError):
                self._pass_on({"kind": "abort", "reason": str(error)})
            raise
        self._pass_on(request)
        return request

    def _pass_on(self, request: Request) -> None:
        with self._changed:
            if not self._has_waited and not self._changed.wait_for(self._is_complete, _GATHER_SECONDS):
                say("Not all ranks have called medoid.join yet. Only those that call it get the swarm's model.")
            self._has_waited = True
            self._request = request
            for follower in self._followers:
                follower.write(request)

    def _is_complete(self) -> bool:
        return len(self._followers) == self._expected

    def loaded(self) -> None:
        with self._changed:
            self._request = None
            for follower in self._followers:
                follower.read()

    def answer(self, report: Report) -> None:
        self._connection.answer(report)

    def close(self) -> None:
        self._connection.close()
        self._path.unlink(missing_ok=True)
        for follower in self._followers:
            follower.close()


class _ToRemote(Lines):
    """Rank 0's connection to a rank on another machine. The model precedes each request."""

    def __init__(self, connected: socket.socket, memory: mmap.mmap) -> None:
        super().__init__(connected, _LOST_RANK)
        self._memory = memory

    def write(self, message: Mapping[str, object]) -> None:
        # The next write reports a lost connection in words.
        with contextlib.suppress(ConnectionError):
            self._socket.sendall(self._memory)
        super().write(message)


class Follower:
    """A rank above 0. It only reads the memory."""

    def __init__(self) -> None:
        self._socket = self._connect()
        self._lines = Lines(self._socket, _LOST_LEADER)

    def _connect(self) -> socket.socket:
        path, store = str(_meeting_point()), _group_store()
        attempt = 0
        while True:
            attempt += 1
            if attempt == round(_GATHER_SECONDS / _POLL_SECONDS):
                say("This rank waits for rank 0 to call medoid.join. If the script has one process, unset WORLD_SIZE.")
            # srun and mpirun do not say which ranks share the machine of rank 0. Older stores have no `check`.
            is_elsewhere = hasattr(store, "check") and store.check([_PLACE]) and store.get(_PLACE) != _place()
            connected = socket.socket(socket.AF_UNIX)
            try:
                connected.connect(path)
                return connected
            except (FileNotFoundError, ConnectionRefusedError):
                connected.close()
            if is_elsewhere:
                raise RuntimeError(_machines.NEEDS_TORCHRUN)
            time.sleep(_POLL_SECONDS)

    def greet(self, hello: Mapping[str, object], size: int) -> int:
        own = _digest_of(hello)
        digest, memory = self._welcome(len(own), size)
        if digest != own:
            os.close(memory)
            raise ValueError("This rank has other tensors than rank 0. All ranks must join with the same model.")
        return memory

    def _welcome(self, digest_size: int, size: int) -> tuple[bytes, int]:
        """Returns the digest of rank 0's tensors, and a descriptor of the memory."""
        descriptors = array.array("i")
        digest, rights, _, _ = self._socket.recvmsg(digest_size, socket.CMSG_LEN(descriptors.itemsize))
        if not rights:
            raise ConnectionError(_LOST_LEADER)
        descriptors.frombytes(rights[0][2])
        return digest, descriptors[0]

    def ready(self) -> None:
        pass

    def read(self) -> Request:
        return self._lines.read()

    def loaded(self) -> None:
        self._lines.write({"kind": "loaded"})

    def answer(self, report: Report) -> None:
        pass

    def close(self) -> None:
        self._lines.close()


class RemoteFollower(Follower):
    """A rank on another machine. It has its own copy of the memory."""

    def _connect(self) -> socket.socket:
        return _machines.enter_gate()

    def _welcome(self, digest_size: int, size: int) -> tuple[bytes, int]:
        digest = bytearray(digest_size)
        self._fill(memoryview(digest))
        with tempfile.TemporaryFile() as file:
            file.truncate(size)
            self._memory = memoryview(mmap.mmap(file.fileno(), size))
            return bytes(digest), os.dup(file.fileno())

    def read(self) -> Request:
        # Rank 0 sends nothing more until `loaded`, so reading a line takes no bytes of the next model.
        self._fill(self._memory)
        return super().read()

    def _fill(self, rest: memoryview) -> None:
        while rest:
            count = self._socket.recv_into(rest)
            if count == 0:
                raise ConnectionError(_LOST_LEADER)
            rest = rest[count:]


def _digest_of(hello: Mapping[str, object]) -> bytes:
    return hashlib.sha256(json.dumps(hello["tensors"]).encode()).digest()
