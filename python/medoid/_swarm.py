"""The loop of a script: join, receive, send."""

from __future__ import annotations

import atexit
import math
import os
import sys
import weakref
from pathlib import Path
from types import SimpleNamespace, TracebackType
from typing import TYPE_CHECKING, Any, Callable, Mapping, Sequence, SupportsFloat, TypeVar

from . import _environment
from ._arguments import (
    freeze_round,
    optimizer_list,
    positive_count,
    scheduler_list,
    tensor_names,
)
from ._balanced_loss import forbid_balanced_loss
from ._cases import take_lists
from ._checkpoints import checkpoint_watch
from ._config import config
from ._connection import Report, Request, map_memory, planned_steps, say_alone
from ._device import with_device
from ._ending import watch_final
from ._exchange import Exchange
from ._facts import FREEZE_FACT, check_facts, stated_facts
from ._fallback import has_own_fallback, script_frame
from ._farewell import Farewell
from ._files import FileWatch
from ._kinds import model_of
from ._local import LocalTensors
from ._measuring import MeasuringPass
from ._metrics import entry_names, flat_metrics, sample_count
from ._model import Model, is_instance
from ._ranks import connect, rank_and_count
from ._replaced import ReplacedConstants, without_statistics
from ._statistics import statistics_for_hello
from ._swarm_seed import swarm_seed
from ._unfrozen import CodeWatch
from ._versions import PRIVACY, require_pytorch
from ._write_guard import guard_originals

if TYPE_CHECKING:
    import torch
    from torch.optim import Optimizer
    from torch.optim.lr_scheduler import LRScheduler

    from ._batch_norm import BatchNormFreeze
    from ._gradients import Batch
    from ._outside import OutsideWeights
    from ._private import PrivateModule
    from ._probe import Probe
    from ._records import Records
    from ._replay import Replay
    from ._schedules import Schedules
    from ._steps import StepWatch

Evaluate = Callable[[], Mapping[str, Any]]
AnySwarm = TypeVar("AnySwarm", bound="Swarm")


def join(
    model: object,
    evaluate: Evaluate | None = None,
    *,
    validate: Evaluate | None = None,
    exchange: Sequence[str] = (),
    local: Sequence[str] = (),
    tables: Sequence[str] = (),
    exact: Sequence[str] = (),
    check_output: bool = True,
    private_records: int | None = None,
    optimizers: Sequence[Optimizer] = (),
    schedules: Sequence[LRScheduler] | None = None,
    facts: Mapping[str, object] | None = None,
    stable_names: bool = False,
    freeze_batch_norm: bool | int = False,
) -> Swarm:
    """Connects the script to medoid and registers its initial model. Under torchrun, every rank must call it.

    Write `with medoid.join(model) as swarm:`, and save the model after the block. There it holds the final global
    model, even after a `break`.

    model: a PyTorch module, a Keras model, a scikit-learn estimator or Pipeline, or a dict from names to tensors,
        arrays of NumPy or JAX, lists of numbers, or trees of these. It is changed in place.
    evaluate: a function without arguments that measures `model` and returns a dict, such as
        `{"loss": 0.3, "accuracy": 0.9, "samples": 1000}`. medoid calls it periodically within `receive`. If the dict
        also has the arrays `labels` and `scores`, medoid checks your labels for mistakes, and computes each class's
        AUC, sensitivity and precision. `scores` has probabilities or logits: a row for each sample, or only the score
        of class 1. `scale` may state which: `"logits"`, `"probabilities"` or `"log-probabilities"`. `labels` has class
        numbers or one-hot rows. `classes` names the classes. `losses` has one loss for each sample, with or without
        classes, and gives `loss` and `samples` if they are missing. These arrays stay on this machine.
    validate: like `evaluate`, but on a validation set held out from the training data. After the run, medoid uses it
        to select a personalised model: the one with the lowest `loss`, or the best by `--metric`.
    exchange: names of tensors to exchange although they look frozen or constant. A `*` matches any text.
    local: names of tensors that each member keeps for itself, in its state directory.
    tables: names of embedding tables, in addition to the PyTorch and Keras embeddings that medoid finds itself. The
        swarm then learns rows that few members use. The founder's script sets this for all members.
    exact: names of tensors that must keep their signs, zeros or bounds, such as variances and pruned weights. They get
        no quantisation and no server optimiser. All members must name the same ones.
    check_output: whether to look for NaN in the output of a module.
    private_records: the number of training records. With it, the script promises to train only by
        `Swarm.private_gradient`. A private swarm needs this, and any other swarm refuses it.
    optimizers: the PyTorch optimisers that train `model`. medoid checks that they start each round from the global
        model. By default it checks those that take a step.
    schedules: PyTorch learning-rate schedulers, which medoid advances to the current round after a restart.
    facts: values that must be equal at all members, by name. They are not secret. A fact whose value is None is left
        out, also one that medoid would add.
    stable_names: whether to name a Keras model's weights `w0.kernel`, `w1.bias` and so on, however it was built or
        loaded, and on every backend. All members must agree on it. Other models keep their names.
    freeze_batch_norm: True freezes a PyTorch module's running statistics after half of the rounds, and a number after
        that round. Attackers then cannot move them. All members must agree on it.
    """
    return Swarm(
        model,
        evaluate,
        validate=validate,
        exchange=exchange,
        local=local,
        tables=tables,
        exact=exact,
        check_output=check_output,
        private_records=private_records,
        optimizers=optimizers,
        schedules=schedules,
        facts=facts,
        stable_names=stable_names,
        freeze_batch_norm=freeze_batch_norm,
    )


class Swarm:
    """This member's connection to the swarm. `join` describes the arguments.

    It repeats the package's attributes `member`, `name`, `state_directory` and `dataset`.
    A script or a subclass may use any name for an attribute of its own. medoid then leaves that attribute alone.
    """

    #: The current round, from 1. It is 0 before the first one.
    round: int
    #: The number of rounds. It is 0 before the first one.
    rounds: int
    #: The number of passes through the loop in the whole run: `rounds` times the protocol's parameter `local`.
    steps: int
    #: Whether this round must keep the weights, and only measure BatchNorm's statistics.
    is_measuring: bool
    member: int
    name: str
    state_directory: Path
    dataset: Path | None

    def __init__(
        self,
        model: object,
        evaluate: Evaluate | None = None,
        *,
        validate: Evaluate | None = None,
        exchange: Sequence[str] = (),
        local: Sequence[str] = (),
        tables: Sequence[str] = (),
        exact: Sequence[str] = (),
        check_output: bool = True,
        private_records: int | None = None,
        optimizers: Sequence[Optimizer] = (),
        schedules: Sequence[LRScheduler] | None = None,
        facts: Mapping[str, object] | None = None,
        stable_names: bool = False,
        freeze_batch_norm: bool | int = False,
    ) -> None:
        exchange, local = tensor_names("exchange", exchange), tensor_names("local", local)
        tables = tensor_names("tables", tables)
        self.__exact: Sequence[str] = tensor_names("exact", exact)
        optimizers = optimizer_list(optimizers)
        schedules = None if schedules is None else scheduler_list(schedules)
        if private_records is not None:
            private_records = positive_count("private_records", private_records, "the number of training records")
        check_facts(facts)
        self.__freeze_after = freeze_round(freeze_batch_norm, model, is_private=private_records is not None)
        if self.__freeze_after is not None:
            facts = {**(facts or {}), FREEZE_FACT: self.__freeze_after}
        if validate is not None:
            _check_validate(validate, evaluate)
        elif (
            not any((exchange, local, tables, self.__exact, private_records, optimizers, facts))
            and schedules is None
            and check_output
        ):
            _leave_to_own_fallback()
        self.__facts = SimpleNamespace(
            round=0,
            rounds=0,
            is_measuring=False,
            steps=planned_steps(is_private=private_records is not None),
            member=_environment.member,
            name=_environment.name,
            state_directory=_environment.state_directory,
            dataset=_environment.dataset,
        )
        self.__records = private_records
        self.__private = None if private_records is None else _private_model(model, private_records)
        self.__model = self.__private or model_of(model, check_output, exchange, local)
        if stable_names and is_instance(model, "keras", "Layer"):
            from ._keras import with_stable_names

            self.__model = with_stable_names(model, self.__model)
        self.__measures = {"evaluate": evaluate, "validate": validate}
        self.__patterns = exchange, local
        self.__tables = tables
        self.__given = model
        self.__stated = stated_facts(model, facts, local)
        self.__is_leader = rank_and_count()[0] == 0
        #: Rank 0 can read a sharded model only together with the other ranks.
        self.__reads_model = self.__is_leader or self.__model.is_sharded
        self.__is_training = self.__is_last = self.__has_ended = False
        self.__may_inspect = _environment.may_inspect()
        self.__optimizers = optimizers
        self.__schedules = _schedules(schedules)
        self.__watch: StepWatch | FileWatch | None = None
        self.__probe: Probe | None = None
        self.__replay: Replay | None = None
        self.__freeze: BatchNormFreeze | None = None
        self.__measuring: MeasuringPass | None = None
        self.__code = CodeWatch()
        self.__has_named_device = False
        self.__save_local: str | None = None
        if self.__model.has_shapes:
            self.__connect()

    def __enter__(self: AnySwarm) -> AnySwarm:
        self.__may_inspect = False
        if isinstance(self.__watch, FileWatch):
            self.__watch = None
        if self.__schedules is not None:
            self.__schedules.may_search = False
        if self.__model.has_searched_heap:
            _environment.say("join has searched the heap for the module of this dict. Pass the module to avoid that.")
        return self

    def __exit__(self, kind: type | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.__end_measuring()
        self.__end_probe()
        if self.__freeze is not None:
            self.__freeze.release()
        if error is None:
            Swarm.leave(self)
        elif self.__model.has_shapes and not self.__has_ended:
            self.__farewell.fail(error)

    if not TYPE_CHECKING:
        # Python asks here last, so the script's own attributes win.
        def __getattr__(self, name: str) -> object:
            facts = vars(self).get("_Swarm__facts")
            if facts is None or name not in vars(facts):
                raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}")
            if name == "round" and facts.round > 0 and self.__schedules is not None:
                self.__schedules.tell_round()
            if name == "is_measuring" and self.__measuring is not None:
                self.__measuring.outcome.is_known = True
            return getattr(facts, name)

    def __connect(self) -> None:
        self.__exchange = _exchange_of(self.__model, *self.__patterns)
        self.__exchange.check()
        self.__exchange.make_exact(self.__exact)
        if self.__freeze_after is not None:
            from ._batch_norm import BatchNormFreeze

            self.__freeze = BatchNormFreeze(self.__given, self.__freeze_after, self.__exchange.names)
        hello: dict[str, object] = {"tensors": self.__exchange.listing(), **statistics_for_hello()}
        guard_originals()
        hello["evaluates"] = self.__measures["evaluate"] is not None
        if self.__measures["validate"] is not None:
            hello["validates"] = True
        if self.__exchange.trains_local:
            hello["trainsLocal"] = True
        if self.__exchange.local:
            hello["lendsLocal"] = True
        if self.__model.expects_fedavg:
            hello["expectsFedAvg"] = True
        if self.__stated:
            hello["facts"] = self.__stated
        if tables := self.__exchange.tables(self.__tables):
            hello["tables"] = tables
        frozen = self.__frozen_digest() if self.__reads_model else None
        if frozen is not None:
            hello["frozen"] = frozen
        if self.__private is not None:
            hello.update(private=True, records=self.__records)
        self.__local = LocalTensors(self.__model, self.__exchange.local, self.__is_leader)
        self.__connection = connect()
        self.__farewell = Farewell(self.__connection)
        size = self.__exchange.size
        descriptor = self.__connection.greet(hello, size)
        #: The gradients for a staged attack follow the model in this file.
        self.__memory_file = os.dup(descriptor)
        weakref.finalize(self, os.close, self.__memory_file)
        self.__memory = memoryview(map_memory(descriptor, size))
        if self.__reads_model:
            self.__exchange.store_first(self.__memory)
        constants = self.__exchange.possible_constants if self.__is_leader else {}
        if FREEZE_FACT in self.__stated:
            constants = without_statistics(constants)
        self.__replaced = ReplacedConstants(self.__memory, constants, self.__exchange.names)
        self.__watch = self.__round_watch()
        self.__outside = self.__outside_weights()
        self.__checkpoints = checkpoint_watch(self.__model, self.__exchange.parameters) if self.__is_leader else None
        self.__connection.ready()
        if _environment.is_disposable and _environment.phase in ("check", "probe"):
            # medoid has seen all that it needs, and kills the script while it waits here.
            Swarm.receive(self)

    def __round_watch(self) -> StepWatch | FileWatch | None:
        parameters = self.__exchange.parameters
        if self.__schedules is not None:
            from ._steps import StepWatch

            model = self.__given if self.__is_leader else None
            return StepWatch(model, self.__model.names_in_module(parameters), self.__schedules, self.__optimizers)
        return FileWatch(self.__model, parameters) if self.__may_inspect and "MEDOID_SOCKET" in os.environ else None

    def __outside_weights(self) -> OutsideWeights | None:
        # The optimiser of a sharded model holds other tensors than the model lists.
        if "torch" not in sys.modules or not self.__is_leader or self.__model.is_sharded:
            return None
        from ._outside import OutsideWeights

        return OutsideWeights(self.__given, self.__model, is_private=self.__private is not None)

    def __frozen_digest(self) -> str | None:
        digest, known = self.__exchange.frozen_digest(), os.environ.get("MEDOID_FROZEN", "").split()
        partial = self.__model.without_offloaded() if known and digest not in known else None
        # A run that began before medoid read offloaded weights must go on.
        earlier = None if partial is None else Exchange(partial, *self.__patterns).frozen_digest()
        if earlier not in known:
            return digest
        _environment.warn("This run does not compare offloaded weights between its members. A new run does.")
        return earlier

    def receive(self) -> bool:
        """Waits for the global model and loads it into yours. Returns False when training is over.

        Raises `AbortedError` if medoid refuses this member or the run fails.
        """
        if self.__is_training and self.__reads_model:
            raise RuntimeError("The script calls receive twice. Call send at the end of every round.")
        if not self.__model.has_shapes:
            self.__is_training = True
            return True
        if not _environment.is_disposable:
            return self.__await_round()
        self.__farewell.precede_exit_handlers()
        try:
            return self.__await_round()
        except BaseException as error:
            self.__farewell.fail(error)
            raise

    def __await_round(self) -> bool:
        if self.__checkpoints is not None:
            self.__checkpoints.end_pass()
        while not self.__has_ended:
            if self.__may_inspect and "MEDOID_SOCKET" in os.environ:
                self.__farewell.enter_loop()
            request = self.__connection.read()
            if request["kind"] == "probe" and self.__replay is not None:
                self.__connection.answer(self.__replay.answer(request, self.__load_probed, self.__memory_file))
                continue
            self.__local.restore(request.get("swarms", ()))
            if "loadLocal" in request:
                self.__local.load_from(request["loadLocal"])
            self.__save_local = request.get("saveLocal")
            self.__exchange.load(self.__memory)
            self.__replaced.observe()
            if request["kind"] == "end":
                self.__end()
                break
            if not self.__is_leader:
                self.__connection.loaded()
            self.__model.begin()
            if self.__freeze is not None:
                self.__freeze.note_received()
            if request["kind"] == "train":
                self.__begin_round(request)
                return True
            metrics = self.__measure(request["kind"])
            labelled, cases = take_lists(metrics, request["kind"], request.get("cases", False))
            self.__answer("evaluated", metrics.pop("samples", 0), metrics, labelled, cases)
        return False

    def __begin_round(self, request: Request) -> None:
        self.__facts.round = request.get("round", request["step"])
        self.__facts.rounds = request.get("steps", self.__facts.rounds)
        self.__facts.member = request.get("member", self.__facts.member)
        self.__facts.name = request.get("name", self.__facts.name)
        self.__local.warn_of_missing(is_first_round=self.__facts.round == 1)
        if self.__private is not None:
            if "privacy" not in request:
                raise RuntimeError("The script is private, but the swarm is not. Use medoid init --script --private.")
            self.__private.allow(request["privacy"])
        if self.__freeze is not None:
            self.__freeze.begin_round(self.__facts.round, self.__facts.rounds, request.get("continuesAfter"))
        if request.get("continuesAfter") is not None:
            self.__replaced.exempt(self.__exchange.parameters)
        if self.__watch is not None:
            self.__watch.begin(self.__facts.round)
        if self.__outside is not None:
            self.__outside.begin_round()
        if self.__checkpoints is not None:
            self.__checkpoints.begin_pass()
        self.__begin_probe(request)
        self.__begin_measuring(request)
        self.__is_training, self.__is_last = True, request.get("last", False)

    def __begin_measuring(self, request: Request) -> None:
        self.__facts.is_measuring = request.get("measure", False)
        self.__measuring = None
        if self.__facts.is_measuring:
            self.__replaced.conclude()
            self.__measuring = MeasuringPass(self.__given, self.__model, self.__exchange, self.__memory)

    def __end_measuring(self) -> None:
        if self.__measuring is not None:
            self.__measuring.close()

    def __begin_probe(self, request: Request) -> None:
        # A raw gradient has no noise, so a private script never hands one over, whatever medoid asks.
        if self.__private is not None or not self.__is_leader or self.__model.is_sharded or "torch" not in sys.modules:
            return

        if request.get("probe"):
            from ._probe import Probe

            self.__probe = Probe(self.__given, self.__model, self.__exchange.parameter_places, self.__memory)

        if request.get("keepBatches"):
            from ._replay import Replay

            places = self.__exchange.parameter_places
            self.__replay = self.__replay or Replay(self.__given, self.__model, places, self.__exchange.size)
            self.__replay.begin_round()

    def __load_probed(self) -> None:
        self.__exchange.load(self.__memory)
        if self.__freeze is not None:
            self.__freeze.note_received()

    def __end_probe(self) -> Probe | None:
        if self.__replay is not None:
            self.__replay.end_round()
        probe, self.__probe = self.__probe, None
        if probe is not None:
            probe.close()
        return probe

    def add_schedule(self, schedule: LRScheduler) -> None:
        """Registers a scheduler after `join`, like `schedules=`. Use it if the scheduler needs `swarm.steps`."""
        added = scheduler_list([schedule])
        if self.__schedules is not None:
            self.__schedules.named = [*(self.__schedules.named or ()), *added]

    def private_gradient(self, loss_of_one_record: Callable[[Batch], torch.Tensor], dataset: Records) -> None:
        """Sets `grad` of the model's parameters to one step of DP-SGD. Call it once after each `receive`.

        It samples a secret batch, clips each record's gradient, and adds noise. It does not return the loss, because
        the loss has no noise and would not be private.

        loss_of_one_record: gets a batch of one record, as from a `DataLoader`, calls the model, and returns the loss.
        dataset: all training records, such as a `TensorDataset`.
        """
        if self.__private is None:
            raise RuntimeError("private_gradient needs medoid.join(model, private_records=len(dataset)).")
        self.__private.set_gradient(loss_of_one_record, dataset)

    def send(self, samples: SupportsFloat = 0, **metrics: Any) -> None:
        """Sends the trained model, with the number of samples and with metrics such as `loss=0.3`."""
        if not self.__is_training:
            raise RuntimeError("The script calls send outside a round. Call it once after each receive.")
        self.__is_training = False
        if self.__model.has_shapes:
            self.__farewell.end_round()
            if self.__measuring is not None:
                self.__measuring.finish()
            if self.__freeze is not None:
                self.__freeze.end_round()
            if self.__watch is not None:
                self.__watch.finish()
            if self.__outside is not None:
                self.__outside.end_round({*self.__exchange.parameters, *self.__exchange.local})
            self.__answer("trained", samples, metrics)
            if self.__is_last:
                # This answers evaluations until medoid kills the script. A loop that counts would go on to save.
                Swarm.receive(self)
        else:
            self.__model.make_first()
            self.__connect()

    def stop(self) -> None:
        """Votes to end the run. The loop goes on until enough members have voted, and then gets the final model."""
        if self.__model.has_shapes and not self.__has_ended:
            self.__connection.answer({"kind": "stop"})

    def leave(self) -> None:
        """Votes to end the run, and puts the final model into yours. The end of a `with` block calls it.

        This member trains no more while it waits. If the run has ended already, nothing happens.
        """
        if not self.__model.has_shapes:
            raise RuntimeError("The script calls leave before the estimator is fitted. Call send once before.")
        Swarm.stop(self)
        while self.__is_training or Swarm.receive(self):
            self.__is_training = False
            self.__end_measuring()
            self.__end_probe()
            self.__model.finish(has_trained=False)
            if self.__is_leader:
                self.__connection.loaded()
                self.__connection.answer({"kind": "trained", "left": True})

    def __end(self) -> None:
        self.__has_ended = True
        self.__farewell.end_loop()
        self.__replaced.report()
        if self.__freeze is not None:
            self.__freeze.end_run()
        if self.__checkpoints is not None:
            self.__checkpoints.end_loop()
        self.__local.warn_of_missing(is_first_round=False)
        self.__local.save(has_trained=self.__facts.round > 0)
        # A script may still read a key after its loop. One that has not trained, as at an evaluator, needs few keys.
        if self.__is_leader and self.__facts.round > 0:
            atexit.register(config.warn_of_unread)
            atexit.register(swarm_seed.warn_of_unread)
        self.__connection.close()
        self.__watch = None
        if self.__is_leader and not self.__model.is_sharded and os.environ.get("MEDOID_PHASE") == "swarm":
            module = self.__given if is_instance(self.__given, "torch.nn", "Module") else None
            names = self.__model.names_in_module(self.__exchange.names)
            watch_final(self.__model, module, self.__exchange.names if module is None else names)

    def __measure(self, kind: str) -> dict[str, SupportsFloat]:
        measure = self.__measures.get(kind)
        measured = {} if measure is None else measure()
        if self.__freeze is not None:
            self.__freeze.undo_resets()
        try:
            return dict(measured) if self.__is_leader else {}
        except (TypeError, ValueError) as error:
            raise TypeError(f"{kind} returned a {type(measured).__name__}. Return a dict of metrics.") from error

    def __answer(
        self,
        kind: str,
        samples: SupportsFloat,
        metrics: Mapping[str, SupportsFloat],
        labelled: dict[str, Any] | None = None,
        cases: dict[str, object] | None = None,
    ) -> None:
        has_nan = self.__model.finish(has_trained=kind == "trained")
        if not self.__is_leader:
            if self.__reads_model and kind == "trained":
                self.__store()
            return
        numbers = flat_metrics(metrics)
        report: Report = {
            "kind": kind,
            "samples": sample_count(samples),
            "metrics": {name: value if math.isfinite(value) else None for name, value in numbers.items()},
            "nanOutput": has_nan,
            "unread": config.unread_paths() + swarm_seed.unread_paths(),
        }
        if entries := entry_names(metrics, numbers):
            report["perClass"] = entries
        if self.__code.is_unfrozen():
            report["unfrozen"] = True
        if labelled is not None:
            if "labelCounts" in labelled:
                report["labelCounts"] = labelled.pop("labelCounts")
            report["labelled"] = labelled
        if cases is not None:
            report["cases"] = cases
        self.__connection.loaded()
        if kind == "trained":
            self.__store()
            if not self.__has_named_device:
                report = with_device(report, self.__model)
                self.__has_named_device = True
            if self.__exchange.keeps_weights or (self.__outside is not None and self.__outside.has_found):
                report["keepsWeights"] = True
            if self.__private is not None and self.__private.optimiser_state.is_fresh:
                report["freshOptimiser"] = True
            if self.__measuring is not None:
                report.update(self.__measuring.outcome.report())
        if (probe := self.__end_probe()) is not None:
            report["gradients"] = probe.write(self.__memory_file)
        if self.__replay is not None and kind == "trained":
            report.update(self.__replay.report())
        self.__connection.answer(report)

    def __store(self) -> None:
        self.__exchange.store(self.__memory)
        self.__replaced.observe()
        if self.__save_local is None:
            self.__local.save(has_trained=True)
        else:
            self.__local.save_to(self.__save_local)


def _schedules(named: Sequence[LRScheduler] | None) -> Schedules | None:
    """None if the script runs alone, or without PyTorch."""
    if "MEDOID_SOCKET" not in os.environ or "torch" not in sys.modules:
        return None
    from ._schedules import Schedules

    return Schedules(named)


def _check_validate(validate: Evaluate, evaluate: Evaluate | None) -> None:
    if not callable(validate):
        raise TypeError(f"validate is a {type(validate).__name__}. Pass a function like evaluate.")
    if evaluate is None or evaluate == validate:
        raise ValueError("validate uses held-out training samples. Pass evaluate too, as another function.")


def _exchange_of(model: Model, exchange: Sequence[str], local: Sequence[str]) -> Exchange:
    if not model.is_sharded:
        return Exchange(model, exchange, local)
    from ._sharded import ShardedExchange, ShardedModule

    assert isinstance(model, ShardedModule)
    return ShardedExchange(model, exchange, local)


def _leave_to_own_fallback() -> None:
    """Raises if medoid has not started the script, and the script has its own way to train then."""
    if "MEDOID_SOCKET" in os.environ or os.environ.get("MEDOID_ROUNDS") or not _environment.may_inspect():
        return
    caller = script_frame()
    if caller is not None and has_own_fallback(caller):
        say_alone("This script catches the errors of join. To run medoid's local baseline, set MEDOID_ROUNDS.")
        raise RuntimeError("Start this script with medoid: medoid up --trainer 'python train.py'")


def _private_model(model: object, records: int) -> PrivateModule:
    forbid_balanced_loss()
    if not is_instance(model, "torch.nn", "Module"):
        raise TypeError(f"A private script cannot train a {type(model).__name__}. Pass a PyTorch module.")
    if rank_and_count()[1] > 1:
        raise RuntimeError("A private script cannot have several ranks. Start it without torchrun.")
    require_pytorch(PRIVACY)
    from torch import nn

    from ._private import PrivateModule

    assert isinstance(model, nn.Module)
    return PrivateModule(model, records)
