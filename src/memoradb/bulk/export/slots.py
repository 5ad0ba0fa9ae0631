"""The columns of exported files, with headers that the import reads back."""

from __future__ import annotations

from typing import Final, TypeAlias

from memoradb.core.columns import Kind

Slot: TypeAlias = tuple[str, str, bool]
"""An exported column: (property key, type, is list)."""

COLUMN_TYPES: Final = {Kind.INTEGER: "long", Kind.FLOAT: "double", Kind.BOOLEAN: "boolean"}
"""The header type for each kind of ``TypedColumn``."""


def slot_name(slot: Slot) -> str:
    """Return the header of an exported column.

    >>> slot_name(("born", "date", False)), slot_name(("tags", "string", True))
    ('born:date', 'tags:string[]')
    """
    key, type, is_list = slot
    return f"{key}:{type}{'[]' if is_list else ''}"
