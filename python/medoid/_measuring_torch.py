"""The measuring round in PyTorch.

The hooks are global, so that they do not end up in a saved model, and reach a module of which medoid has only the
tensors or their values, as with a `state_dict` or a Flower client. They act on the joined model, and on a copy that the
script trains in its place. They leave every other model alone.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
import os
import re
import warnings
from typing import Iterator, Mapping, MutableMapping, NamedTuple, Sequence

from torch import Tensor, nn
from torch.nn.modules.module import register_module_forward_hook, register_module_forward_pre_hook
from torch.optim.optimizer import Optimizer, register_optimizer_step_post_hook, register_optimizer_step_pre_hook
from torch.utils.weak import WeakIdKeyDictionary

from ._eager import eager
from ._exchange import Exchange
from ._measuring_layer import LayerWatch, Sums
from ._measuring_names import JoinedNames
from ._measuring_outcome import MIN_SAMPLES, Outcome
from ._measuring_weights import HeldWeights
from ._model import Model
from ._modules import entries_of
from ._nan import is_traced
from ._torch import TorchTensor

#: With a compiled module, a global hook also runs for the wrapper. That does no harm here.
_WARNING_OF_HOOKS = r"Using `torch.compile\(module\)` when there are global hooks"
#: A layer may fail, or be cut short by activation checkpointing. PyTorch has this option since 2.1.
_ALSO_AFTER_ERRORS = (
    {"always_call": True} if "always_call" in inspect.signature(register_module_forward_hook).parameters else {}
)
#: The names of buffers by which a layer normalises.
_STATISTIC = re.compile(r"(^|[._])(mean|var|variance|std)$|(^|[._])(running|moving)_\w+$")
_UNOBSERVED = (
    "They change outside the layers that medoid can observe, as in TorchScript, a moving average of the model, or a "
    "normalisation of your own. While swarm.is_measuring is true, set them to their mean over the training batches."
)


class _Names(NamedTuple):
    """Those of a layer's statistics in the joined model."""

    mean: str
    variance: str


class _Version:
    """The joined model itself, or all its copies."""

    def __init__(self) -> None:
        self.weights = HeldWeights()
        self.layers: dict[_Names, list[LayerWatch]] = {}


class TorchMeasurement:
    def __init__(self, given: object, model: Model, exchange: Exchange, memory: memoryview) -> None:
        self._given, self._model, self._exchange = given, model, exchange
        self._received = {name: memory[place] for name, place in exchange.places.items()}
        self._parameters = set(exchange.parameter_places)
        self._names = JoinedNames(model, self._received)
        self._process = os.getpid()
        self._original, self._copies = _Version(), _Version()
        #: Each module that has been examined, with its watch if it has one.
        self._watches: MutableMapping[nn.Module, LayerWatch | None] = WeakIdKeyDictionary()

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        warnings.filterwarnings("ignore", _WARNING_OF_HOOKS)

        with contextlib.ExitStack() as hooks:
            hooks.callback(self._release_weights)
            if isinstance(self._given, nn.Module):
                self._examine(self._given)

            hooks.enter_context(eager())
            hooks.enter_context(register_module_forward_pre_hook(self._before_forward))
            hooks.enter_context(register_module_forward_hook(self._after_forward, **_ALSO_AFTER_ERRORS))
            hooks.enter_context(register_optimizer_step_pre_hook(self._before_step))
            hooks.enter_context(register_optimizer_step_post_hook(self._restore_weights))
            yield

    def finish(self, outcome: Outcome) -> None:
        """Gives each exchanged statistic its measured value, or else the received one."""
        if not any(name.endswith("running_var") for name in self._received):
            return

        values: dict[str, memoryview] = {}
        scarce: list[str] = []
        for names, watches in self._observed_layers().items():
            if outcome.is_known and LayerWatch.is_overwritten(watches):
                continue
            sums = functools.reduce(Sums.plus, (watch.sums() for watch in watches))
            if sums.samples < MIN_SAMPLES:
                scarce += names
            else:
                values.update(zip(names, map(_bytes_of, sums.statistics(watches[0].is_pooled))))
                outcome.has_measured = True

        unobserved = [] if outcome.is_known else self._changed_statistics(but={*values, *scarce})
        outcome.add_too_few_samples(scarce)
        outcome.add_unmeasured(unobserved, _UNOBSERVED)

        # The script may have taken the weights of a copy after a step that no hook has undone yet.
        weights = self._parameters if self._copies.layers else ()
        self._exchange.put({**values, **{name: self._received[name] for name in (*scarce, *unobserved, *weights)}})

    def _observed_layers(self) -> dict[_Names, list[LayerWatch]]:
        """Copies count only if the script has not trained the joined model itself."""
        versions = [self._original] if self._original.weights.has_had_gradient else [self._original, self._copies]
        return {
            names: watches
            for version in versions
            for names, watches in version.layers.items()
            if all(watch.has_statistics() for watch in watches) and any(watch.sums().samples for watch in watches)
        }

    def _changed_statistics(self, but: set[str]) -> list[str]:
        tensors = self._model.tensors()
        changed = []
        for name, received in self._received.items():
            is_statistic = name not in self._parameters and _STATISTIC.search(name)
            if is_statistic and name not in but and self._exchange.fits(name, tensors):
                now = memoryview(bytearray(received))
                tensors[name].store_change(now, is_buffer=True)
                if now != received:
                    changed.append(name)
        return changed

    def _before_forward(self, module: nn.Module, _: object) -> None:
        if not self._is_real_call():
            return
        if module not in self._watches:
            self._examine(module)

        # The parameters of a sharded model change their shapes between the optimiser's steps.
        if not self._model.is_sharded:
            self._original.weights.before_forward(module)
            self._copies.weights.before_forward(module)
        if (watch := self._watches[module]) and watch.has_statistics():
            watch.before_forward()

    def _after_forward(self, module: nn.Module, inputs: Sequence[object], _: object) -> None:
        if self._is_real_call() and (watch := self._watches.get(module)) and watch.has_statistics():
            watch.after_forward(inputs)

    def _is_real_call(self) -> bool:
        """A loader's forked worker inherits the hooks, and calls modules as transforms. It cannot use the GPU."""
        return not is_traced() and os.getpid() == self._process

    def _before_step(self, optimizer: Optimizer, *_: object) -> None:
        # The optimiser of a sharded model holds other tensors than the model lists.
        for group in optimizer.param_groups if self._model.is_sharded else ():
            self._original.weights.hold(one for one in group["params"] if one.requires_grad)

    def _restore_weights(self, *_: object) -> None:
        self._original.weights.restore()
        self._copies.weights.restore()

    def _release_weights(self) -> None:
        if not self._model.is_sharded:
            self._restore_weights()
        self._original.weights.release()
        self._copies.weights.release()

    def _examine(self, module: nn.Module) -> None:
        """Takes up what belongs to the joined model, among the parts of `module` that are new."""
        new = [part for part in module.modules() if part not in self._watches]
        self._watches.update(dict.fromkeys(new))
        owners = set(map(id, new))
        tensors = list({id(one.value): one.value for _, one in entries_of(module) if id(one.owner) in owners}.values())

        originals = self._names.of_originals(tensors)
        if module is self._given:
            self._take_up(self._original, new, tensors, originals)
            return
        self._take_up(self._original, new, [one for one in tensors if id(one) in originals], originals)

        # Once the script trains the joined model itself, a copy serves another purpose, such as personalisation.
        if not (self._model.is_sharded or self._original.weights.has_had_gradient):
            others = [one for one in tensors if id(one) not in originals]
            if copies := self._names.of_copies(others):
                self._take_up(self._copies, new, others, copies)

    def _take_up(
        self, version: _Version, parts: Sequence[nn.Module], tensors: Sequence[Tensor], names: Mapping[int, str]
    ) -> None:
        if not self._model.is_sharded:
            parameters = [one for one in tensors if isinstance(one, nn.Parameter)]
            version.weights.hold(
                one for one in parameters if one.requires_grad or names.get(id(one)) in self._parameters
            )

        for part in parts:
            buffers = dict(part._buffers.items())
            mean, variance = (names.get(id(buffers.get(key)), "") for key in ("running_mean", "running_var"))
            is_exchanged = mean in self._received and variance in self._received
            if is_exchanged and len(self._received[mean]) == len(self._received[variance]):
                watch = self._watches[part] = LayerWatch(part)
                version.layers.setdefault(_Names(mean, variance), []).append(watch)


def _bytes_of(values: Tensor) -> memoryview:
    return memoryview(bytearray(b"".join(TorchTensor(values).pieces())))
