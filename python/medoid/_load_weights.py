"""Loads the model files of a swarm into a script's model."""

from __future__ import annotations

import json
import os
from pathlib import Path

from ._checksum import is_damaged_safetensors
from ._environment import some_of, warn
from ._exchange import Exchange
from ._kinds import model_of
from ._local import Values, values_of
from ._model import Use


def load_weights(model: object, *paths: str | os.PathLike[str]) -> None:
    """Loads files such as `model.safetensors` and `local.safetensors` into a model that is built as in training.

    No file has the frozen weights, so load those first. It warns if they may differ from those of the training.
    """
    files = [_read(Path(path)) for path in paths]
    stored = {name: values for found, _ in files for name, values in found.items()}
    target = model_of(model, check_output=False)
    if target.is_sharded:
        raise ValueError("The model is sharded. Call medoid.load_weights before you shard it.")
    tensors, roles = target.tensors(), target.roles()

    unfit = [name for name in stored if name not in tensors or tensors[name].shape != stored[name].shape]
    if unfit:
        names = some_of([f"{name} {stored[name].shape}" for name in unfit])
        raise ValueError(f"The model has no tensor {names}. Build it as the training script does.")

    exchange = Exchange(target, [name for name in stored if roles[name].use is not Use.EXCHANGED], ())
    missing = sorted(exchange.names - stored.keys())
    if missing:
        raise ValueError(
            f"No file has the tensor {some_of(missing)}. If it was frozen in training, load its pretrained weights "
            "and freeze it. If it was local, also pass local.safetensors."
        )

    _check_frozen(exchange, [digest for _, digest in files if digest is not None])
    for name, values in stored.items():
        if 0 not in values.shape:
            tensors[name].load_exact(values.data, values.is_wide)


def _check_frozen(exchange: Exchange, digests: list[str]) -> None:
    """Only warns, because the digest also changes with the precision, and leaves out frozen tensors that were local."""
    if not exchange.frozen or exchange.frozen_digest() in digests:
        return
    finding = "They do not match the training's digest" if digests else "No file has their digest to check them"
    warn(
        f"The frozen tensors {some_of(exchange.frozen)} keep their present values. {finding}. "
        "Load the same pretrained weights as in training before medoid.load_weights."
    )


def _read(path: Path) -> tuple[dict[str, Values], str | None]:
    """Returns the file's tensors, and the digest of the frozen ones."""
    file = path.read_bytes()
    problem = f"{path} is damaged, or is no model file of medoid. Copy it again from a member's state directory."
    if is_damaged_safetensors(file):
        raise ValueError(problem)

    start = 8 + int.from_bytes(file[:8], "little")
    try:
        header = json.loads(file[8:start])
        digest = header.pop("__metadata__", {}).get("frozen")
        return values_of(header, memoryview(file)[start:]), digest
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise ValueError(problem) from error
