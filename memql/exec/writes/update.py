"""CREATE, SET, REMOVE and DELETE, which write to the transaction's overlay.

Writes are applied a column at a time. If a clause reads what it writes, rows that share an element take
``disjoint_rows``. Weights are expanded first, so a row of weight two is updated twice.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext
from itertools import pairwise
from typing import Final, TypeAlias

import numpy as np
from msgspec import field

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import (
    Column,
    IntArray,
    Kind,
    ListColumn,
    TypedColumn,
    node_column,
    relationship_column,
)
from memoradb.core.errors import MemQLError, TypeMismatch
from memoradb.core.ram.footprint import weighed
from memoradb.core.semantics import type_name
from memoradb.core.values import NodeRef, PathRef, RelationshipRef, Value
from memoradb.storage.view import Element

from ...functions.graph import properties_of
from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr, Literal, MapOf, Variable
from ...plan.nodes import NewNode, NewRelationship, SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from ...plan.printer import show, show_labels, show_variable
from ..runtime.context import Context
from ..runtime.disjoint_rows import columns_with_elements, single_rows, turns
from ..runtime.lookahead import Lookahead, LooksAhead, Step, step_of
from ..runtime.operator import Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.traversal import element_slots, unweighted
from ..runtime.write_log import log_of
from .dynamic import by_names
from .maps import add_properties, as_maps, replace_properties

Effect: TypeAlias = Callable[[Batch, "Context"], None]
"""A compiled SET or REMOVE item, which updates every row of a batch."""

_PropertyColumns: TypeAlias = Callable[[Batch, "Context"], dict[str, Column]]

_UNTRACED: Final = nullcontext()


def compile_properties(expr: Expr | None) -> _PropertyColumns:
    """Compile a map expression into a function that returns one column per property key."""
    if expr is None:
        return lambda batch, context: {}
    if isinstance(expr, MapOf):
        entries = [(key, compile_expression(value)) for key, value in expr.entries]
        return lambda batch, context: {key: evaluate(batch, context) for key, evaluate in entries}
    evaluate = compile_expression(expr)

    def columns(batch: Batch, context: Context) -> dict[str, Column]:
        maps = evaluate(batch, context).values()
        keys: dict[str, None] = {}
        for value in maps:
            context.check()
            if value is None:
                continue
            if not isinstance(value, (dict, NodeRef, RelationshipRef)):
                raise TypeMismatch(f"Properties are given by a map, not {type_name(value)}.")
            keys.update(dict.fromkeys(properties_of(context, value)))
        plain = [{} if v is None else properties_of(context, v) for v in weighed(maps)]
        return {key: ListColumn([m.get(key) for m in weighed(plain)]) for key in keys}

    return columns


class Creation:
    """A compiled CREATE pattern, shared by CREATE and MERGE."""

    def __init__(self, nodes: tuple[NewNode, ...] = (), relationships: tuple[NewRelationship, ...] = ()) -> None:
        self._nodes = [(node, compile_properties(node.properties)) for node in nodes]
        self._relationships = [(new, compile_properties(new.properties)) for new in relationships]
        self._names = {x.variable: compile_expression(x.dynamic) for x in (*nodes, *relationships) if x.dynamic}

    def __call__(self, batch: Batch, context: Context) -> Batch:
        """Create the elements for each row and add them as columns. Later elements can refer to earlier ones."""
        writer, columns = context.writer, dict(batch.columns)
        batch = Batch(columns, batch.length, batch.row, batch.weight)
        for node, properties in self._nodes:
            context.check()
            if node.dynamic is None:
                slots = writer.create_nodes(batch.length, node.labels, properties(batch, context))
            else:
                slots = np.empty(batch.length, np.int64)
                for names, rows in by_names(self._names[node.variable], batch, context):
                    labels = tuple(dict.fromkeys(node.labels + names))
                    slots[rows] = writer.create_nodes(len(rows), labels, properties(batch.take(rows), context))
            columns[node.variable] = node_column(slots)
        for new, properties in self._relationships:
            context.check()
            sources, targets = end_slots(columns, new.source), end_slots(columns, new.target)
            if new.dynamic is None:
                slots = writer.create_relationships(new.type, sources, targets, properties(batch, context))
            else:
                slots = np.empty(batch.length, np.int64)
                for (name,), rows in by_names(self._names[new.variable], batch, context):
                    values = properties(batch.take(rows), context)
                    slots[rows] = writer.create_relationships(name, sources[rows], targets[rows], values)
            columns[new.variable] = relationship_column(slots)
        if context.trace is not None:
            context.trace.created(batch, (new for new, _ in (*self._nodes, *self._relationships)))
        return batch


def end_slots(columns: Mapping[str, Column], name: str) -> IntArray:
    """Return the slots of a new relationship's endpoint variable; raise if any value is null."""
    slots, live = element_slots(columns[name], Kind.NODE)
    if live is not None:
        raise MemQLError(
            f"Cannot create a relationship: its node `{show_variable(name)}` is null.",
            kind="SemanticError",
            detail="CreateRelationshipWithNullNode",
        )
    return slots


class Create(LooksAhead):
    """Create nodes and relationships for each row. With ``per_row``, each row sees what earlier rows created."""

    input: Operator
    nodes: tuple[NewNode, ...]
    relationships: tuple[NewRelationship, ...]
    per_row: bool = False
    _create: Creation = field(default_factory=Creation)

    def __post_init__(self) -> None:
        self._create = Creation(self.nodes, self.relationships)
        elements = (*self.nodes, *self.relationships)
        self._lookahead = Lookahead.of(Step(new.properties) for new in elements if new.properties is not None)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS  # another row finds a new element only by a question that its creation marks

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        create = self._create
        for batch in in_pieces(context.batches(self.input, frame.whole()), context):
            if self.per_row and batch.length > 1:
                self._lookahead.run(batch, context)
                yield concat_batches([create(batch.slice(i, i + 1), context) for i in range(batch.length)])
            else:
                yield create(batch, context)

    def describe(self) -> str:
        parts = [f"({show_variable(n.variable)}{show_labels(n)})" for n in self.nodes]
        parts += [
            f"({show_variable(r.source)})-[{show_variable(r.variable)}{show_labels(r)}]->({show_variable(r.target)})"
            for r in self.relationships
        ]
        return ", ".join(parts) + row_by_row(self.per_row)


WRITE_ROWS: Final = 8_192
"""The number of rows written between cancellation checks; about 20 ms of work."""


def in_pieces(batches: Iterator[Batch], context: Context) -> Iterator[Batch]:
    """Expand weights and yield slices of up to ``WRITE_ROWS`` rows, checking for cancellation before each."""
    for batch in unweighted(batches, context):
        for start in range(0, batch.length, WRITE_ROWS):
            context.check()
            yield batch.slice(start, start + WRITE_ROWS)


def row_by_row(always: bool, subjects: tuple[str, ...] = ()) -> str:
    """Return the EXPLAIN suffix for an operator that may have to run row by row."""
    if always:
        return "  row by row"
    return f"  row by row where elements are in {', '.join(map(show_variable, subjects))}" if subjects else ""


def by_element(column: Column) -> list[tuple[Element, IntArray, IntArray | None]]:
    """Split the non-null elements by kind into (kind, slots, row positions or None for all rows)."""
    if isinstance(column, TypedColumn) and column.kind in (Kind.NODE, Kind.RELATIONSHIP):
        element = Element.NODE if column.kind == Kind.NODE else Element.RELATIONSHIP
        return [(element, *element_slots(column, column.kind))]
    found: dict[Element, tuple[list[int], list[int]]] = {}
    for i, value in enumerate(column.values()):
        if value is None:
            continue
        if isinstance(value, NodeRef):
            element = Element.NODE
        elif isinstance(value, RelationshipRef):
            element = Element.RELATIONSHIP
        else:
            raise TypeMismatch(f"Only nodes and relationships can be changed, not {type_name(value)}.")
        slots, positions = found.setdefault(element, ([], []))
        slots.append(value.slot)
        positions.append(i)
    return [(e, np.array(s, np.int64), np.array(p, np.int64)) for e, (s, p) in found.items()]


def simultaneous_items(items: tuple[UpdateItem, ...]) -> list[tuple[UpdateItem, ...]]:
    """Group the items that are all evaluated before the first of them is written."""
    starts = [i for i, item in enumerate(items) if not (i and isinstance(item, SetPropertyItem) and item.simultaneous)]
    return [items[start:stop] for start, stop in pairwise((*starts, len(items)))]


def compile_items(items: tuple[UpdateItem, ...]) -> tuple[Effect, ...]:
    """Compile the items of a SET or REMOVE for ``apply_items``."""
    effects: list[Effect] = []
    for group in simultaneous_items(items):
        effects += [_compile_item(item) for item in group if not isinstance(item, SetPropertyItem)]
        if assignments := [item for item in group if isinstance(item, SetPropertyItem)]:
            effects.append(_set_properties(assignments))
    return tuple(effects)


def apply_items(batch: Batch, effects: tuple[Effect, ...], context: Context) -> None:
    """Apply each compiled SET or REMOVE item, in order, to all rows of ``batch``."""
    for effect in effects:
        context.check()
        effect(batch, context)


def traced(batch: Batch, items: tuple[UpdateItem, ...], context: Context) -> AbstractContextManager[None]:
    """Return a block for applying ``items`` to ``batch``, which tells an attempt in waves what they change."""
    return _UNTRACED if context.trace is None else context.trace.updating(batch, items)


def _compile_item(item: SetPropertiesItem | SetLabelsItem) -> Effect:
    target = compile_expression(item.target)
    match item:
        case SetPropertiesItem(_, MapOf() as value, True):
            return _add_entries(target, compile_properties(value))
        case SetPropertiesItem(_, value, merge):
            maps = compile_expression(value)
            return lambda batch, context: _set_all(target(batch, context), maps(batch, context), merge, context)
        case SetLabelsItem(_, labels, remove, dynamic) if dynamic is not None:
            names = compile_expression(dynamic)

            def set_dynamic_labels(batch: Batch, context: Context) -> None:
                column = target(batch, context)
                for more, rows in by_names(names, batch, context):
                    _set_labels(column.take(rows), tuple(dict.fromkeys(labels + more)), remove, context)

            return set_dynamic_labels
        case SetLabelsItem(_, labels, remove):
            return lambda batch, context: _set_labels(target(batch, context), labels, remove, context)


def _set_properties(items: list[SetPropertyItem]) -> Effect:
    """Compile assignments to one target, which are all evaluated before the first is written."""
    target = compile_expression(items[0].target)
    entries = [(_compile_key(item.key), compile_expression(item.value)) for item in items]

    def effect(batch: Batch, context: Context) -> None:
        column = target(batch, context)
        found = [
            (value(batch, context), key if isinstance(key, str) else key(batch, context)) for key, value in entries
        ]
        parts = by_element(column)
        for values, key in found:
            context.check()
            for element, slots, positions in parts:
                if not isinstance(key, str):
                    _set_dynamic(element, slots, _at(key, positions), _at(values, positions), context)
                elif positions is not None and len(positions) < batch.length:
                    context.writer.set_property(element, slots, key, values.take(positions))
                else:
                    context.writer.set_property(element, slots, key, values)

    return effect


def _compile_key(key: Expr) -> str | Evaluator:
    return key.value if isinstance(key, Literal) and isinstance(key.value, str) else compile_expression(key)


def _set_labels(column: Column, labels: tuple[str, ...], remove: bool, context: Context) -> None:
    for element, slots, _ in by_element(column):
        if element is not Element.NODE:
            raise TypeMismatch("A relationship has a type, not labels that can be set.")
        if remove:
            context.writer.remove_labels(slots, labels)
        else:
            context.writer.add_labels(slots, labels)


def _at(column: Column, positions: IntArray | None) -> list[Value]:
    return (column if positions is None else column.take(positions)).values()


def _set_dynamic(element: Element, slots: IntArray, keys: list[Value], values: list[Value], context: Context) -> None:
    for key in keys:
        if type(key) is not str:
            raise TypeMismatch(f"A property is named by a string, not {type_name(key)}.")
    add_properties(element, slots, [{key: value} for key, value in zip(keys, values, strict=True)], context)


def _set_all(column: Column, values: Column, merge: bool, context: Context) -> None:
    write = add_properties if merge else replace_properties
    for element, slots, positions in by_element(column):
        write(element, slots, as_maps(_at(values, positions), context), context)


def _add_entries(target: Evaluator, entries: _PropertyColumns) -> Effect:
    def effect(batch: Batch, context: Context) -> None:
        column, properties = target(batch, context), entries(batch, context)
        for element, slots, positions in by_element(column):
            for key, values in properties.items():
                context.check()
                context.writer.set_property(
                    element, slots, key, values if positions is None else values.take(positions)
                )

    return effect


def update_turns(
    batch: Batch, items: tuple[UpdateItem, ...], subjects: tuple[str, ...], context: Context
) -> Iterable[Batch]:
    """Split ``batch`` for ``items``, whose rows can conflict only through elements in the columns ``subjects``."""
    read = set(columns_with_elements(batch, subjects, context)) if batch.length > 1 else None
    if not read:
        return (batch,)
    targets = [item.target.name for item in items if isinstance(item.target, Variable)]
    return turns(batch, set(targets), read) if len(targets) == len(items) else single_rows(batch)


class Update(LooksAhead):
    """Apply SET and REMOVE items.

    ``per_row`` forces row-by-row execution because a row may read or overwrite another row's writes. ``subjects`` names
    the columns through which that can happen if they turn out to hold graph elements at run time.
    """

    input: Operator
    items: tuple[UpdateItem, ...]
    per_row: bool = False
    subjects: tuple[str, ...] = ()
    _effects: tuple[Effect, ...] = ()

    def __post_init__(self) -> None:
        self._effects = compile_items(self.items)
        self._lookahead = Lookahead.of(map(step_of, self.items))

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in in_pieces(context.batches(self.input, frame.whole()), context):
            if (log := log_of(self, context)) is not None:
                log.record(batch)
            else:
                if self.per_row or self.subjects:
                    self._lookahead.run(batch, context)
                parts = single_rows(batch) if self.per_row else update_turns(batch, self.items, self.subjects, context)
                with traced(batch, self.items, context):
                    for turn in parts:
                        apply_items(turn, self._effects, context)
            yield batch

    def describe(self) -> str:
        parts = []
        for item in self.items:
            match item:
                case SetPropertyItem(target, key, value):
                    parts.append(
                        f"{show(target)}.{key.value if isinstance(key, Literal) else show(key)} = {show(value)}"
                    )
                case SetPropertiesItem(target, value, merge):
                    parts.append(f"{show(target)} {'+=' if merge else '='} {show(value)}")
                case SetLabelsItem(target, _, remove):
                    parts.append(f"{'-' if remove else '+'}{show(target)}{show_labels(item)}")
        return ", ".join(parts) + row_by_row(self.per_row, self.subjects)


class Delete(Operator):
    """Delete nodes, relationships and paths, including those inside lists and maps."""

    input: Operator
    targets: tuple[Expr, ...]
    detach: bool
    _targets: tuple[Evaluator, ...] = ()

    def __post_init__(self) -> None:
        self._targets = tuple(map(compile_expression, self.targets))

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame.whole()):
            columns = [target(batch, context) for target in self._targets]
            if context.trace is not None:
                context.trace.deleting(batch, columns)
            delete_elements(columns, self.detach, context)
            yield batch

    def describe(self) -> str:
        return ("DETACH " if self.detach else "") + ", ".join(map(show, self.targets))


def delete_elements(columns: Iterable[Column], detach: bool, context: Context) -> None:
    """Delete the relationships, and then the nodes, that some columns hold."""
    nodes: set[int] = set()
    relationships: set[int] = set()
    for column in columns:
        if isinstance(column, TypedColumn) and column.kind in (Kind.NODE, Kind.RELATIONSHIP):
            slots, _ = element_slots(column, column.kind)
            (nodes if column.kind == Kind.NODE else relationships).update(slots.tolist())
        else:
            for value in weighed(column.values()):
                gather_elements(value, nodes, relationships, _refuse_to_delete)
    writer = context.writer
    for slots in _ascending(relationships, context):
        writer.delete_relationships(slots)
    for slots in _ascending(nodes, context):
        writer.delete_nodes(slots, detach)


def _ascending(slots: set[int], context: Context) -> Iterator[IntArray]:
    """Yield the slots in order, in arrays of up to ``WRITE_ROWS``."""
    ordered = np.fromiter(slots, np.int64, len(slots))
    ordered.sort()
    for start in range(0, len(ordered), WRITE_ROWS):
        context.check()
        yield ordered[start : start + WRITE_ROWS]


def gather_elements(
    value: Value, nodes: set[int], relationships: set[int], on_other: Callable[[Value], None] | None = None
) -> None:
    """Add the slots of the elements in a value, also inside lists, maps and paths. ``on_other`` gets what is none."""
    match value:
        case NodeRef(slot):
            nodes.add(slot)
        case RelationshipRef(slot):
            relationships.add(slot)
        case PathRef():
            nodes.update(value.nodes)
            relationships.update(value.relationships)
        case list() | dict():
            for item in weighed(value) if isinstance(value, list) else value.values():
                gather_elements(item, nodes, relationships, on_other)
        case _:
            if value is not None and on_other is not None:
                on_other(value)


def _refuse_to_delete(value: Value) -> None:
    raise TypeMismatch(f"DELETE takes nodes, relationships and paths, not {type_name(value)}.")
