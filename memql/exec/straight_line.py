"""A fast path that compiles point lookups and simple CREATEs into direct calls, bypassing the operators.

Operators, frames and columns cost several microseconds even for one row. A plan qualifies if it looks up constants by
index or id, optionally expands one hop, and returns only constants, elements and their properties. Such expressions
cannot fail, so error ordering is not a concern. If the lookup finds too many rows, the caller falls back to the regular
plan. A CREATE of nodes with constant properties also qualifies.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columns import IntArray, node_column, relationship_column
from memoradb.core.values import Value
from memoradb.storage.view import Element, GraphView

from ..plan.expr import Call, Expr, Literal, MapOf, Parameter, Property, Variable
from .paths.expand import Expand
from .rows.project import Project
from .rows.results import ProduceResults
from .runtime.materialise import materialise, node_value, value_of
from .runtime.operator import Operator
from .scans.index_lookup import AnyOf, ById, Lookup, Search
from .scans.index_scan import NodeById, NodeIndexSeek
from .scans.index_search import NodeIndexSearch
from .scans.node_scan import ArgumentScan
from .writes.update import Create

ROWS_MAX: Final = 32
"""The maximum number of nodes that the lookup may find; above it, batches are faster."""

EXPANDED_MAX: Final = 1_024
"""The maximum number of rows after the expansion; above it, batch overhead is negligible."""

_Parameters: TypeAlias = Mapping[str, Value]
_Constant: TypeAlias = Callable[[_Parameters], Value]
_Find: TypeAlias = Callable[[GraphView, _Parameters], Sequence[int]]
_Read: TypeAlias = Callable[[GraphView, _Parameters, int], Value]
_Rows: TypeAlias = "dict[str, tuple[Element, IntArray]]"
"""Maps each variable to its element kind and its slot in each row."""
_ReadAll: TypeAlias = Callable[[GraphView, _Parameters, _Rows], list[Value]]

StraightLine: TypeAlias = Callable[[GraphView, _Parameters], "list[list[Value]] | None"]
"""A compiled fast path. It returns the materialised result columns, or None if there are too many rows."""


def straight_line(root: Operator) -> StraightLine | None:
    """Compile the plan into a fast path, or return None if it does not qualify."""
    if not isinstance(root, ProduceResults):
        return None
    if not root.columns:
        return _created(root.input) if isinstance(root.input, Create) else None
    source = root.input
    items: Mapping[str, Expr] | None = None
    if isinstance(source, Project) and not source.keep:
        items, source = dict(source.items), source.input
    shown = [Variable(name) if items is None else items.get(name) for _, name in root.columns]
    if isinstance(source, Expand) and not source.unique and (source.relationship or source.target):
        found = _found_by(source.input)
        return None if found is None or found[0] != source.source else _expanded(found[1], source, shown)
    found = _found_by(source)
    return None if found is None else _looked_up(*found, shown)


def _created(create: Create) -> StraightLine | None:
    """Compile a standalone CREATE of nodes with constant properties; return None for any other CREATE."""
    if not isinstance(create.input, ArgumentScan) or create.input.variables or create.relationships:
        return None
    made: list[tuple[tuple[str, ...], list[tuple[str, _Constant]]]] = []
    for node in create.nodes:
        if node.dynamic is not None:
            return None
        properties = node.properties or MapOf(())
        if not isinstance(properties, MapOf):
            return None
        constants = [(key, value) for key, expr in properties.entries if (value := _constant(expr)) is not None]
        if len(constants) < len(properties.entries):
            return None
        made.append((node.labels, constants))

    def run(view: GraphView, parameters: _Parameters) -> list[list[Value]]:
        create_node = view.create_node  # pyright: ignore - the caller has checked the view with ``writer_of``
        for labels, constants in made:
            create_node(labels, {key: value(parameters) for key, value in constants})
        return []

    return run


# --- the lookup


def _constant(expr: Expr | None) -> _Constant | None:
    """Compile a literal or parameter; return None for other expressions."""
    match expr:
        case Literal(value):
            return lambda parameters: value
        case Parameter(name):
            return lambda parameters: parameters[name]
        case _:
            return None


def _found_by(source: Operator) -> tuple[str, _Find] | None:
    """Compile a lookup by equality into its variable and a function that returns ascending slots."""
    if not isinstance(source, (NodeIndexSeek, NodeById, NodeIndexSearch)):
        return None
    if not isinstance(source.input, ArgumentScan) or source.input.variables:
        return None
    if isinstance(source, NodeIndexSearch):
        find = _by_search(source.lookup, source.values)
    elif isinstance(source, NodeById):
        find = _by_search(source.search, (source.value,))
    else:
        value = _constant(source.value)
        find = None if value is None or source.many else _by_index(source.index, value)
    if find is None:
        return None
    return source.variable, _labelled(find, source.labels) if source.labels else find


def _by_index(index: str, value: _Constant) -> _Find:
    return lambda view, parameters: view.index_find(index, value(parameters))


def _by_search(search: Search, values: Sequence[Expr]) -> _Find | None:
    value = _constant(values[0]) if values else None
    match search:
        case _ if value is None:
            return None
        case Lookup(index, (_,), (False,)):
            return _by_index(index, value)
        case ById(many=False):
            return lambda view, parameters: search.one(value(parameters), view)
        case AnyOf(arms) if len(arms) <= ROWS_MAX:
            finds = [find for arm, start, stop in arms if (find := _by_search(arm, values[start:stop])) is not None]
            return _by_any(finds) if len(finds) == len(arms) else None
        case _:
            return None


def _by_any(finds: Sequence[_Find]) -> _Find:
    def united(view: GraphView, parameters: _Parameters) -> Sequence[int]:
        found: set[int] = set()
        for find in finds:
            slots = find(view, parameters)
            if len(slots) > ROWS_MAX:
                return slots  # enough for the caller to fall back
            found.update(slots)
        return sorted(found)

    return united


def _labelled(find: _Find, labels: tuple[str, ...]) -> _Find:
    def labelled(view: GraphView, parameters: _Parameters) -> Sequence[int]:
        slots = find(view, parameters)
        for label in labels if len(slots) <= ROWS_MAX else ():
            kept = view.has_label(np.array(slots, np.int64), label).tolist()
            slots = [slot for slot, has in zip(slots, kept, strict=True) if has]
        return slots

    return labelled


# --- lookup results, read node by node


def _looked_up(variable: str, find: _Find, shown: Sequence[Expr | None]) -> StraightLine | None:
    reads = [read for expr in shown if (read := _read(expr, variable)) is not None]
    if len(reads) < len(shown):
        return None

    def run(view: GraphView, parameters: _Parameters) -> list[list[Value]] | None:
        slots = find(view, parameters)
        if len(slots) == 1:
            slot = slots[0]
            return [[read(view, parameters, slot)] for read in reads]
        if len(slots) > ROWS_MAX:
            return None
        return [[read(view, parameters, slot) for slot in slots] for read in reads]

    return run


def _read(expr: Expr | None, variable: str) -> _Read | None:
    """Compile a result expression into a reader for one node; return None if it is unsupported."""
    match expr:
        case Property(Variable(name), key) if name == variable:
            return lambda view, parameters, slot: view.item(Element.NODE, slot, key)
        case Call("id", (Variable(name),)) if name == variable:
            return lambda view, parameters, slot: int(view.ids(Element.NODE, np.array([slot]))[0])
        case Variable(name) if name == variable:
            return lambda view, parameters, slot: node_value(slot, view)
        case _:
            constant = _constant(expr)
            if constant is None:
                return None
            return lambda view, parameters, slot: value_of(constant(parameters), view)


# --- expansion results, read column by column


def _expanded(find: _Find, expand: Expand, shown: Sequence[Expr | None]) -> StraightLine | None:
    """Compile a lookup followed by a single-hop expansion."""
    known = {expand.source, expand.relationship, expand.target} - {None}
    reads = [read for expr in shown if (read := _read_all(expr, known)) is not None]
    if len(reads) < len(shown):
        return None
    types, direction, labels = expand.types or None, expand.direction, expand.target_labels
    source, relationship, target = expand.source, expand.relationship, expand.target
    needs_only_ends = expand.can_use_far_ends and not labels and all(_read_all(expr, {target}) for expr in shown)

    def run(view: GraphView, parameters: _Parameters) -> list[list[Value]] | None:
        slots = find(view, parameters)
        if len(slots) > ROWS_MAX:
            return None
        starts = np.array(slots, np.int64)
        if target is not None and needs_only_ends and len(slots) == 1:  # for several nodes, the order may differ
            nodes = view.far_ends(starts, types, direction)
            if len(nodes) > EXPANDED_MAX:
                return None
            return [read(view, parameters, {target: (Element.NODE, nodes)}) for read in reads]
        found = view.expand(starts, types, direction)
        positions, nodes, relationships = found.source_position, found.node, found.relationship
        if len(nodes) > EXPANDED_MAX:
            return None
        for label in labels:
            kept = np.flatnonzero(view.has_label(nodes, label))
            positions, nodes, relationships = positions.take(kept), nodes.take(kept), relationships.take(kept)
        rows: _Rows = {source: (Element.NODE, starts.take(positions))}
        if relationship is not None:
            rows[relationship] = (Element.RELATIONSHIP, relationships)
        if target is not None:
            rows[target] = (Element.NODE, nodes)
        return [read(view, parameters, rows) for read in reads]

    return run


def _read_all(expr: Expr | None, known: set[str | None]) -> _ReadAll | None:
    """Compile a result expression into a reader for a whole column; return None if it is unsupported."""
    match expr:
        case Property(Variable(name), key) if name in known:

            def values(view: GraphView, parameters: _Parameters, rows: _Rows) -> list[Value]:
                element, slots = rows[name]
                return view.property(element, slots, key).values()

            return values
        case Variable(name) if name in known:

            def elements(view: GraphView, parameters: _Parameters, rows: _Rows) -> list[Value]:
                element, slots = rows[name]
                column = node_column(slots) if element is Element.NODE else relationship_column(slots)
                return materialise(column, view)

            return elements
        case _:
            constant = _constant(expr)
            if constant is None:
                return None

            def constants(view: GraphView, parameters: _Parameters, rows: _Rows) -> list[Value]:
                value = constant(parameters)
                return [value_of(value, view) for _ in range(len(next(iter(rows.values()))[1]))]

            return constants
