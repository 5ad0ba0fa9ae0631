"""Remove a DISTINCT whose input rows are already distinct.

    Distinct(columns)                     Aggregation(keys, aggregates)
      Aggregation(keys, aggregates)  =>                                     where keys are among the columns

    Distinct(p.id AS id, ...)             Projection(p.id AS id, ...)       min(DISTINCT x)  =>  min(x)
      Projection(p.id AS id, ...)    =>     Match((p:Person))
        Match((p:Person))

Holds because an aggregation yields one row per key combination, so rows that include all keys are distinct. The
aggregates must be unable to fail: without DISTINCT, an unused aggregate is not computed. A pattern yields each match
once, so rows are distinct if they include all its nodes and relationships. A property that is unique and never null for
one of its labels stands for a node. A grouping without aggregates is a DISTINCT. Duplicates do not affect min and max.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import Expr, Property, Variable
from ..plan.failure import SAFE_AGGREGATES, is_safe
from ..plan.nodes import Aggregation, Argument, Distinct, LogicalNode, Match, Projection, Selection
from .identity import identifies
from .rule import RuleCatalog, rule
from .substitution import below


@rule(on=(Distinct, Aggregation))
def remove_redundant_distinct(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Remove a DISTINCT whose input rows are already distinct."""
    match node:
        case Distinct(Distinct() as inner, columns) if inner.columns == columns:
            return inner
        case Distinct(Aggregation() as aggregation, columns):
            shown = {name for name, _ in aggregation.keys} | {a.variable for a in aggregation.aggregates}
            keys = {name for name, _ in aggregation.keys}
            safe = all(a.function in SAFE_AGGREGATES and all(map(is_safe, a.arguments)) for a in aggregation.aggregates)
            return aggregation if safe and keys <= set(columns) and set(columns) == shown else node
        case Distinct(input, columns) if _differ(input, [Variable(c) for c in columns], catalog):
            return input
        case Aggregation(input, keys, ()) if keys and all(is_safe(expr) for _, expr in keys):
            return Projection(input, keys) if _differ(input, [expr for _, expr in keys], catalog) else node
        case Aggregation(_, _, aggregates) if any(a.distinct and a.function in ("min", "max") for a in aggregates):
            plain = tuple(replace(a, distinct=False) if a.function in ("min", "max") else a for a in aggregates)
            return replace(node, aggregates=plain)
        case _:
            return node


def _differ(node: LogicalNode, shown: list[Expr], catalog: RuleCatalog) -> bool:
    """Return whether the values of ``shown`` are unique among the rows of ``node``."""
    match node:
        case Selection(input):
            return _differ(input, shown, catalog)
        case Projection(input, items, _):
            # DISTINCT evaluates every item; removing it must not hide an error.
            made = dict(items)
            lowered = [below(expr, made) for expr in shown]
            safe = all(is_safe(e) for _, e in items)
            return safe and _differ(input, [x for x in lowered if x is not None], catalog)
        case Match(Argument(), graph) if not graph.arguments and not any(r.length_only for r in graph.relationships):
            if not all(Variable(relationship.variable) in shown for relationship in graph.relationships):
                return False
            return all(any(_is(expr, n.variable, n.labels, catalog) for expr in shown) for n in graph.nodes)
        case _:
            return False


def _is(expr: Expr, variable: str, labels: tuple[str, ...], catalog: RuleCatalog) -> bool:
    match expr:
        case Variable(name):
            return name == variable
        case Property(Variable(name)):
            return name == variable and identifies(expr, labels, catalog)
        case _:
            return False
