"""Clips the gradient of each record, and adds the results up. One record thus moves the sum by at most 1.

Records of one form share a call of vmap. A record goes through plain autograd only if vmap fails on that record itself,
so no other record decides how its gradient is computed.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import Hashable, NamedTuple, Sequence

import torch

from ._gradients import Gradients, NoGradientError
from ._origin import type_and_place
from ._records import Reader, Record
from ._vmap import Divergence, Failure, Meter

#: The most records of a chunk, and without a graphics card the most numbers in their gradients.
_MAX_CHUNK, _MAX_CHUNK_NUMBERS = 256, 2**23
#: The most memory for the activations and gradients of a chunk. On a graphics card it is a quarter of the free memory.
_MAX_CHUNK_BYTES = 2**28
#: The most memory for records that wait for others of their form.
_MAX_WAITING_BYTES = 2**26
#: The most paths through the branches of the loss that get chunks. Each costs a pass over the remaining records.
_MAX_PATHS = 4
#: The most forms whose plans are kept for the next step.
_MAX_FORMS = 1024
#: Matches the errors that come from vmap's own limits, and not from the values of a record.
_LIMIT_OF_VMAP = re.compile(r"vmap|functorch|torch\.func|[Bb]atching rule|doesn't have storage|the broadcast shape")
_UNLIKE, _LARGE = "the records differ in their shapes, types or texts", "a record or its gradient needs much memory"


class Plan(NamedTuple):
    """A path through the branches of the loss, and the memory that a record needs on it."""

    path: list[bool]
    bytes: int


class ClippedSum:
    """The sum of g / max(clip, |g|) over the gradients g of records.

    A record counts as 0 if its gradient is not finite, or if reading it or its loss raises: an error would reveal it.
    """

    def __init__(self, gradients: Gradients, reader: Reader, clip: float, plans: dict[Hashable, list[Plan]]) -> None:
        """`plans` has the plans of earlier steps for each form, and gets the new ones. They change only the speed."""
        self._plans = plans
        self._gradients = gradients
        self._reader = reader
        self._clip = clip
        self._by_autograd = 0
        self.sizes = [value.numel() for value in gradients.parameters.values()]
        self.total = torch.zeros(sum(self.sizes), dtype=torch.float64, device="cpu")
        #: The number of records that have added something other than 0.
        self.contributors = 0
        #: The number of records that count as 0, for each reason.
        self.faults: Counter[str] = Counter()
        #: The reason for each record that had a call of its own.
        self.singles: dict[int, str] = {}

    def add(self, indices: Sequence[int]) -> None:
        waiting: dict[Hashable, list[Record]] = {}
        size = 0
        for index in indices:
            try:
                record = self._reader.read(index)
                waiting.setdefault(record.form, []).append(record)
                size += record.bytes
            except Exception as error:
                self.faults[type_and_place(error)] += 1
            if size > _MAX_WAITING_BYTES or index == indices[-1]:
                for records in waiting.values():
                    if len(records) > 1:
                        self._add_alike(records)
                    else:
                        self._add_single(records[0], _UNLIKE if len(waiting) > 1 else _LARGE)
                waiting, size = {}, 0

    def _add_alike(self, records: list[Record]) -> None:
        form, by_autograd = records[0].form, self._by_autograd
        known = self._plans.pop(form, [])
        used: list[tuple[int, Plan]] = []
        while records and len(used) < _MAX_PATHS:
            plan = known.pop(0) if known else self._probe(records)
            if plan is None:
                continue
            size = max(1, self._chunk_size(plan.bytes))
            chunks = [records[start : start + size] for start in range(0, len(records), size)]
            others = [other for chunk in chunks for other in self._add_chunk(chunk, plan.path)]
            if size == 1:
                self.singles.update({record.index: _LARGE for record in records})
            used.append((len(records) - len(others), plan))
            records = others
        for record in records:
            self._add_single(record, "the loss takes other branches for each")
        if len(self._plans) < _MAX_FORMS and self._by_autograd == by_autograd:
            # The most common path comes first. The last place stays free for a new one.
            plans = [plan for _, plan in sorted(used, key=lambda pair: -pair[0])] + known
            self._plans[form] = plans[: _MAX_PATHS - 1]

    def _probe(self, records: list[Record]) -> Plan | None:
        """Takes one record from the list and adds it, to learn its path. Takes all if vmap can run none of them."""
        first, meter = records.pop(), Meter()
        path: list[bool] = []
        try:
            with self._gradients.isolated(), meter:
                gradients = self._gradients.together([first], path)
        except Failure as failure:
            reason, is_limit = _reason_of(failure), _LIMIT_OF_VMAP.search(str(failure.error))
        else:
            self._add_clipped(gradients)
            return Plan(path, meter.peak)
        self._add_by_autograd(first, reason)
        # Before any branch, a limit of vmap holds for all records of a form.
        while records and not path and is_limit:
            self._add_by_autograd(records.pop(), reason)
        return None

    def _chunk_size(self, bytes_of_one: int) -> int:
        device = self._gradients.device
        if device.type == "cuda":
            # The driver counts PyTorch's cache as taken, but new tensors come from there.
            cached = torch.cuda.memory_reserved(device) - torch.cuda.memory_allocated(device)
            free = torch.cuda.mem_get_info(device)[0] + cached
            # Clipping holds each gradient in float32, and its square.
            return min(_MAX_CHUNK, free // 4 // max(8 * len(self.total), bytes_of_one))
        return min(_MAX_CHUNK, _MAX_CHUNK_NUMBERS // len(self.total), _MAX_CHUNK_BYTES // max(1, bytes_of_one))

    def _add_chunk(self, chunk: list[Record], path: list[bool]) -> list[Record]:
        """Returns the records that leave `path`. A failed chunk is halved, so a bad record costs few calls."""
        others: list[Record] = []
        pending = [chunk]
        while pending:
            chunk = pending.pop()
            try:
                with self._gradients.isolated():
                    gradients = self._gradients.together(chunk, path)
            except Divergence as divergence:
                others += [record for record, follows in zip(chunk, divergence.follows) if not follows]
                parts = [[record for record, follows in zip(chunk, divergence.follows) if follows]]
            except Failure as failure:
                parts = [chunk[: len(chunk) // 2], chunk[len(chunk) // 2 :]] if len(chunk) > 1 else []
                reason = _reason_of(failure)
            else:
                self._add_clipped(gradients)
                continue
            if not parts:
                self._add_by_autograd(chunk[0], reason)
            pending += filter(None, parts)
        return others

    def _add_single(self, record: Record, reason: str) -> None:
        self.singles[record.index] = reason
        self._add_chunk([record], [])

    def _add_by_autograd(self, record: Record, reason: str) -> None:
        try:
            with self._gradients.isolated():
                found = self._gradients.alone(record)
        except Exception as error:
            self.faults[str(error) if isinstance(error, NoGradientError) else type_and_place(error)] += 1
            return
        self._by_autograd += 1
        self.singles[record.index] = reason
        pairs = zip(found, self._gradients.parameters.values())
        self._add_clipped([(torch.zeros_like(value) if one is None else one.to_dense())[None] for one, value in pairs])

    @torch.no_grad()
    def _add_clipped(self, gradients: Sequence[torch.Tensor]) -> None:
        """The first axis of each tensor counts the records."""
        rows = [gradient.reshape(len(gradient), -1).float() for gradient in gradients]
        # Each copy to or from the CPU waits for the GPU, so all tensors share one. A model may span several GPUs.
        device = self._gradients.device
        lengths = torch.stack([row.square().sum(1).to(device) for row in rows]).cpu().double().sum(0).sqrt()
        is_finite = lengths.isfinite()
        if not is_finite.all():
            self.faults["the gradient is not finite"] += int((~is_finite).sum())
            # A factor of 0 would not do: 0 x NaN is NaN.
            rows, lengths = [row[is_finite.to(row.device)] for row in rows], lengths[is_finite]
        self.contributors += int(lengths.count_nonzero())
        factors = (1 / lengths.clamp(min=self._clip)).float().to(device)[:, None]
        sums = torch.empty(len(self.total), dtype=torch.float32, device=device)
        for part, row in zip(sums.split(self.sizes), rows):
            # Not a product of matrices, which autocast or a GPU may compute with few digits.
            part.copy_((row * factors.to(row.device)).sum(0))
        self.total += sums.cpu()


def _reason_of(failure: Failure) -> str:
    sentence = re.split(r"\.\s|\n", str(failure.error))[0]
    place = type_and_place(failure.error, failure)
    return f"torch.func.vmap raises {place}" + (f": {sentence}" if _LIMIT_OF_VMAP.search(sentence) else "")
