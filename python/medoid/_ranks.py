"""Several processes of one script on one machine, as torchrun starts them.

Rank 0 talks to medoid. It passes the shared memory and each request on to the other ranks, over a Unix socket.
The script's process group is not used: it may not exist yet, and its timeout is shorter than the wait for a round.
"""

from __future__ import annotations

import array
import contextlib
import hashlib
import itertools
import json
import os
import signal
import socket
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Mapping

from ._connection import AbortedError, Alone, Connection, Daemon, Lines, Report, Request
from ._environment import say

#: How long rank 0 holds back the first request for ranks that have not joined. They may still join later.
_GATHER_SECONDS = 20
_POLL_SECONDS = 0.1


def connect() -> Connection:
    rank, ranks = rank_and_count()
    if rank > 0:
        return Follower()
    path = os.environ.get("MEDOID_SOCKET")
    connection = Alone() if path is None else Daemon(path)
    return connection if ranks == 1 else Leader(connection, ranks - 1)


def rank_and_count() -> tuple[int, int]:
    distributed = sys.modules.get("torch.distributed")
    if distributed is not None and distributed.is_available() and distributed.is_initialized():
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
    folder = Path(tempfile.gettempdir(), f"medoid-ranks-{os.getuid()}")
    folder.mkdir(0o700, exist_ok=True)
    status = folder.lstat()
    if status.st_uid != os.getuid() or status.st_mode & 0o077:
        raise PermissionError(f"Other users have access to {folder}. Remove it, or set TMPDIR to another folder.")
    run = os.environ.get("MEDOID_SOCKET") or os.environ.get("MASTER_PORT") or str(os.getppid())
    return folder / hashlib.sha256(run.encode()).hexdigest()[:16]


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
        memory = self._connection.greet(hello, size)
        self._path.unlink(missing_ok=True)
        server = socket.socket(socket.AF_UNIX)
        server.bind(str(self._path))
        server.listen(self._expected)
        threading.Thread(target=self._accept, args=(server, os.dup(memory), hello), daemon=True).start()
        return memory

    def _accept(self, server: socket.socket, memory: int, hello: Mapping[str, object]) -> None:
        rights = [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [memory]))]
        for _ in range(self._expected):
            connected = server.accept()[0]
            connected.sendmsg([_digest_of(hello)], rights)
            follower = Lines(connected, "Another rank of the script has ended. Its output says why.")
            with self._changed:
                self._followers.append(follower)
                if self._request is not None:
                    follower.write(self._request)
                self._changed.notify()
        self._path.unlink(missing_ok=True)
        server.close()
        os.close(memory)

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


class Follower:
    """A rank above 0. It only reads the memory: DistributedDataParallel keeps the ranks' models equal."""

    def __init__(self) -> None:
        if int(os.environ.get("GROUP_RANK") or os.environ.get("NODE_RANK") or 0) > 0:
            raise RuntimeError(
                "This rank runs on another machine than rank 0. Make each machine a member of the swarm, "
                "or call medoid.join on rank 0 only and broadcast the model in the script."
            )
        path = str(_meeting_point())
        for attempt in itertools.count():
            if attempt == round(_GATHER_SECONDS / _POLL_SECONDS):
                say("This rank waits for rank 0 to call medoid.join. If the script has one process, unset WORLD_SIZE.")
            self._socket = socket.socket(socket.AF_UNIX)
            try:
                self._socket.connect(path)
                break
            except (FileNotFoundError, ConnectionRefusedError):
                self._socket.close()
                time.sleep(_POLL_SECONDS)
        self._lines = Lines(self._socket, "Rank 0 of the script has ended. Its output says why.")

    def greet(self, hello: Mapping[str, object], size: int) -> int:
        own = _digest_of(hello)
        descriptors = array.array("i")
        digest, rights, _, _ = self._socket.recvmsg(len(own), socket.CMSG_LEN(descriptors.itemsize))
        if not rights:
            raise ConnectionError("Rank 0 of the script has ended. Its output says why.")
        if digest != own:
            raise ValueError("This rank has other tensors than rank 0. All ranks must join with the same model.")
        descriptors.frombytes(rights[0][2])
        return descriptors[0]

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


def _digest_of(hello: Mapping[str, object]) -> bytes:
    return hashlib.sha256(json.dumps(hello["tensors"]).encode()).digest()
