"""List what each clause of an inner plan reads and writes, and on which elements.

This refines ``plan.properties.Effects``, which has only the names of keys, labels and types. ``SET r.seen`` on a
relationship cannot change ``n.seen`` of a node, and rows with different ``d`` update different ``(d)-[r]->()``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, TypeGuard

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.storage.view import Direction, Element

from ..plan import expr as e
from ..plan import nodes
from ..plan.nodes import LogicalNode
from ..plan.pattern import PatternGraph
from ..plan.properties import (
    ANY,
    expression_effects,
    expressions_of,
    navigates,
    own_effects,
    update_expressions,
    update_writes,
    writes,
)


class Place(Struct, frozen=True):
    """What is known of the elements that a value is or holds."""

    element: Element | None = None
    types: frozenset[str] = frozenset()
    """A relationship has one of these; empty if unknown."""
    owners: frozenset[tuple[str, str]] = frozenset()
    """Pairs (role, argument): the argument is the value ``itself``, or its ``source`` or ``target``."""
    roots: frozenset[str] | None = None
    """If known, the value holds only elements that these arguments hold."""
    is_new: bool = False
    """The same row has created the element."""
    labels: frozenset[str] = frozenset()
    """A pattern has required these labels of the node."""

    def is_apart_from(self, other: Place) -> bool:
        """Return whether no element can be in both places."""
        if self.element is None or other.element is None:
            return False
        if self.element is not other.element:
            return True
        return bool(self.types and other.types) and self.types.isdisjoint(other.types)


class Access(Struct, frozen=True):
    """A read or write of ``name``, which is an entry of ``Effects``."""

    name: str
    place: Place
    writes: bool = False
    new_labels: frozenset[str] | None = None
    """All labels of the node that this access creates, if they are known."""

    @property
    def is_private(self) -> bool:
        """Whether this uses a property of a new element, which another row can reach only by a further conflict."""
        return self.place.is_new and self.name.startswith("key:")

    def may_conflict_with(self, other: Access) -> bool:
        """Return whether the order of two accesses with overlapping names can matter."""
        for creation, use in ((self, other), (other, self)):
            if creation.new_labels is not None and not use.place.labels <= creation.new_labels:
                return False
        return (self.writes or other.writes) and not self.place.is_apart_from(other.place)


Places = dict[str, Place]
"""The place of each variable in scope."""

ANYWHERE: Final = Place()
_NODE: Final = Place(Element.NODE)


def argument_places(arguments: Iterable[str]) -> Places:
    """Return the places of the columns that an inner plan starts with."""
    return {name: Place(owners=frozenset((("itself", name),)), roots=frozenset((name,))) for name in arguments}


def chain_of(plan: LogicalNode) -> tuple[LogicalNode, list[LogicalNode]]:
    """Split a plan into its Argument or Union, and the clauses above it in the order in which they run."""
    clauses: list[LogicalNode] = []
    while not isinstance(plan, (nodes.Argument, nodes.Union, nodes.ShowIndexes)):
        clauses.append(plan)
        plan = plan.outer if isinstance(plan, nodes.Apply) else plan.input  # pyright: ignore[reportAttributeAccessIssue]
    return plan, clauses[::-1]


def inner_places(clause: nodes.Apply | nodes.Foreach, places: Places) -> Places:
    """Return the places of the variables with which the subquery of ``clause`` starts."""
    if isinstance(clause, nodes.Foreach):
        return places | {clause.variable: _held(clause.source, places)}
    return dict(places)


def has_updating_body(clause: LogicalNode) -> TypeGuard[nodes.Apply | nodes.Foreach]:
    """Return whether ``clause`` is a FOREACH or an updating CALL."""
    return isinstance(clause, nodes.Foreach) or (isinstance(clause, nodes.Apply) and writes(clause.inner))


def without_items(clause: LogicalNode) -> LogicalNode:
    """Remove the SET and REMOVE items of a clause, or its whole subquery if that writes."""
    if has_updating_body(clause):
        return replace(clause, inner=nodes.Argument(()))
    if isinstance(clause, nodes.Merge):
        return replace(clause, on_create=(), on_match=())
    return replace(clause, items=()) if isinstance(clause, nodes.Update) else clause


def by_clause(plan: LogicalNode, places: Places, with_items: bool = True) -> Iterator[tuple[LogicalNode, set[Access]]]:
    """Yield each clause with its accesses. Meanwhile, ``places`` describes the variables after that clause."""
    leaf, clauses = chain_of(plan)
    if isinstance(leaf, nodes.Union):
        before = dict(places)
        for arm in leaf.inputs:
            yield from by_clause(arm, places, with_items)
            places.clear()
            places.update(before)
        places.update(dict.fromkeys(leaf.columns, ANYWHERE))
    for clause in clauses:
        check_cancelled()
        yield clause, set(_accesses(clause if with_items else without_items(clause), places))


def _accesses(clause: LogicalNode, places: Places) -> Iterator[Access]:
    match clause:
        case nodes.Match(_, graph):
            yield from _matched(graph, places)
        case nodes.Create():
            yield from _created(clause, places)
            maps = [x.properties for x in (*clause.nodes, *clause.relationships) if x.properties is not None]
            yield from _reads((e.AllProperties(x) for x in maps if not isinstance(x, e.MapOf)), places)
        case nodes.Merge():
            yield from _created(clause, places)
            for _, found in by_clause(clause.match, dict(places)):
                yield from found
            yield from update_accesses(clause.on_create + clause.on_match, places)
        case nodes.Update(_, items):
            yield from update_accesses(items, places)
        case nodes.Delete(_, targets):
            for target in targets:
                place = _place(target, places)
                names = ("type:*", "key:*") if place.element is Element.RELATIONSHIP else (ANY,)
                yield from (Access(name, place if name != ANY else ANYWHERE, True) for name in names)
        case nodes.Apply(_, inner) | nodes.Foreach(_, _, _, inner):
            inside = inner_places(clause, places)
            for _, found in by_clause(inner, inside):
                yield from found
            if isinstance(clause, nodes.Apply):
                places.update((name, inside.get(name, ANYWHERE)) for name in clause.variables)
        case nodes.Projection() | nodes.Unwind() | nodes.Aggregation():
            yield from _reads(expressions_of(clause), places)
            places.update(_computed(clause, places))
            return
        case nodes.Selection() | nodes.Distinct() | nodes.Sort() | nodes.Top() | nodes.Skip() | nodes.Limit():
            pass
        case nodes.Eager():
            pass
        case _:
            yield Access(ANY, ANYWHERE, True)
            places.clear()
    yield from _reads(expressions_of(clause), places)


def _computed(clause: nodes.Projection | nodes.Unwind | nodes.Aggregation, places: Places) -> Places:
    if isinstance(clause, nodes.Unwind):
        return {clause.variable: _held(clause.source, places)}
    if isinstance(clause, nodes.Projection):
        return {name: _place(value, places) for name, value in clause.items}
    return {name: _place(key, places) for name, key in clause.keys} | {a.variable: ANYWHERE for a in clause.aggregates}


def _matched(graph: PatternGraph, places: Places) -> Iterator[Access]:
    reached = {end for r in graph.relationships if r.length is None for end in (r.source, r.target)}
    for node in graph.nodes:
        known = places.get(node.variable, ANYWHERE) if node.variable in graph.arguments else ANYWHERE
        place = places[node.variable] = replace(known, element=Element.NODE, labels=frozenset(node.labels))
        yield from (Access(f"label:{label}", place) for label in node.labels)
        if not node.labels and node.variable not in graph.arguments and node.variable not in reached:
            yield Access("node", place)
    for r in graph.relationships:
        is_owned = r.length is None and r.direction is Direction.OUT
        place = _relationship(r.types, *((r.source, r.target) if is_owned else ("", "")), places)
        places[r.variable] = place if r.length is None else ANYWHERE
        if r.hop_variable is not None:
            places.pop(r.hop_variable, None)
        yield from (Access(f"type:{name}", place) for name in r.types or (ANY,))


def _created(clause: nodes.Create | nodes.Merge, places: Places) -> Iterator[Access]:
    is_new = isinstance(clause, nodes.Create)
    for node in clause.nodes:
        labels = frozenset(node.labels)
        places[node.variable] = replace(_NODE, is_new=True) if is_new else replace(_NODE, labels=labels)
        for name in own_effects(nodes.Create(clause.input, (node,), ())).writes:
            yield Access(name, replace(_NODE, is_new=True), True, None if node.dynamic else labels)
    for r in clause.relationships:
        places.update((end, replace(places.get(end, ANYWHERE), element=Element.NODE)) for end in (r.source, r.target))
        ends = ("", "") if isinstance(clause, nodes.Merge) and clause.undirected else (r.source, r.target)
        place = _relationship(() if r.dynamic else (r.type,), *ends, places)
        places[r.variable] = replace(place, is_new=is_new)
        yield Access(f"type:{ANY if r.dynamic else r.type}", replace(place, is_new=True), True)


def _relationship(types: Iterable[str], source: str, target: str, places: Places) -> Place:
    ends = (("source", source), ("target", target))
    owners = ((role, name) for role, end in ends for _, name in places.get(end, ANYWHERE).owners)
    return Place(Element.RELATIONSHIP, frozenset(types), frozenset(owners))


def update_accesses(items: tuple[nodes.UpdateItem, ...], places: Places) -> Iterator[Access]:
    """Yield the accesses of SET and REMOVE items."""
    for item in items:
        place = _place(item.target, places)
        is_label = isinstance(item, nodes.SetLabelsItem)
        yield from (
            Access(name, replace(place, is_new=False) if is_label else place, True) for name in update_writes((item,))
        )
    yield from _reads(update_expressions(items), places)


def _reads(expressions: Iterable[e.Expr], places: Places) -> Iterator[Access]:
    for expr in expressions:
        check_cancelled()
        match expr:
            case e.Property(e.Variable() as of) | e.AllProperties(e.Variable() as of) | e.HasLabels(e.Variable() as of):
                yield from (Access(name, _place(of, places)) for name in expression_effects(expr).reads)
            case e.Call("has labels", (e.Variable() as of, *names)):
                yield Access(f"label:{ANY}", _place(of, places))
                yield from _reads(names, places)
            case e.MapOf() | e.ListOf() | e.And() | e.Or() | e.Coalesce() | e.IsNull() | e.Case() | e.Call() if (
                not expression_effects(e.map_children(expr, lambda _: e.NULL)).reads
            ):
                yield from _reads(e.children(expr), places)
            case _:
                yield from (Access(name, _held(expr, places)) for name in expression_effects(expr).reads)


def _place(expr: e.Expr, places: Places) -> Place:
    return places.get(expr.name, ANYWHERE) if isinstance(expr, e.Variable) else _held(expr, places)


def _held(expr: e.Expr, places: Places) -> Place:
    """Return the place of all elements that ``expr`` can reach."""
    roots = [places.get(name, ANYWHERE).roots for name in e.free_variables(expr)]
    if None in roots or navigates(expr):
        return ANYWHERE
    return Place(roots=frozenset[str]().union(*filter(None, roots)))
