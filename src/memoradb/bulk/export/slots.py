"""The columns of exported files, with headers that the import reads back."""

from __future__ import annotations

from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import Kind, StringColumn
from memoradb.core.columnar.list_columns import TypedLists

Slot: TypeAlias = tuple[str, str, bool]
"""An exported column: (property key, type, is list)."""

COLUMN_TYPES: Final = {Kind.INTEGER: "long", Kind.FLOAT: "double", Kind.BOOLEAN: "boolean"}
"""The header type for each kind of ``TypedColumn``."""


def list_type(lists: TypedLists) -> tuple[str, bool]:
    """Return the (header type, is list) pair of those lists that have items."""
    return "string" if isinstance(lists.child, StringColumn) else "long", True


def list_types(lists: TypedLists) -> set[tuple[str, bool]]:
    """Return the (header type, is list) pairs that occur. An empty list has no type of item, and is written as JSON."""
    types = {list_type(lists)} if len(lists.child) else set()
    nulls = 0 if lists.mask is None else np.count_nonzero(lists.mask)
    if nulls + np.count_nonzero(np.diff(lists.offsets)) < len(lists):
        types.add(("json", False))
    return types


def slot_name(slot: Slot) -> str:
    """Return the header of an exported column.

    >>> slot_name(("born", "date", False)), slot_name(("tags", "string", True))
    ('born:date', 'tags:string[]')
    """
    key, type, is_list = slot
    return f"{key}:{type}{'[]' if is_list else ''}"
