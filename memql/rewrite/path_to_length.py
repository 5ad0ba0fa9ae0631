"""Bind only the length of a repeated relationship if nothing else of its path is read.

    Projection(b, length(p))           Projection(b, r)
      Match(p = (a)-[r*]->(b))    =>     Match((a)-[r*]->(b), r is a length)

Holds below a projection or aggregation that drops the path, unless the hops must differ from other relationships of the
MATCH. No lists are built, and a shortest path needs only a breadth-first search.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan import expr as e
from ..plan.expr import Call, Expr, Literal, PathOf, Variable
from ..plan.hop_errors import is_rechecked
from ..plan.nodes import Aggregation, LogicalNode, Match, Projection
from ..plan.path_terms import Part, length_of
from ..plan.pattern import SEARCHED_LOW_MAX, PatternRelationship
from ..plan.properties import output_columns
from .expressions import map_expressions
from .repetitions import Chain, length_offset, named_by, repetitions_below, with_child
from .rule import RuleCatalog, rule


@rule(on=(Projection, Aggregation))
def path_to_length(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Bind only the length of a repeated relationship if nothing else of its path is read."""
    if isinstance(node, Aggregation) or (isinstance(node, Projection) and not node.keep):
        for chain, match, relationship in repetitions_below(node.input, (node,)):
            assert relationship.length is not None
            if relationship.length_only or is_rechecked(relationship) or match.graph.rivals(relationship):
                continue
            if relationship.shortest == "all" or relationship.length.low > SEARCHED_LOW_MAX:
                continue
            if (measured := _Measuring(match, relationship).rewritten(chain)) is not None:
                return measured
    return node


class _Measuring:
    """Rewrites the nodes above a Match, bottom-up, so that the columns of a path hold its length."""

    def __init__(self, match: Match, relationship: PatternRelationship) -> None:
        self._match, self._relationship = match, relationship
        self._columns: dict[str, Part | None] = {relationship.variable: Part.LIST}
        """What each changed column held before. None stands for a column that nothing may read."""
        self._reads_more = False
        self._reads_length = False

    def rewritten(self, chain: Chain) -> LogicalNode | None:
        """Return the new top of ``chain``, or None if more than the length is read, or not even that."""
        graph = self._match.graph.with_relationship(replace(self._relationship, length_only=True))
        old, new = self._match, map_expressions(replace(self._match, graph=graph), self._expression)
        for parent in reversed(chain):
            if not self._columns.keys().isdisjoint(named_by(parent, old)):
                return None
            old, new = parent, with_child(parent, old, new)
            new = self._projection(new) if isinstance(new, Projection) else map_expressions(new, self._expression)
            self._columns = {name: held for name, held in self._columns.items() if name in output_columns(parent)}
        return None if self._reads_more or self._columns or not self._reads_length else new

    def _projection(self, node: Projection) -> Projection:
        """Items are evaluated only if they are read, so one that needs the path is no obstacle yet."""
        items: list[tuple[str, Expr]] = []
        made: dict[str, Part | None] = {}
        reads_more = self._reads_more
        for name, item in node.items:
            self._reads_more = False
            if isinstance(item, Variable) and item.name in self._columns:
                made[name] = self._columns[item.name]
            elif isinstance(item, PathOf) and (length := self._own_length(Call("length", (item,)))) is not None:
                made[name], item = Part.RELATIONSHIPS, length
            else:
                item = self._expression(item)
            if self._reads_more:
                made[name], item = None, e.NULL
            items.append((name, item))
        self._reads_more = reads_more
        names = dict(node.items)
        self._columns = {name: held for name, held in self._columns.items() if name not in names} | made
        return replace(node, items=tuple(items))

    def _own_length(self, expr: Expr) -> Expr | None:
        offset = length_offset(expr, (), self._match, self._relationship)
        return None if offset is None else _plus(Variable(self._relationship.variable), offset)

    def _expression(self, expr: Expr) -> Expr:
        if self._columns.keys().isdisjoint(e.free_variables(expr)):
            return expr
        length = length_of(expr)
        if isinstance(length.subject, Variable) and self._columns.get(length.subject.name) is length.part:
            self._reads_length = True
            return _plus(length.subject, length.offset)
        if isinstance(expr, Variable | PathOf | e.Subquery):
            self._reads_more = True
        return e.map_children(expr, self._expression)


def _plus(length: Expr, offset: int) -> Expr:
    return Call("+", (length, Literal(offset))) if offset else length
