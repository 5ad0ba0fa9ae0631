"""The work on new values that a large commit does before it takes the writer lock. It only reads the store."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import Column, ConstantColumn, ListColumn, RaggedColumn, concat, lift
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked

from ..changeset import Changeset, NewNodes, NewRelationships, SetProperties
from ..properties.column import PropertyColumn
from ..properties.forms import Form, form_of
from ..view import Element
from .graph_store import GraphStore

ROWS_MIN: Final = 32
"""Minimum rows of a chunk that is worth preparing."""

JOINED_ROWS_MAX: Final = 1 << 14
"""Maximum rows that are joined into one chunk, which is applied without a pause."""


def prepared(store: GraphStore, changeset: Changeset) -> Changeset:
    """Return an equivalent changeset for ``apply``, with chunks joined, columns typed and strings looked up."""
    nodes, relationships = store.columns[Element.NODE], store.columns[Element.RELATIONSHIP]
    return replace(
        changeset,
        new_nodes=tuple(_joined(*run, nodes) for run in _runs(changeset.new_nodes)),
        new_relationships=tuple(_joined(*run, relationships) for run in _runs(changeset.new_relationships)),
        properties=tuple(_looked_up(change, store) for change in changeset.properties),
    )


def _looked_up(change: SetProperties, store: GraphStore) -> SetProperties:
    if len(change.ids) < ROWS_MIN or not isinstance(change.values, ListColumn):
        return change
    stored = store.columns[change.element].get(change.key)
    return replace(change, values=_column([change.values], _form(change.values), stored))


def _runs[New: (NewNodes, NewRelationships)](chunks: Sequence[New]) -> Iterator[tuple[list[New], dict[str, Form]]]:
    """Type the chunks. Yield runs with consecutive ids, the same labels or type and the same forms, and those forms."""
    run: list[New] = []
    shared: dict[str, Form] = {}
    expected = None
    for new in checked(chunks):
        forms: dict[str, Form] = {}
        if is_large := new.count >= ROWS_MIN:
            new = replace(new, properties={key: _typed(column) for key, column in new.properties.items()})
            forms = {key: _form(column) for key, column in new.properties.items()}
        name, stop = new.labels if isinstance(new, NewNodes) else new.type, new.first_id + new.count
        follows = is_large and (new.first_id, name) == expected and forms == shared
        if run and (not follows or stop - run[0].first_id > JOINED_ROWS_MAX):
            yield run, shared
            run = []
        run.append(new)
        shared, expected = forms, (stop, name) if is_large and Form.LIST not in forms.values() else None
    if run:
        yield run, shared


def _typed(column: Column) -> Column:
    check_cancelled()
    return lift(column.items) if isinstance(column, ListColumn) and not isinstance(column, TextColumn) else column


def _form(column: Column) -> Form:
    return Form.LIST if isinstance(column, (RaggedColumn, VectorColumn)) else form_of(column)  # without unpacking


def _joined[New: (NewNodes, NewRelationships)](
    run: list[New], forms: Mapping[str, Form], stored: Mapping[str, PropertyColumn]
) -> New:
    first = run[0]
    if first.count < ROWS_MIN:
        return first
    columns = {key: _column([new.properties[key] for new in run], form, stored.get(key)) for key, form in forms.items()}
    if isinstance(first, NewNodes):
        return replace(first, count=sum(new.count for new in run), properties=columns)
    ends = {end: np.concatenate([getattr(new, end) for new in run]) for end in ("sources", "targets")}
    return replace(first, properties=columns, **ends)


def _column(parts: list[Column], form: Form, stored: PropertyColumn | None) -> Column:
    first = parts[0]
    if all(isinstance(part, ConstantColumn) and part.value is first.item(0) for part in parts):
        return ConstantColumn(first.item(0), sum(map(len, parts)))
    column = concat(parts)
    if form is Form.STRING and stored is not None and (dictionary := stored.layout.values.state.dictionary) is not None:
        return dictionary.look_up(column.values())
    return column
