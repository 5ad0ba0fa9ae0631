"""A column that grows by one batch at a time."""

from __future__ import annotations

from typing import Final

from memoradb.core.columnar.columns import REPEATED_ROWS_MIN, Column, concat
from memoradb.core.ram.footprint import column_bytes

SHORT_PIECES_MAX: Final = 16
"""The number of short pieces in a row that are joined, since each takes more memory than its values."""


class Pieces:
    """Holds columns until they are needed as one."""

    def __init__(self) -> None:
        self.rows = self.bytes = 0
        self._columns: list[Column] = []
        self._short = self._short_bytes = 0

    def append(self, column: Column) -> None:
        """Add rows at the end."""
        self._columns.append(column)
        self.rows += len(column)
        self.bytes += (size := column_bytes(column))
        if len(column) >= REPEATED_ROWS_MIN:
            self._short = self._short_bytes = 0
            return
        self._short, self._short_bytes = self._short + 1, self._short_bytes + size
        if self._short == SHORT_PIECES_MAX:
            self._columns[-self._short :] = [joined := concat(self._columns[-self._short :])]
            self.bytes += column_bytes(joined) - self._short_bytes
            self._short = self._short_bytes = 0

    def joined(self) -> Column:
        """Return all rows, of which there must be some."""
        self._columns = [concat(self._columns)]
        self._short = self._short_bytes = 0
        return self._columns[0]
