"""Loads the model files of a swarm into a script's model."""

from __future__ import annotations

import os
from pathlib import Path

from ._check_frozen import check_frozen
from ._environment import some_of
from ._exchange import Exchange
from ._kinds import model_of
from ._model import Use
from ._model_file import read_model_file
from ._statistics_watch import note_loaded_statistics


def load_weights(model: object, *paths: str | os.PathLike[str]) -> None:
    """Loads files such as `model.safetensors` and `local.safetensors` into a model that is built as in training.

    No file has the frozen weights, so load those first. It warns if they may differ from those of the training.
    The buffers of a private script count as frozen, and it refuses other values than the training's.
    If `common_statistics` returns other values than the file's, which `load_statistics` reads, it warns in a swarm,
    and raises elsewhere.
    """
    files = [read_model_file(Path(path)) for path in paths]
    # A personalised model has local tensors of its own, which win over those of local.safetensors.
    ordered = sorted(files, key=lambda file: "ownFrom" in file.metadata)
    stored = {name: values for file in ordered for name, values in file.tensors.items()}
    target = model_of(model, check_output=False)
    if target.is_sharded:
        raise ValueError("The model is sharded. Call medoid.load_weights before you shard it.")
    tensors, roles = target.tensors(), target.roles()

    unfit = [name for name in stored if name not in tensors or tensors[name].shape != stored[name].shape]
    if unfit:
        names = some_of([f"{name} {stored[name].shape}" for name in unfit])
        raise ValueError(f"The model has no tensor {names}. Build it as the training script does.")

    unfrozen = [name for name in stored if roles[name].use is not Use.EXCHANGED]
    exchange = Exchange(target, unfrozen, ())
    missing = sorted(exchange.names - stored.keys())
    if missing and all(roles[name].is_buffer for name in missing):
        # A private script keeps its buffers constant. Only the digest tells these from forgotten local ones.
        buffers = [name for name, role in roles.items() if role.is_buffer and role.use is Use.EXCHANGED]
        exchange = Exchange(target, unfrozen, (), constant=[name for name in buffers if name not in stored])
        if exchange.frozen_digest() not in [file.metadata.get("frozen") for file in files]:
            raise ValueError(
                f"No file has the tensor {some_of(missing)}. If the training was private, first load the same "
                "pretrained weights and buffers as in training. If it was local, also pass local.safetensors."
            )
    elif missing:
        raise ValueError(
            f"No file has the tensor {some_of(missing)}. If it was frozen in training, load its pretrained weights "
            "and freeze it. If it was local, also pass local.safetensors."
        )

    check_frozen(exchange, tensors, files)
    for name, values in stored.items():
        if 0 not in values.shape:
            tensors[name].load_exact(values.data, values.is_wide)
    for path, file in zip(paths, files):
        if file.statistics is not None:
            note_loaded_statistics(os.fspath(path), *file.statistics)
