"""Serialization of untyped values in small pieces, which keeps each encoding or decoding step short."""

from __future__ import annotations

from functools import cache
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columns import ListColumn
from memoradb.core.serde import decode_column, encode_column
from memoradb.core.values import Value

PIECE: Final = 512
"""Number of values per piece."""


def encoded(items: list[Value]) -> NDArray[np.uint8]:
    """Encode values as a byte array."""
    return np.frombuffer(encode_column(ListColumn(items)), np.uint8)


@cache
def encoded_nulls(count: int) -> bytes:
    """Return the encoding of a piece that has only nulls."""
    return encode_column(ListColumn([None] * count))


def are_null(items: list[Value]) -> bool:
    """Return whether all items are null. Comparing lists stops at the first that is not."""
    return items == [None] * len(items)


def decoded(data: NDArray[Any]) -> list[Value]:
    """Decode a byte array produced by ``encoded``."""
    return list(decode_column(data.data).values())


def encoded_pieces(items: list[Value]) -> dict[str, NDArray[Any]]:
    """Encode values in pieces, and return the ``sizes`` and ``values`` arrays of a checkpoint section."""
    pieces = [encode_column(ListColumn(items[i : i + PIECE])) for i in range(0, len(items), PIECE)]
    sizes = np.fromiter(map(len, pieces), np.int64, len(pieces))
    return {"sizes": sizes, "values": np.frombuffer(b"".join(pieces), np.uint8)}
