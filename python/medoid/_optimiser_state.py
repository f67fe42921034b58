"""Tells whether a private script's optimisers have begun without a state.

After a restart, medoid lets a script repeat the paid steps whose result was lost. That is private only if nothing
remembers them, and a state that the script has loaded may.
"""

from __future__ import annotations

import weakref

from torch.optim import Optimizer


class OptimiserState:
    def __init__(self) -> None:
        self._seen: weakref.WeakSet[Optimizer] = weakref.WeakSet()
        self.is_fresh = True
        try:
            from torch.optim.optimizer import register_optimizer_step_pre_hook
        except ImportError:
            # Before version 2, PyTorch cannot tell.
            self.is_fresh = False
        else:
            register_optimizer_step_pre_hook(self._before_step)

    def _before_step(self, optimizer: Optimizer, *_: object) -> None:
        if optimizer not in self._seen and any(optimizer.state.values()):
            self.is_fresh = False
        self._seen.add(optimizer)
