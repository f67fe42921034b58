"""The versions of PyTorch that the package needs. docs/guides/scripts.md#supported-versions lists them."""

from __future__ import annotations

import re
from typing import NamedTuple

#: test/pytorch/oldest tests this version. An older one is refused only for a `Feature` that fails on it.
OLDEST_PYTORCH = "2.3"


class Feature(NamedTuple):
    name: str
    #: The first version of PyTorch on which it works.
    since: str
    #: Completes the sentence "Upgrade PyTorch".
    alternative: str = ""


#: Older versions have neither `LRScheduler` nor hooks for an optimiser's steps.
SCHEDULES = Feature("Advancing a scheduler", "2.0", ", or compute the learning rate from swarm.round")
#: `Draws` and `Meter` keep weak references to storages. These dangle without pytorch/pytorch#109039.
PRIVACY = Feature("A private script", "2.2")
SHARDING = Feature("A sharded model", "2.7", ", or use DDP")


def require_pytorch(feature: Feature) -> None:
    """The daemon recognises the error by its code."""
    import torch

    if _release_of(torch.__version__) < _release_of(feature.since):
        raise RuntimeError(
            f"MODEL_TRAINER_OLD_PYTORCH: {feature.name} needs PyTorch {feature.since} or later, and this is "
            f"{torch.__version__}. Upgrade PyTorch{feature.alternative}."
        )


def _release_of(version: str) -> list[int]:
    """NVIDIA's containers have versions such as 2.2.0a0+81ea7a4, which counts as 2.2."""
    return [int(number) for number in re.findall(r"\d+", version)[:2]]
