"""Turn the results of an operation into the columns or rows of its procedure, and measure them."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from itertools import chain
from operator import length_hint
from typing import Any, Final

from msgspec import Struct
from msgspec.structs import astuple

from memoradb.core.columnar.columns import Column, FinishedColumn, ListColumn
from memoradb.core.concurrency.pieces import paced
from memoradb.core.ram.footprint import ENTRY_BYTES, NUMBER_BYTES, column_bytes
from memoradb.core.temporal.datetimes import DateTime
from memoradb.memql.exec.runtime.calls import Table
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.exec.runtime.materialise import Meter, materialise

from .fields import to_value

_FIXED: Final = frozenset((type(None), bool, int, float, DateTime))
_SCALARS: Final = _FIXED | {str}
_PLAIN: Final = _SCALARS | {list, dict}


def table_of(results: Sequence[Struct]) -> Table:
    """Return a table with a column for each field of some results of one type."""
    by_field = dict(zip(results[0].__struct_fields__, zip(*map(astuple, results), strict=True), strict=True))
    return Table(len(results), partial(_column, by_field))


def rows_of(results: Sequence[Struct], context: Context) -> list[Any]:
    """Return a deep copy of each result as a map, and charge it to the statement."""
    rows = ListColumn(list(map(to_value, paced(results))))
    context.hold(column_bytes(rows))
    return materialise(rows, context.view, Meter(context.hold))


def _column(by_field: dict[str, tuple[Any, ...]], field: str) -> Column:
    values = by_field[field]
    if values[0] is None and values.count(None) == len(values):  # half of the fields of a recall
        return FinishedColumn([*values], 0)
    kinds = set(map(type, values))
    if kinds <= _FIXED:
        return FinishedColumn(list(values), NUMBER_BYTES * len(values))
    if kinds <= _SCALARS:
        return FinishedColumn(list(values), _scalars_bytes(values))
    if kinds in ({dict}, {list}):
        items = list(chain.from_iterable(map(dict.values, values) if dict in kinds else values))
        if _SCALARS.issuperset(map(type, items)):
            copy = kinds.pop()
            return FinishedColumn(list(map(copy, values)), ENTRY_BYTES * len(values) + _scalars_bytes(items), copy)
    converted = level = list(map(to_value, paced(values)))
    size_bytes = 0
    while level:
        if not _PLAIN.issuperset(map(type, level)):
            return ListColumn(converted)
        size_bytes += _scalars_bytes(level)
        nested = [value.values() if type(value) is dict else value for value in level if type(value) not in _SCALARS]
        level = list(chain.from_iterable(nested))
    return FinishedColumn(converted, size_bytes, to_value)


def _scalars_bytes(values: Sequence[Any]) -> int:
    """Estimate the size of some values, with the characters of texts but without the items of containers."""
    return ENTRY_BYTES * len(values) + sum(map(length_hint, values))
