"""Make the plan of an import from the keys that a database declares. Nothing is guessed."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import count

from memoradb.core.errors import ArgumentError

from ..files.file_groups import label_for
from ..mapping.plan import ColumnNames, ForeignKey, Nodes, Plan, Relationships
from ..readers.databases.snapshot import Reference, Snapshot, TableSchema
from ..values.columns import named
from .links import type_for, type_for_column
from .undeclared import undeclared


def add_declared(plan: Plan, snapshot: Snapshot, note: Callable[[str], None]) -> None:
    """Add a label for each table to a plan, and a type for each foreign key or join table.

    Raises:
        ArgumentError: the database has no tables.
    """
    if not snapshot.tables:
        hint = "; ".join(snapshot.notes) or None
        raise ArgumentError(f"{plan.settings.database} has no tables to import.", hint=hint)
    tables = {name: snapshot.describe(name) for name in snapshot.tables}
    tables = {name: _with_usable_references(table, tables, note) for name, table in tables.items()}
    targets = {reference.table for table in tables.values() for reference in table.references}
    labels = _labels(tables)
    families = {name for table in tables.values() if table.ancestors for name in (table.name, *table.ancestors)}
    for name, table in tables.items():
        if name not in targets | families and _only_joins(table, snapshot):
            plan.relationships.append(_relationships(table, tables, labels))
            continue
        plan.nodes.append(Nodes(_all_labels(table, labels), _columns(table.key) if table.key else None, files=[name]))
        plan.foreign_keys += _foreign_keys(table, tables, labels)
    plan.unlinked += undeclared(plan, tables)
    for text in snapshot.notes:
        note(text)
    if snapshot.derived:
        note(f"left out the views and virtual tables {named(snapshot.derived)}; a plan can name them as tables")
    if len(tables) > 1 and not targets:
        note("no table declares a foreign key; to link the tables, save a plan and add to its `foreign_keys`")


def _with_usable_references(
    table: TableSchema, tables: Mapping[str, TableSchema], note: Callable[[str], None]
) -> TableSchema:
    """Keep each foreign key once, if what it refers to is read. SQLite accepts one that refers to nothing."""
    usable: dict[Reference, None] = {}
    for reference in table.references:
        target = tables.get(reference.table)
        unlinked = f"the foreign key {named(reference.columns)} of `{table.name}` makes no links"
        if target is None:
            note(f"{unlinked}, since `{reference.table}` is not among the tables")
        elif len(reference.columns) != len(set(reference.target_columns).intersection(target.columns)):
            note(f"{unlinked}, since `{reference.table}` lacks the columns that it refers to")
        else:
            usable[_in_order_of(target.key, reference)] = None
    in_order = sorted(usable, key=lambda reference: sorted(map(table.columns.index, reference.columns)))
    return replace(table, references=tuple(in_order))


def _in_order_of(key: tuple[str, ...], reference: Reference) -> Reference:
    """Return a reference to a primary key with its columns in that key's order, and any other as it is."""
    if set(key) != set(reference.target_columns):
        return reference
    own = dict(zip(reference.target_columns, reference.columns, strict=True))
    return replace(reference, columns=tuple(own[column] for column in key), target_columns=key)


def _only_joins(table: TableSchema, snapshot: Snapshot) -> bool:
    """Return whether a table's rows are pairs: two foreign keys are its primary key, or all that it has besides one."""
    if len(table.references) != 2:
        return False
    first, second = (set(reference.columns) for reference in table.references)
    key = set(table.key)
    if first <= second or second <= first:
        return False
    # Such a table extends another, with one row for each of its rows.
    if key and (key <= first or key <= second):
        return False
    has_surrogate_key = len(key) == 1
    others = set(table.columns) - first - second - (key if has_surrogate_key else set())
    if others and key != first | second:
        return False
    # A row that lacks an endpoint would be lost as a relationship.
    return snapshot.count(table.name, null_in=sorted(first | second)) == 0


def _relationships(table: TableSchema, tables: Mapping[str, TableSchema], labels: Mapping[str, str]) -> Relationships:
    start, end = table.references
    return Relationships(
        type_for(labels[table.name]),
        source=_all_labels(tables[start.table], labels),
        source_column=_columns(start.columns),
        source_key=_other_key(start, tables),
        target=_all_labels(tables[end.table], labels),
        target_column=_columns(end.columns),
        target_key=_other_key(end, tables),
        skip_unknown=not (start.is_enforced and end.is_enforced),
        files=[table.name],
    )


def _foreign_keys(table: TableSchema, tables: Mapping[str, TableSchema], labels: Mapping[str, str]) -> list[ForeignKey]:
    entries: list[ForeignKey] = []
    # The entry of a parent's label links the nodes of its children too.
    inherited = {reference for name in table.ancestors for reference in tables[name].references}
    for reference in (reference for reference in table.references if reference not in inherited):
        name, target = labels[reference.table], _all_labels(tables[reference.table], labels)
        column = reference.columns[0] if len(reference.columns) == 1 else _role(reference) or name
        # Two keys to one table, such as `player1` and `player2`, would otherwise be indistinguishable.
        type = _unused(type_for_column(column, name), {entry.type for entry in entries if entry.target == target})
        entry = ForeignKey(type, labels[table.name], _columns(reference.columns), target, _other_key(reference, tables))
        entry.skip_unknown = not reference.is_enforced
        entries.append(entry)
    return entries


def _all_labels(table: TableSchema, labels: Mapping[str, str]) -> str:
    """Return the labels of a table's rows, which are also rows of the tables that it inherits from."""
    return ":".join(labels[name] for name in (table.name, *table.ancestors))


def _role(reference: Reference) -> str:
    """Return the prefix by which a foreign key's columns differ from their targets, if there is just one.

    >>> _role(Reference(("year", "home_team_league", "home_team_no"), "team", ("year", "league", "no")))
    'home_team'
    """
    pairs = zip(reference.columns, reference.target_columns, strict=True)
    prefixes = {own.removesuffix(target) if own.endswith(target) else "" for own, target in pairs if own != target}
    return prefixes.pop().rstrip("_") if len(prefixes) == 1 else ""


def _labels(tables: Iterable[str]) -> dict[str, str]:
    """Return the label of each table. Names such as ``order_line`` and ``OrderLine`` must not share one."""
    labels: dict[str, str] = {}
    for name in tables:
        labels[name] = _unused(label_for(name), labels.values())
    return labels


def _unused(name: str, taken: Collection[str]) -> str:
    if name not in taken:
        return name
    return next(numbered for number in count(2) if (numbered := f"{name}_{number}") not in taken)


def _other_key(reference: Reference, tables: Mapping[str, TableSchema]) -> ColumnNames | None:
    """Return the columns that a foreign key refers to, unless they are the primary key."""
    return None if reference.target_columns == tables[reference.table].key else _columns(reference.target_columns)


def _columns(names: Sequence[str]) -> ColumnNames:
    return names[0] if len(names) == 1 else tuple(names)
