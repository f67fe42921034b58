"""The kinds of tensors in plain Python, and the interface that they share with those of NumPy and PyTorch."""

from __future__ import annotations

import array
import math
import zlib
from abc import ABC, abstractmethod
from typing import Any, Hashable, Iterator, MutableMapping, Protocol, Sequence, runtime_checkable

#: Large tensors are read in pieces of this many numbers, which bounds the memory for copies.
PIECE = 1 << 22


class Tensor(ABC):
    """A tensor of the script. `memory` is its place in the shared memory, as bytes of float32.

    Unless a class has its own `exact` and `load_exact`, its `load` and `store` also take a view of float64.
    """

    #: A complex tensor has one more axis, of length 2: the real and the imaginary part.
    shape: list[int]
    device = "cpu"
    #: Whether float32 would round its values.
    is_wide = False

    @abstractmethod
    def load(self, memory: memoryview) -> None: ...

    @abstractmethod
    def store(self, memory: memoryview) -> None: ...

    def exact(self) -> memoryview:
        """The values as bytes of float64 if the tensor is wide, and else of float32."""
        data = memoryview(bytearray((8 if self.is_wide else 4) * math.prod(self.shape)))
        self.store(_typed(data, self.is_wide))
        return data

    def load_exact(self, data: memoryview, is_wide: bool) -> None:
        self.load(_typed(data, is_wide))

    def store_change(self, memory: memoryview, is_buffer: bool) -> None:
        """Stores the tensor over the values that it was loaded from, and undoes the rounding of that load.

        A parameter gets the rounding error back, so that small updates of the swarm add up. A buffer gets it back only
        where it has not changed, because the error could make a small variance negative.
        """
        self.store(memory)

    @abstractmethod
    def pieces(self) -> Iterator[bytes]:
        """The values as float32."""

    def checksum(self) -> tuple[str, int]:
        """The type of the numbers, and a number that changes with the values."""
        total = 0
        for piece in self.pieces():
            total = zlib.crc32(piece, total)
        return "float32", total

    def is_infinite(self) -> bool:
        """Whether it contains an infinity, as a mask does."""
        return False

    def identity(self) -> Hashable:
        """Tied tensors have the same identity. None if it is unknown."""
        return None

    def outline(self) -> Sequence[int]:
        """A few coarse figures of the finite values, which differences in the last bits almost never change.

        They are the norm in steps of 3 %, and two projections of the normalised values in steps of 0.25.
        """
        squares, first, second = self.moments()
        if not 0 < squares < math.inf:
            return []
        norm = math.sqrt(squares)
        # The offset keeps round values, such as a norm of 1, away from the border between two steps.
        return [math.floor(x + 1 / math.e) for x in (32 * math.log(norm), 4 * first / norm, 4 * second / norm)]

    def moments(self) -> tuple[float, float, float]:
        """The sums of x², x cos(i) and x sin(i) over the finite values x at the positions i."""
        values = (x for piece in self.pieces() for x in array.array("f", piece))
        squares = first = second = 0.0
        for i, x in enumerate(values):
            if math.isfinite(x):
                squares, first, second = squares + x * x, first + x * math.cos(i), second + x * math.sin(i)
        return squares, first, second


def _typed(data: memoryview, is_wide: bool) -> memoryview[Any]:
    return data.cast("d") if is_wide else data


@runtime_checkable
class NumberList(Protocol):
    """A list of numbers, an `array.array`, or anything that is indexed like them."""

    def __len__(self) -> int: ...

    def __getitem__(self, index: int, /) -> float: ...

    def __setitem__(self, index: int, value: float, /) -> None: ...


class Numbers(Tensor):
    is_wide = True

    def __init__(self, values: NumberList) -> None:
        self.shape = [len(values)]
        self._values = values

    def load(self, memory: memoryview) -> None:
        for i, value in enumerate(memory.cast("f")):
            self._values[i] = value

    def exact(self) -> memoryview:
        return memoryview(array.array("d", (self._values[i] for i in range(len(self._values))))).cast("B")

    def load_exact(self, data: memoryview, is_wide: bool) -> None:
        for i, value in enumerate(data.cast("d" if is_wide else "f")):
            # A counter or an index must stay a whole number.
            self._values[i] = int(value) if isinstance(self._values[i], int) and value.is_integer() else value

    def store(self, memory: memoryview) -> None:
        memory[:] = b"".join(self.pieces())

    def pieces(self) -> Iterator[bytes]:
        yield array.array("f", (self._values[i] for i in range(len(self._values)))).tobytes()


class Number(Numbers):
    """A single number. It cannot change in place, so `load` replaces it in its owner."""

    def __init__(self, owner: MutableMapping[str, object], key: str, value: float) -> None:
        super().__init__([value])
        self.shape = []
        self._owner, self._key = owner, key

    def load(self, memory: memoryview) -> None:
        super().load(memory)
        self._owner[self._key] = self._values[0]

    def load_exact(self, data: memoryview, is_wide: bool) -> None:
        super().load_exact(data, is_wide)
        self._owner[self._key] = self._values[0]
