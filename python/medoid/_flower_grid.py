"""What a Flower app sees in place of its server's connection to the nodes."""

from __future__ import annotations

import contextlib
import copy
import os
import sys
from types import SimpleNamespace
from typing import Callable, Iterable, Iterator, NoReturn

from flwr.app import Context, Message
from flwr.common import serde
from flwr.proto.recorddict_pb2 import RecordDict as StoredState
from flwr.serverapp import Grid

from . import _checksum, _environment

RUN_ID = 1
#: Flower's `SUPERLINK_NODE_ID`. Nodes have higher ids.
SERVER_ID = 1
_OWN_MESSAGES = (
    "The ServerApp sends messages itself, as for a query, trees or secure aggregation. medoid has no server that "
    "could combine the replies. Let the ServerApp call FedAvg().start(grid, initial_arrays, train_config=...)."
)


class LocalGrid(Grid):
    """Flower's view of the nodes. Only the `ClientApp` of this member answers."""

    def __init__(self, client: Callable[..., Message], context: Context, members: int) -> None:
        self.client = client
        self.context = context
        self.has_run = False
        # Many ServerApps wait for two nodes, which would never end for a script that runs alone.
        self._nodes = max(2, members)
        self._is_open = False
        self._state = _environment.state_directory / "flower-state.pb" if os.environ.get("MEDOID_STATE") else None
        if self._state is not None and self._state.exists():
            try:
                stored = StoredState.FromString(_checksum.checked_protobuf(self._state.read_bytes()))
            except Exception as error:
                sys.exit(f"Cannot read {self._state}: {error}. Restore it, or move it away to start without a state.")
            context.state = serde.recorddict_from_proto(stored)

    @contextlib.contextmanager
    def opened_for(self, strategy: object) -> Iterator[None]:
        if self.has_run:
            raise RuntimeError("The ServerApp starts a second strategy. A swarm runs one: start a swarm for each.")
        self.has_run = self._is_open = True
        # A strategy waits until it sees as many nodes as its `min_...` attributes ask for.
        least = [value for name, value in vars(strategy).items() if name.startswith("min_") and type(value) is int]
        self._nodes = max([self._nodes, *least])
        try:
            yield
        finally:
            self._is_open = False

    def save_state(self) -> None:
        """Keeps `context.state` for a script that starts again."""
        if self._state is not None:
            new = self._state.with_name("medoid-flower-state.tmp")
            with new.open("wb") as file:
                message = serde.recorddict_to_proto(self.context.state).SerializeToString()
                file.write(_checksum.protobuf_with_checksum(message))
                file.flush()
                os.fsync(file.fileno())
            new.replace(self._state)

    def get_node_ids(self) -> list[int]:
        return [SERVER_ID + member for member in range(1, self._nodes + 1)]

    def send_and_receive(self, messages: Iterable[Message], *, timeout: float | None = None) -> list[Message]:
        """Delivers the message for this member, or else the first one: every member takes part in every round."""
        if not self._is_open:
            raise RuntimeError(_OWN_MESSAGES)
        node = self.context.node_id
        chosen = min(messages, key=lambda one: one.metadata.dst_node_id != node, default=None)
        if chosen is None:
            return []
        # The client may change its message, which shares its records with the strategy.
        message = copy.deepcopy(chosen)
        message.metadata.dst_node_id = node
        reply = self.client(message, self.context)
        if reply.has_error():
            raise RuntimeError(f"The ClientApp has replied with an error: {reply.error.reason}")
        return [reply]

    def push_messages(self, *_: object, **__: object) -> NoReturn:
        raise RuntimeError(_OWN_MESSAGES)

    pull_messages = create_message = set_run = push_messages

    @property
    def run(self) -> SimpleNamespace:
        return SimpleNamespace(run_id=RUN_ID)
