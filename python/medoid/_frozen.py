"""The digest by which members compare the tensors that they do not exchange."""

from __future__ import annotations

import hashlib
import json
import os
from typing import Iterator, Mapping

from ._environment import say
from ._model import Model, Role, Use
from ._tensors import Tensor


def frozen_digest(
    model: Model, fixed: Mapping[str, Role], replacements: Mapping[str, Tensor] | None = None
) -> str | None:
    """The field `frozen` of `hello`. `fixed` has the frozen and the constant tensors.

    `replacements` count in place of the model's tensors of the same names.

    Up to 0.3.0, the digest had PEFT's spare copies and no scales. A swarm with such a digest or such members keeps it.
    """
    description, tensors = model.description(), {**model.tensors(), **(replacements or {})}
    if not (fixed or description):
        return None
    spare, scales = _spare_copies(model), model.scales()
    current, earlier = hashlib.sha256(description.encode()), hashlib.sha256(description.encode())
    differs = any(name in spare or name in scales for name in fixed)
    # One pass makes both, because all ranks of a sharded model must read the same tensors.
    for name, role in fixed.items():
        for part in parts_of(name, tensors[name], is_exact=role.use is Use.FROZEN):
            earlier.update(part)
            if differs and name not in spare:
                current.update(part)
        if name in scales and name not in spare:
            current.update(scales[name])
    if not differs:
        return earlier.hexdigest()
    known = os.environ.get("MEDOID_FROZEN", "").split()
    if current.hexdigest() in known or earlier.hexdigest() not in known:
        return current.hexdigest()
    say("This swarm compares frozen weights as medoid 0.3.0 does: with PEFT's original_module, and without scales.")
    return earlier.hexdigest()


def parts_of(name: str, tensor: Tensor, is_exact: bool) -> Iterator[bytes]:
    yield json.dumps([name, tensor.shape, None if is_exact else tensor.outline()]).encode()
    if is_exact:
        yield from tensor.pieces()


def _spare_copies(model: Model) -> set[str]:
    """PEFT keeps the original of each layer that it trains whole. That of a new head is random, and nothing uses it."""
    names = list(model.tensors())
    trained = {name.partition(".modules_to_save.")[0] for name in names if ".modules_to_save." in name}
    originals = {name for name in names if name.partition(".original_module.")[0] in trained}
    if not originals:
        return originals
    # An original that is tied to another layer is still in use.
    identities = model.identities()
    used = {identities[name] for name in names if name not in originals} - {None}
    return {name for name in originals if identities[name] not in used}
