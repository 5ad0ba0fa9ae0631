"""Track what the columns of a logical plan hold: labelled nodes, typed relationships or expressions over them.

This lets estimates after WITH (groupings, DISTINCT, filters, further patterns) find the right statistics.
"""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct, field

from memoradb.core.cancellation import check_cancelled
from memoradb.core.pieces import checked
from memoradb.storage.view import Element, Follows

from ..plan import nodes
from ..plan.expr import Expr, Variable, map_children
from ..plan.memo import remembered
from ..plan.nodes import LogicalNode
from ..plan.properties import is_small
from ..plan.transform import children


class Scope(Struct, frozen=True):
    """The labels of node columns, the types of relationship columns and the definitions of computed columns."""

    labels: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    types: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    meanings: Mapping[str, Expr] = field(default_factory=dict)
    met_by: Mapping[str, Follows] = field(default_factory=dict)
    """For each node variable, a relationship through which it was reached, as seen from the node."""

    def resolved(self, expr: Expr) -> Expr:
        """Replace the computed columns in ``expr`` with their definitions."""
        if isinstance(expr, Variable):
            return self.meanings.get(expr.name, expr)
        return map_children(expr, self.resolved)

    def with_(self, other: Scope) -> Scope:
        """Merge two scopes; a node that is in both gets the labels from both."""
        check_cancelled()
        labels = dict(self.labels)
        for name, more in other.labels.items():
            labels[name] = tuple(dict.fromkeys((*labels.get(name, ()), *more)))
        meanings, met_by = {**self.meanings, **other.meanings}, {**other.met_by, **self.met_by}
        return Scope(labels, {**self.types, **other.types}, meanings, met_by)

    def made(self, items: tuple[tuple[str, Expr], ...], keep: bool) -> Scope:
        """Return the scope after projecting ``items``. With ``keep``, the existing columns remain."""
        labels, types, meanings = dict(self.labels), dict(self.types), dict(self.meanings)
        if not keep:
            labels, types, meanings = {}, {}, {}
        met_by = dict(self.met_by)
        computes = False
        for name, expr in checked(items):
            source = self.resolved(expr)
            labels.pop(name, None)
            types.pop(name, None)
            meanings.pop(name, None)
            if isinstance(source, Variable) and source.name in self.labels:
                labels[name] = self.labels[source.name]
                if source.name in self.met_by:
                    met_by[name] = self.met_by[source.name]
            elif isinstance(source, Variable) and source.name in self.types:
                types[name] = self.types[source.name]
            else:
                computes = True
                # Definitions in terms of definitions could double in size with each clause.
                if source is expr or type(expr) is Variable or is_small(source):
                    meanings[name] = source
        if computes:
            # Keep the labels of dropped variables: they select the statistics for the computed columns.
            labels, types = {**self.labels, **labels}, {**self.types, **types}
        return Scope(labels, types, meanings, met_by)


EMPTY = Scope()


@remembered
def scope_of(node: LogicalNode, outer: Scope = EMPTY) -> Scope:
    """Return the scope of the output of ``node``, given the scope ``outer`` of its Argument leaf."""
    match node:
        case nodes.Argument():
            return outer
        case nodes.Match(input, graph):
            labels = {n.variable: n.labels for n in graph.nodes}
            types = {r.variable: r.types for r in graph.relationships if r.length is None}
            met_by: dict[str, Follows] = {}
            for r in graph.relationships:
                if r.length is None:
                    met_by.setdefault(r.target, Follows(r.types, r.direction.reversed))
                    met_by.setdefault(r.source, Follows(r.types, r.direction))
            return scope_of(input, outer).with_(Scope(labels, types, {}, met_by))
        case nodes.Projection(input, items, keep):
            return scope_of(input, outer).made(items, keep)
        case nodes.Aggregation(input, keys, _):
            return scope_of(input, outer).made(keys, False)
        case nodes.Apply(before, inner):
            below = scope_of(before, outer)
            return below.with_(scope_of(inner, below))
        case nodes.Search(input, variable, ranking):
            names = ranking.labels
            if ranking.element is Element.RELATIONSHIP:
                return scope_of(input, outer).with_(Scope(types={variable: names}))
            return scope_of(input, outer).with_(Scope({variable: names if len(names) == 1 else ()}))
        case nodes.Union():
            return EMPTY
        case _:
            found = children(node)
            return scope_of(found[0], outer) if found else outer
