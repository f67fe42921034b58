"""Modules whose parameters are split over the ranks: by `fully_shard`, by tensor parallelism, or by the older FSDP.

The swarm sees the whole tensors under their plain names. Gathering them needs all ranks, so all take the same steps.
"""

from __future__ import annotations

import contextlib
import os
import warnings
from datetime import timedelta
from typing import Hashable, Iterable, Iterator, Mapping, Sequence, cast

import torch
from torch import distributed, nn
from torch.distributed.fsdp import (
    FSDPModule,
    FullStateDictConfig,
    FullyShardedDataParallel,
    ShardingStrategy,
    StateDictType,
)
from torch.distributed.tensor import DTensor, distribute_tensor

from ._exchange import Exchange
from ._model import Role, Use
from ._modules import Module, entries_of
from ._tensors import Tensor
from ._torch import TorchTensor

_WAIT = timedelta(minutes=10)


class ShardedTensor(TorchTensor):
    """`store`, `store_change`, `pieces` and `moments` gather the tensor. The other methods use this rank's shard."""

    def __init__(self, value: DTensor) -> None:
        self._sharded = cast(DTensor, value.detach())
        super().__init__(self._sharded.to_local())
        self.shape = [*value.shape, *([2] if value.is_complex() else [])]

    def whole(self) -> TorchTensor:
        mesh, value = self._sharded.device_mesh, self._sharded
        # With CPUOffloadPolicy the shards are not on the device of the mesh.
        if value.device.type != mesh.device_type:
            value = cast(DTensor, value.to(mesh.device_type))
        return TorchTensor(value.full_tensor())

    def load(self, memory: memoryview) -> None:
        value, whole = self._sharded, self._view(memory)
        whole = torch.view_as_complex(whole.clone()) if value.is_complex() else whole
        shard = distribute_tensor(whole, value.device_mesh, value.placements, src_data_rank=None)
        value.to_local().copy_(shard.to_local())
        torch.clear_autocast_cache()

    def store(self, memory: memoryview) -> None:
        self.whole().store(memory)

    def store_change(self, memory: memoryview, is_buffer: bool) -> None:
        self.whole().store_change(memory, is_buffer)

    def pieces(self) -> Iterator[bytes]:
        return self.whole().pieces()

    def moments(self) -> tuple[float, float, float]:
        return self.whole().moments()

    def identity(self) -> Hashable:
        # An empty shard has no address, and all ranks must find the same ties.
        return self._value.untyped_storage()._cdata, self._value.storage_offset(), tuple(self.shape)


class ShardedModule(Module):
    is_sharded = True

    def __init__(self, module: nn.Module, check_output: bool) -> None:
        if os.environ.get("MEDOID_TENSORS") == "state_dict":
            raise ValueError(
                "This swarm exchanges a whole state_dict, which cannot be sharded. Use DDP or a new swarm."
            )
        _wait_for_all_ranks()
        super().__init__(module, check_output)
        # The older wrapper cannot make a `state_dict` while it is gathered.
        self._listed = {name.replace("_orig_mod.", "") for name in _keys_of_state_dict(module)}

    @contextlib.contextmanager
    def readable(self, writes: bool = False) -> Iterator[None]:
        """Makes the module show the parameters that it trains."""
        # After a forward pass without a backward pass, it shows gathered copies.
        for part in self._module.modules():
            if isinstance(part, FSDPModule):
                part.reshard()
        units = FullyShardedDataParallel.fsdp_modules(self._module)
        if not units:
            yield
            return
        # The older wrapper has names and shapes only while it is gathered. A graphics card may be too small for that.
        gathered = units[0].summon_full_params(self._module, writeback=writes, offload_to_cpu=_can_offload(units))
        with contextlib.ExitStack() as stack:
            with _quietly():
                stack.enter_context(gathered)
            yield

    def tensors(self) -> dict[str, Tensor]:
        values = {name: entry.value for name, entry in entries_of(self._module)}
        return {
            name: ShardedTensor(one) if isinstance(one, DTensor) else TorchTensor(one) for name, one in values.items()
        }

    def roles(self) -> dict[str, Role]:
        roles = {name: entry.role(name, self._module) for name, entry in entries_of(self._module)}
        # A module can keep layers private by leaving them out of its `state_dict`.
        private = [name for name, role in roles.items() if role.use is Use.EXCHANGED and name not in self._listed]
        if private and any(name not in roles and not name.endswith("_extra_state") for name in self._listed):
            raise ValueError(f"The state_dict of a sharded model must not rename {private[0]}. Remove its hook.")
        return {name: role._replace(use=Use.LOCAL) if name in private else role for name, role in roles.items()}


class ShardedExchange(Exchange):
    """Every rank calls each method. Only rank 0 writes to the memory."""

    def __init__(self, model: ShardedModule, exchange: Sequence[str], local: Sequence[str]) -> None:
        self._readable = model.readable
        with self._readable():
            super().__init__(model, exchange, local)

    def frozen_digest(self, replacements: Mapping[str, Tensor] | None = None) -> str | None:
        with self._readable():
            return super().frozen_digest(replacements)

    def load(self, memory: memoryview) -> None:
        with self._readable(writes=True):
            super().load(memory)

    def store_first(self, memory: memoryview) -> None:
        with self._readable():
            super().store_first(memory) if distributed.get_rank() == 0 else self._lend_shards()

    def store(self, memory: memoryview) -> None:
        with self._readable():
            super().store(memory) if distributed.get_rank() == 0 else self._lend_shards()

    def _lend_shards(self) -> None:
        tensors = self._current()
        for tensor in (tensors[name] for name in self._places):
            if isinstance(tensor, ShardedTensor):
                tensor.whole()


def _keys_of_state_dict(module: nn.Module) -> Iterable[str]:
    units = FullyShardedDataParallel.fsdp_modules(module)
    if not units:
        return module.state_dict()
    config = FullStateDictConfig(offload_to_cpu=_can_offload(units))
    with _quietly(), FullyShardedDataParallel.state_dict_type(module, StateDictType.FULL_STATE_DICT, config):
        return module.state_dict()


def _can_offload(units: Sequence[FullyShardedDataParallel]) -> bool:
    """PyTorch refuses it for NO_SHARD, which it also chooses for a single rank."""
    return all(_is_on_card(unit) and unit.sharding_strategy != ShardingStrategy.NO_SHARD for unit in units)


def _is_on_card(unit: FullyShardedDataParallel) -> bool:
    return unit.compute_device != torch.device("cpu")


@contextlib.contextmanager
def _quietly() -> Iterator[None]:
    """Hides PyTorch's advice on calls that the script has not made."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        yield


def _wait_for_all_ranks() -> None:
    """A gather without all ranks would hang, or pair up with another operation of the script."""
    store = distributed.distributed_c10d._get_default_store()
    store.set(f"medoid/sharded/{distributed.get_rank()}", "")
    try:
        store.wait([f"medoid/sharded/{rank}" for rank in range(distributed.get_world_size())], _WAIT)
    except RuntimeError as error:
        raise RuntimeError(
            "The model is sharded, but not all ranks call medoid.join. Call it on every rank."
        ) from error
