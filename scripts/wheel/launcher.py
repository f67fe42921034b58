"""The command `medoid`. This folder has the daemon, and the Node.js that runs it."""

import os
import shutil
import sys


def main() -> None:
    """Replaces this process by the daemon, so that signals and the exit code need no forwarding."""
    folder = os.path.dirname(os.path.abspath(__file__))
    node = os.path.join(folder, "node")
    os.environ["MEDOID_COMMAND"] = _command()
    # `medoid track` needs the packages of this environment, which may not be the active one.
    os.environ.setdefault("MEDOID_PYTHON", sys.executable)
    try:
        os.execv(node, [node, "--disable-sigusr1", os.path.join(folder, "bin", "medoid.js"), *sys.argv[1:]])
    except OSError as error:
        sys.exit(
            f"medoid cannot start {node}: {error.strerror}. "
            "Install the wheel for this system again, on a disk that is not mounted with noexec."
        )


def _command() -> str:
    """The word by which the user's shell finds this installation."""
    found = shutil.which("medoid")
    return "medoid" if found and os.path.realpath(found) == os.path.realpath(sys.argv[0]) else sys.argv[0]
