"""Runs a Flower app from its folder. Each member runs the `ServerApp` and the `ClientApp` in one process.

The `ServerApp` runs as it is, until it starts its strategy. `_flower_rounds` then runs the swarm's rounds in place of
the strategy's, and returns the final model to the `ServerApp`.
"""

from __future__ import annotations

import argparse
import contextlib
import importlib
import logging
import operator
import os
import sys
from pathlib import Path
from typing import Any, Iterator, Sequence
from unittest.mock import patch

from flwr.app import Context, RecordDict
from flwr.common.config import get_fused_config_from_dir, get_project_config, parse_config_args
from flwr.server import Server
from flwr.serverapp import Grid
from flwr.serverapp.strategy import Strategy

from . import _environment
from ._config import config
from ._connection import planned_steps
from ._flower_grid import RUN_ID, SERVER_ID, LocalGrid
from ._flower_rounds import MessageRounds, Options, ProxyRounds


def run_app(arguments: Sequence[str]) -> None:
    flags = _parse(arguments)
    folder = flags.app.parent if flags.app.name == "pyproject.toml" else flags.app
    if not (folder / "pyproject.toml").is_file():
        sys.exit(f"{flags.app} is neither a script nor a folder with a pyproject.toml. Name one of them.")
    components = get_project_config(folder)["tool"]["flwr"]["app"]["components"]
    run_config = _run_config(folder, parse_config_args(flags.run_config))
    steps = planned_steps(is_private=False)
    if steps > 0 and run_config.get("num-server-rounds", steps) != steps:
        _environment.say(f"num-server-rounds is {steps}, as in the swarm, and not {run_config['num-server-rounds']}.")
        run_config["num-server-rounds"] = steps
    members = int(os.environ.get("MEDOID_MEMBERS") or _environment.member)
    node_config = parse_config_args(flags.node_config) if flags.node_config else _partition(members)

    with contextlib.suppress(ImportError):
        # Recent versions of Flower make no message without it.
        from flwr.supercore.task_identity import TaskIdentity

        TaskIdentity.task_id, TaskIdentity.run_id, TaskIdentity.node_id = 1, RUN_ID, SERVER_ID
    server, client = (_load(components[name], folder) for name in ("serverapp", "clientapp"))
    context = Context(RUN_ID, SERVER_ID + _environment.member, node_config, RecordDict(), dict(run_config))
    grid = LocalGrid(client, context, members)
    # Many apps save their model in `evaluate_fn`. The verdict needs its metrics, but doctor does not.
    calls_evaluate_fn = not flags.no_evaluate_fn and os.environ.get("MEDOID_PHASE") != "doctor"
    facts = _load(flags.facts, folder) if flags.facts else None
    with _rounds_of_the_swarm(grid, Options(flags.exchange, flags.local, flags.exact, calls_evaluate_fn, facts)):
        server(grid, Context(RUN_ID, SERVER_ID, {}, RecordDict(), run_config))
    if not grid.has_run:
        raise RuntimeError("The ServerApp has ended without training. Let it call start of a strategy, such as FedAvg.")


def _run_config(folder: Path, flags: dict[str, Any]) -> dict[str, Any]:
    """Overrides the app's defaults by `--run-config` and `config`. As in Flower, only declared keys count."""
    run_config = dict(get_fused_config_from_dir(folder, flags))
    for key, own in run_config.items():
        # The keys of `config` have no dots.
        name = key.replace(".", "__")
        run_config[key] = signed = config.get(name, own)
        # The record would otherwise state a value with which this member has not trained.
        if key in flags and name in config and signed != own:
            sys.exit(f"The swarm has config.{name} = {signed!r}, not {own!r}. Remove {key} from --run-config.")
    return run_config


def _partition(members: int) -> dict[str, Any]:
    """Returns this member's part of the data. It must be the one with which the member has trained so far."""
    shares = os.environ.get("MEDOID_SHARES", "").split()
    share = shares.index(str(_environment.member)) if str(_environment.member) in shares else _environment.member - 1
    now, file = f"partition-id={share} num-partitions={members}", _environment.state_directory / "flower-partition"
    if os.environ.get("MEDOID_STATE"):
        # `flower-state.pb` shows that the member has trained.
        if not (file.exists() and file.with_name("flower-state.pb").exists()):
            file.write_text(now)
        elif file.read_text() != now:
            sys.exit(
                f"The members have changed, so the app would get {now}. If it splits data by these, earlier training "
                f"samples become test samples. To keep its data, add --node-config '{file.read_text()}'."
            )
    if share >= members:
        _environment.warn(f"The app gets {now}, an invalid partition. If it uses them, pass --node-config.")
    return {"partition-id": share, "num-partitions": members}


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "python -m medoid.flower", description="Runs a Flower app. See docs/guides/frameworks.md."
    )
    parser.add_argument("app", type=Path, help="the folder with the app's pyproject.toml")
    parser.add_argument("--run-config", "-c", action="append", help="as for flwr run")
    parser.add_argument("--node-config", action="append", help="as for flower-supernode")
    parser.add_argument("--no-evaluate-fn", action="store_true", help="leave out the ServerApp's own evaluation")
    parser.add_argument("--exchange", action="append", default=[], metavar="NAME", help="as in medoid.join")
    parser.add_argument("--exact", action="append", default=[], metavar="NAME", help="as in medoid.join")
    parser.add_argument("--local", action="append", default=[], metavar="NAME", help="as in medoid.join")
    parser.add_argument("--facts", metavar="MODULE:NAME", help="a dict of the app, as facts in medoid.join")
    return parser.parse_args(arguments)


def _load(reference: str, folder: Path) -> Any:
    sys.path.insert(0, str(folder.resolve()))
    module, _, attribute = reference.partition(":")
    if not attribute:
        sys.exit(f"{reference} names nothing in a module. Write it like my_app.task:NAME.")
    return operator.attrgetter(attribute)(importlib.import_module(module))


@contextlib.contextmanager
def _rounds_of_the_swarm(local: LocalGrid, options: Options) -> Iterator[None]:
    """Replaces the loops of Flower's two kinds of strategies, and those that subclasses have written anew."""

    def start(strategy: Strategy, grid: Grid, *arguments: Any, **named: Any) -> object:
        return MessageRounds(strategy, local, options).start(*arguments, **named)

    def start_of_subclass(strategy: Strategy, *arguments: object, **named: object) -> object:
        _environment.warn(f"medoid runs the rounds, so the code in {type(strategy).__name__}.start does not run.")
        return start(strategy, *arguments, **named)

    def fit(server: Server, num_rounds: int, *_: object, **__: object) -> object:
        return ProxyRounds(server.strategy, local, options).fit(server, num_rounds)

    def is_no_sample(record: logging.LogRecord) -> bool:
        return not str(record.msg).startswith("configure_")

    with contextlib.ExitStack() as stack:
        stack.enter_context(patch.object(Strategy, "start", start))
        stack.enter_context(patch.object(Server, "fit", fit))
        for kind in _subclasses(Strategy):
            code = getattr(vars(kind).get("start"), "__code__", None)
            if code is not None and "send_and_receive" in code.co_names:
                stack.enter_context(patch.object(kind, "start", start_of_subclass))
        # Flower would log how many nodes it has sampled, which is false here.
        logging.getLogger("flwr").addFilter(is_no_sample)
        stack.callback(logging.getLogger("flwr").removeFilter, is_no_sample)
        yield


def _subclasses(kind: type) -> set[type]:
    return {one for child in kind.__subclasses__() for one in (child, *_subclasses(child))}
