"""The measuring round: the script runs its usual loop, but the weights stand still, and BatchNorm averages its batches.

Layers in eval mode keep their statistics. Schedulers and the optimisers of PyTorch take their steps as usual.
"""

from __future__ import annotations

import contextlib
import sys
from collections import Counter


class MeasuringPass:
    """One pass through the script's loop, from the construction until `close`."""

    def __init__(self, model: object, is_sharded: bool) -> None:
        #: Whether the script has asked if this round measures. It may then measure in its own way.
        self.is_known = False
        self._samples: Counter[int] = Counter()
        self._patches = contextlib.ExitStack()

        # PyTorch has the hooks since version 2.
        if hasattr(sys.modules.get("torch.optim.optimizer"), "register_optimizer_step_post_hook"):
            from ._measuring_torch import measuring_in_torch

            self._patches.enter_context(measuring_in_torch(self._share_of_batch, is_sharded))

        # Keras has this class since version 3.
        if hasattr(sys.modules.get("keras"), "Layer"):
            from ._measuring_keras import measuring_in_keras

            self._patches.enter_context(measuring_in_keras(self._share_of_batch, model))

    @property
    def has_measured(self) -> bool:
        return self.is_known or bool(self._samples)

    def close(self) -> None:
        self._patches.close()

    def _share_of_batch(self, layer: object, size: int) -> float:
        """The weight of a layer's next batch in its mean. The first batch replaces the old statistics."""
        self._samples[id(layer)] += size
        return size / max(1, self._samples[id(layer)])
