"""Turn an OPTIONAL MATCH that only tells whether there is a match into EXISTS.

    Selection(y IS NULL)                  Projection(+ null AS y)
      OptionalApply(y)            =>        Selection(NOT EXISTS { q })
        outer                                 outer
        q

    Selection(n > 0)                      Projection(+ rows * COUNT { q } AS n)
      Aggregation(keys; n = count(y))  =>   Aggregation(keys; rows = count(*))
        OptionalApply(y)                      Selection(EXISTS { q })
          outer                                 outer
          q

Holds when q binds y to an element in every row, and neither q nor an earlier condition can fail. For a count, the keys
must include all that q reads and nothing that it binds, and other aggregates must ignore duplicates. Any comparison
that ``count_to_exists`` knows will do. Helps because EXISTS stops at the first match, and can run as a semijoin.
"""

from __future__ import annotations

from itertools import takewhile

from ..plan.expr import NULL, Call, Expr, IsNull, Literal, Subquery, Variable, conjuncts, free_variables
from ..plan.failure import SAFE_AGGREGATES, cannot_fail, is_safe, may_filter_early, plan_is_safe
from ..plan.nodes import Aggregate, Aggregation, Apply, ApplyKind, LogicalNode, Projection, Selection
from ..plan.properties import argument_variables, bound_elements, expressions_of, writes
from ..plan.transform import filtered
from ..syntax.ast_expr import SubqueryKind
from ..types import Type
from .count_optional_hits import HIT
from .count_to_exists import zero_test
from .rule import RuleCatalog, rule


@rule(on=Selection)
def optional_to_exists(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn an OPTIONAL MATCH that only tells whether there is a match into EXISTS."""
    match node:
        case Selection(Apply() as apply, predicate) if _is_plain(apply):
            return _unmatched(apply, conjuncts(predicate)) or node
        case Selection(Aggregation(Apply() as apply) as grouping, predicate) if _is_plain(apply):
            return _counted(grouping, apply, conjuncts(predicate)) or node
        case _:
            return node


def _is_plain(apply: Apply) -> bool:
    if apply.kind is not ApplyKind.OPTIONAL or writes(apply.outer):
        return False
    return plan_is_safe(apply.inner) and may_filter_early(apply.outer)


def _witnesses(apply: Apply) -> list[Expr]:
    """Return the columns that are null exactly where there is no match."""
    bound = bound_elements(apply.inner)
    return [Variable(name) for name in apply.variables if name.removeprefix(HIT) in bound]


def _exists(apply: Apply, is_wanted: bool) -> Selection:
    exists = Subquery(SubqueryKind.EXISTS, apply.inner, argument_variables(apply.inner))
    return Selection(apply.outer, exists if is_wanted else Call("NOT", (exists,)))


def _without(terms: tuple[Expr, ...], term: Expr) -> list[Expr]:
    return [other for other in terms if other is not term]


def _unmatched(apply: Apply, terms: tuple[Expr, ...]) -> LogicalNode | None:
    for term in takewhile(cannot_fail, terms):
        if isinstance(term, IsNull) and not term.negated and term.operand in _witnesses(apply):
            nulls = tuple((name, NULL) for name in apply.variables)
            return filtered(Projection(_exists(apply, is_wanted=False), nulls, True), _without(terms, term))
    return None


def _counted(grouping: Aggregation, apply: Apply, terms: tuple[Expr, ...]) -> LogicalNode | None:
    witnesses = [(column,) for column in _witnesses(apply)]
    counts = [a for a in grouping.aggregates if a.function == "count" and not a.distinct and a.arguments in witnesses]
    others = tuple(a for a in grouping.aggregates if a not in counts)
    rest = Aggregation(apply, grouping.keys, others)
    if not grouping.keys or not all(a.ignores_duplicates and a.function in SAFE_AGGREGATES for a in others):
        return None
    if not all(is_safe(expr) and free_variables(expr).isdisjoint(apply.variables) for expr in expressions_of(rest)):
        return None
    arguments = argument_variables(apply.inner)
    elements = bound_elements(apply.outer)  # 1 and 1.0 share a group, but may have different matches
    if not all(name in elements and (name, Variable(name)) in grouping.keys for name in arguments):
        return None
    for term in takewhile(cannot_fail, terms):
        test = zero_test(term)
        if test is None or all(test.number != Variable(count.variable) for count in counts):
            continue
        source, value = _exists(apply, test.is_some), Literal(0)
        if test.is_some:
            rows = Aggregate(f" rows_{counts[0].variable.lstrip()}", "count", ())
            matches = Subquery(SubqueryKind.COUNT, apply.inner, arguments)
            others, value = (*others, rows), Call("*", (Variable(rows.variable), matches), safe_type=Type.INTEGER)
        items = tuple((count.variable, value) for count in counts)
        return filtered(Projection(Aggregation(source, grouping.keys, others), items, True), _without(terms, term))
    return None
