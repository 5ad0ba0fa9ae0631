"""What an import needs of a relational database: its schema and its rows, both as of one moment."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, Final, Literal, NamedTuple, Protocol, TypeAlias

Fetch: TypeAlias = Callable[[int], Sequence[tuple[Any, ...]]]
"""Returns at most the given number of further rows, and none at the end. It gives fewer if they may be large."""
Encoded: TypeAlias = Literal["date", "datetime", "boolean", "fraction", "duration", "time", "utc", "json", "digits"]
"""What the cells of a column stand for, if the driver gives them in another type. ``values`` converts them."""

STEP_ROWS: Final = 64
"""The rows that are fetched at once where a fetch costs no round trip. Their size is not known before they arrive."""


@dataclass(frozen=True)
class Reference:
    """A declared foreign key. Its columns are in the order of those that they refer to."""

    columns: tuple[str, ...]
    table: str
    target_columns: tuple[str, ...]
    is_enforced: bool = field(default=True, compare=False)
    """False if it is declared for only some of the rows, such as those of one partition."""


class Referred(NamedTuple):
    """A column of the row that a foreign key names, as the database itself finds it. It is null if there is none."""

    reference: Reference
    column: str


class Undecodable(NamedTuple):
    """A cell that is stored as text, but is not in the database's encoding."""

    data: bytes


@dataclass(frozen=True)
class TableSchema:
    """The declaration of a table or a view."""

    name: str
    columns: tuple[str, ...]
    key: tuple[str, ...] = ()
    """The columns of the primary key, if every row has a value in all of them."""
    references: tuple[Reference, ...] = ()
    """The foreign keys, with those of its ``ancestors``."""
    encoded: Mapping[str, Encoded] = field(default_factory=dict)
    """The columns whose values the driver does not give in their declared type."""
    arrays: tuple[str, ...] = ()
    """The columns that are declared as arrays."""
    as_text: Mapping[str, str] = field(default_factory=dict)
    """The declared type of each column that no other type of MemQL holds."""
    left_out: tuple[str, ...] = ()
    """The columns that only the database's own program can compute."""
    ancestors: tuple[str, ...] = ()
    """The tables that it inherits from, and whose ``SELECT`` therefore gives its rows too."""
    has_alike_keys: bool = False
    """Whether its key has distinct values with the same text, such as the number 1 and the text '1'."""


class Snapshot(Protocol):
    """A read-only transaction. Each method raises ``ArgumentError`` with the cause if the database fails."""

    tables: list[str]
    """The tables that an import reads by default."""
    derived: list[str]
    """The views and the like, which it reads only if a plan names them."""
    notes: list[str]
    """What else the database has that is not read."""
    has_undecodable: bool
    """Whether a fetch has given an ``Undecodable``."""

    def describe(self, name: str) -> TableSchema:
        """Return the declaration of one of ``tables`` or ``derived``."""
        ...

    def choose(self, tables: Collection[str]) -> None:
        """Name the tables that are read. The rows of any other come with those of the table that it inherits from."""
        ...

    def count(self, table: str, null_in: Sequence[str] = ()) -> int:
        """Count the rows of a table, or only those with a null in one of some columns."""
        ...

    def is_spelled_alike(self, table: str, reference: Reference) -> bool:
        """Return whether each value of a foreign key is read exactly like the key that it refers to."""
        ...

    def select(self, table: str, columns: Sequence[str | Referred]) -> AbstractContextManager[Fetch]:
        """Read some columns of a table. The same arguments give the rows in the same order."""
        ...

    def close(self) -> None:
        """End the transaction and disconnect."""
        ...
