"""PyTorch's modules and dicts of tensors as models."""

from __future__ import annotations

import copy
import gc
from typing import Hashable, Iterator, Mapping, NamedTuple

import torch
from torch import nn

from ._buffers import is_named_as_computed, use_of_buffer
from ._environment import may_inspect, some_of, warn
from ._model import Model, Role, Use, is_instance, plain_role, tensor_of
from ._nan import NanWatch
from ._offloaded import OffloadedTensor, identities_of, sources_in
from ._quantised import digest_of_scales
from ._tables import wrapped_tables
from ._tensors import Tensor
from ._torch import TorchTensor, is_dtensor

_WRAPPED = ("_orig_mod", "_checkpoint_wrapped_module", "_fsdp_wrapped_module")


class Entry(NamedTuple):
    """A parameter or a persistent buffer, with the module that owns it and its name there."""

    owner: nn.Module
    key: str
    value: torch.Tensor

    def role(self, name: str, root: nn.Module) -> Role:
        if self.key in self.owner._buffers:
            return Role(use_of_buffer(self.owner, self.key, self.value, root), is_buffer=True)
        is_table = isinstance(self.owner, (nn.Embedding, nn.EmbeddingBag)) and self.key == "weight"
        if self.value.requires_grad:
            return Role(Use.EXCHANGED, is_table=is_table)
        return Role(Use.CONSTANT if is_named_as_computed(name) else Use.FROZEN, is_table=is_table)


def inner_of(module: nn.Module) -> nn.Module | None:
    """The module inside a wrapper: DataParallel, DistributedDataParallel, FSDP, torch.compile or checkpointing."""
    if isinstance(module, (nn.DataParallel, nn.parallel.DistributedDataParallel)):
        return module._modules["module"]
    children = dict(module._modules.items())
    return next((children[key] for key in _WRAPPED if key in children), None)


def unwrapped(module: nn.Module) -> nn.Module:
    inner = inner_of(module)
    return module if inner is None else unwrapped(inner)


def entries_of(module: nn.Module, prefix: str = "") -> Iterator[tuple[str, Entry]]:
    """The tensors of the plain module's `state_dict`, with their names and in their order, without extra state."""
    module = unwrapped(module)
    for key, value in [*module._parameters.items(), *module._buffers.items()]:
        if value is not None and key not in module._non_persistent_buffers_set:
            yield prefix + key, Entry(module, key, value)
    for key, child in module._modules.items():
        if child is not None:
            yield from entries_of(child, f"{prefix}{key}.")


def live_models() -> list[nn.Module]:
    """The modules of this process that have something to train.

    A `state_dict` or a list of arrays does not say which tensors are frozen or buffers. Its module does.
    """
    if not may_inspect():
        return []
    # `isinstance` would read attributes of every object, which wakes lazy modules and proxies.
    modules = [one for one in gc.get_objects() if issubclass(type(one), nn.Module) and "_modules" in vars(one)]
    return [
        module
        for module in modules
        if any(value.requires_grad for value in module.parameters())
        and not any(nn.parameter.is_lazy(entry.value) for _, entry in entries_of(module))
    ]


def is_older_fsdp(module: nn.Module) -> bool:
    """Whether `module` is FullyShardedDataParallel, or a wrapper around that."""
    inner = inner_of(module)
    return inner is not None and ("_fsdp_wrapped_module" in module._modules or is_older_fsdp(inner))


def is_sharded(module: nn.Module) -> bool:
    parts = list(module.modules())
    wrappers = list(filter(is_older_fsdp, parts))
    wrapped = {id(value) for wrapper in wrappers for value in wrapper.parameters()}
    if any(getattr(value, "_fsdp_flattened", False) and id(value) not in wrapped for value in module.parameters()):
        raise ValueError("This module is inside FullyShardedDataParallel. Pass that wrapper to medoid.join.")
    return bool(wrappers) or any(
        is_instance(part, "torch.distributed.fsdp", "FSDPModule") or any(map(is_dtensor, part.parameters(False)))
        for part in parts
    )


class Module(Model):
    def __init__(self, module: nn.Module, check_output: bool) -> None:
        self._module = module
        for name, (_, _, value) in entries_of(module):
            if nn.parameter.is_lazy(value) or (value.is_meta and value.requires_grad):
                raise ValueError(f"{name} has no values yet. Load the model, or run it once, before medoid.join.")
            if value.numel() < getattr(value, "ds_numel", 0):
                raise ValueError("DeepSpeed's ZeRO 3 cannot take the swarm's model. Use stage 1 or 2, or FSDP.")
        self._watch = NanWatch([module, unwrapped(module)] if check_output else [])
        self._reads_offloaded = True
        sources = sources_in(module)
        empty = [name for name, (_, _, value) in entries_of(module) if value.is_meta and id(value) not in sources]
        if empty:
            warn(f"medoid finds no values for {some_of(empty)}, and cannot compare them with those of other members.")

    def tensors(self) -> dict[str, Tensor]:
        values = {name: entry.value for name, entry in entries_of(self._module)}
        has_placeholders = self._reads_offloaded and any(value.is_meta for value in values.values())
        sources = sources_in(self._module) if has_placeholders else {}
        return {
            name: OffloadedTensor(value, sources[id(value)]) if id(value) in sources else TorchTensor(value)
            for name, value in values.items()
        }

    def identities(self) -> dict[str, Hashable]:
        embeddings = {name for name, entry in entries_of(self._module) if isinstance(entry.owner, nn.Embedding)}
        return identities_of(self.tensors(), embeddings)

    def scales(self) -> dict[str, bytes]:
        weights = {name: one.owner for name, one in entries_of(self._module) if one.key == "weight"}
        return {name: digest for name, layer in weights.items() if (digest := digest_of_scales(layer))}

    def without_offloaded(self) -> Model | None:
        if not sources_in(self._module):
            return None
        model = copy.copy(self)
        model._reads_offloaded = False
        return model

    def roles(self) -> dict[str, Role]:
        # A module can keep layers private by leaving them out of its `state_dict`.
        state = unwrapped(self._module).state_dict()
        listed = {TorchTensor(value).identity() for value in state.values() if isinstance(value, torch.Tensor)}
        roles, tensors = {}, self.tensors()
        tables = set(wrapped_tables(self._module))
        for name, entry in entries_of(self._module):
            tensor = tensors[name]
            if isinstance(tensor, OffloadedTensor) and entry.key in entry.owner._buffers:
                entry = entry._replace(value=tensor.read())
            role = entry.role(name, self._module)
            if entry.value in tables:
                role = role._replace(is_table=True)
            is_private = name not in state and TorchTensor(entry.value).identity() not in listed
            roles[name] = role._replace(use=Use.LOCAL) if is_private and role.use is Use.EXCHANGED else role
        return roles

    def begin(self) -> None:
        self._watch.start()
        for value in self._module.parameters():
            # DeepSpeed trains its own copy in float32, and writes it over the model at each step.
            if hasattr(value, "set_full_hp_param"):
                value.set_full_hp_param(value.detach())

    def finish(self, has_trained: bool) -> bool:
        return self._watch.stop()


class StateDict(Model):
    """A dict with tensors of PyTorch."""

    def __init__(self, values: Mapping[str, object]) -> None:
        self._values = values

    def _keys(self) -> dict[str, str]:
        """The key for each name. A name has no prefix of a wrapper."""
        keys = [key for key in self._values if not key.endswith("_extra_state")]
        names = [key.replace("_orig_mod.", "") for key in keys]
        if all(name.startswith("module.") for name in names):
            names = [name[len("module.") :] for name in names]
        return dict(zip(names, keys))

    def tensors(self) -> dict[str, Tensor]:
        return {name: tensor_of(self._values, key) for name, key in self._keys().items()}

    def roles(self) -> dict[str, Role]:
        owners: dict[Hashable, tuple[Entry, nn.Module]] = {}
        tensors = [one for one in self._values.values() if isinstance(one, torch.Tensor)]
        shows_roles = all(isinstance(one, nn.Parameter) or one.requires_grad for one in tensors)
        self.has_searched_heap = not shows_roles and may_inspect()
        # The largest module comes last, so each tensor gets its outermost module.
        for root in sorted([] if shows_roles else live_models(), key=lambda module: len(list(module.modules()))):
            owners.update({TorchTensor(entry.value).identity(): (entry, root) for _, entry in entries_of(root)})
        owners.pop(None, None)
        roles = {}
        for name, key in self._keys().items():
            value, tensor = self._values[key], tensor_of(self._values, key)
            if tensor.identity() in owners:
                entry, root = owners[tensor.identity()]
                roles[name] = entry.role(name, root)
            elif isinstance(value, nn.Parameter) and not value.requires_grad:
                roles[name] = Role(Use.CONSTANT if is_named_as_computed(name) else Use.FROZEN)
            elif isinstance(value, torch.Tensor) and not (value.is_floating_point() or value.is_complex()):
                roles[name] = Role(Use.LOCAL, is_buffer=True)
            else:
                roles[name] = plain_role(name, tensor)
        return roles
