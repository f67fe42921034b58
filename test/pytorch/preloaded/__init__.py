"""Replacements for `sys.executable` that have imported a framework already. That import costs more than most scripts.

Preload only what the script would import, and never medoid, which reads its member's environment. Use `sys.executable`
to test imports, signals or process groups. Scripts with the same preloaded modules also share the seed of `hash`.
"""

from __future__ import annotations

import contextlib
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

SERVER = Path(__file__).with_name("server.py")
CLIENT = Path(__file__).resolve().parents[3] / "bench/robustness/scripts/fork_client.py"


class Preloaded:
    """Each method returns the path of a program. Its server starts at the first call, and ends with `stack`."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self._stack = stack
        # A server outlives the test that starts it, and must not see that test's variables.
        self._environment = dict(os.environ)
        self._programs: dict[tuple[object, ...], str] = {}

    def torch(self) -> str:
        """For scripts with an optimiser or DDP, both of which import PyTorch's compiler."""
        return self.python("torch._dynamo")

    def keras(self, backend: str) -> str:
        return self.python("keras", KERAS_BACKEND=backend)

    def python(self, *modules: str, **variables: str) -> str:
        """The `variables` are set during the import."""
        # On macOS, system libraries may crash after a fork.
        if sys.platform != "linux":
            return sys.executable

        key = (*modules, *variables.items())
        if key not in self._programs:
            self._programs[key] = self._start(modules, variables)
        return self._programs[key]

    def _start(self, modules: tuple[str, ...], variables: dict[str, str]) -> str:
        folder = self._stack.enter_context(tempfile.TemporaryDirectory())
        socket = os.path.join(folder, "socket")

        server = subprocess.Popen(
            [sys.executable, "-u", SERVER, socket, *modules],
            cwd=folder,
            env={**self._environment, "KERAS_HOME": folder, **variables},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self._stack.enter_context(server)
        assert server.stdout and b"ready\n" in server.stdout, f"Python could not import {modules}."

        client = shlex.join([sys.executable, "-I", "-S", str(CLIENT), socket])
        program = Path(folder, "python")
        program.write_text(f'#!/bin/sh\nexec {client} "$@"\n')
        program.chmod(0o700)
        return str(program)
