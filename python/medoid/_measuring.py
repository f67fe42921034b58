"""The measuring round: the script runs its usual loop, but the weights stand still, and BatchNorm averages its batches.

Layers in eval mode keep their statistics. Schedulers and the optimisers of PyTorch take their steps as usual.
"""

from __future__ import annotations

import contextlib
import sys
from typing import TYPE_CHECKING

from ._measuring_outcome import Outcome
from ._model import is_instance

if TYPE_CHECKING:
    from ._exchange import Exchange
    from ._measuring_keras import KerasMeasurement
    from ._measuring_torch import TorchMeasurement
    from ._model import Model


class MeasuringPass:
    """One pass through the script's loop, from the construction until `close`.

    `given` is the argument of `join`. `memory` must hold the received model until `finish`.
    """

    def __init__(self, given: object, model: Model, exchange: Exchange, memory: memoryview) -> None:
        self.outcome = Outcome()
        self._patches = contextlib.ExitStack()
        self._torch: TorchMeasurement | None = None
        self._keras: KerasMeasurement | None = None

        # PyTorch has the hooks since version 2.
        if hasattr(sys.modules.get("torch.optim.optimizer"), "register_optimizer_step_post_hook"):
            from ._measuring_torch import TorchMeasurement

            self._torch = TorchMeasurement(given, model, exchange, memory)
            self._patches.enter_context(self._torch.running())

        # Keras has this class since version 3.
        if is_instance(given, "keras", "Layer"):
            from ._measuring_keras import KerasMeasurement

            self._keras = KerasMeasurement(given)
            self._patches.enter_context(self._keras.running())

    def close(self) -> None:
        self._patches.close()

    def finish(self) -> None:
        """Closes the pass, and leaves the statistics in the model that it should send."""
        self.close()
        if self._torch is not None:
            self._torch.finish(self.outcome)
        if self._keras is not None:
            self._keras.finish(self.outcome)
