"""Trains a model of yours in a medoid swarm. Three lines in an existing script:

    import medoid

    with medoid.join(model) as swarm:                 # 1. your model
        while swarm.receive():                        # 2. the swarm's model is now in `model`
            loss = train_one_epoch(model, data)       #    train as before
            swarm.send(samples=len(data), loss=loss)  # 3. send it back

Start the script with medoid, or without it for a local baseline:

    medoid up --swarm swarm.yaml --trainer 'python train.py'

medoid hands every script the founder's first model.
After the block, training is over, and `model` is the final one.

This package needs nothing but Python 3.8, and the libraries of your model. docs/guides/scripts.md is its manual.
"""

from typing import TYPE_CHECKING as _TYPE_CHECKING

from ._balanced_loss import BalancedLoss, balanced_loss
from ._config import config
from ._connection import VERSION, AbortedError
from ._environment import dataset, evaluates_only, member, members, name, partition, phase, state_directory
from ._load_weights import load_weights
from ._model_file import load_statistics
from ._ranks import end_with_torchrun as _end_with_torchrun
from ._statistics import Statistics, common_statistics
from ._swarm import Swarm, join
from ._swarm_seed import swarm_seed as _swarm_seed
from ._write_guard import guard_copy as _guard_copy

#: The package's version. `VERSION` is that of the protocol.
__version__ = "0.14.0"

#: The setting `seed`, which is equal at all members and not secret. Without medoid, it is 1.
seed: int

# Without `seed`, because a star import would count as reading it.
__all__ = [
    "VERSION",
    "AbortedError",
    "BalancedLoss",
    "Statistics",
    "Swarm",
    "balanced_loss",
    "common_statistics",
    "config",
    "dataset",
    "evaluates_only",
    "join",
    "load_statistics",
    "load_weights",
    "member",
    "members",
    "name",
    "partition",
    "phase",
    "state_directory",
]

if not _TYPE_CHECKING:

    def __getattr__(name: str) -> int:
        if name != "seed":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return _swarm_seed.read()


_end_with_torchrun()
_guard_copy()
