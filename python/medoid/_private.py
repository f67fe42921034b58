"""A PyTorch module that trains by DP-SGD. docs/PRIVACY.md explains the mechanism."""

from __future__ import annotations

from typing import Callable

import torch
from torch import nn

from . import _secure
from ._clipping import Batch, ClippedSum, Records
from ._connection import Privacy
from ._environment import some_of, warn
from ._model import Role, Use
from ._modules import Module, unwrapped
from ._torch import TorchTensor

#: The first gradient raises if the loss raises for each of this many records.
_TRIED_RECORDS = 16


class PrivateModule(Module):
    """Exchanges no buffers, and raises at the usual ways in which records reach a model without noise."""

    def __init__(self, module: nn.Module, records: int) -> None:
        super().__init__(module, check_output=False)
        if any(value.is_complex() for value in module.parameters()):
            raise TypeError("A private script cannot train complex parameters. Use pairs of real ones.")
        self._records = records
        self._buffers = self._checksums()
        self._privacy: Privacy | None = None
        self._steps = 0
        self._hooks: list[torch.utils.hooks.RemovableHandle] = []
        self._is_tried = False
        self._has_warned = False
        self._require_separate_records()

    def roles(self) -> dict[str, Role]:
        return {
            name: role._replace(use=Use.CONSTANT) if role.is_buffer and role.use is Use.EXCHANGED else role
            for name, role in super().roles().items()
        }

    def allow(self, privacy: Privacy) -> None:
        """Called with each request to train, for which medoid has paid."""
        self._privacy, self._steps = privacy, 0
        trained = [value for value in self._module.parameters() if value.requires_grad]
        self._hooks = [value.register_hook(_refuse_backward) for value in trained]

    def finish(self, has_trained: bool) -> bool:
        for hook in self._hooks:
            hook.remove()
        self._privacy = None
        self._require_same_buffers()
        if has_trained and self._steps == 0:
            raise RuntimeError("A private script must call swarm.private_gradient between receive and send.")
        return False

    def set_gradient(self, loss: Callable[[Batch], torch.Tensor], dataset: Records) -> None:
        privacy = self._privacy
        if privacy is None:
            raise RuntimeError("The script calls private_gradient outside a round. Call it between receive and send.")
        if self._steps >= privacy["steps"]:
            raise RuntimeError(
                f"medoid has paid for {privacy['steps']} private gradient until the next send. "
                "For more steps in a round, raise the protocol's parameter local."
            )
        if len(dataset) != self._records:
            raise ValueError(
                f"The data set has {len(dataset)} records, but private_records is {self._records}. "
                "Pass the whole data set: private_gradient draws the batch."
            )
        self._require_separate_records()
        self._steps += 1
        clipped = ClippedSum(unwrapped(self._module), loss, dataset, privacy["clip"])
        # Under the script's known seed, Dropout would tie a record's gradient to its place in the batch.
        with torch.random.fork_rng(devices=range(torch.cuda.device_count()) if torch.cuda.is_initialized() else []):
            torch.manual_seed(_secure.seed())
            if not self._is_tried:
                clipped.require_a_gradient(range(min(self._records, _TRIED_RECORDS)))
                self._is_tried = True
            clipped.add(_secure.poisson_sample(self._records, privacy["sampling"]))
        self._require_same_buffers()
        if clipped.fault is not None and not self._has_warned:
            self._has_warned = True
            warn(f"Some records count as 0 in private_gradient: {clipped.fault}")
        _secure.add_noise(clipped.total, privacy["noise"])
        gradient = clipped.total / (privacy["sampling"] * privacy["records"])
        for value, part in zip(clipped.parameters.values(), gradient.split(clipped.sizes)):
            value.grad = part.view(value.shape).to(value.dtype).to(value.device)

    def _require_separate_records(self) -> None:
        for name, layer in self._module.named_modules():
            has_statistics = getattr(layer, "running_mean", None) is not None
            is_batch_norm = isinstance(layer, nn.modules.batchnorm._BatchNorm)
            if (has_statistics and layer.training) or (is_batch_norm and not has_statistics):
                raise ValueError(
                    f"The layer {name} takes statistics from the records, without noise. "
                    "Use GroupNorm, or keep the layer in eval mode with stored statistics."
                )

    def _checksums(self) -> dict[str, tuple[str, int]]:
        return {name: TorchTensor(value).checksum() for name, value in unwrapped(self._module).named_buffers()}

    def _require_same_buffers(self) -> None:
        changed = [name for name, checksum in self._checksums().items() if self._buffers.get(name) != checksum]
        if changed:
            raise ValueError(
                f"The buffer {some_of(changed)} has changed, and may hold facts about records without noise. "
                "A private script must keep all buffers as they were at medoid.join."
            )


@torch.utils.hooks.unserializable_hook
def _refuse_backward(gradient: torch.Tensor) -> None:
    raise RuntimeError("backward gives a gradient without noise. A private script must use swarm.private_gradient.")
