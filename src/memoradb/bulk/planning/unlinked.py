"""List the columns that look like links but have none, with the reason. The user cannot review what a plan omits."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

from msgspec.structs import replace

from ..mapping.header import Role
from ..mapping.plan import ColumnName, ForeignKey, Nodes, Plan, Relationships, Unlinked
from ..values.names import is_key_name, stem_of
from .drafts import Draft
from .endpoint_labels import suggested_label
from .evidence import Judge
from .links import PLACEHOLDER, column_name, type_for_column
from .references import Naming, Table

_FURTHER_COLUMN: Final = "COLUMN"
"""Stands for the part of a key that the user must name."""


def in_nodes(plan: Plan, table: Table, tables: Sequence[Table], judge: Judge) -> Iterator[Unlinked]:
    """Yield the unlinked columns of a table of nodes. ``tables`` are all such tables."""
    labels = (*table.header.names, table.space)
    entries = [*plan.foreign_keys, *(doubt.entry for doubt in plan.doubts)]
    linked = [entry.column for entry in entries if isinstance(entry, ForeignKey) and entry.source in labels]
    linked += (listed.column for listed in plan.unlinked if listed.table == table.label)
    for entry in entries:
        if isinstance(entry, Relationships) and entry.files == list(table.header.files):
            linked += (column for column in (entry.source_column, entry.target_column) if column is not None)
    others = [other for other in tables if other is not table]
    for place, field in enumerate(table.header.fields):
        column = column_name(table.header, place)
        if field.role is not Role.PROPERTY or column in linked or field.name in plan.settings.vectors:
            continue
        named = _named_table(field.name, others)
        members = [] if plan.settings.format == "csv" else _members(table, place)
        label = named.label if named else None
        if members or _holds_lists(table, place):
            yield list_of_values(plan, table.label, column, field.name, label, members)
        elif is_key_name(field.name) and not _is_own_key(plan, table, place, named, judge):
            target = label or PLACEHOLDER
            entry = ForeignKey(type_for_column(field.name, target), table.label, column, target)
            yield Unlinked(table.label, column, _reason(table, place, others, named, judge), entry)


def list_of_values(
    plan: Plan, label: str, column: ColumnName, name: str, target: str | None, members: Sequence[str] = ()
) -> Unlinked:
    """Describe a column of lists, whose objects may have ``members``. Without a target, its name suggests a new one."""
    target = target or suggested_label(name) or PLACEHOLDER
    entry = ForeignKey(type_for_column(name, target), label, column, target)
    if members:
        entry.each = name
        entry.column = f"{name}.{next(filter(is_key_name, members), members[0])}"
    is_new = target != PLACEHOLDER and all(nodes.label != target for nodes in plan.nodes)
    reason = f"it holds lists{' of objects' if members else ''}, which only a plan can link"
    return Unlinked(label, column, reason, entry, Nodes(target) if is_new else None)


def part_of_key(entry: ForeignKey, column: ColumnName, key: ColumnName) -> Unlinked:
    """Describe a link to a column that mostly repeats. As it stands, it would make hardly any relationships."""
    reason = f"`{key}` repeats in `{entry.target}`, so it may be a part of a key of several columns"
    wider = replace(entry, column=(column, _FURTHER_COLUMN), target_key=(key, _FURTHER_COLUMN))
    return Unlinked(entry.source, column, reason, wider)


def further_key(entry: Relationships, column: ColumnName) -> Unlinked:
    """Describe a column of a table of relationships that is named like a key."""
    return Unlinked(entry.type, column, "the rows are relationships, and only nodes can have further links")


def in_relationships(entry: Relationships, header: Draft) -> Iterator[Unlinked]:
    """Yield the columns of a table of relationships that are named like the key of something else."""
    ends = (entry.source_column, entry.target_column)
    for place, field in enumerate(header.fields):
        column = column_name(header, place)
        if field.role is Role.PROPERTY and is_key_name(field.name) and stem_of(field.name) and column not in ends:
            yield further_key(entry, column)


def _holds_lists(table: Table, place: int) -> bool:
    """Return whether a column has lists in its first rows. Lists of fractions are vectors or measurements."""
    field = table.header.fields[place]
    if field.type is not None:
        return field.array and field.type not in ("float", "double")
    lists = [value for value in table.first_values(place) if isinstance(value, list)]
    return bool(lists) and not any(isinstance(items[0], float) for items in lists if items)


def _members(table: Table, place: int) -> list[str]:
    """Return the members of the first object, if a column has lists of objects. These are stored as JSON text."""
    for value in table.first_values(place):
        if isinstance(value, str) and value.startswith("[{"):
            with suppress(ValueError, RecursionError):
                return list(json.loads(value)[0])
            break
    return []


def _named_table(name: str, others: Sequence[Table]) -> Table | None:
    """Return the table that a column's name suggests most."""
    named = max(others, key=lambda other: other.naming(name, False), default=None)
    if named is not None and named.naming(name, False) >= Naming.ENDING:
        return named
    return next((other for other in others if other.ends_like(name)), None)


def _is_own_key(plan: Plan, table: Table, place: int, named: Table | None, judge: Judge) -> bool:
    """Return whether a column is just the key of its table, which needs no link."""
    if place != table.key:
        return False
    if any(entry.target == table.label and entry.target_key is None for entry in plan.foreign_keys):
        return True
    if named is not None:
        return False
    column = column_name(table.header, place)
    is_chosen = any(entry.label == table.label and entry.key == column for entry in plan.nodes)
    return is_chosen or judge.is_own_id(table, place)


def _reason(table: Table, place: int, others: Sequence[Table], named: Table | None, judge: Judge) -> str:
    """Say why a column that is named like a key has neither a link nor a doubt."""
    name = table.names[place]
    if not others:
        return "there is no other table of nodes"
    if not judge.examines(table.header.fields[place]):
        return "it was not examined, since the header declares types"
    if not table.sample(place):
        return "its first rows have no values"
    if table.counts_rows(place):
        return "its values may be row numbers"
    if named is not None:
        return f"its values do not clearly identify the rows of `{named.label}`"
    for other in others:
        own = other.place_of(name)
        if own is not None and stem_of(name) and not other.seems_unique(own):
            return f"it repeats in `{other.label}` too, so it may be a part of a key of several columns"
    return "no table has that name, and no key was found with its values"
