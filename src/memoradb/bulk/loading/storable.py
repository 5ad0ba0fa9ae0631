"""Reject rows that the graph cannot store: invalid property keys or values, and empty labels.

Sources only parse their formats. These checks apply to all of them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, ListColumn
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.errors import TypeMismatch
from memoradb.core.semantics import check_storable
from memoradb.core.values import Value

from ..mapping.rows import NodeRows, RelationshipRows, without
from ..values.columns import key_fault

_TEXTS: Final = frozenset((str, type(None)))
"""The value types of most list-backed columns, which need no per-value check."""


def storable[R: (NodeRows, RelationshipRows)](rows: R) -> R:
    """Return the part with its unstorable rows moved to ``bad``."""
    wrong: dict[int, str] = {}
    columns: dict[str, Column] = {}
    for key, column in rows.columns.items():
        fault = key_fault(key)
        if fault is not None:
            nulls = column.nulls()
            wrong |= dict.fromkeys(range(rows.count) if nulls is None else np.flatnonzero(~nulls).tolist(), fault)
            continue
        columns[key] = column
        # Other column classes hold only scalars, vectors and typed lists.
        if isinstance(column, ListColumn) and not isinstance(column, TextColumn):
            wrong |= {row: f"`{key}`: {reason}" for row, reason in _no_properties(column.items)}
    if isinstance(rows, NodeRows):
        codes = rows.labels.codes
        for code, labels in enumerate(rows.labels.options):
            if "" in labels:
                at = range(rows.count) if codes is None else np.flatnonzero(codes == code).tolist()
                wrong |= dict.fromkeys(at, "a label is empty")
    rows.columns = columns
    return without(rows, wrong)


def _no_properties(values: list[Value]) -> Iterator[tuple[int, str]]:
    if set(map(type, values)) <= _TEXTS:
        return
    for row, value in enumerate(values):
        try:
            check_storable(value)
        except TypeMismatch as error:
            yield row, error.message.removesuffix(".")
