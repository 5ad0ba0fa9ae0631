"""What an import needs of a relational database: its schema and its rows, both as of one moment."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol, TypeAlias

Fetch: TypeAlias = Callable[[int], Sequence[tuple[Any, ...]]]
"""Returns at most the given number of further rows, and none at the end."""
Encoded: TypeAlias = Literal["date", "datetime", "boolean", "fraction"]
"""The types that a database declares, but may give as text or as whole numbers."""


@dataclass(frozen=True)
class Reference:
    """A declared foreign key. Its columns are in the order of those that they refer to."""

    columns: tuple[str, ...]
    table: str
    target_columns: tuple[str, ...]


@dataclass(frozen=True)
class TableSchema:
    """The declaration of a table or a view."""

    name: str
    columns: tuple[str, ...]
    key: tuple[str, ...] = ()
    """The columns of the primary key, if every row has a value in all of them."""
    references: tuple[Reference, ...] = ()
    encoded: Mapping[str, Encoded] = field(default_factory=dict)
    """The columns whose values the driver does not give in their declared type."""
    arrays: tuple[str, ...] = ()
    """The columns that are declared as arrays."""


class Snapshot(Protocol):
    """A read-only transaction. Each method raises ``ArgumentError`` with the cause if the database fails."""

    tables: list[str]
    """The tables that an import reads by default."""
    derived: list[str]
    """The views and the like, which it reads only if a plan names them."""
    notes: list[str]
    """What else the database has that is not read."""

    def describe(self, name: str) -> TableSchema:
        """Return the declaration of one of ``tables`` or ``derived``."""
        ...

    def count(self, table: str, null_in: Sequence[str] = ()) -> int:
        """Count the rows of a table, or only those with a null in one of some columns."""
        ...

    def select(self, table: str, columns: Sequence[str]) -> AbstractContextManager[Fetch]:
        """Read some columns of a table. The same arguments give the rows in the same order."""
        ...

    def close(self) -> None:
        """End the transaction and disconnect."""
        ...
