"""How to read a column of a database server. Each dialect has one table from its declared types to these."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from memoradb.core.extras import import_extra

from ...values.decimals import is_exact
from ...values.spellings import DIGITS_MAX
from .snapshot import Encoded

sqlalchemy: Any = import_extra("sqlalchemy", "sql", "Importing from a database server")

type Sql = Callable[[Any], Any]
"""Makes an expression of SQLAlchemy from a column."""


@dataclass(frozen=True)
class Reading:
    """The way from a declared type to a value of MemQL."""

    encoded: Encoded | None = None
    selected: Sql = lambda column: column
    is_text: bool = False
    """Whether the value becomes text for lack of a type, which the report says."""
    comparison: str = ""
    """Columns that share this name have the same value only where they are read alike."""
    unless: Misfit | None = None


class Misfit(NamedTuple):
    """The values that a reading cannot hold, and the reading for a column with any of them."""

    suspected: Sql
    """The condition that finds them."""
    instead: Reading
    is_confirmed: Callable[[Any], bool] = lambda cell: True


class Declared(NamedTuple):
    """A column's type."""

    type: str
    """Its name, for the report."""
    reading: Reading
    is_array: bool = False


PLAIN: Final = Reading()
INTEGER: Final = Reading(comparison="integer")
TEXT: Final = Reading(is_text=True)
DIGITS: Final = Reading("digits", is_text=True)
"""A number as text."""


def decimal_reading(precision: int | None, scale: int | None, selected: Sql = PLAIN.selected) -> Reading:
    """Return the reading of a decimal type. Without a precision, it has any number of digits on both sides."""
    has_fraction = precision is None or (scale or 0) > 0

    def is_long(column: Any) -> Any:
        return sqlalchemy.func.char_length(sqlalchemy.cast(selected(column), sqlalchemy.String)) > DIGITS_MAX

    as_text = Reading("digits", selected, is_text=True)
    misfit = Misfit(is_long, as_text, lambda cell: not is_exact(cell, has_fraction))
    is_short = precision is not None and precision <= DIGITS_MAX and (scale or 0) >= 0
    return Reading("fraction" if has_fraction else None, selected, unless=None if is_short else misfit)


def outside(low: str, high: str) -> Sql:
    """Return the condition that a column is not between two literals of SQL."""
    return lambda column: ~column.between(sqlalchemy.literal_column(low), sqlalchemy.literal_column(high))
