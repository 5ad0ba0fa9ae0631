"""Enforcement of uniqueness, key, existence and type constraints.

A new constraint is checked against all elements it covers. After that, each commit checks the final values of the
elements it touches against the latest state. Typed columns are checked in bulk, and searched row by row only to name
the offending element.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Any, TypeAlias

import numpy as np
from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.columnar.columns import BoolArray, Column, IntArray, concat
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ConstraintError, ExistenceViolation, TypeViolation, UniqueViolation
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.scalars.property_type import PropertyType
from memoradb.core.semantics import is_equal_to_itself, type_name
from memoradb.core.values import Value

from ..changeset import Changeset, NewNodes
from ..graph.bitmaps import bitmap_of
from ..index.composite_index import CompositeIndex, is_own_key, key_of
from ..index.effects import Effect, joined_ids, latest_values, new_elements, updated_ids
from ..index.index import Index
from ..index.range_index import RangeIndex
from ..index.upkeep import TOGETHER_MIN
from ..view import Element, GraphView, IndexDefinition, IndexKind
from .repeats import may_repeat

if TYPE_CHECKING:
    from .graph_store import GraphStore

NAMED_MAX = 3
"""Maximum number of offending elements listed in an error message."""

VALUE_CHARACTERS_MAX = 80
"""Maximum length of a value quoted in an error message."""

PIECE_ROWS = 8_192
"""Elements checked per step."""

SORTED_PART = 8
"""A change of at least one in this many elements is checked by sorting all, which costs less than a seek for each."""

_UniqueIndex: TypeAlias = RangeIndex | CompositeIndex


class Rows(Struct, frozen=True):
    """The ids of elements covered by a constraint, with one column per constrained key."""

    ids: IntArray
    columns: Sequence[Column]

    def rows(self) -> Iterator[tuple[Value, ...]]:
        """Yield one tuple of values per element."""
        return zip(*(column.values() for column in self.columns), strict=True)

    def where(self, is_kept: BoolArray) -> Rows:
        """Return the rows that a mask selects."""
        if is_kept.all():
            return self
        rows = np.flatnonzero(is_kept)
        return Rows(self.ids.take(rows), [column.take(rows) for column in self.columns])


class Touched(Struct):
    """The effect of a changeset on the elements of one constraint."""

    parts: list[Rows]
    """Final values of the touched elements that the constraint covers after the commit."""
    leaving: IntArray
    """Ids of changed or deleted elements, whose entries in the store's index are stale."""


# --- at commit and at creation


def check(store: GraphStore, changeset: Changeset) -> None:
    """Check ``changeset`` against the existing constraints and those it creates.

    Raises:
        UniqueViolation: a value or combination of values would be duplicated.
        ExistenceViolation: a required property would be missing.
        TypeViolation: a value would have the wrong type.
    """
    for index in store.indexes.values():
        definition = index.definition
        if definition.kind.is_constraint and definition.name not in changeset.drop_indexes:
            if definition.kind.is_unique and _is_plainly_unique(definition, index, changeset):
                continue
            touched = _touched(store, _without_rewrites(changeset), definition)
            if touched.parts:
                _check_parts(definition, touched.parts)
                if definition.kind.is_unique:
                    assert isinstance(index, _UniqueIndex)
                    suspects = _suspects(store, definition, touched)
                    if suspects:
                        _check_unique(definition, suspects, store, index, frozenset(touched.leaving.tolist()))
    for definition in changeset.create_indexes:
        if definition.kind.is_constraint:
            _check_new(definition, _all_rows(store, changeset, definition))


def _without_rewrites(changeset: Changeset) -> Changeset:
    """Drop the updates that give a property the value it already has."""
    if not changeset.properties or not changeset.properties[-1].is_unchanged:
        return changeset
    return replace(changeset, properties=tuple(change for change in changeset.properties if not change.is_unchanged))


def claimed_values(store: GraphStore, changeset: Changeset, definition: IndexDefinition) -> Iterator[tuple[Value, ...]]:
    """Yield the final constrained values of each covered element that ``changeset`` touches."""
    for part in _touched(store, changeset, definition).parts:
        yield from part.rows()


def check_view(view: GraphView, definition: IndexDefinition) -> None:
    """Check a new constraint against all data in ``view``. Raises the same errors as ``check``."""
    if definition.element is Element.NODE:
        slots = slots_of(view.nodes_with_label(definition.labels[0]))
    else:
        slots = view.relationships(definition.labels)
    columns = [view.property(definition.element, slots, key) for key in definition.keys]
    _check_new(definition, [Rows(view.ids(definition.element, slots), columns)])


def violations(store: GraphStore, definition: IndexDefinition) -> list[str]:
    """Return a message if the stored data violates the constraint. Empty for a healthy store."""
    slots, columns = store.indexed_values(definition)
    try:
        _check_new(definition, [Rows(store.table(definition.element).ids_of(slots), columns)])
    except ConstraintError as error:
        return [error.message]
    return []


def _check_new(definition: IndexDefinition, parts: Sequence[Rows]) -> None:
    try:
        _check_parts(definition, parts)
        if definition.kind.is_unique:
            _check_unique(definition, parts)
    except ConstraintError as error:
        failed = type(error)(
            f"Constraint `{definition.name}` cannot be created. {error.message}",
            code="Neo.ClientError.Schema.ConstraintCreationFailed",
            hint="Nothing was changed: mend the data and try again.",
        )
        raise failed from None


def _pieces(parts: Sequence[Rows]) -> Iterator[Rows]:
    """Split the rows into pieces, with a cancellation check before each."""
    for part in parts:
        for start in range(0, len(part.ids), PIECE_ROWS):
            check_cancelled()
            stop = min(start + PIECE_ROWS, len(part.ids))
            yield Rows(part.ids[start:stop], [column.slice(start, stop) for column in part.columns])


def _check_parts(definition: IndexDefinition, parts: Sequence[Rows]) -> None:
    """Check existence and type requirements, which do not depend on other elements."""
    if definition.kind in (IndexKind.EXISTENCE, IndexKind.KEY):
        for number, key in enumerate(definition.keys):
            missing = [part.ids.compress(_absent(part.columns[number])) for part in parts]
            ids = np.concatenate(missing) if missing else np.zeros(0, np.int64)
            if len(ids):
                raise ExistenceViolation(
                    f"{_these(definition, ids)} without the property `{key}`, "
                    f"which constraint `{definition.name}` requires."
                )
    elif definition.kind is IndexKind.TYPE:
        wanted = property_type(definition)
        for part in _pieces(parts):
            column = part.columns[0]
            if wanted.admits_column(column):
                continue
            for id, value in zip(part.ids.tolist(), column.values(), strict=True):
                if not wanted.admits(value):
                    raise TypeViolation(
                        f"{_these(definition, [id])} with {definition.keys[0]} = {_shown(value)} ({type_name(value)}), "
                        f"which constraint `{definition.name}` requires to be {wanted}."
                    )


def property_type(definition: IndexDefinition) -> PropertyType:
    """Return the type that a TYPE constraint requires."""
    return _parsed(str(dict(definition.options)["type"]))


_parsed = lru_cache(64)(PropertyType.parse)


def _absent(column: Column) -> BoolArray:
    nulls = column.nulls()
    return np.zeros(len(column), np.bool_) if nulls is None else nulls


def _suspects(store: GraphStore, definition: IndexDefinition, touched: Touched) -> list[Rows]:
    """Return the touched rows that may be duplicates. If they are many, sorting all values rules out most."""
    count = sum(len(part.ids) for part in touched.parts)
    is_node = definition.element is Element.NODE
    listed = len(store.labels.get(definition.labels[0], ())) if is_node else store.relationships.count
    if count < TOGETHER_MIN or count * SORTED_PART < listed:
        return touched.parts
    parts = [part for part in (*touched.parts, _untouched(store, definition, touched)) if len(part.ids)]
    columns = [concat([part.columns[key] for part in parts]) for key in range(len(definition.keys))]
    rows = np.flatnonzero(may_repeat(columns)[:count])
    if not len(rows):
        return []
    ids = np.concatenate([part.ids for part in touched.parts])
    return [Rows(ids.take(rows), [column.take(rows) for column in columns])]


def _check_unique(
    definition: IndexDefinition,
    parts: Sequence[Rows],
    store: GraphStore | None = None,
    index: _UniqueIndex | None = None,
    leaving: Collection[int] = frozenset(),
) -> None:
    """Check for duplicates within ``parts`` and against the other elements in ``index``."""
    seen: dict[Any, int] = {}
    for part in _pieces(parts):
        keys = _own_keys(part.columns)
        if keys is not None and len(set(keys)) == len(keys) and seen.keys().isdisjoint(keys):
            if index is None or index.lacks(keys):
                seen |= zip(keys, part.ids.tolist(), strict=True)
                continue
        for id, row in zip(part.ids.tolist(), part.rows(), strict=True):
            if not all(map(is_equal_to_itself, row)):
                continue
            found = key_of(row)
            key = found if len(definition.keys) > 1 else found[0]
            holder = seen.setdefault(key, id)
            if holder == id and index is not None and store is not None:
                holder = _holder(store, index, definition, row, id, leaving)
            if holder != id:
                raise not_unique(definition, id, holder, row)


def _is_plainly_unique(definition: IndexDefinition, index: Index, changeset: Changeset) -> bool:
    """Return True if only inserts affect the constraint, with non-null, distinct and unused values.

    This fast path covers most commits with one index probe. False means that the full check is needed.
    """
    node, label = definition.element is Element.NODE, definition.labels[0]
    wanted = definition.keys
    for change in changeset.properties:
        if change.element is definition.element and change.key in wanted:
            return False
    for change in changeset.labels:
        if node and change.label == label:
            return False
    keys: list[Any] = []
    for new in changeset.new_nodes if node else changeset.new_relationships:
        if label in new.labels if isinstance(new, NewNodes) else label == new.type:
            columns = [column for key in wanted if (column := new.properties.get(key)) is not None]
            found = _own_keys(columns) if len(columns) == len(wanted) else None
            if found is None:
                return False
            keys += found
    if not keys:
        return True
    assert isinstance(index, (RangeIndex, CompositeIndex))
    return (len(keys) == 1 or len(set(keys)) == len(keys)) and index.lacks(keys)


def _own_keys(columns: Sequence[Column]) -> list[Any] | None:
    """Return the values if they can serve as index keys without normalization, otherwise None."""
    if len(columns) == 1:
        return columns[0].values() if is_own_key(columns[0]) else None
    if not all(map(is_own_key, columns)):
        return None
    return list(zip(*(column.values() for column in columns), strict=True))


def _holder(
    store: GraphStore,
    index: _UniqueIndex,
    definition: IndexDefinition,
    row: Sequence[Value],
    id: int,
    leaving: Collection[int],
) -> int:
    """Return the id of another element that still holds ``row`` after the commit, or ``id`` if none does."""
    value = row[0] if isinstance(index, RangeIndex) else row
    slots = np.array(index.seek(value, store.position), np.int64)  # pyright: ignore[reportArgumentType]
    for holder in store.table(definition.element).ids_of(slots).tolist():
        if holder != id and holder not in leaving:
            return holder
    return id


# --- error messages


def not_unique(definition: IndexDefinition, id: int, holder: int, row: Sequence[Value]) -> UniqueViolation:
    """Return the error for two elements with the same values."""
    values = " and ".join(f"{key} = {_shown(value)}" for key, value in zip(definition.keys, row, strict=True))
    what, kind = ("Node", "label") if definition.element is Element.NODE else ("Relationship", "type")
    keys = ("property " if len(row) == 1 else "properties ") + ", ".join(f"`{key}`" for key in definition.keys)
    return UniqueViolation(  # neomodel recognises a duplicate by the second sentence, which is Neo4j's
        f"{_these(definition, sorted((id, holder)))} with {values}, which constraint `{definition.name}` forbids. "
        f"{what}({holder}) already exists with {kind} `{definition.labels[0]}` and {keys}."
    )


def _these(definition: IndexDefinition, ids: Collection[int] | IntArray) -> str:
    """Format the start of an error message, such as ``There would be node 3 (:Person)``."""
    found = [int(id) for id, _ in zip(ids, range(NAMED_MAX), strict=False)]
    node = definition.element is Element.NODE
    label = f"(:{definition.labels[0]})" if node else f"[:{definition.labels[0]}]"
    what = "node" if node else "relationship"
    if len(ids) == 1:
        return f"There would be {what} {found[0]} {label}"
    names = ", ".join(map(str, found))
    if len(ids) > NAMED_MAX:
        return f"There would be {len(ids):,} {what}s {label}, {names} and others,"
    return f"There would be {what}s {' and '.join(names.rsplit(', ', 1))} {label}"


def _shown(value: Value) -> str:
    text = repr(value) if isinstance(value, (str, int, float, list, bytes)) else str(value)
    return text if len(text) <= VALUE_CHARACTERS_MAX else f"{text[:VALUE_CHARACTERS_MAX]}..."


# --- effects of a changeset


def _touched(store: GraphStore, changeset: Changeset, definition: IndexDefinition) -> Touched:
    deleted = changeset.delete_nodes if definition.element is Element.NODE else changeset.delete_relationships
    created = [
        Rows(np.arange(new.first_id, new.first_id + new.count), new.columns)
        for new in new_elements(changeset, definition)
        if new.is_covered
    ]
    updates = updated_ids(changeset, definition)
    if not any(map(len, updates)):
        return Touched(created, deleted)
    ids = joined_ids(updates)
    final = Effect(store, changeset, definition, ids).after()
    stays = final.covered & ~is_in(ids, deleted) if len(deleted) else final.covered
    parts = [rows.where(~is_in(rows.ids, ids)) for rows in created]
    parts.append(Rows(ids, final.columns).where(stays))
    return Touched([part for part in parts if len(part.ids)], np.concatenate([ids, deleted]))


def _untouched(store: GraphStore, definition: IndexDefinition, touched: Touched) -> Rows:
    """Return the stored rows of a constraint that a changeset leaves as they are."""
    table = store.table(definition.element)
    leaving = table.slots_of(touched.leaving)
    slots = slots_of(store.covered(definition) - bitmap_of(leaving.compress(leaving >= 0)))
    return Rows(table.ids_of(slots), [latest_values(store, definition.element, key, slots) for key in definition.keys])


def _all_rows(store: GraphStore, changeset: Changeset, definition: IndexDefinition) -> list[Rows]:
    """Return all rows that a new constraint will cover once ``changeset`` is applied."""
    touched = _touched(store, changeset, definition)
    return [_untouched(store, definition, touched), *touched.parts]
