"""List the columns of a database that look like links, but for which it declares no foreign key. No rows are read."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ..mapping.plan import ForeignKey, Plan, Unlinked
from ..readers.databases.snapshot import TableSchema
from ..values.names import is_key_name, singulars, stem_of
from .links import PLACEHOLDER, type_for_column
from .unlinked import further_key, list_of_values


def undeclared(plan: Plan, tables: Mapping[str, TableSchema]) -> Iterator[Unlinked]:
    """Yield the unlinked columns that hold arrays, or are named like a key or like one of the plan's foreign keys."""
    links = {entry.column: entry for entry in plan.foreign_keys}
    labels = {singular: entry.label for entry in plan.nodes for singular in singulars(entry.label)}
    for entry in plan.relationships:
        table = tables[entry.files[0]]
        yield from (further_key(entry, column) for column in _unused_columns(table, tables) if is_key_name(column))
    for nodes in plan.nodes:
        table = tables[nodes.files[0]]
        for column in _unused_columns(table, tables):
            target = labels.get("".join(stem_of(column)))
            if column in table.arrays:
                yield list_of_values(plan, nodes.label, column, column, target)
            elif column in links or is_key_name(column):
                link = ForeignKey("", nodes.label, column, target or PLACEHOLDER)
                if column in links:
                    link.target = links[column].target
                    link.target_key = links[column].target_key
                link.type = type_for_column(column, link.target)
                yield Unlinked(nodes.label, column, "the database declares no foreign key for it", link)


def _unused_columns(table: TableSchema, tables: Mapping[str, TableSchema]) -> list[str]:
    """Return the columns that are neither a table's whole primary key nor on either side of a foreign key."""
    used = set(table.key) if len(table.key) == 1 else set[str]()
    for reference in table.references:
        used.update(reference.columns)
    for other in tables.values():
        for reference in other.references:
            if reference.table == table.name:
                used.update(reference.target_columns)
    return [column for column in table.columns if column not in used]
