"""Imports modules once, and forks a Python for each client: `python server.py SOCKET MODULE...`. Ends with its input.

Unlike in the benchmark's fork_server.py, a script gets new seeds, and ends with Python's own shutdown and exit code.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import json
import os
import runpy
import select
import signal
import socket
import sys
import tempfile
import threading
from pathlib import Path
from types import ModuleType
from typing import NoReturn


def preload(modules: list[str]) -> None:
    # The garbage collector would make each script copy the pages of these modules.
    gc.disable()
    for module in modules:
        importlib.import_module(module)
    gc.freeze()
    gc.enable()


def fork_for_each_client(path: str) -> socket.socket:
    """Returns only in a new process, with the connection to its client."""
    children = []
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        print("ready")

        while sys.stdin not in select.select([listener, sys.stdin], [], [])[0]:
            client, _ = listener.accept()
            child = os.fork()
            if child == 0:
                return client
            children.append(child)
            client.close()

    # This adds their CPU time to that of the job.
    for child in children:
        os.waitpid(child, 0)
    os._exit(0)


def supervise(script: int, client: socket.socket) -> NoReturn:
    """Sends the script's exit code to the client. Kills the script if the client or the server's input ends first."""

    def kill_when_abandoned() -> None:
        select.select([client, sys.stdin], [], [])
        if not has_ended.is_set():
            os.kill(script, signal.SIGKILL)

    has_ended = threading.Event()
    threading.Thread(target=kill_when_abandoned).start()
    code = os.waitstatus_to_exitcode(os.waitpid(script, 0)[1])
    has_ended.set()

    # Like a shell, this reports a signal as 128 plus its number.
    with contextlib.suppress(ConnectionError):
        client.sendall(bytes([code if code >= 0 else 128 - code]))
    os._exit(0)


def fork_script(client: socket.socket) -> list[str]:
    """Returns the client's arguments, in a new process that has its streams, directory and environment."""
    streams = socket.recv_fds(client, 1, 3)[1]
    with client.makefile() as lines:
        request = json.loads(lines.readline())

    if script := os.fork():
        supervise(script, client)
    client.close()

    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)

    os.chdir(request["directory"])
    os.environ.clear()
    os.environ.update(request["environment"])
    sys.path[1:1] = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    tempfile.tempdir = None
    return request["arguments"]


def reseed() -> None:
    """Scripts without a seed must build different models. Python reseeds `random` by itself."""
    for name in ("torch", "numpy.random"):
        if name in sys.modules:
            sys.modules[name].seed()


def run(arguments: list[str]) -> None:
    """Understands `-m MODULE`, `-c CODE` and `FILE`, each with further arguments."""
    sys.orig_argv = [sys.executable, *arguments]
    main = sys.modules["__main__"] = ModuleType("__main__")

    if arguments[0] == "-m":
        sys.path[0], sys.argv = os.getcwd(), arguments[1:]
        runpy.run_module(arguments[1], run_name="__main__", alter_sys=True)
    elif arguments[0] == "-c":
        sys.path[0], sys.argv = "", ["-c", *arguments[2:]]
        exec(compile(arguments[1], "<string>", "exec", dont_inherit=True), vars(main))
    else:
        file = Path(arguments[0]).absolute()
        sys.path[0], sys.argv = str(file.resolve().parent), arguments
        main.__file__ = str(file)
        exec(compile(file.read_bytes(), file, "exec", dont_inherit=True), vars(main))


if __name__ == "__main__":
    preload(sys.argv[2:])
    arguments = fork_script(fork_for_each_client(sys.argv[1]))
    reseed()
    run(arguments)
