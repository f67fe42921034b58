"""The arrays and metrics of a Flower client, in medoid's terms."""

from __future__ import annotations

from typing import TYPE_CHECKING, Hashable, Mapping, Sequence

import numpy

from ._metrics import single_number, warn_left_out
from ._model import Model, Role, Use, plain_role
from ._numpy import NumpyTensor
from ._tensors import Tensor

if TYPE_CHECKING:
    from numpy.typing import NDArray

    Array = NDArray[numpy.generic]


class ClientArrays(Model):
    """A list of arrays, with the names of `roles`."""

    expects_fedavg: bool = True

    def __init__(
        self, arrays: Sequence[Array], roles: dict[str, Role], identities: dict[str, Hashable] | None = None
    ) -> None:
        self.arrays = copies(arrays)
        self._roles = roles
        self._identities = identities or dict.fromkeys(roles)

    def tensors(self) -> dict[str, Tensor]:
        return {name: NumpyTensor(array) for name, array in zip(self._roles, self.arrays)}

    def roles(self) -> dict[str, Role]:
        return dict(self._roles)

    def identities(self) -> dict[str, Hashable]:
        return self._identities


def copies(arrays: Sequence[Array]) -> list[Array]:
    """A client's arrays often share their memory with its model."""
    return [numpy.array(array) for array in arrays]


def numbers_in(metrics: Mapping[str, object]) -> dict[str, float]:
    """Lists are not spread: an app with `--publish-metrics` must not begin to publish them after an upgrade."""
    numbers = {}
    for name, value in metrics.items():
        # Texts are usual in Flower, so they get no warning.
        if name == "samples" or isinstance(value, (str, bytes)):
            continue
        number = single_number(value)
        if number is None:
            warn_left_out(name, f"it is a {type(value).__name__}")
        else:
            numbers[name] = number
    return numbers


def guess_roles(named: Mapping[str, Array]) -> dict[str, Role]:
    """Finds the statistics of BatchNorm by their names, or among numbered arrays by their order."""
    arrays = list(named.values())
    roles = [
        plain_role(name, NumpyTensor(array)) if array.dtype.kind in "fc" else Role(Use.LOCAL, is_buffer=True)
        for name, array in named.items()
    ]
    for i, variance in enumerate(arrays if all(map(str.isdecimal, named)) else ()):
        if i > 0 and variance.ndim == 1 and variance.dtype.kind == "f" and (variance.astype(float) > 0).all():
            # PyTorch lists a BatchNorm as ..., mean, variance, counter. Keras: scale, offset, mean, variance.
            has_counter = any(one.ndim == 0 and one.dtype.kind == "i" for one in arrays[i + 1 : i + 2])
            before = 1 if has_counter else 3
            if i >= before and all(one.shape == variance.shape for one in arrays[i - before : i]):
                roles[i - 1 : i + 1] = [role._replace(is_buffer=True) for role in roles[i - 1 : i + 1]]
    return dict(zip(named, roles))
