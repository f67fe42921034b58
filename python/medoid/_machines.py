"""One script on several machines, as `torchrun --nnodes` starts it. medoid runs on the machine of rank 0.

The ranks meet in torchrun's store, which exists before the script's process group does. The model goes over TCP.
"""

from __future__ import annotations

import atexit
import hmac
import ipaddress
import json
import os
import secrets
import socket
import tempfile
from datetime import timedelta
from functools import lru_cache
from typing import TYPE_CHECKING, Callable

from ._phase import is_outside_swarm

if TYPE_CHECKING:
    from torch.distributed import Store

#: These count only on a file system that the machines share. All other variables of medoid are equal at all ranks.
_PATHS = ("MEDOID_STATE", "MEDOID_DATASET")
#: The ranks may reach `import medoid` and `medoid.join` at very different times.
_WAIT = timedelta(days=1)
_TOKEN_SECONDS = 10
#: The store refuses values over 8 MiB.
_PIECE_BYTES = 1 << 22
#: Seconds of silence, seconds between probes, and lost probes, after which the other machine counts as dead.
#: macOS has another name for the first.
_KEEPALIVE = {"TCP_KEEPIDLE": 60, "TCP_KEEPALIVE": 60, "TCP_KEEPINTVL": 20, "TCP_KEEPCNT": 6}
_WRONG_MACHINE = (
    "medoid must run on the machine of rank 0, and on no other machine of this torchrun. "
    "Give torchrun --node-rank 0 there, and no --rdzv-backend."
)
NEEDS_TORCHRUN = (
    "This rank runs on another machine than rank 0, or has another TMPDIR. Start the script with torchrun --nnodes "
    "and --node-rank, also under srun. docs/guides/frameworks.md has the commands."
)


def has_several() -> bool:
    get = os.environ.get
    return get("TORCHELASTIC_USE_AGENT_STORE") == "True" and get("LOCAL_WORLD_SIZE") != get("WORLD_SIZE")


def is_remote() -> bool:
    """Whether this rank runs on another machine than rank 0."""
    get = os.environ.get
    # Slurm may also run one member on each machine. The ranks of each are then its local ranks.
    slurm = get("SLURM_NODEID") if int(get("RANK") or 0) > int(get("LOCAL_RANK") or get("RANK") or 0) else None
    return int(get("GROUP_RANK") or get("NODE_RANK") or slurm or 0) > 0


@lru_cache(maxsize=None)
def _store() -> Store:
    from torch.distributed import PrefixStore, TCPStore

    return PrefixStore("medoid", TCPStore(os.environ["MASTER_ADDR"], int(os.environ["MASTER_PORT"]), timeout=_WAIT))


def share_environment() -> None:
    """Copies medoid's variables from rank 0 to the other machines. Child processes of a rank inherit them."""
    if not has_several() or "MEDOID_SHARED" in os.environ:
        return
    os.environ["MEDOID_SHARED"] = "1"
    own = os.environ.get("MEDOID_SOCKET")
    if os.environ["RANK"] == "0":
        if own is not None and not os.path.exists(own):
            raise RuntimeError(_WRONG_MACHINE)
        _store().set("environment", json.dumps(_variables()))
    elif is_remote():
        shared = json.loads(_store().get("environment"))
        if own is not None and own != shared.get("MEDOID_SOCKET"):
            raise RuntimeError(_WRONG_MACHINE)
        _adopt(shared)


def _variables() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if name.startswith("MEDOID_")}


def _adopt(shared: dict[str, str]) -> None:
    for name in _variables().keys() - _PATHS:
        del os.environ[name]
    for name, value in shared.items():
        if name not in _PATHS or os.path.exists(value):
            os.environ.setdefault(name, value)
    if is_outside_swarm():
        # Any state directory but a temporary one may hold the results of the swarm's run.
        state = shared.get("MEDOID_STATE", "")
        if not os.path.exists(state):
            temporary = tempfile.TemporaryDirectory(prefix="medoid-")
            atexit.register(temporary.cleanup)
            state = temporary.name
        os.environ["MEDOID_STATE"] = state


def from_rank_0(key: str, read: Callable[[], bytes]) -> bytes:
    """The result of `read` on rank 0's machine. Rank 0 must call this too."""
    if has_several() and is_remote():
        return b"".join(_store().get(f"{key}/{start}") for start in json.loads(_store().get(key)))
    data = read()
    if has_several() and os.environ["RANK"] == "0":
        starts = range(0, len(data), _PIECE_BYTES)
        for start in starts:
            _store().set(f"{key}/{start}", data[start : start + _PIECE_BYTES])  # type: ignore[arg-type]
        _store().set(key, json.dumps(list(starts)))
    return data


class Gate:
    """Rank 0's port for the ranks of other machines. They prove with a token that they can read torchrun's store."""

    def __init__(self) -> None:
        host = os.environ["MASTER_ADDR"]
        try:
            family = socket.AF_INET6 if ipaddress.ip_address(host).version == 6 else socket.AF_INET
            self._server = socket.create_server((host, 0), family=family)
        except (ValueError, OSError):
            # A host name may mean another address here than elsewhere. torchrun listens on all addresses too.
            both = socket.has_dualstack_ipv6()
            family = socket.AF_INET6 if both else socket.AF_INET
            self._server = socket.create_server(("", 0), family=family, dualstack_ipv6=both)
        self._token = secrets.token_hex(16)
        _store().set("gate", f"{self._server.getsockname()[1]} {self._token}")

    def accept(self) -> socket.socket:
        while True:
            connected = self._server.accept()[0]
            connected.settimeout(_TOKEN_SECONDS)
            try:
                with connected.makefile("rb") as file:
                    if hmac.compare_digest(file.read(len(self._token)), self._token.encode()):
                        return _lasting(connected)
            except OSError:
                pass
            connected.close()

    def close(self) -> None:
        self._server.close()


def enter_gate() -> socket.socket:
    """Waits until rank 0 has joined, and connects to it."""
    if not has_several():
        raise RuntimeError(NEEDS_TORCHRUN)
    port, token = _store().get("gate").split()
    host = os.environ["MASTER_ADDR"]
    try:
        connected = socket.create_connection((host, int(port)))
    except OSError as error:
        raise ConnectionError(
            f"Rank 0 cannot be reached at port {int(port)} of {host}. It has ended, or a firewall blocks the port. "
            "Open all ports between the member's machines, as PyTorch needs too."
        ) from error
    connected.sendall(token)
    return _lasting(connected)


def _lasting(connected: socket.socket) -> socket.socket:
    """A round has no time limit, so only probes can tell that the other machine has lost power."""
    connected.settimeout(None)
    connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connected.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for name, value in _KEEPALIVE.items():
        if hasattr(socket, name):
            connected.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
    return connected
