"""The pieces that find nodes and relationships: by label, index, id or search."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

from memoradb.storage.view import Element, IndexKind

from ..exec.scans.index_lookup import Lookup, Search
from ..plan.expr import Expr
from . import prices
from .expressions import invariant_level, value, weighed
from .pipeline import (
    Local,
    Row,
    Scope,
    bound,
    buffered,
    loop,
    new_local,
    one_row_if_ordered,
    order_differs_if,
    piece,
    produce,
    replayed,
    tuple_of,
    with_labels,
)
from .source import Source, Unsupported

if TYPE_CHECKING:
    from ..exec.rows.procedure import ProcedureCall
    from ..exec.scans.index_scan import NodeById, NodeIndexPrefix, NodeIndexRange, NodeIndexSeek
    from ..exec.scans.index_search import NodeIndexSearch, RelationshipIndexSearch
    from ..exec.scans.node_scan import ArgumentScan, NodeScan
    from ..exec.scans.search import Search as RankedSearch

SCAN_SURCHARGE: Final = 4
"""Further rows charged for each node of a scan. Batches filter so cheaply that at 200 nodes they win twofold."""


def _each_node(source: Source, slots: str, labels: Sequence[str], scope: Scope) -> Local:
    loop(source, node := source.name("node"), slots, scope)
    return with_labels(source, node, labels)


@piece("ArgumentScan")
def _argument_scan(source: Source, scan: ArgumentScan, scope: Scope) -> Row:
    return scope.argument


@piece("NodeScan")
def _label_scan(source: Source, scan: NodeScan, scope: Scope) -> Row:
    row = produce(source, scan.input, scope)
    labels = source.constant("labels", scan.labels)
    nodes = source.let("found", source.once(source.invariant_level(()), lambda: f"labelled({labels}, view)"))
    if not scope.may_stop:
        source.spend(f"{SCAN_SURCHARGE} * len({nodes})")
    node = _each_node(source, nodes, (), scope)
    if scan.test is not None:
        source.charge(prices.ARRAY_CALL)
        source.enter(f"if labels_hold({source.constant('test', scan.test)}, {node.value}, run.context())")
    return bound(row, (scan.variable, node))


@piece("NodeIndexSeek")
def _index_seek(source: Source, seek: NodeIndexSeek, scope: Scope) -> Row:
    row = produce(source, seek.input, scope)
    lookup = Lookup(seek.index, ("",), (seek.many,), unique=seek.unique)
    slots = _searched(source, lookup, (seek.value,), row, scope)
    return bound(row, (seek.variable, _each_node(source, slots, seek.labels, scope)))


@piece("NodeById")
def _by_id(source: Source, seek: NodeById, scope: Scope) -> Row:
    row = produce(source, seek.input, scope)
    if seek.many:
        slots = _searched(source, seek.search, (seek.value,), row, scope)
    else:
        source.charge(prices.LOOKUP)
        slots = f"{source.constant('search', seek.search)}.one({value(source, seek.value, row)}, view)"
    return bound(row, (seek.variable, _each_node(source, slots, seek.labels, scope)))


@piece("NodeIndexSearch")
def _index_search(source: Source, search: NodeIndexSearch, scope: Scope) -> Row:
    row = produce(source, search.input, scope)
    slots = _searched(source, search.lookup, search.values, row, scope)
    return bound(row, (search.variable, _each_node(source, slots, search.labels, scope)))


@piece("NodeIndexRange")
def _index_range(source: Source, scan: NodeIndexRange, scope: Scope) -> Row:
    row = produce(source, scan.input, scope)

    def search() -> str:
        ends = [
            "None" if end is None else f"RangeBound({value(source, end[0], row)}, {source.constant('closed', end[1])})"
            for end in (scan.low, scan.high)
        ]
        return f"searches.in_range(view, {source.constant('index', scan.index)}, {', '.join(ends)})"

    slots = _listed(source, search, [end[0] for end in (scan.low, scan.high) if end is not None], row)
    return bound(row, (scan.variable, _each_node(source, slots, scan.labels, scope)))


@piece("NodeIndexPrefix")
def _index_prefix(source: Source, scan: NodeIndexPrefix, scope: Scope) -> Row:
    row = produce(source, scan.input, scope)

    def search() -> str:
        return f"searches.with_prefix(view, {source.constant('index', scan.index)}, {value(source, scan.prefix, row)})"

    slots = _listed(source, search, (scan.prefix,), row)
    return bound(row, (scan.variable, _each_node(source, slots, scan.labels, scope)))


def _listed(source: Source, search: Callable[[], str], operands: Sequence[Expr], row: Row) -> str:
    """Return the code for a search that lists all its hits before they are counted, however few of them are used."""
    source.needs_ledger = True

    def charged() -> str:
        source.charge(prices.SEARCH)
        return source.weighed(search())

    return source.once(invariant_level(source, operands, row), charged)


def _searched(source: Source, search: Search, operands: Sequence[Expr], row: Row, scope: Scope) -> str:
    """Return the code for the ascending slots that a search finds."""

    def values() -> list[str]:
        return [weighed(source, operand, row) for operand in operands]

    def found() -> str:
        return f"searches.found(view, {source.constant('search', search)}, {tuple_of(values())})"

    is_one_value = isinstance(search, Lookup) and search.is_one_value
    if not is_one_value and not search.is_by_key:
        return _listed(source, found, operands, row)
    source.charge(prices.LOOKUP * len(operands))
    if isinstance(search, Lookup) and is_one_value:
        if scope.may_stop and not search.unique:
            return f"searches.holders(view, {source.constant('index', search.index)}, {tuple_of(values())})"
        if search.is_seek:
            return f"view.index_find({source.constant('index', search.index)}, {values()[0]})"
    return found()


@piece("RelationshipIndexSearch")
def _relationship_search(source: Source, search: RelationshipIndexSearch, scope: Scope) -> Row:
    is_undirected = search.direction is search.direction.reversed
    row = (one_row_if_ordered if is_undirected else produce)(source, search.input, scope)
    slots = _searched(source, search.lookup, search.values, row, scope.whole(needs_order=True))
    if is_undirected and scope.may_stop:  # the batch engine then turns the relationships round a few at a time
        slots = source.let("found", slots)
        order_differs_if(source, f"len({slots}) > 1", scope)
    relationship = new_local(source, Element.RELATIONSHIP)
    start, end = new_local(source, Element.NODE), new_local(source, Element.NODE)
    found = f"searches.with_ends(view, {slots}, {source.constant('direction', search.direction)}, fuel)"
    loop(source, f"{relationship.code}, {start.code}, {end.code}", found, scope)
    if search.closed or (search.source is not None and search.source == search.target):
        source.enter(f"if {start.code} == {end.code}")
    return bound(row, (search.relationship, relationship), (search.source, start), (search.target, end))


@piece("Search")
def _ranked_search(source: Source, search: RankedSearch, scope: Scope) -> Row:
    ranking, arm, limit = search.ranking, search.ranking.arms[0], search.ranking.limit
    is_text = arm.index.kind is IndexKind.FULLTEXT
    has_options = arm.effort or arm.partition or arm.weight or arm.mode == "exact"
    if has_options or limit is None or search.condition or ranking.fusion or ranking.parts or ranking.passage:
        raise Unsupported(f"its plan has the operator {search.name}")
    from .nearest import matched, searched

    def operands(row: Row) -> list[str]:
        return [value(source, limit, row), value(source, arm.query, row)]

    queries = buffered(source, search.input, scope.whole(scope.needs_order), operands)
    source.give_up_if(f"len({queries.name}) != 1")  # batches search several queries together
    row, (count, query) = replayed(source, queries, scope.argument)
    if is_text:
        assert arm.mode != "exact"
        function, source.needs_ledger = source.constant("matched", partial(matched, arm.mode)), True
    else:
        function, source.searches_vectors = source.constant("searched", searched), True
    source.charge(prices.SEARCH)
    hits = f"{function}(run, {source.constant('index', arm.index.name)}, {count}, {query})"
    element, score = new_local(source, ranking.element), new_local(source, None)
    loop(source, tuple_of((element.code, score.code)), hits, scope)
    return bound(row, (search.variable, element), (ranking.score, score))


@piece("ProcedureCall")
def _search_procedure(source: Source, call: ProcedureCall, scope: Scope) -> Row:
    procedure = source.procedures.lookup(call.procedure)
    if procedure is None or not procedure.can_restart:
        raise Unsupported("it calls a procedure that may not run twice")

    def arguments(row: Row) -> list[str]:
        return [value(source, argument, row) for argument in call.arguments]

    calls = buffered(source, call.input, scope.whole(scope.needs_order), arguments)
    row, values = replayed(source, calls, scope.argument)
    fields = source.constant("fields", [field for field, _ in call.yields])
    elements = {field.name: Element.__members__.get(field.type_text) for field in procedure.outputs}
    if procedure.is_vector_search:
        from .nearest import nearest

        search = source.constant("nearest", partial(nearest, Element[procedure.outputs[0].type_text]))
        source.searches_vectors = True
    else:
        search, source.needs_ledger = "searches.hits", True
    source.charge(prices.SEARCH)
    hits = f"{search}(run, {source.constant('procedure', procedure)}, {tuple_of(values)}, {fields})"
    yielded = {variable: new_local(source, elements[field]) for field, variable in call.yields}
    loop(source, tuple_of(local.code for local in yielded.values()), hits, scope)
    return row | yielded
