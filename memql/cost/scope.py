"""Track what the columns of a logical plan hold: labelled nodes, typed relationships or expressions over them.

This lets estimates after WITH (groupings, DISTINCT, filters, further patterns) find the right statistics.
"""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct, field
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.storage.view import Element, Follows

from ..plan import nodes
from ..plan.expr import Call, Expr, Variable, map_children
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
    repeated_by: Mapping[str, tuple[Follows, ...]] = field(default_factory=dict)
    """The nodes that have a row for each of these relationships, because no grouping has merged them since."""
    item_labels: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The labels of the nodes in each collected list."""

    def reached_by(self, name: str) -> list[Follows]:
        """Return the hops towards a node that say more about its degrees than its labels do."""
        seen = list(self.repeated_by.get(name, ()))
        if not seen and not self.labels.get(name) and name in self.met_by:
            seen = [self.met_by[name]]  # the mean over all nodes would include those of every other kind
        return [Follows(hop.types, hop.direction.reversed) for hop in seen]

    def labels_in(self, items: Expr) -> tuple[str, ...] | None:
        """Return the labels that all nodes of a list have, or None if it is not known to hold nodes."""
        match items:
            case Variable(name):
                return self.item_labels.get(name)
            case Call("+" | "||", (left, right)):
                first, second = self.labels_in(left), self.labels_in(right)
                return None if first is None or second is None else tuple(x for x in first if x in second)
            case _:
                return None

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
        repeated_by, item_labels = dict(self.repeated_by), {**self.item_labels, **other.item_labels}
        for name, hops in other.repeated_by.items():
            known = repeated_by.get(name, hops)
            repeated_by[name] = hops if known is hops else tuple(dict.fromkeys((*known, *hops)))
        return Scope(labels, {**self.types, **other.types}, meanings, met_by, repeated_by, item_labels)

    def made(self, items: tuple[tuple[str, Expr], ...], keep: bool) -> Scope:
        """Return the scope after projecting ``items``. With ``keep``, the existing columns remain."""
        labels, types, meanings = dict(self.labels), dict(self.types), dict(self.meanings)
        if not keep:
            labels, types, meanings = {}, {}, {}
        met_by = dict(self.met_by)
        item_labels = dict(self.item_labels) if keep else {}
        computes = False
        for name, expr in checked(items):
            source = self.resolved(expr)
            labels.pop(name, None)
            types.pop(name, None)
            meanings.pop(name, None)
            item_labels.pop(name, None)
            if self.item_labels and (listed := self.labels_in(expr)) is not None:
                item_labels[name] = listed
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
        return Scope(labels, types, meanings, met_by, self.repeated_by, item_labels)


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
            hops: dict[str, dict[Follows, None]] = {}
            for r in graph.relationships:
                if r.length is None:
                    hops.setdefault(r.target, {})[Follows(r.types, r.direction.reversed)] = None
                    hops.setdefault(r.source, {})[Follows(r.types, r.direction)] = None
            repeated_by = {name: tuple(own) for name, own in hops.items()}
            met_by = {name: own[0] for name, own in repeated_by.items()}
            return scope_of(input, outer).with_(Scope(labels, types, {}, met_by, repeated_by))
        case nodes.Projection(input, items, keep):
            return scope_of(input, outer).made(items, keep)
        case nodes.Aggregation(input, keys, aggregates):
            below = scope_of(input, outer)
            grouped = below.made(keys, False)
            item_labels = dict(grouped.item_labels)
            for item in aggregates:
                if item.function == "collect" and isinstance(collected := item.arguments[0], Variable):
                    if collected.name in below.labels:
                        item_labels[item.variable] = below.labels[collected.name]
            return replace(grouped, repeated_by={}, item_labels=item_labels)
        case nodes.Distinct(input):
            return replace(scope_of(input, outer), repeated_by={})
        case nodes.Unwind(input, items, variable):
            below = scope_of(input, outer)
            listed = below.labels_in(items) if below.item_labels else None
            return below if listed is None else below.with_(Scope({variable: listed}))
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
