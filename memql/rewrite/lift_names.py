"""Replace names for constants and properties by their definitions, so that they separate no clauses.

    Match(WHERE a.name = w)               Projection(+ $w AS w)
      Projection(+ $w AS w)       =>        Match(WHERE a.name = $w)
        input                                 input

    Aggregation(keys k; avg(s))                   Aggregation(keys a.kind AS k; avg(b.score))
      Projection(a.kind AS k, b.score AS s)  =>     input
        input

Holds for a constant that is small and cannot fail: it moves above any clause that only reads, and into subqueries. It
never leaves an OPTIONAL MATCH, a subquery or a branch of a UNION, where it may become null or another value. A property
moves only above a MATCH that continues the pattern below. A sort by a similarity keeps its names, or it could become an
approximate search. Helps because conditions can then use indexes and estimates, and patterns can merge.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from msgspec.structs import replace

from ..plan import nodes
from ..plan.expr import Expr, Property, Variable, free_variables, subqueries_in
from ..plan.failure import is_safe
from ..plan.nodes import Aggregation, Apply, Argument, Distinct, LogicalNode, Match, Projection
from ..plan.properties import argument_variables, is_small, output_columns, pattern_arguments, writes
from .expressions import map_expressions
from .merge_matches import mergeable
from .order_by_distance_to_knn import sorts_by_similarity
from .rule import RuleCatalog, rule
from .substitution import below, defined_inside, is_cheap, is_name, reads_of

_ROW_BY_ROW: Final = (Match, nodes.Selection, nodes.Unwind, nodes.Sort, nodes.Top, nodes.Skip, nodes.Limit)


@rule(on=(*_ROW_BY_ROW, Apply, Projection, Aggregation, Distinct))
def lift_names(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Replace names for constants and properties by their definitions, so that they separate no clauses."""
    source = node.outer if isinstance(node, Apply) else getattr(node, "input", None)
    if not isinstance(source, Projection):
        return node
    if isinstance(node, Aggregation) and (inlined := _inlined(node, source)) is not None:
        return inlined
    names = {name: expr for name, expr in source.items if _is_constant(expr)}
    if isinstance(node, Match) and _continues(node, source.input):
        names |= {name: expr for name, expr in source.items if _is_property(expr, catalog)}
    for name in _needed_as_columns(node) if names else ():
        names.pop(name, None)
    if not names or (isinstance(node, Projection) and _would_split(node, source, names)):
        return node
    return _lifted(node, _without(source, names), names) or node


def _would_split(upper: Projection, lower: Projection, names: Mapping[str, Expr]) -> bool:
    """Return whether both projections would compute columns, whereas ``merge_projections`` can make them one."""
    computed = (name for name, expr in lower.items if not isinstance(expr, Variable))
    only_renames = not upper.keep and all(isinstance(expr, Variable) for _, expr in upper.items)
    return only_renames and any(name not in names for name in computed)


def _is_constant(expr: Expr) -> bool:
    return not free_variables(expr) and is_safe(expr) and is_small(expr) and not subqueries_in(expr)


def _is_property(expr: Expr, catalog: RuleCatalog) -> bool:
    """Return whether ``expr`` is a property of a stored element, which is cheap to read again and cannot fail."""
    match expr:
        case Property(Variable(name)):
            return catalog.definitions.element(name) is not None
        case _:
            return False


def _continues(match: Match, earlier: LogicalNode) -> bool:
    """Return whether only a projection keeps ``match`` from the start of its plan, or from merging with a pattern."""
    if isinstance(earlier, Match):
        return bool(match.graph.arguments) and mergeable(earlier.graph, match.graph)
    return isinstance(earlier, Argument)


def _needed_as_columns(node: LogicalNode) -> frozenset[str]:
    match node:
        case Match(_, graph):
            return graph.arguments
        case Apply(_, inner, _, variables):
            return output_columns(node.outer) if writes(inner) else pattern_arguments(inner).union(variables)
        case nodes.Sort(_, keys) | nodes.Top(_, keys) if sorts_by_similarity(keys):
            return reads_of(node)
        case _:
            return frozenset()


def _without(projection: Projection, names: Mapping[str, Expr]) -> LogicalNode:
    """Return a projection that has the columns that ``names`` read, instead of those names."""
    items = {name: expr for name, expr in projection.items if name not in names}
    if projection.keep:
        return replace(projection, items=tuple(items.items())) if items else projection.input
    for expr in names.values():
        items |= {read: Variable(read) for read in sorted(free_variables(expr))}
    if not any(map(is_name, items.items())) and items.keys() == output_columns(projection.input):
        return projection.input
    return replace(projection, items=tuple(items.items()))


def _lifted(node: LogicalNode, source: LogicalNode, names: Mapping[str, Expr]) -> LogicalNode | None:
    """Return ``node`` on ``source``, with ``names`` defined above it."""
    if isinstance(node, Apply):
        inner = node.inner
        if not names.keys().isdisjoint(argument_variables(inner)):
            inner = defined_inside(inner, names)
        return _defining(replace(node, outer=source, inner=inner), names)
    moved = _substituted(node, names)
    match moved:
        case None:
            return None
        case Projection(_, items, keep):
            further = tuple(item for item in names.items() if keep and item[0] not in dict(items))
            return Projection(source, further + items, keep)
        case Aggregation(_, keys, aggregates):
            varying = tuple((name, expr) for name, expr in keys if name not in names)
            if not varying:  # without keys, an empty input would give a row
                return Aggregation(source, keys, aggregates)
            return _defining(Aggregation(source, varying, aggregates), dict(key for key in keys if key[0] in names))
        case Distinct(_, columns):
            varying = tuple(name for name in columns if name not in names)
            shown = {name: names[name] for name in columns if name in names}
            return _defining(Distinct(source, varying), shown) if varying else None
        case _:
            return _defining(replace(moved, input=source), names)


def _defining(plan: LogicalNode, names: Mapping[str, Expr]) -> LogicalNode:
    return Projection(plan, tuple(names.items()), True) if names else plan


def _substituted(node: LogicalNode, names: Mapping[str, Expr]) -> LogicalNode | None:
    """Replace ``names`` in the expressions of ``node``, or return None if one of those needs the column."""
    moved = map_expressions(node, lambda expr: below(expr, names, is_small) or expr)
    return moved if reads_of(moved).isdisjoint(names) else None


def _inlined(node: Aggregation, source: Projection) -> LogicalNode | None:
    """Return the aggregation without the projection below it, if that computes only cheap columns for it."""
    if not any(map(is_name, source.items)):
        return None
    read = reads_of(node)
    names = {name: expr for name, expr in filter(is_name, source.items) if name in read}
    moved = _substituted(node, names) if all(map(is_cheap, names.values())) else None
    return None if moved is None else replace(moved, input=source.input)
