"""Explain the bad rows of a given foreign key that a default key causes."""

from __future__ import annotations

from collections.abc import Iterator

from ..hints import Use, counted_rows
from ..mapping.header import Role
from .links import ROW, column_in_option, find_column
from .recognition import Recognition
from .references import Table, holds_most, other_keys


def key_hints(recognition: Recognition) -> Iterator[str]:
    """Yield a hint for each default key that does not fit. Call it after ``link``."""

    def labelled(label: str) -> Table | None:
        return next((table for table in recognition.tables if label in (*table.header.names, table.space)), None)

    referred_to = {field.space for header in recognition.headers for field in header.fields if field.space}
    referred_to.update(nodes.space for *_, target in recognition.foreign_keys if (nodes := labelled(target)))
    for _, label, column, target in recognition.foreign_keys:
        table, nodes = labelled(label), labelled(target)
        if table is None or (place := find_column(table.header, column)) is None:
            continue
        if _has_default_key(table) and table.space not in referred_to and (repeats := table.values(table.key).repeats):
            yield (
                f"{table.header.where}: the key `{table.names[table.key]}` repeats in {counted_rows(repeats)}; "
                f"to keep each row as a node, start over with {Use('key', f'{label}={ROW}')}"
            )
        if nodes and _has_default_key(nodes) and (key := _better_key(table, place, nodes)) is not None:
            yield (
                f"{table.header.where}: `{table.names[place]}` holds values of `{nodes.names[key]}` in "
                f"{nodes.header.where}, not of its key `{nodes.names[nodes.key]}`; to link them, start over with "
                f"{Use('key', f'{nodes.label}={column_in_option(nodes.header, key)}')}"
            )


def _has_default_key(table: Table) -> bool:
    return table.is_keyed and not table.has_given_key and table.header.place(Role.ID) is None


def _better_key(table: Table, place: int, nodes: Table) -> int | None:
    """Return the unique column that holds the values of a foreign key, if the key of its target lacks them."""
    keys = table.sample(place)
    if not keys or holds_most(nodes, keys):
        return None
    for key in other_keys(nodes, keys):
        if (nodes, key) != (table, place) and nodes.values(key).share == 1 and holds_most(nodes, keys, key):
            return key
    return None
