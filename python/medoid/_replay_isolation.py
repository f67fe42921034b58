"""Lets a probe run the script's model without a trace in its training."""

from __future__ import annotations

import contextlib
import random
import sys
from typing import Any, Iterator, Sequence

import torch
from torch import nn

from ._eager import eager
from ._snapshot import Snapshot

#: Up to this many weights are copied. The others are watched for writes, which is slower.
_COPIED_VALUES = 2**26


@contextlib.contextmanager
def isolated(model: object, layers: Sequence[nn.Module], seed: int) -> Iterator[None]:
    """Seeds the global random numbers. Afterwards restores them, and the model's tensors, attributes and modes."""
    buffers = [buffer for layer in layers for buffer in layer.buffers(recurse=False)]
    snapshot = Snapshot([model, *layers], buffers, _COPIED_VALUES)
    devices = {one.device for layer in layers for one in layer.parameters(recurse=False)}

    with contextlib.ExitStack() as stack:
        # A ScriptModule keeps its mode outside its attributes.
        for layer in layers:
            stack.callback(setattr, layer, "training", layer.training)
        for generator in snapshot.generators:
            _restore_later(stack, generator)
        _seed_globally(stack, seed, devices)

        # The script may call `receive` within autocast, which caches converted weights.
        torch.clear_autocast_cache()
        stack.callback(torch.clear_autocast_cache)
        with eager(), snapshot.restored(), torch.enable_grad():
            yield


@contextlib.contextmanager
def without_cudnn_if_recurrent(layers_in_eval_mode: Sequence[nn.Module]) -> Iterator[None]:
    """cuDNN has no backward pass for a recurrent layer in eval mode."""
    was_enabled = torch.backends.cudnn.enabled
    torch.backends.cudnn.enabled = was_enabled and not any(map(_is_recurrent, layers_in_eval_mode))
    try:
        yield
    finally:
        torch.backends.cudnn.enabled = was_enabled


def _is_recurrent(layer: nn.Module) -> bool:
    if isinstance(layer, torch.jit.ScriptModule):
        return layer.original_name in ("RNN", "LSTM", "GRU")
    return isinstance(layer, nn.RNNBase)


def _seed_globally(stack: contextlib.ExitStack, seed: int, devices: set[torch.device]) -> None:
    for library in filter(None, [random, sys.modules.get("numpy.random")]):
        _restore_later(stack, library)
        library.seed(seed)

    _restore_later(stack, torch.default_generator)
    torch.default_generator.manual_seed(seed)

    for device in devices:
        backend: Any = getattr(torch, device.type, None)
        if hasattr(backend, "get_rng_state"):
            stack.callback(backend.set_rng_state, backend.get_rng_state(device), device)
            backend.set_rng_state(torch.Generator(device).manual_seed(seed).get_state(), device)


def _restore_later(stack: contextlib.ExitStack, generator: Any) -> None:
    if hasattr(generator, "getstate"):
        stack.callback(generator.setstate, generator.getstate())
    elif hasattr(generator, "get_state"):
        stack.callback(generator.set_state, generator.get_state())
    else:
        stack.callback(setattr, generator.bit_generator, "state", generator.bit_generator.state)
