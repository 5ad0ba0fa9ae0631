"""A dictionary-encoded column of names, such as the labels or the type of each row."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct


@dataclass(frozen=True, slots=True)
class Choice:
    """The distinct tuples of names, and the code of each row. If ``codes`` is None, all rows have the first option."""

    options: Sequence[tuple[str, ...]]
    codes: IntArray | None = None

    def take(self, rows: IntArray) -> Choice:
        """Return the column restricted to the given rows."""
        return self if self.codes is None else replace(self, codes=self.codes.take(rows))

    def groups(self, count: int) -> Iterator[tuple[tuple[str, ...], IntArray | None]]:
        """Yield each option that occurs, with its rows or None if it covers them all."""
        if self.codes is None:
            if count:
                yield self.options[0], None
            return
        used = distinct(self.codes).tolist()
        for code in used:
            yield self.options[code], None if len(used) == 1 else np.flatnonzero(self.codes == code)


def choice_of(names: Sequence[tuple[str, ...]]) -> Choice:
    """Dictionary-encode the names of each row."""
    codes: dict[tuple[str, ...], int] = {}
    found = np.fromiter((codes.setdefault(name, len(codes)) for name in names), np.int64, len(names))
    return Choice(list(codes), found)


def names_in_cell(cell: object, separator: str) -> tuple[str, ...]:
    """Return the names in a list, or in a text that a ``separator`` may split.

    >>> names_in_cell(["A", None], ""), names_in_cell("A;B", ";"), names_in_cell("A;B", ""), names_in_cell(None, ";")
    (('A',), ('A', 'B'), ('A;B',), ())
    """
    if isinstance(cell, list):
        return tuple(str(name) for name in cell if name)
    if not cell:
        return ()
    return tuple(filter(None, str(cell).split(separator))) if separator else (str(cell),)
