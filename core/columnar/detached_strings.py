"""A column of strings that reads no file, so that a result stays valid after its database is closed or purged."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from .. import limits
from ..numeric.arrays import as_index, distinct_places
from ..values import Value
from .columns import BoolArray, IntArray, StringColumn
from .encoded_strings import EncodedStrings

Codes = NDArray[np.int32]


class DetachedStrings:
    """Row i is ``entries[codes[i]]``, or null for -1. A list of entries may belong to an append-only dictionary."""

    __slots__ = ("codes", "entries")

    def __init__(self, codes: Codes, entries: list[str] | EncodedStrings) -> None:
        self.codes = codes
        self.entries = entries

    @staticmethod
    def of(column: StringColumn) -> DetachedStrings:
        """Detach a column. Each distinct string that is in a file is copied once."""
        strings = column.dictionary.strings()
        if isinstance(strings, list):  # not the dictionary itself, which a checkpoint may move to files
            return DetachedStrings(column.codes, strings)
        used, codes = _renumbered(column.codes)
        pieces = list(column.dictionary.pieces(used, as_bytes=False))
        encoded = [piece for piece in pieces if isinstance(piece, EncodedStrings)]
        # Keep the form that most strings have. Long texts are decoded now, or reading the rows would hold them twice.
        if 2 * sum(map(len, encoded)) > len(used) and sum(map(_size, pieces)) <= limits.BATCH_BYTES:
            parts = [EncodedStrings.of(piece) if isinstance(piece, list) else piece for piece in pieces]
            return DetachedStrings(codes, EncodedStrings.at(*EncodedStrings.joined(parts)))
        decoded: list[str] = []
        for piece in pieces:
            decoded += piece if isinstance(piece, list) else piece.decoded()
        return DetachedStrings(codes, decoded)

    def __len__(self) -> int:
        return len(self.codes)

    def item(self, position: int) -> Value:
        return self.slice(position, position + 1).values()[0]

    def values(self) -> list[Value]:
        entries = self.entries
        if isinstance(entries, list):
            return [None if code < 0 else entries[code] for code in self.codes.tolist()]
        if len(self) < len(entries):
            return self.compacted().values()
        return np.fromiter([*entries.decoded(), None], object, len(entries) + 1).take(self.codes).tolist()

    def take(self, positions: IntArray) -> DetachedStrings:
        return DetachedStrings(self.codes.take(positions), self.entries)

    def slice(self, start: int, stop: int) -> DetachedStrings:
        return DetachedStrings(self.codes[start:stop], self.entries)

    def nulls(self) -> BoolArray | None:
        mask = self.codes < 0
        return mask if mask.any() else None

    def compacted(self) -> DetachedStrings:
        """Return the same rows with only the entries that they use."""
        used, codes = _renumbered(self.codes)
        entries, index = self.entries, as_index(used)
        if isinstance(entries, EncodedStrings):
            return DetachedStrings(codes, entries.take(index))
        if isinstance(index, slice):
            return DetachedStrings(codes, entries[index])
        return DetachedStrings(codes, [entries[code] for code in index.tolist()])


def _renumbered(codes: Codes) -> tuple[Codes, Codes]:
    """Return the distinct codes of strings in ascending order, and each row's position among them or -1."""
    used, places = distinct_places(codes)
    positions = np.arange(len(codes), dtype=np.int32) if places is None else places.astype(np.int32)
    if len(used) and used[0] < 0:
        return used[1:], positions - 1
    return used, positions


def _size(piece: list[str] | EncodedStrings) -> int:
    return sum(map(len, piece)) if isinstance(piece, list) else int(piece.lengths().sum())
