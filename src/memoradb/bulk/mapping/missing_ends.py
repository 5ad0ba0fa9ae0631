"""Explain a relationship without an endpoint in the terms of its plan."""

from __future__ import annotations

from .plan import ColumnNames, ForeignKey, Relationships, columns_in


def why_blank(entry: object, side: str) -> str:
    """Explain a relationship without an id for its ``side``, the start or the end."""
    if isinstance(entry, ForeignKey):
        if (side == "end") == entry.reverse:
            return f"the key of `{entry.source}` is missing, so the row gets no `{entry.type}`; choose another key"
        way = 'in a plan, give the link null = [""]'
        return f"{_listed(entry.column)} is an empty text, which names no node for `{entry.type}`; {way}"
    if isinstance(entry, Relationships) and entry.at:
        columns = entry.source_column if side == "start" else entry.target_column
        if columns is not None:
            return f"the {side} is missing in {_listed(columns)}; if that is expected, add `skip_unknown = true`"
    return f"the {side} is missing"


def _listed(columns: ColumnNames) -> str:
    return " + ".join(f"`{column}`" for column in columns_in(columns))
