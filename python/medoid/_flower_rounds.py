"""The swarm's rounds for a Flower app. Its strategy writes the messages, and the swarm combines the replies."""

from __future__ import annotations

import re
import time
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Callable, Mapping, NamedTuple, Sequence

from flwr import common, server
from flwr.app import Array as Stored
from flwr.app import ArrayRecord, ConfigRecord, Message, MetricRecord
from flwr.server.client_proxy import ClientProxy
from flwr.serverapp.strategy import Result, Strategy

from ._connection import planned_steps
from ._environment import say, some_of, warn
from ._flower_arrays import ClientArrays, guess_roles, numbers_in
from ._flower_strategy import aggregation_warning
from ._model import Role, Use
from ._swarm import Swarm

if TYPE_CHECKING:
    from ._flower_arrays import Array
    from ._flower_grid import LocalGrid

    Arrays = dict[str, Array]
    #: The number of samples is the metric `samples`.
    Metrics = dict[str, float]
    Train = Callable[[], tuple[Arrays, Metrics]]


class Options(NamedTuple):
    exchange: Sequence[str]
    local: Sequence[str]
    exact: Sequence[str]
    calls_evaluate_fn: bool
    facts: Mapping[str, object] | None


class _Rounds(ABC):
    """The loop that both kinds of strategies share. A `round` is Flower's `server_round`."""

    evaluates = True
    validates = False

    def __init__(self, strategy: Strategy, grid: LocalGrid, options: Options) -> None:
        self.strategy, self.grid, self.options = strategy, grid, options

    @abstractmethod
    def configure(self, round: int, arrays: Arrays) -> Train | None:
        """Lets the strategy write a round's messages. Returns a function that trains by them, if there are any."""

    @abstractmethod
    def evaluate(self, round: int, arrays: Arrays, is_validation: bool) -> Metrics: ...

    @abstractmethod
    def evaluate_centrally(self, round: int, arrays: Arrays) -> Metrics:
        """The `ServerApp`'s evaluation on its own data."""

    def check_rounds(self, rounds: int) -> None:
        """medoid corrects only Flower's usual key. An app may take its number of rounds from anywhere."""
        steps = planned_steps(is_private=False)
        if rounds > 0 and steps > 0 and rounds != steps:
            warn(
                f"The ServerApp plans {rounds} rounds, but this run has {steps}. So its last round and its schedules "
                f"are wrong. Set its key with --run-config 'KEY={steps}', or let it read num-server-rounds."
            )

    def run(self, first: Arrays) -> Arrays:
        """Returns the final model."""
        model = ClientArrays(list(first.values()), _roles_of(first))
        round = 0

        def arrays() -> Arrays:
            return dict(zip(first, model.arrays))

        def evaluate() -> Metrics:
            own, central = measure(is_validation=False), self.evaluate_centrally(round, arrays())
            return _with_usual_names({**own, **{f"server_{key}": central[key] for key in central}} if own else central)

        def measure(is_validation: bool) -> Metrics:
            try:
                return self.evaluate(round, arrays(), is_validation)
            except Exception as error:
                # Flower asks for no evaluation before the first training, so an app may rely on that.
                if round > 0:
                    raise
                say(f"The ClientApp cannot evaluate before it has trained: {error!r}")
                return {}

        swarm = Swarm(
            model,
            evaluate if self.evaluates else None,
            validate=(lambda: _with_usual_names(measure(is_validation=True))) if self.validates else None,
            exchange=self.options.exchange,
            local=self.options.local,
            exact=self.options.exact,
            facts=self.options.facts,
        )
        while swarm.receive():
            passes = max(1, swarm.steps // max(1, swarm.rounds))
            # The strategy also sees the rounds that this script has missed, because it may keep a schedule.
            while round < (swarm.round - 1) * passes:
                round += 1
                self.configure(round, arrays())
            round += 1
            train = self.configure(round, arrays())
            if train is None:
                raise RuntimeError(f"The strategy lets no node train in round {round}. Give it a fraction above 0.")
            trained, metrics = train()
            other = sorted(trained.keys() ^ first.keys())
            if other:
                raise ValueError(f"The ClientApp must return the arrays that it gets. These differ: {some_of(other)}.")
            model.arrays = [trained[name] for name in first]
            self.grid.save_state()
            swarm.send(**_with_usual_names(metrics, "train"))
        return arrays()


def _roles_of(first: Arrays) -> dict[str, Role]:
    """All floating-point arrays travel, as in Flower. So the founder's frozen layers reach the others too."""
    if not any(array.dtype.kind in "fc" and array.size > 0 for array in first.values()):
        raise ValueError(
            "The initial model has no floating-point arrays. medoid combines weights of fixed shapes, and no trees."
        )
    # Whole numbers cannot be averaged. A single one is a counter, and a table of them must be equal for all members.
    tables = [name for name, array in first.items() if array.dtype.kind not in "fc" and array.ndim > 0]
    return {**guess_roles(first), **dict.fromkeys(tables, Role(Use.FROZEN))}


def _with_usual_names(metrics: Metrics, stage: str = "eval|test|val|valid|validation") -> Metrics:
    """Adds `loss` and `accuracy`, by which medoid judges a model, from names such as `eval_loss` and `test_acc`."""
    usual: Metrics = {}
    for name, value in metrics.items():
        if re.fullmatch(f"(({stage})[_-])?(log)?loss", name):
            usual.setdefault("loss", value)
        elif re.fullmatch(f"(({stage})[_-])?acc(uracy)?", name) and 0 <= value <= 1:
            usual.setdefault("accuracy", value)
    return {**usual, **metrics}


def _check_aggregation(strategy: object, training: str, *functions: str) -> None:
    """`training` is the method that combines models. `functions` are the attributes that combine metrics."""
    name = type(strategy).__name__
    if any(kind.__name__.startswith(("DifferentialPrivacy", "DPFedAvg")) for kind in type(strategy).__mro__):
        raise ValueError(
            f"{name} adds its noise at a server, and a swarm has none. Write a private script: see "
            "docs/guides/privacy.md."
        )
    if warning := aggregation_warning(strategy, training):
        warn(warning)
    for attribute in ("aggregate_evaluate", *functions):
        function = getattr(strategy, attribute, None)
        if function is not None and not str(getattr(function, "__module__", "")).startswith("flwr."):
            warn(f"Each member reports its own metrics, so the code in {name}.{attribute} does not run.")


class MessageRounds(_Rounds):
    """For a strategy of the Message API."""

    def start(
        self,
        initial_arrays: ArrayRecord,
        num_rounds: int = 0,
        timeout: float = 0,
        train_config: ConfigRecord | None = None,
        evaluate_config: ConfigRecord | None = None,
        evaluate_fn: Callable[[int, ArrayRecord], MetricRecord | None] | None = None,
    ) -> Result:
        """Replaces `Strategy.start`, and has its parameters but `grid`."""
        functions = ("train_metrics_aggr_fn", "evaluate_metrics_aggr_fn")
        _check_aggregation(self.strategy, "aggregate_train", *functions)
        self.check_rounds(num_rounds)
        self._result = Result()
        self._train_config = ConfigRecord() if train_config is None else train_config
        self._evaluate_config = ConfigRecord() if evaluate_config is None else evaluate_config
        self._evaluate_fn = evaluate_fn if self.options.calls_evaluate_fn else None
        handlers = getattr(self.grid.client, "_registered_funcs", ())
        self._has_handler = any(name.startswith("evaluate.") for name in handlers)
        self.evaluates = self._has_handler or self._evaluate_fn is not None
        self.validates = "evaluate.validate" in handlers
        with self.grid.opened_for(self.strategy):
            self._result.arrays = _record_of(self.run(_arrays_in(initial_arrays)))
        return self._result

    def configure(self, round: int, arrays: Arrays) -> Train | None:
        messages = list(self.strategy.configure_train(round, _record_of(arrays), self._train_config, self.grid))

        def train() -> tuple[Arrays, Metrics]:
            [reply] = self.grid.send_and_receive(messages)
            records = list(reply.content.array_records.values())
            if len(records) != 1:
                raise ValueError(f"The ClientApp's reply has {len(records)} ArrayRecords. It must have one.")
            return _arrays_in(records[0]), self._metrics_in(reply, self._result.train_metrics_clientapp, round)

        return train if messages else None

    def evaluate(self, round: int, arrays: Arrays, is_validation: bool) -> Metrics:
        messages = list(self.strategy.configure_evaluate(round, _record_of(arrays), self._evaluate_config, self.grid))
        if not (messages and self._has_handler):
            return {}
        for message in messages if is_validation else ():
            message.metadata.message_type = "evaluate.validate"
        [reply] = self.grid.send_and_receive(messages)
        return self._metrics_in(reply, {} if is_validation else self._result.evaluate_metrics_clientapp, round)

    def evaluate_centrally(self, round: int, arrays: Arrays) -> Metrics:
        metrics = None if self._evaluate_fn is None else self._evaluate_fn(round, _record_of(arrays))
        if metrics is not None:
            self._result.evaluate_metrics_serverapp[round] = metrics
        return numbers_in(metrics or {})

    def _metrics_in(self, reply: Message, history: dict[int, MetricRecord], round: int) -> Metrics:
        values = {key: value for record in reply.content.metric_records.values() for key, value in record.items()}
        samples = values.pop(getattr(self.strategy, "weighted_by_key", "num-examples"), 0)
        history[round] = MetricRecord(values)
        return {**numbers_in(values), "samples": samples}


def _record_of(arrays: Arrays) -> ArrayRecord:
    return ArrayRecord({name: Stored(array) for name, array in arrays.items()})


def _arrays_in(record: Mapping[str, Stored]) -> Arrays:
    return {name: stored.numpy() for name, stored in record.items()}


class ProxyRounds(_Rounds):
    """For an app with a `server_fn` and a `client_fn`. Its strategy reaches each client by a proxy."""

    def fit(self, flower: server.Server, num_rounds: int) -> tuple[server.History, float]:
        """Replaces `Server.fit`."""
        functions = ("fit_metrics_aggregation_fn", "evaluate_metrics_aggregation_fn")
        _check_aggregation(self.strategy, "aggregate_fit", *functions)
        self.check_rounds(num_rounds)
        self._proxies, started = flower.client_manager(), time.monotonic()
        with self.grid.opened_for(self.strategy):
            first = _numbered(flower._get_initial_parameters(server_round=0, timeout=None))
            flower.parameters = _parameters_of(self.run(first))
        return server.History(), time.monotonic() - started

    def configure(self, round: int, arrays: Arrays) -> Train | None:
        tasks = self.strategy.configure_fit(round, _parameters_of(arrays), self._proxies)

        def train() -> tuple[Arrays, Metrics]:
            proxy, instruction = min(tasks, key=self._is_for_another)
            reply = proxy.fit(instruction, None, round)
            if reply.status.code != common.Code.OK:
                raise RuntimeError(f"The client's fit has failed: {reply.status.message}")
            return _numbered(reply.parameters), {**numbers_in(reply.metrics), "samples": reply.num_examples}

        return train if tasks else None

    def evaluate(self, round: int, arrays: Arrays, is_validation: bool) -> Metrics:
        tasks = self.strategy.configure_evaluate(round, _parameters_of(arrays), self._proxies)
        if not tasks:
            return {}
        proxy, instruction = min(tasks, key=self._is_for_another)
        reply = proxy.evaluate(instruction, None, round)
        metrics = {**numbers_in(reply.metrics), "loss": reply.loss, "samples": reply.num_examples}
        return metrics if reply.status.code == common.Code.OK else {}

    def evaluate_centrally(self, round: int, arrays: Arrays) -> Metrics:
        measured = self.strategy.evaluate(round, _parameters_of(arrays)) if self.options.calls_evaluate_fn else None
        return {} if measured is None else {**numbers_in(measured[1]), "loss": measured[0]}

    def _is_for_another(self, task: tuple[ClientProxy, object]) -> bool:
        return bool(task[0].node_id != self.grid.context.node_id)


def _parameters_of(arrays: Arrays) -> common.Parameters:
    return common.ndarrays_to_parameters(list(arrays.values()))


def _numbered(parameters: common.Parameters) -> Arrays:
    return {str(i): array for i, array in enumerate(common.parameters_to_ndarrays(parameters))}
