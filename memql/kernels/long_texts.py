"""Conditions on texts that are too long and too varied for a dictionary, and so are Python strings.

Changing the case of a text with a single character outside ASCII takes twenty times as long as encoding it. So a
conversion is put off, and a condition screens the encoded texts as it does those of a dictionary.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, IntArray, Kind, ListColumn, TypedColumn
from memoradb.core.columnar.encoded_strings import EncodedStrings
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.ram.footprint import items_bytes
from memoradb.core.scalars.allocation import counted
from memoradb.core.values import Value

from .per_string import Conversion, StringFunction

PIECE_CHARACTERS: Final = 1 << 18
"""The text that is encoded and searched at once. Its passes stay in the processor's cache."""

SCREENED_MIN: Final = 1 << 14
"""The text that is converted in about the fixed time of a screen."""


class Texts:
    """The strings of a column without its nulls, in pieces of bounded size."""

    def __init__(self, strings: list[str], nulls: BoolArray | None, ends: IntArray) -> None:
        self.strings, self.nulls = strings, nulls
        cuts = np.flatnonzero(np.diff(ends // PIECE_CHARACTERS)) + 1
        self._bounds = [0, *cuts.tolist(), len(strings)]
        self._encoded: dict[int, EncodedStrings] = {}

    @staticmethod
    def of(column: ListColumn) -> Texts | None:
        """Return None unless the column has only strings and nulls, enough text, and no huge string."""
        kinds = set(map(type, column.items))
        if kinds - {type(None)} != {str}:
            return None
        strings: list[str] = column.items if len(kinds) == 1 else [s for s in column.items if s is not None]  # pyright: ignore[reportAssignmentType]
        lengths = np.fromiter(map(len, strings), np.int64, len(strings))
        if lengths.sum() < SCREENED_MIN or lengths.max() > PIECE_CHARACTERS:
            return None
        return Texts(strings, None if len(kinds) == 1 else column.nulls(), lengths.cumsum())

    def pieces(self) -> Iterator[list[str]]:
        """Yield the strings in order."""
        for start, stop in zip(self._bounds, self._bounds[1:], strict=False):
            check_cancelled()
            yield self.strings[start:stop]

    def tested(self, condition: StringFunction) -> Column:
        """Apply a condition. Once its screen has left most of a piece undecided, the other pieces skip it."""
        parts: list[BoolArray] = []
        is_screened = condition.screen is not None
        for number, strings in enumerate(self.pieces()):
            if not is_screened:
                parts.append(condition.of_strings(strings))
                continue
            if (encoded := self._encoded.get(number)) is None:
                encoded = self._encoded[number] = EncodedStrings.of(strings)
                counted(self, encoded.text.nbytes)
            found, undecided = condition.screened(encoded)
            if rows := np.flatnonzero(undecided).tolist():
                found[rows] = condition.of_strings([strings[row] for row in rows])
                is_screened = 2 * len(rows) <= len(strings)
            parts.append(found)
        found = np.concatenate(parts)
        if self.nulls is None:
            return TypedColumn(Kind.BOOLEAN, found)
        spread = np.zeros(len(self.nulls), np.bool_)
        spread[~self.nulls] = found
        return TypedColumn(Kind.BOOLEAN, spread, self.nulls)


class ConvertedTexts(ListColumn):
    """The result of a ``Conversion``. Conditions read ``texts``; other readers build ``items`` on demand."""

    def __init__(self, texts: Texts, convert: Conversion) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.texts, self.convert = texts, convert

    @property
    def is_computed(self) -> bool:
        """Whether the converted strings exist."""
        return "items" in self.__dict__

    @cached_property
    def items(self) -> list[Value]:  # pyright: ignore[reportIncompatibleVariableOverride]
        converted: list[Value] = []
        for strings in self.texts.pieces():
            some = self.convert.of(strings)
            counted(self.texts, items_bytes(some))
            converted += some
        if self.texts.nulls is None:
            return converted
        rest = iter(converted)
        return [None if is_null else next(rest) for is_null in self.texts.nulls.tolist()]

    def __len__(self) -> int:
        return len(self.texts.strings if self.texts.nulls is None else self.texts.nulls)

    def nulls(self) -> BoolArray | None:
        return self.texts.nulls
