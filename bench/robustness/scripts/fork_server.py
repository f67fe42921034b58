"""Imports modules once, and forks a process for each fork_client.py: `python fork_server.py SOCKET MODULE...`.

For each line of input, it waits for its scripts to end, and prints their CPU seconds so far. It ends with its input.
"""

from __future__ import annotations

import atexit
import gc
import importlib
import json
import os
import runpy
import select
import socket
import sys
import threading
import traceback


def take_over(client: socket.socket) -> None:
    """Gives this process the streams, arguments, directory and environment of the client."""
    for number, descriptor in enumerate(socket.recv_fds(client, 1, 3)[1]):
        os.dup2(descriptor, number)

    request = json.loads(client.makefile().readline())
    sys.argv = request["arguments"]
    os.chdir(request["directory"])
    os.environ.update(request["environment"])
    sys.path[1:1] = os.environ.get("PYTHONPATH", "").split(os.pathsep)


def exit_with(client: socket.socket) -> None:
    """medoid kills the client's process group, to which this process does not belong."""
    select.select([client], [], [])
    os._exit(1)


def run_script() -> int:
    """Returns 0 if the script succeeds, and otherwise 1."""
    try:
        runpy.run_path(sys.argv[0], run_name="__main__")
    except BaseException as error:
        if not isinstance(error, SystemExit) or error.code:
            traceback.print_exc()
            return 1
    finally:
        atexit._run_exitfuncs()
    return 0


def fork_for(client: socket.socket) -> int:
    """Returns the id of the script's process."""
    if child := os.fork():
        return child

    try:
        take_over(client)
        threading.Thread(target=exit_with, args=[client], daemon=True).start()
        client.sendall(bytes([run_script()]))
    finally:
        os._exit(0)


def serve(listener: socket.socket) -> None:
    children: list[int] = []
    while True:
        if listener in select.select([listener, sys.stdin], [], [])[0]:
            with listener.accept()[0] as client:
                children.append(fork_for(client))
        elif sys.stdin.readline():
            while children:
                os.waitpid(children.pop(), 0)
            print(os.times().children_user + os.times().children_system)
        else:
            return


if __name__ == "__main__":
    # The garbage collector would make each child copy the pages of these modules.
    gc.disable()
    for module in sys.argv[2:]:
        importlib.import_module(module)
    gc.freeze()
    gc.enable()

    # Each script imports medoid itself. The compiled modules are kept beside the socket.
    sys.dont_write_bytecode, sys.pycache_prefix = False, os.path.join(os.path.dirname(sys.argv[1]), "__pycache__")

    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(sys.argv[1])
        listener.listen()
        serve(listener)
