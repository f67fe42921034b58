"""Clips the gradient of each record, and adds the results up. One record thus moves the sum by at most 1."""

from __future__ import annotations

from typing import Callable, Dict, Generic, Protocol, Sequence, TypeVar

import torch
from torch import nn
from torch.utils._pytree import tree_map
from torch.utils.data import default_collate

Batch = TypeVar("Batch")
Tensors = Dict[str, torch.Tensor]

#: The most records of a chunk, and the most numbers in their gradients.
_MAX_CHUNK, _MAX_CHUNK_NUMBERS = 256, 2**23


class Records(Protocol):
    def __len__(self) -> int: ...

    def __getitem__(self, index: int, /) -> object: ...


class _Loss(nn.Module, Generic[Batch]):
    """Lets `functional_call` replace the model's parameters while the script's own function runs."""

    def __init__(self, model: nn.Module, loss_of_one_record: Callable[[Batch], torch.Tensor]) -> None:
        super().__init__()
        self.model = model
        # In a tuple, a loss that is a module does not become a second owner of the parameters.
        self._loss = (loss_of_one_record,)

    def forward(self, batch: Batch) -> torch.Tensor:
        return self._loss[0](batch).reshape(())


class ClippedSum:
    """The sum of g / max(clip, |g|) over the gradients g of records.

    A record counts as 0 if its gradient is not finite, or if reading it or its loss raises: an error would reveal it.
    """

    def __init__(self, model: nn.Module, loss: Callable[[Batch], torch.Tensor], dataset: Records, clip: float) -> None:
        self._loss = _Loss(model, loss)
        self._dataset = dataset
        self._clip = clip
        self.parameters = {name: value for name, value in self._loss.named_parameters() if value.requires_grad}
        self._values = {name: value.detach() for name, value in self.parameters.items()}
        first_names = {id(value): name for name, value in self.parameters.items()}
        #: For each place of a parameter, its name in `parameters`. `tie_weights` breaks a layer that is used twice.
        self._places = {
            f"{path}.{key}": first_names[id(value)]
            for path, layer in self._loss.named_modules()
            for key, value in layer._parameters.items()
            if id(value) in first_names
        }
        self._device = next(iter(self._values.values())).device
        self.sizes = [value.numel() for value in self._values.values()]
        self.total = torch.zeros(sum(self.sizes), dtype=torch.float64, device="cpu")
        #: Why the last record counted as 0, if one did.
        self.fault: str | None = None

    def require_a_gradient(self, indices: Sequence[int]) -> None:
        """Raises the error of the last record, if all of them raise one. Then the script is broken, not a record."""
        for index in indices:
            try:
                self._of_one(index)
                return
            except Exception:
                if index == indices[-1]:
                    raise

    def add(self, indices: Sequence[int]) -> None:
        size = max(1, min(_MAX_CHUNK, _MAX_CHUNK_NUMBERS // len(self.total)))
        for start in range(0, len(indices), size):
            chunk = indices[start : start + size]
            try:
                gradients = self._of_chunk(chunk)
            except Exception:
                # vmap cannot run every model, and records may differ in their shapes.
                self._add_one_by_one(chunk)
            else:
                self._add_clipped(gradients)

    def _add_one_by_one(self, indices: Sequence[int]) -> None:
        for index in indices:
            try:
                gradients = self._of_one(index)
            except Exception as error:
                self.fault = f"{type(error).__name__}: {error}".splitlines()[0]
            else:
                self._add_clipped(gradients)

    def _of_chunk(self, indices: Sequence[int]) -> list[torch.Tensor]:
        batches = tree_map(lambda tensor: tensor.unsqueeze(1), self._read(indices))
        of_each = torch.func.vmap(torch.func.grad(self._loss_at), in_dims=(None, 0), randomness="different")
        return list(of_each(self._values, batches).values())

    @torch.enable_grad()
    def _of_one(self, index: int) -> list[torch.Tensor]:
        values = {name: value.detach().requires_grad_() for name, value in self._values.items()}
        loss = self._loss_at(values, self._read([index]))
        gradients = torch.autograd.grad(loss, list(values.values()), allow_unused=True, materialize_grads=True)
        return [gradient.to_dense()[None] for gradient in gradients]

    def _loss_at(self, values: Tensors, batch: object) -> torch.Tensor:
        placed = {place: values[name] for place, name in self._places.items()}
        loss: torch.Tensor = torch.func.functional_call(self._loss, placed, (batch,), tie_weights=False)
        return loss

    def _read(self, indices: Sequence[int]) -> object:
        batch = default_collate([self._dataset[index] for index in indices])
        return tree_map(lambda part: part.to(self._device) if isinstance(part, torch.Tensor) else part, batch)

    @torch.no_grad()
    def _add_clipped(self, gradients: Sequence[torch.Tensor]) -> None:
        """The first axis of each tensor counts the records."""
        rows = [gradient.reshape(len(gradient), -1).float() for gradient in gradients]
        lengths = torch.stack([row.square().sum(1).cpu().double() for row in rows]).sum(0).sqrt()
        is_finite = lengths.isfinite()
        if not is_finite.all():
            self.fault = "the gradient is not finite"
            # A factor of 0 would not do: 0 x NaN is NaN.
            rows, lengths = [row[is_finite.to(row.device)] for row in rows], lengths[is_finite]
        factors = 1 / lengths.clamp(min=self._clip)
        for part, row in zip(self.total.split(self.sizes), rows):
            # Not a product of matrices, which autocast or a GPU may compute with few digits.
            part += (row * factors.float().to(row.device)[:, None]).sum(0).cpu()
