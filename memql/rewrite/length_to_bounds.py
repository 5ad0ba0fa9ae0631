"""Turn a comparison of a path's length into the bounds of its repeated relationship.

    Selection(length(p) <= 2)        =>   Match(p = (a)-[*1..2]->(b))
      Match(p = (a)-[*]->(b))

Holds also if the length is written as the size of the relationships or nodes. It must be compared with an integer or a
parameter, for whose value the plan is then made. If the path has several repeated parts, each gets the upper bound that
the others leave, and the comparison stays. Shortest paths take only upper bounds, since a lower one would let longer
paths be the shortest.
"""

from __future__ import annotations

from functools import partial

from msgspec.structs import replace

from ..plan.expr import MIRRORED, Expr, Parameter, Variable
from ..plan.nodes import LogicalNode, Match, PathSearch, Projection
from ..plan.path_terms import Part, comparisons, integer_of
from ..plan.pattern import Length, PatternRelationship
from .repetitions import absorbed, relationships_of
from .rule import RuleCatalog, rule


@rule(on=tuple(MIRRORED))
def length_to_bounds(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn a comparison of a path's length into the bounds of its repeated relationship."""
    return absorbed(node, partial(_absorb, catalog))


def _absorb(
    catalog: RuleCatalog, pattern: Match | PathSearch, term: Expr, is_guarded: bool
) -> tuple[Match | PathSearch, bool]:
    for length, operator, bound in comparisons(term):
        if isinstance(pattern, Match):
            members = relationships_of(length.subject, length.part, pattern.graph)
            is_own = any(r.length is not None for r in members)
        else:
            members = []
            is_own = length.subject == Variable(pattern.path.variable) and length.part is Part.RELATIONSHIPS
        if not is_own or (value := _value_of(bound, pattern.input, catalog)) is None:
            continue
        allowed = _allowed(operator, value - length.offset)
        if isinstance(pattern, Match):
            return _bounded_match(pattern, members, allowed)
        return _bounded_search(pattern, allowed), False
    return pattern, False


def _value_of(bound: Expr, input: LogicalNode, catalog: RuleCatalog) -> int | None:
    """Return the value of an integer or a parameter, also if an earlier WITH has named it."""
    while isinstance(bound, Variable) and isinstance(input, Projection | Match):
        if isinstance(input, Projection):
            bound = dict(input.items).get(bound.name, bound)
        input = input.input
    if isinstance(bound, Parameter):
        value = catalog.pin(bound.name)
        return value if isinstance(value, int) else None
    return integer_of(bound)


def _allowed(operator: str, value: int) -> Length:
    low = {">": value + 1, ">=": value, "=": value}.get(operator, 0)
    high = {"<": value - 1, "<=": value, "=": value}.get(operator)
    return Length(low, high)


def _narrowed(length: Length, low: int, high: int | None) -> Length:
    low = max(length.low, low)
    high = min((bound for bound in (length.high, high) if bound is not None), default=None)
    return Length(low, high) if high is None or low <= high else Length(1, 0)


def _bounded_match(match: Match, members: list[PatternRelationship], allowed: Length) -> tuple[Match, bool]:
    repeated = [(r, r.length) for r in members if r.length is not None]
    least = len(members) - len(repeated) + sum(length.low for _, length in repeated)
    is_exact = len(repeated) == 1 and (allowed.low <= least or repeated[0][0].shortest is None)
    for relationship, length in repeated:
        others = least - length.low
        high = None if allowed.high is None else allowed.high - others
        narrowed = _narrowed(length, allowed.low - others if is_exact else 0, high)
        if narrowed != length:
            match = replace(match, graph=match.graph.with_relationship(replace(relationship, length=narrowed)))
    return match, is_exact


def _bounded_search(search: PathSearch, allowed: Length) -> PathSearch:
    if allowed.high is None:
        return search
    steps = search.path.steps
    spare = allowed.high - sum(len(step.hops) * (1 if step.length is None else step.length.low) for step in steps)
    for i, step in enumerate(steps):
        if step.length is not None:
            narrowed = _narrowed(step.length, 0, step.length.low + max(spare, 0) // len(step.hops))
            if narrowed != step.length:
                steps = (*steps[:i], replace(step, length=narrowed), *steps[i + 1 :])
    return search if steps is search.path.steps else replace(search, path=replace(search.path, steps=steps))
