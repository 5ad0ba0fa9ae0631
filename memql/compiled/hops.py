"""The pieces that follow relationships: single hops, folded trees and repetitions."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from memoradb.storage.view import Direction, Element

from ..plan import expr as e
from ..plan.pattern import hop_ends
from . import prices
from .expressions import keep_if
from .pipeline import (
    Local,
    Row,
    Scope,
    bound,
    loop,
    new_local,
    node_slot,
    one_row_if_ordered,
    order_differs_if,
    piece,
    produce,
    tuple_of,
    with_labels,
)
from .source import Source, Unsupported

if TYPE_CHECKING:
    from ..exec.paths.expand import Expand, ExpandInto
    from ..exec.paths.reach import Reach
    from ..exec.paths.repetition import Repetition
    from ..exec.trees.fold import Fold
    from ..plan.tree import TreeEdge, TreeNode


def _reader(source: Source, types: tuple[str, ...], direction: Direction) -> str:
    return source.hoisted("follow", "view.hop_reader({types}, {direction})", types=types or None, direction=direction)


def _hops(source: Source, node: str, types: tuple[str, ...], direction: Direction, scope: Scope) -> str:
    """Return the name of two lists: the neighbours of a node, and its relationships to them."""
    source.charge(prices.LOOKUP)
    hops = source.let("hops", f"{_reader(source, types, direction)}({node}, fuel)")
    if scope.may_stop:
        way = f"{source.constant('types', types or None)}, {source.constant('direction', direction)}"
        with source.block():
            source.enter(f"if {hops} is None")
            source.charge(prices.SEARCH)
            source.line(f"{hops} = searches.first_hops(view, {node}, {way}, fuel + 1)")
    else:
        source.give_up_if(f"{hops} is None")
    return hops


def _each_hop(source: Source, hops: str, scope: Scope) -> tuple[str, Local]:
    """Loop over the result of ``_hops``. Return the slot of the neighbour, and the relationship."""
    neighbour, relationship = source.name("node"), new_local(source, Element.RELATIONSHIP)
    loop(source, f"{neighbour}, {relationship.code}", f"zip(*{hops})", scope, count=f"len({hops}[0])")
    return neighbour, relationship


def _unless_used(source: Source, relationship: Local, earlier: Iterable[Local]) -> None:
    """Go on only if a relationship differs from earlier ones of its pattern, which may be lists."""
    tests = [
        f"{relationship.code} != {other.code}"
        if other.element is Element.RELATIONSHIP
        else f"{relationship.code} not in searches.slots_in({other.value})"
        for other in earlier
    ]
    if tests:
        source.enter(f"if {' and '.join(tests)}")


@piece("Expand", "MergedExpand")
def _expand(source: Source, hop: Expand, scope: Scope) -> Row:
    row = produce(source, hop.input, scope)
    hops = _hops(source, node_slot(source, row[hop.source]), hop.types, hop.direction, scope)
    if hop.relationship is None and not hop.unique:
        loop(source, neighbour := source.name("node"), f"{hops}[0]", scope)
        return bound(row, (hop.target, with_labels(source, neighbour, hop.target_labels)))
    neighbour, relationship = _each_hop(source, hops, scope)
    target = with_labels(source, neighbour, hop.target_labels)
    _unless_used(source, relationship, (row[name] for name in hop.unique))
    return bound(row, (hop.relationship, relationship), (hop.target, target))


@piece("ExpandInto")
def _expand_into(source: Source, hop: ExpandInto, scope: Scope) -> Row:
    row = produce(source, hop.input, scope)
    start, end = node_slot(source, row[hop.source]), node_slot(source, row[hop.target])
    template = "view.link_reader({types}, {direction})"
    reader = source.hoisted("links", template, types=hop.types or None, direction=hop.direction)
    source.charge(prices.LOOKUP)
    found = source.let("found", f"{reader}({start}, {end}, support.ROWS_MAX)")
    source.give_up_if(f"{found} is None")
    relationship = new_local(source, Element.RELATIONSHIP)
    loop(source, relationship.code, found, scope)
    _unless_used(source, relationship, (row[name] for name in hop.unique))
    return bound(row, (hop.relationship, relationship))


@piece("Fold")
def _fold(source: Source, tree: Fold, scope: Scope) -> Row:
    """The batch engine counts the matches of a tree that nothing reads. So few are simply listed."""
    row = produce(source, tree.input, scope)
    taken: list[tuple[TreeEdge, Local]] = []
    if (outside := tree.root.bound) is not None:
        taken.append((outside, row[outside.name]))

    def descend(node: TreeNode, slot: str) -> None:
        for position, edge in enumerate(node.edges):
            if (edge.low, edge.high, edge.back) != (1, 1, None):
                raise Unsupported("its plan folds a repeated relationship")
            neighbour, relationship = _each_hop(source, _hops(source, slot, edge.types, edge.direction, scope), scope)
            child = with_labels(source, neighbour, edge.labels)
            siblings = {node.edges[first].name for first, second in node.pairs if second == position}
            rivals = (local for other, local in taken if other.name in siblings or edge.name in other.rivals)
            _unless_used(source, relationship, rivals)
            keep_if(source, edge.node.predicate, {edge.node.variable: child})
            taken.append((edge, relationship))
            descend(edge.node, neighbour)

    descend(tree.root, node_slot(source, row[tree.root.variable]))
    return row


def _label_test(source: Source, reach: Reach) -> str | None:
    """Return a test of a node, if the only condition on each hop is a label of the node that it enters."""
    match reach.hop_predicate:
        case e.HasLabels(e.Variable(name), test) if test.operator is e.LabelOperator.NAME and reach.low == 0:
            if name == hop_ends(reach.hop_variable)[0 if reach.backwards else 1]:
                return source.hoisted("has_label", "view.label_reader({label})", label=test.name)
    return None


def _search_arguments(source: Source, repetition: Repetition, row: Row, tests_hops: bool = False) -> str:
    """Return the arguments that every search takes: its reader, its start, and the bounds of its length."""
    if repetition.hop_predicate is not None and not tests_hops:
        raise Unsupported("it repeats a relationship with a condition")
    reader = _reader(source, repetition.types, repetition.direction)
    start = node_slot(source, row[repetition.source])
    return f"{reader}, {start}, {source.constant('low', repetition.low)}, {source.constant('high', repetition.high)}"


def _search(source: Source, call: str) -> str:
    """Run a search, which returns what it has found and the fuel that is left."""
    source.charge(prices.LOOKUP)
    source.line(f"{(found := source.name('found'))}, fuel = {call}")
    return found


@piece("VarLengthExpand")
def _each_trail(source: Source, repetition: Repetition, scope: Scope) -> Row:
    row = one_row_if_ordered(source, repetition.input, scope)
    wanted = node_slot(source, row[repetition.target]) if repetition.into and repetition.target else None
    used = tuple_of(row[name].value for name in repetition.unique)
    trails = _search(source, f"searches.trails({_search_arguments(source, repetition, row)}, {used}, fuel)")
    if wanted is not None:
        trails = source.let("found", f"[trail for trail in {trails} if trail[0] == {wanted}]")
        if repetition.relationship is not None:
            order_differs_if(source, f"len({trails}) > 1", scope)  # the batch engine searches from both ends
    end, slots = source.name("node"), source.name("slots")
    source.enter_loop(f"{end}, {slots}", trails)
    row = bound(row, (repetition.target, with_labels(source, end, repetition.target_labels)))
    if repetition.relationship is None:
        return row
    listed = f"list(map(RelationshipRef, {f'reversed({slots})' if repetition.backwards else slots}))"
    return row | {
        repetition.relationship: Local(source.let("value", f"len({slots})" if repetition.length_only else listed))
    }


@piece("Reach")
def _each_end(source: Source, reach: Reach, scope: Scope) -> Row:
    if reach.each_length or reach.low > 1:
        raise Unsupported("it searches for the ends of trails with a least length")
    if reach.into and reach.target is not None:
        return _shortest_length(source, reach, reach.target, scope)
    row = (produce if reach.target is None else one_row_if_ordered)(source, reach.input, scope)
    is_undirected = source.constant("is_undirected", reach.direction is Direction.BOTH)
    may_enter = _label_test(source, reach)
    arguments = _search_arguments(source, reach, row, tests_hops=may_enter is not None)
    ends = _search(source, f"searches.ends({arguments}, {is_undirected}, fuel, {may_enter})")
    end, length = source.name("node"), source.name("length")
    if reach.target is not None:
        source.enter_loop(f"{end}, {length}", ends)
        target = with_labels(source, end, reach.target_labels)
        return bound(row, (reach.target, target), (reach.relationship, Local(length)))
    with source.function("has_end") as has_end:
        source.enter_loop(f"{end}, {length}", ends)
        with_labels(source, end, reach.target_labels)
        source.line("return True")
    source.enter(f"if {has_end}()")
    return row


def _shortest_length(source: Source, reach: Reach, target: str, scope: Scope) -> Row:
    row = produce(source, reach.input, scope)
    backwards = f"{_reader(source, reach.types, reach.direction.reversed)}, {node_slot(source, row[target])}"
    length = _search(source, f"searches.distance({_search_arguments(source, reach, row)}, {backwards}, fuel)")
    source.enter(f"if {length} is not None")
    return bound(row, (reach.relationship, Local(length)))
