"""Finds the joined model's tensors in a PyTorch module: the tensors themselves, or copies with the received values."""

from __future__ import annotations

from collections import defaultdict
from typing import Hashable, Mapping, Sequence

import torch
from torch import Tensor, nn

from ._model import Model
from ._torch import TorchTensor

#: Of a larger tensor, about this many evenly spaced values are compared.
_MAX_VALUES = 64


class JoinedNames:
    """`received` has the bytes of each exchanged tensor, in the model's order."""

    def __init__(self, model: Model, received: Mapping[str, memoryview]) -> None:
        self._received = received
        # These keep their memory, so that no other tensor can get its address.
        self._tensors = model.tensors()
        self._by_identity: dict[Hashable, str] = {}
        for name, tensor in self._tensors.items():
            # Of the names of a tied tensor, one is exchanged.
            if type(tensor) is TorchTensor and self._by_identity.get(tensor.identity()) not in received:
                self._by_identity[tensor.identity()] = name
        self._by_identity.pop(None, None)
        self._by_values: dict[torch.dtype, dict[Hashable, list[str]]] = {}

    def of_originals(self, tensors: Sequence[Tensor]) -> dict[int, str]:
        """The names of those that share their memory with the joined model, by the `id` of each tensor."""
        identities = {id(one): TorchTensor(one).identity() for one in tensors if _is_plain(one)}
        return {key: self._by_identity[one] for key, one in identities.items() if one in self._by_identity}

    def of_copies(self, tensors: Sequence[Tensor]) -> dict[int, str]:
        """The same for the tensors of a copy. It is empty if they belong to another model."""
        tensors = [one for one in tensors if _is_plain(one)]
        names: dict[int, str] = {}
        for tensor in tensors:
            # Tensors with equal values get their names in order.
            equals = self._names_by_values(tensor.dtype).get(_key_of(tensor), ())
            if name := next((one for one in equals if one not in names.values()), None):
                names[id(tensor)] = name

        # Any two models may have the same frozen weights, and the same zeros and ones.
        telling = [one for one in tensors if one.requires_grad] or tensors
        matches = [id(one) in names for one in telling if _sample_of(one).unique().numel() > 1]
        return names if 2 * sum(matches) > len(matches) else {}

    def _names_by_values(self, dtype: torch.dtype) -> dict[Hashable, list[str]]:
        if dtype not in self._by_values:
            names = self._by_values[dtype] = defaultdict(list)
            for name, data in self._received.items():
                values = torch.frombuffer(data, dtype=torch.float32).view(self._tensors[name].shape)
                names[_key_of(values, dtype)].append(name)
        return self._by_values[dtype]


def _is_plain(tensor: Tensor) -> bool:
    is_dense = type(tensor) in (Tensor, nn.Parameter) and tensor.layout == torch.strided
    return is_dense and tensor.is_floating_point() and not tensor.is_meta and tensor.numel() > 0


def _sample_of(tensor: Tensor) -> Tensor:
    return tensor.detach().flatten()[:: tensor.numel() // _MAX_VALUES | 1].cpu()


def _key_of(tensor: Tensor, dtype: torch.dtype | None = None) -> Hashable:
    """Equal for equal tensors, after a conversion to `dtype`."""
    return tuple(tensor.shape), tuple(_sample_of(tensor).to(dtype or tensor.dtype).tolist())
