"""Split a pattern at its centre, and translate it into a set expression.

Without the centre, a pattern falls into components. One is *anchored* if the input binds a node of it, or a key selects
one. The hops from anchored components to the centre become sets, and so do the conditions on the centre that consist of
labels and such patterns. What remains is matched afterwards, on rows.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from itertools import combinations, product

from msgspec import Struct

from memoradb.storage.view import Follows

from ...exec.runtime.operator import Operator
from ...exec.sets.expression import Combined, Hop, Label, Not, Quantified, SetExpression, Star
from ...kernels.compile import compile_expression
from ...plan import expr as e
from ...plan.hop_errors import is_rechecked
from ...plan.membership import as_membership
from ...plan.nodes import Argument, LogicalNode, Match
from ...plan.pattern import PatternGraph, PatternNode, PatternRelationship
from ...plan.properties import graph_variables, output_columns
from ...syntax.ast_expr import QuantifierKind, SubqueryKind


class Split(Struct, frozen=True):
    """A pattern, divided into its anchored part, the ``hops`` from there to the centre, and the rest."""

    whole: PatternGraph
    centre: PatternNode
    anchored: PatternGraph
    hops: tuple[PatternRelationship, ...]
    rest: PatternGraph
    """Its predicates include all that read the centre."""


def split_at(graph: PatternGraph, centre: PatternNode) -> Split | None:
    """Split a pattern, or return None if its parts depend on each other's relationships."""
    name = centre.variable
    if any(r.variable in graph.arguments or r.hop_reads or is_rechecked(r) or r.shortest for r in graph.relationships):
        return None
    anchors = _anchored_nodes(graph, name)
    inner = [r for r in graph.relationships if {r.source, r.target} <= anchors]
    outer = [r for r in graph.relationships if anchors.isdisjoint((r.source, r.target))]
    hops = [r for r in graph.relationships if (r.source in anchors) != (r.target in anchors)]
    read = reads_of(graph.predicates)
    if any(hop.length is not None or hop.variable in read for hop in hops):
        return None
    for first, second in combinations((inner, outer, hops), 2):
        if any(graph.compete(a, b) for a, b in product(first, second)):
            return None
    later = graph_variables(graph) - anchors - {r.variable for r in inner}
    early = [term for term in graph.predicates if later.isdisjoint(e.free_variables(term))]
    late = [term for term in graph.predicates if not later.isdisjoint(e.free_variables(term))]
    anchor_nodes = [node for node in graph.nodes if node.variable in anchors]
    other_nodes = [node for node in graph.nodes if node.variable in later and node is not centre]
    anchored = _part(graph, anchor_nodes, inner, early, graph.arguments - {name})
    rest = _part(graph, [PatternNode(name), *other_nodes], outer, late, frozenset((name,)))
    return Split(graph, centre, anchored, tuple(hops), rest)


def reads_of(terms: Sequence[e.Expr]) -> frozenset[str]:
    """Return the variables that any of the terms reads."""
    return frozenset[str]().union(*map(e.free_variables, terms))


def _part(
    graph: PatternGraph,
    nodes: list[PatternNode],
    relationships: list[PatternRelationship],
    predicates: list[e.Expr],
    arguments: frozenset[str],
) -> PatternGraph:
    names = {relationship.variable for relationship in relationships}
    uniqueness = tuple(group & names for group in graph.uniqueness if len(group & names) > 1)
    return PatternGraph(tuple(nodes), tuple(relationships), tuple(predicates), arguments, uniqueness)


def _anchored_nodes(graph: PatternGraph, centre: str) -> set[str]:
    unbound = (graph_variables(graph) - graph.arguments) | {centre}
    found = set(graph.arguments)
    for term in map(as_membership, graph.predicates):
        if isinstance(term, e.Call) and term.function in ("=", "IN", "STARTS WITH"):
            if len(selected := e.free_variables(term) & unbound) == 1:
                found |= selected
    found &= {node.variable for node in graph.nodes} - {centre}
    links = [{r.source, r.target} for r in graph.relationships if centre not in (r.source, r.target)]
    while reached := [ends for ends in links if ends & found and ends - found]:
        found.update(*reached)
    return found


class Translator:
    """Builds the set expressions for one centre. ``plan`` is ``plan_anchors`` for its planner."""

    def __init__(self, centre: str, plan: Callable[[Match, frozenset[str], frozenset[str]], Operator]) -> None:
        self._centre, self._plan = centre, plan

    def star(
        self,
        split: Split,
        input: LogicalNode,
        conditions: Sequence[SetExpression],
        columns: Collection[str],
        is_distinct: bool,
    ) -> Star:
        """Build the star of ``split``. Its anchor rows keep ``columns``, for the conditions and the consumer."""
        hops: list[Hop] = []
        for relationship in split.hops:
            anchor = relationship.other_end(self._centre)
            hops.append(Hop(anchor, Follows(relationship.types, relationship.direction_from(anchor))))
        pairs = combinations(range(len(hops)), 2)
        rivals = tuple((a, b) for a, b in pairs if split.whole.compete(split.hops[a], split.hops[b]))
        rows = Match(input, split.anchored)
        kept = output_columns(rows).intersection(columns)
        anchors = self._plan(rows, kept, frozenset(hop.anchor for hop in hops))
        labels = tuple(map(Label, split.centre.labels))
        return Star(anchors, tuple(hops), (*labels, *conditions), rivals, is_distinct and len(hops) == 1 and not kept)

    def condition(self, term: e.Expr) -> SetExpression | None:
        """Return the set of the centres for which ``term`` is true, if it is false for all others and never null."""
        match term:
            case e.Call("NOT", (negated,)):
                operand = self.condition(negated)
                return None if operand is None else Not(operand)
            case e.And(terms) | e.Or(terms):
                operands = _all_of(list(map(self.condition, terms)))
                return None if operands is None else Combined(isinstance(term, e.And), operands)
            case e.HasLabels(e.Variable(self._centre), test):
                return _of_labels(test)
            case e.Quantifier(kind, variable, source, predicate) if kind is not QuantifierKind.SINGLE:
                if self._centre in e.free_variables(source) or e.subqueries_in(source):
                    return None
                if (operand := self.condition(predicate)) is None:
                    return None
                found = Quantified(kind is QuantifierKind.ALL, variable, source, compile_expression(source), operand)
                return Not(found) if kind is QuantifierKind.NONE else found
            case e.Subquery(SubqueryKind.EXISTS, Match(Argument(arguments), graph)) if self._centre in graph.arguments:
                return self._of_pattern(graph, arguments)
            case _:
                return None

    def _of_pattern(self, graph: PatternGraph, arguments: tuple[str, ...]) -> SetExpression | None:
        centre = next((node for node in graph.nodes if node.variable == self._centre), None)
        split = None if centre is None else split_at(graph, centre)
        if split is None or not split.hops or split.rest.relationships or len(split.rest.nodes) > 1:
            return None
        conditions = _all_of(list(map(self.condition, split.rest.predicates)))
        if conditions is None:
            return None
        input = Argument(tuple(name for name in arguments if name != self._centre))
        return self.star(split, input, conditions, reads_of(split.rest.predicates), is_distinct=True)


def _all_of(operands: list[SetExpression | None]) -> tuple[SetExpression, ...] | None:
    found = tuple(operand for operand in operands if operand is not None)
    return found if len(found) == len(operands) else None


def _of_labels(test: e.LabelTest) -> SetExpression | None:
    if test.operator is e.LabelOperator.NAME:
        return Label(test.name)
    operands = _all_of(list(map(_of_labels, test.operands)))
    if not operands:
        return None
    if test.operator is e.LabelOperator.NOT:
        return Not(operands[0])
    return Combined(test.operator is e.LabelOperator.AND, operands)
