"""A PyTorch module that trains by DP-SGD. docs/guides/privacy.md explains the mechanism."""

from __future__ import annotations

from collections import Counter
from typing import Callable, Hashable

import torch
from torch import nn

from . import _secure
from ._clipping import ClippedSum, Plan
from ._connection import Privacy
from ._environment import some_of, warn
from ._gradients import Batch, Gradients
from ._model import Role, Use, is_instance
from ._modules import Module, unwrapped
from ._optimiser_state import OptimiserState
from ._private_advice import ClassWeightWatch, idle_dropout_layers
from ._private_scalers import forbid_unscaling
from ._records import Reader, Records
from ._torch import TorchTensor
from ._trial import Trial

#: A smaller batch says too little about the data set for a warning about all of its records.
_MIN_TELLING_BATCH = 8
#: Above this share of a batch, failures are more than a few odd records.
_LARGE_SHARE = 0.25
_SEED_ADVICE = (
    "A fixed seed gives every record the same random numbers, such as one dropout mask, and a seed from a counter or "
    "from the record's index voids epsilon. Seed only before you build the model."
)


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
        self.optimiser_state = OptimiserState()
        self._hooks: list[torch.utils.hooks.RemovableHandle] = []
        #: The loss and the model of the last step, as far as they decide the memory that a record needs.
        self._setting: object = None
        self._plans: dict[Hashable, list[Plan]] = {}
        self._is_tried = False
        self._warned: set[str] = set()
        self._require_separate_records()

    def roles(self) -> dict[str, Role]:
        return {
            name: role._replace(use=Use.CONSTANT) if role.is_buffer and role.use is Use.EXCHANGED else role
            for name, role in super().roles().items()
        }

    def allow(self, privacy: Privacy) -> None:
        """Called with each request to train, for which medoid has paid."""
        self._privacy, self._steps = privacy, 0
        self._guard()

    def _guard(self) -> None:
        trained = [value for value in self._module.parameters() if value.requires_grad]
        self._hooks = [value.register_hook(_refuse_backward) for value in trained]
        for layer in self._module.modules():
            if isinstance(layer, (nn.Embedding, nn.EmbeddingBag)) and layer.max_norm and layer.weight.requires_grad:
                self._hooks.append(layer.register_forward_pre_hook(_refuse_lookup))

    def _end_guard(self) -> None:
        for hook in self._hooks:
            hook.remove()

    def finish(self, has_trained: bool) -> bool:
        self._end_guard()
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
                f"medoid has charged the budget for {privacy['steps']} private gradient until the next send. "
                "Call private_gradient once after each receive. "
                "For more steps in a round, raise the protocol's parameter local."
            )
        is_indexed = hasattr(dataset, "__len__") and hasattr(dataset, "__getitem__")
        # Indexing a DataFrame selects a column.
        if not is_indexed or is_instance(dataset, "pandas", "DataFrame"):
            raise TypeError(
                f"private_gradient cannot draw records from a {type(dataset).__name__}. "
                "Pass the whole data set as a list, or as a Dataset with a length, such as a TensorDataset."
            )
        if len(dataset) != self._records:
            raise ValueError(
                f"The data set has {len(dataset)} records, but private_records is {self._records}. "
                "Pass the whole data set: private_gradient draws the batch."
            )
        self._require_separate_records()
        self._steps += 1
        self._end_guard()
        try:
            gradients, reader = Gradients(unwrapped(self._module), loss), Reader(dataset)
            modes = [layer.training for layer in self._module.modules()]
            setting = getattr(loss, "__code__", type(loss)), list(gradients.parameters), modes
            if setting != self._setting:
                self._setting, self._plans = setting, {}
                self._warn_of_idle_dropout()
            with gradients.generators.restored(), reader.generators.restored():
                clipped = self._clipped_sum(gradients, reader, privacy)
        finally:
            self._guard()
        self._require_same_buffers()
        _secure.add_noise(clipped.total, privacy["noise"])
        gradient = clipped.total / (privacy["sampling"] * privacy["records"])
        for value, part in zip(gradients.parameters.values(), gradient.split(clipped.sizes)):
            # Fused optimisers rely on a gradient with the strides of its parameter, as autograd gives it.
            value.grad = torch.empty_like(value).copy_(part.view(value.shape).to(value.dtype))
            forbid_unscaling(value.grad)

    def _clipped_sum(self, gradients: Gradients, reader: Reader, privacy: Privacy) -> ClippedSum:
        if not self._is_tried:
            weights = ClassWeightWatch()
            with weights:
                trial = Trial(gradients, reader, self._records, lambda: self._inspect(gradients))
            trial.require_no_error()
            weights.report()
            self._is_tried = True
            if trial.unreached:
                warn(
                    f"The loss did not reach {some_of(trial.unreached)} on the records that were tried. "
                    "A parameter that it never reaches gets only noise, so freeze it."
                )
        batch = _secure.poisson_sample(self._records, privacy["sampling"])
        clipped = ClippedSum(gradients, reader, privacy["clip"], self._plans)
        clipped.add(batch)
        self._report(clipped, len(batch))
        if reader.has_set_seed:
            self._warn_once("seeded data", f"The data set sets a seed for each record. {_SEED_ADVICE}")
        # The script may have broken since the first step. Waiting for a batch of only zeros would let one good record
        # decide whether it ends.
        if clipped.contributors <= len(batch) / 2:
            Trial(gradients, reader, self._records, lambda: None).require_no_error()
        return clipped

    def _inspect(self, gradients: Gradients) -> None:
        self._require_same_buffers()
        if gradients.generators.has_known_seed():
            self._warn_once("seeded loss", f"The loss sets a seed. {_SEED_ADVICE}")
        parameters = unwrapped(self._module).named_parameters()
        written = [name for name, value in parameters if gradients.snapshot.has_changed(value)]
        if written:
            self._warn_once(
                "written",
                f"The loss writes to {some_of(written)}, as an embedding with max_norm does. private_gradient undoes "
                "that after each record. To keep a limit on the values, apply it to all of them after optimizer.step.",
            )

    def _report(self, clipped: ClippedSum, batch: int) -> None:
        def share(count: int) -> str:
            return f"{count} of {batch} in this step ({100 * count / batch:.3g} %)"

        # Each cause is reported once, and again when it first affects a large part of a batch, or all of it.
        for reason, lost in clipped.faults.most_common():
            which = "All" if lost == batch else "Some"
            text = f"{which} records count as 0 in private_gradient, {share(lost)}: {reason}"
            self._warn_once(f"{which} {lost > _LARGE_SHARE * batch} {reason}", text)
        singles = len(clipped.singles)
        if batch >= _MIN_TELLING_BATCH and singles > batch / 2:
            reason = Counter(clipped.singles.values()).most_common(1)[0][0]
            text = f"private_gradient falls back to one record at a time, which is slower, for {share(singles)}"
            self._warn_once("singles", f"{text}: {reason}")

    def _warn_of_idle_dropout(self) -> None:
        if names := idle_dropout_layers(unwrapped(self._module)):
            self._warn_once(
                "dropout",
                f"The loss gets no dropout from the layer {some_of(names)}, because of eval mode. Call model.train() "
                "after each receive, and then eval() on any BatchNorm layer.",
            )

    def _warn_once(self, kind: str, text: str) -> None:
        if kind not in self._warned:
            self._warned.add(kind)
            warn(text)

    def _require_separate_records(self) -> None:
        for name, layer in self._module.named_modules():
            has_statistics = getattr(layer, "running_mean", None) is not None
            is_batch_norm = isinstance(layer, nn.modules.batchnorm._BatchNorm)
            if (has_statistics and layer.training) or (is_batch_norm and not has_statistics):
                raise ValueError(
                    f"The layer {name} takes statistics from the records, without noise. "
                    "Use GroupNorm, or keep the layer in eval mode with stored statistics: "
                    "call eval() on it before medoid.join, and after each model.train()."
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


def _refuse_lookup(layer: nn.Module, inputs: object) -> None:
    raise RuntimeError(
        "An embedding with max_norm changes the rows that it looks up, without noise. "
        "Between receive and send, a private script may call it only within swarm.private_gradient."
    )
