"""The measuring round in PyTorch.

The hooks are global. So they also reach a module of which medoid has only the tensors or a copy, as with a `state_dict`
or a Flower client, and they do not end up in a saved model.
"""

from __future__ import annotations

import contextlib
import warnings
from typing import Callable, Iterable, Iterator, MutableMapping, Sequence

import torch
from torch import Tensor, nn
from torch.nn.modules.batchnorm import _NormBase
from torch.nn.modules.module import register_module_forward_hook, register_module_forward_pre_hook
from torch.optim.optimizer import Optimizer, register_optimizer_step_post_hook, register_optimizer_step_pre_hook
from torch.utils.weak import WeakIdKeyDictionary

from ._eager import eager

#: With a compiled module, a global hook also runs for the wrapper. That does no harm here.
_WARNING_OF_HOOKS = r"Using `torch.compile\(module\)` when there are global hooks"


@contextlib.contextmanager
def measuring_in_torch(share_of_batch: Callable[[object, int], float], is_sharded: bool) -> Iterator[None]:
    warnings.filterwarnings("ignore", _WARNING_OF_HOOKS)

    with contextlib.ExitStack() as hooks:
        hooks.enter_context(eager())

        averages = _BatchAverages(share_of_batch)
        hooks.enter_context(register_module_forward_pre_hook(averages.before_forward))
        hooks.enter_context(register_module_forward_hook(averages.after_forward))

        weights = _HeldWeights(hooks)
        hooks.enter_context(register_optimizer_step_pre_hook(weights.before_step))
        hooks.enter_context(register_optimizer_step_post_hook(weights.restore))
        # The parameters of a sharded model change their shapes between the optimiser's steps.
        if not is_sharded:
            hooks.enter_context(register_module_forward_pre_hook(weights.before_forward))
            hooks.callback(weights.restore)

        yield


class _BatchAverages:
    """Sets a layer's momentum for the length of each call, so that its statistics are the mean over all batches."""

    def __init__(self, share_of_batch: Callable[[object, int], float]) -> None:
        self._share_of_batch = share_of_batch
        self._own_momentum: dict[int, float | None] = {}

    def before_forward(self, layer: nn.Module, inputs: Sequence[Tensor]) -> None:
        if isinstance(layer, _NormBase) and layer.training and layer.track_running_stats:
            self._own_momentum.setdefault(id(layer), layer.momentum)
            # A hook gets no keyword arguments. All batches then count equally.
            size = len(inputs[0]) if inputs and isinstance(inputs[0], Tensor) else 1
            layer.momentum = self._share_of_batch(layer, size)

    def after_forward(self, layer: nn.Module, *_: object) -> None:
        if isinstance(layer, _NormBase):
            layer.momentum = self._own_momentum.pop(id(layer), layer.momentum)


class _HeldWeights:
    """Keeps a copy of each trained parameter from its first use, and undoes every step."""

    def __init__(self, hooks: contextlib.ExitStack) -> None:
        self._hooks = hooks
        self._copies: MutableMapping[Tensor, Tensor] = WeakIdKeyDictionary()
        self._modules: MutableMapping[nn.Module, bool] = WeakIdKeyDictionary()
        #: After a backward pass, a script may take a step without an optimiser.
        self._may_have_moved = False

    def before_step(self, optimizer: Optimizer, *_: object) -> None:
        for group in optimizer.param_groups:
            self._hold(group["params"])

    def before_forward(self, module: nn.Module, *_: object) -> None:
        if self._may_have_moved:
            self.restore()

        if module not in self._modules:
            self._modules[module] = True
            self._hold(module.parameters())

    def restore(self, *_: object) -> None:
        self._may_have_moved = False
        with torch.no_grad():
            for parameter, copy in list(self._copies.items()):
                # Through `data`, a graph that still needs the parameter stays valid.
                parameter.data.copy_(copy)

    def _hold(self, tensors: Iterable[Tensor]) -> None:
        for tensor in tensors:
            is_trained = isinstance(tensor, nn.Parameter) and tensor.requires_grad
            if is_trained and tensor not in self._copies and not nn.parameter.is_lazy(tensor):
                self._copies[tensor] = tensor.detach().clone()
                self._hooks.enter_context(tensor.register_hook(self._note_gradient))

    @torch.utils.hooks.unserializable_hook
    def _note_gradient(self, _: Tensor) -> None:
        self._may_have_moved = True
