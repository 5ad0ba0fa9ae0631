"""What generated code calls to write. The overlay checks and counts everything, as it does for the batch operators."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, ListColumn, lift, node_column, relationship_column
from memoradb.core.semantics import equals
from memoradb.core.values import NodeRef, RelationshipRef, Value
from memoradb.storage.view import Element, GraphWriter

from ..exec.runtime.operator import Frame, Operator
from ..exec.runtime.traversal import unweighted
from ..exec.writes.update import delete_elements
from .support import Run, slot_of_node
from .tier import GiveUp


def _as_map(value: Value) -> Mapping[str, Value]:
    if value is not None and type(value) is not dict:
        raise GiveUp
    return value or {}


def _assigned(value: Value) -> Mapping[str, Value]:
    if type(value) is not dict:  # the batch engine reads an element, and reports null
        raise GiveUp
    return value


def _element(target: Value) -> Element:
    if type(target) is not NodeRef and type(target) is not RelationshipRef:
        raise GiveUp
    return Element.NODE if type(target) is NodeRef else Element.RELATIONSHIP


def is_missing(key: Value) -> bool:
    """Return whether a key of MERGE is null or has NaN, which the batch engine reports."""
    return equals(key, key) is not True


def with_names(fixed: tuple[str, ...], computed: Value) -> tuple[str, ...]:
    """Join the labels of a pattern with those that an expression has given."""
    return tuple(dict.fromkeys((*fixed, *computed)))


def create_node(view: GraphWriter, labels: Sequence[str], properties: Value) -> int:
    """Create a node, and return its slot."""
    return view.create_node(labels, _as_map(properties))


def create_relationship(view: GraphWriter, types: tuple[str], start: int, end: int, properties: Value) -> int:
    """Create a relationship, and return its slot."""
    (type,) = types
    return view.create_relationship(type, start, end, _as_map(properties))


def set_property(view: GraphWriter, target: Value, key: Value, value: Value) -> None:
    """Set a property, or remove it if the value is null. A null target is ignored, here and below."""
    if type(key) is not str:
        raise GiveUp
    if target is not None:
        view.set_item(_element(target), target.slot, key, value)


def add_properties(view: GraphWriter, target: Value, properties: Value) -> None:
    """Run ``SET target += properties``."""
    if target is not None:
        element = _element(target)
        for key, value in _assigned(properties).items():
            view.set_item(element, target.slot, key, value)


def replace_properties(view: GraphWriter, target: Value, properties: Value) -> None:
    """Run ``SET target = properties``."""
    if target is not None:
        view.replace_properties(_element(target), target.slot, _assigned(properties))


def set_labels(view: GraphWriter, target: Value, labels: Sequence[str], remove: bool) -> None:
    """Add labels to a node, or remove them."""
    if target is not None:
        (view.remove_labels if remove else view.add_labels)(np.array([slot_of_node(target)], np.int64), labels)


def delete_relationships(view: GraphWriter, slots: list[int]) -> None:
    """Delete relationships, which may be listed more than once."""
    if slots:
        view.delete_relationships(np.array(slots, np.int64))


def delete(run: Run, targets: list[Value], detach: bool) -> None:
    """Delete the elements in some values."""
    delete_elements([ListColumn(targets)], detach, run.context())


def in_batch(
    run: Run,
    operator: Operator,
    rows: list[tuple[Value, ...]],
    columns: Mapping[str, Element | None],
    output: Mapping[str, Element | None],
) -> list[tuple[Value, ...]]:
    """Let a batch operator write for some rows. Return its rows, with the columns ``output``."""
    context, written = run.context(), list[tuple[Value, ...]]()
    given = {
        name: _column([row[place] for row in rows], element) for place, (name, element) in enumerate(columns.items())
    }
    for batch in unweighted(context.batches(operator, Frame(Batch(given, len(rows)), 1)), context):
        values = [
            batch.columns[name].values() if element is None else [item.slot for item in batch.columns[name].values()]
            for name, element in output.items()
        ]
        written += zip(*values, strict=True) if values else [()] * batch.length
    return written


def _column(values: list[Value], element: Element | None) -> Column:
    if element is None:
        return lift(values)
    return (node_column if element is Element.NODE else relationship_column)(np.array(values, np.int64))
