"""The packed form of one vector: a tag byte, the dimension as a varint, and little-endian floats.

Every VECTOR value can be packed, and so can a list of ``LIST_MIN`` to ``VECTOR_DIMENSIONS_MAX`` finite floats. A list
takes float32 if that holds it exactly and float64 otherwise, so unpacking always gives the original value.

NumPy is imported only for a vector, since clients load this module.
"""

from __future__ import annotations

import struct
from array import array
from math import isfinite
from operator import countOf
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ..errors import CorruptionError
from ..limits import VECTOR_DIMENSIONS_MAX
from ..scalars.vectors import Vector, rounded_vector
from ..values import Value
from .codec import read_varint, write_varint

if TYPE_CHECKING:
    from numpy.typing import NDArray

LIST_MIN: Final = 8
"""Minimum length of a list that is packed. Shorter ones, such as coordinates, would gain little."""

TAGS: Final = range(23, 26)
"""The tags, which continue those of ``serde``."""
VECTOR, FLOAT32_LIST, FLOAT64_LIST = TAGS


class Layout(NamedTuple):
    """What the vectors in one matrix have in common."""

    tag: int
    dimensions: int

    @property
    def dtype(self) -> str:
        """The type of the numbers."""
        return "<f8" if self.tag == FLOAT64_LIST else "<f4"

    @property
    def row_bytes(self) -> int:
        """The size of one vector's numbers."""
        return self.dimensions * (8 if self.tag == FLOAT64_LIST else 4)

    @property
    def header(self) -> bytes:
        """The bytes that precede the numbers."""
        out = bytearray((self.tag,))
        write_varint(out, self.dimensions)
        return bytes(out)

    def value(self, row: NDArray[Any]) -> Value:
        """Return the value that a row of numbers stands for."""
        return rounded_vector(row.tolist()) if self.tag == VECTOR else row.tolist()


class Packed(bytes):
    """One packed vector. It stands for a value inside storage and codecs, and never reaches a query."""

    __slots__ = ()

    @property
    def layout(self) -> Layout:
        """The vector's type and dimension."""
        return Layout(self[0], read_varint(self, 1)[0])

    def value(self) -> Value:
        """Unpack the vector."""
        return self.layout.value(self.numbers())

    def numbers(self) -> NDArray[Any]:
        """Return a read-only view of the vector's numbers."""
        import numpy as np

        layout = self.layout
        return np.frombuffer(self, layout.dtype, offset=len(self) - layout.row_bytes)


PACKABLE: Final[frozenset[type]] = frozenset((list, Vector, Packed))
"""The only types for which ``pack`` can succeed."""


def pack(value: Value) -> Packed | None:
    """Return the packed form of ``value``, or None if it has none.

    >>> len(pack([0.5] * 8)), len(pack([0.1] * 8)), pack([0.5] * 7 + [1])
    (34, 66, None)
    """
    kind: type = value.__class__
    if kind is Packed:
        return value
    if kind is Vector:
        return Packed(Layout(VECTOR, len(value)).header + struct.pack(f"<{len(value)}f", *value.elements))
    if kind is not list or not LIST_MIN <= (count := len(value)) <= VECTOR_DIMENSIONS_MAX:
        return None
    if value[0].__class__ is not float or countOf(map(type, value), float) < count:
        return None
    if not _are_finite(value):
        return None
    raw = struct.pack(f"<{count}d", *value)
    if array("f", value[:1])[0] == value[0]:  # for decimal fractions, the first number nearly always rules float32 out
        import numpy as np

        narrow = narrowed(np.frombuffer(raw, "<f8"))
        if narrow.astype("<f8").tobytes() == raw:
            return Packed(Layout(FLOAT32_LIST, count).header + narrow.tobytes())
    return Packed(Layout(FLOAT64_LIST, count).header + raw)


def unpacked(value: Value) -> Value:
    """Return ``value``, unpacked if it is ``Packed``."""
    return value.value() if type(value) is Packed else value


def narrowed(numbers: NDArray[Any]) -> NDArray[Any]:
    """Return a float32 copy, in which numbers that are too large are infinite."""
    import numpy as np

    with np.errstate(over="ignore", under="ignore", invalid="ignore"):
        return numbers.astype("<f4", order="C")


def read_packed(data: bytes | memoryview, position: int) -> Packed:
    """Return the packed vector whose tag is at ``position``; raise CorruptionError if it is malformed."""
    import numpy as np

    layout, start, stop = _located(data, position)
    if not np.isfinite(np.frombuffer(data, layout.dtype, layout.dimensions, start)).all():
        raise _not_finite()
    return Packed(data[position:stop])


def read_unpacked(data: bytes | memoryview, position: int) -> tuple[Value, int]:
    """Return the value of ``read_packed``, and the position after it. For one vector, NumPy would cost the most."""
    layout, start, stop = _located(data, position)
    numbers = list(struct.unpack_from(f"<{layout.dimensions}{'d' if layout.tag == FLOAT64_LIST else 'f'}", data, start))
    if not _are_finite(numbers):
        raise _not_finite()
    return rounded_vector(numbers) if layout.tag == VECTOR else numbers, stop


def _located(data: bytes | memoryview, position: int) -> tuple[Layout, int, int]:
    """Return the layout of the vector at ``position``, and where its numbers start and stop."""
    dimensions, start = read_varint(data, position + 1)
    layout = Layout(data[position], dimensions)
    if not 1 <= dimensions <= VECTOR_DIMENSIONS_MAX:
        raise CorruptionError(f"An encoded vector is none: it has {dimensions:,} dimensions.")
    if (stop := start + layout.row_bytes) > len(data):
        raise CorruptionError("Encoded data is cut off.")
    return layout, start, stop


def _are_finite(numbers: list[float]) -> bool:
    return isfinite(sum(numbers)) or all(map(isfinite, numbers))  # the sum is quicker, but may overflow


def _not_finite() -> CorruptionError:
    return CorruptionError("An encoded vector is none: its elements are not all finite.")
