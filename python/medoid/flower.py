"""Runs code that was written for Flower in a swarm, without a change. docs/guides/frameworks.md is the manual.

An app with a `pyproject.toml`:

    medoid up --swarm swarm.yaml --trainer 'python -m medoid.flower path/to/app'

A script that calls Flower's `start_client` or `start_numpy_client`:

    medoid up --swarm swarm.yaml --trainer 'python -m medoid.flower client.py'

A `NumPyClient` in a script of your own:

    medoid.flower.run(MyClient())
"""

from __future__ import annotations

import importlib
import os
import runpy
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Callable, Mapping, Protocol, Sequence, SupportsFloat

from . import _config, _environment
from ._flower_arrays import ClientArrays, copies, guess_roles, numbers_in
from ._model import Model, is_instance
from ._swarm import Swarm

if TYPE_CHECKING:
    from ._flower_arrays import Array

    Config = dict[str, bool | bytes | float | int | str]

_FOR_AN_APP = "For a ClientApp, name the folder of its pyproject.toml: python -m medoid.flower FOLDER"


class NumPyClient(Protocol):
    def get_parameters(self, config: Config) -> list[Array]: ...

    def fit(self, parameters: list[Array], config: Config) -> tuple[list[Array], int, Config]: ...

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Config]: ...


def run(
    client: NumPyClient,
    config: Config | Callable[[int], Config] | None = None,
    *,
    parameters: Sequence[Array] | None = None,
    validate: Callable[[list[Array]], Mapping[str, SupportsFloat]] | None = None,
    exchange: Sequence[str] = (),
    local: Sequence[str] = (),
    exact: Sequence[str] = (),
    facts: Mapping[str, object] | None = None,
) -> list[Array]:
    """Calls the client's `fit` in each round, and its `evaluate` when medoid asks. Returns the final arrays.

    client: a `NumPyClient`, or the result of its `to_client()`.
    config: the configuration that Flower's strategy would send, or a function from the round to it.
        `server_round` and `current_round` are always set.
    parameters: the initial model, for a client without `get_parameters`.
    validate: as in `medoid.join`, but it gets the arrays to measure.
    exchange, local, exact, facts: as in `medoid.join`.
    """
    if is_instance(client, "flwr.clientapp", "ClientApp"):
        raise TypeError(f"flower.run takes a NumPyClient. {_FOR_AN_APP}")
    client = getattr(client, "numpy_client", client)
    if parameters is None and hasattr(client, "get_parameters"):
        parameters = client.get_parameters(config={})
    if parameters is None or len(parameters) == 0:
        raise ValueError("The client's get_parameters returns no arrays. Pass the initial model as parameters=[...].")
    model = _model_of(parameters)

    def configuration() -> Config:
        given = config(swarm.round) if callable(config) else config
        return {"server_round": swarm.round, "current_round": swarm.round, **(given or {})}

    def evaluate() -> dict[str, SupportsFloat]:
        loss, samples, metrics = client.evaluate(copies(model.arrays), configuration())
        return {**numbers_in(metrics), "loss": loss, "samples": samples}

    # Flower's base class has an `evaluate` that returns a loss of 0.
    evaluates = hasattr(client, "evaluate") and not client.evaluate.__module__.endswith(".numpy_client")
    held_out = None if validate is None else lambda: validate(copies(model.arrays))
    swarm = Swarm(
        model,
        evaluate if evaluates else None,
        validate=held_out,
        exchange=exchange,
        local=local,
        exact=exact,
        facts=facts,
    )
    while swarm.receive():
        arrays, samples, metrics = client.fit(copies(model.arrays), configuration())
        if len(arrays) != len(model.arrays):
            raise ValueError(f"The client's fit returned {len(arrays)} arrays. It must return {len(model.arrays)}.")
        model.arrays = copies(arrays)
        swarm.send(samples, **numbers_in(metrics))
    return model.arrays


def _model_of(arrays: Sequence[Array]) -> ClientArrays:
    """The arrays get their names and roles from a PyTorch module with these tensors. Else they are numbered."""
    arrays = copies(arrays)
    module = _module_with([list(array.shape) for array in arrays]) if "torch" in sys.modules else None
    if module is None:
        return ClientArrays(arrays, guess_roles({str(i): array for i, array in enumerate(arrays)}))
    return ClientArrays(arrays, module.roles(), module.identities())


def _module_with(shapes: list[list[int]]) -> Model | None:
    from ._modules import Module, entries_of, live_models

    found = [one for one in live_models() if [list(entry.value.shape) for _, entry in entries_of(one)] == shapes]
    if not found:
        return None
    # The choice must be the same for all members: the module that trains most, then the outermost one.
    best = max(found, key=lambda one: [(e.value.requires_grad, len(name), name) for name, e in entries_of(one)])
    return Module(best, check_output=False)


def _run_script(arguments: list[str]) -> None:
    clients = []

    def start(*_: object, client: NumPyClient | None = None, **named: Any) -> None:
        if client is None:
            from flwr.common import Context, RecordDict

            client = named["client_fn"](Context(0, _environment.member, {}, RecordDict(), _config.config or {}))
        clients.append(client)
        run(client)

    vars(importlib.import_module("flwr.client")).update(start_client=start, start_numpy_client=start)
    sys.argv = arguments
    sys.path.insert(0, str(Path(arguments[0]).resolve().parent))
    runpy.run_path(arguments[0], run_name="__main__")
    if not clients:
        sys.exit(f"{arguments[0]} does not call start_client. {_FOR_AN_APP}")


def _main(arguments: list[str]) -> None:
    # Flower reads this when it is imported. medoid sets it too, but a script may run alone.
    os.environ.setdefault("FLWR_TELEMETRY_ENABLED", "0")
    path = Path(arguments[0] if arguments else "")
    # Python also runs a folder that has a `__main__.py`.
    if (path.is_file() and path.name != "pyproject.toml") or (arguments and (path / "__main__.py").exists()):
        return _run_script(arguments)
    if not path.exists() and not str(path).startswith("-"):
        sys.exit(f"{path} does not exist. Name a script, or the folder of an app's pyproject.toml.")
    try:
        from ._flower_app import run_app
    except ImportError as error:
        sys.exit(f"An app needs Flower 1.28 or later ({error}). Install it: pip install --upgrade flwr")
    run_app(arguments)


if __name__ == "__main__":
    _main(sys.argv[1:])
