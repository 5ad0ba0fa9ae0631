"""Brings the engines' rows into one form, so that they can be compared."""

from __future__ import annotations

from datetime import UTC, date, datetime, time
from decimal import Decimal
from typing import Any, Final

from bench.engine.adapters import Rows
from memoradb import DateTime

SET_COLUMNS: Final = {"complex1": (8, 9, 11, 12), "complex12": (3,)}
"""The columns that hold unordered collections: lists in Cypher, and joined strings in SQL."""
NOTHING_FOUND: Final = ([0], [-1])
"""The rows that stand for no match and for no path."""


def milliseconds(moment: date) -> int:
    """Return the time since 1970. A date or a time without a zone is in UTC."""
    if not isinstance(moment, datetime):
        moment = datetime.combine(moment, time())
    return round(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp() * 1_000)


def _value(value: Any) -> Any:
    if isinstance(value, DateTime):
        value = value.to_python()
    if isinstance(value, date):
        return milliseconds(value)
    if isinstance(value, float | Decimal):
        return float(f"{value:.10g}")
    return value


def _set(value: Any) -> list[str]:
    if isinstance(value, str):
        return sorted(value.split(";"))
    return sorted(item if isinstance(item, str) else "|".join(map(str, item)) for item in value or ())


def canonical(query: str, rows: Rows) -> Rows:
    """Return the rows with their ranks in front, so that their order is compared too."""
    ranked: Rows = []
    sets = SET_COLUMNS.get(query, ())
    for rank, row in enumerate(rows, 1):
        values = [_set(value) if column in sets else _value(value) for column, value in enumerate(row)]
        # Paths of equal weight may come in any order.
        is_tied = query == "complex14" and ranked and ranked[-1][-1] == values[-1]
        if values not in NOTHING_FOUND:
            ranked.append((ranked[-1][0] if is_tied else rank, *values))
    return ranked
