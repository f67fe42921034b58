"""The scales of weights that bitsandbytes has quantised. They are neither parameters nor buffers."""

from __future__ import annotations

import hashlib
from typing import Iterator

from torch import nn

from ._frozen import parts_of
from ._model import is_instance
from ._torch import TorchTensor


def digest_of_scales(layer: nn.Module) -> bytes:
    """Empty if the layer's weight has no scales."""
    parts = b"".join(_parts_of_scales(layer))
    return parts and hashlib.sha256(parts).digest()


def _parts_of_scales(layer: nn.Module) -> Iterator[bytes]:
    weight = layer._parameters.get("weight")
    # FSDP replaces the weight, and so the layer has the state too.
    state = getattr(weight, "quant_state", None) or vars(layer).get("quant_state")
    if state is not None and is_instance(state, "bitsandbytes.functional", "QuantState"):
        # Double quantisation subtracts a mean, whose last bits depend on the device.
        for scales in [state.absmax, *([state.offset, state.state2.absmax] if state.nested else [])]:
            yield from parts_of(state.quant_type, TorchTensor(scales), is_exact=not state.nested)
    # The first forward pass moves the scales of 8-bit weights to the layer's state.
    found = (getattr(owner, "SCB", None) for owner in (weight, vars(layer).get("state")))
    scales = next((one for one in found if one is not None), None)
    if scales is not None:
        yield from parts_of("int8", TorchTensor(scales), is_exact=True)
