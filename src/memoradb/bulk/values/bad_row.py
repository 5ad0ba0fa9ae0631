"""A row that cannot be imported, with its place and the reason."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from memoradb.core.columnar.columns import IntArray

_REASON_MAX: Final = 500
"""Maximum characters of a reported reason."""


@dataclass(frozen=True, slots=True)
class BadRow:
    """A row that cannot be loaded. ``line`` is the one-based line number, or row number in a table."""

    file: str
    line: int
    reason: str
    row: str = ""

    @property
    def short_reason(self) -> str:
        """The reason, truncated because it may quote a very long value."""
        return self.reason if len(self.reason) <= _REASON_MAX else f"{self.reason[:_REASON_MAX]} ..."

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.short_reason}"


Describe = Callable[[int, str], BadRow]
"""Builds a ``BadRow`` from a row's position in its batch and a reason."""


def described(describe: Describe, rows: IntArray) -> Describe:
    """Adapt ``describe`` to the row numbering of a subset."""
    return lambda row, reason: describe(int(rows[row]), reason)
