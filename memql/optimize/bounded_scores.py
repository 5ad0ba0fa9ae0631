"""Let a Top that sorts by a vector score compute that score only for the rows that can be among its results.

The operators below the Top then pass scores on as bounds (``kernels.bounds``). They all still see every row, so
conditions, groups and errors are unchanged. An operator that stores rows, such as a hash join, gets exact scores.
"""

from __future__ import annotations

from typing import Final

from ..exec.rows.aggregate import Aggregation
from ..exec.rows.distinct import Distinct
from ..exec.rows.filter import Filter
from ..exec.rows.project import Project
from ..exec.rows.sort import Top
from ..exec.runtime.operator import Operator
from ..kernels.compile import has_bounds, is_constant
from ..kernels.repeated import key_of
from ..kernels.score_bounds import SCORES
from ..plan.expr import Call, Expr, Variable, children, free_variables
from ..plan.nodes import SortKey
from ..rewrite.substitution import is_cheap
from .catalog import PlanningCatalog

SWITCH: Final = "score_bounds"


def with_bounded_scores(top: Top, catalog: PlanningCatalog) -> Top:
    """Return ``top`` over bounded scores if it sorts by one."""
    if not catalog.enabled(SWITCH):
        return top
    source, names = _bounding(top.input, is_grouped=False)
    if not any(has_bounds(key.expression, names) for key in top.keys):
        return top
    catalog.use(SWITCH)
    keys = tuple(SortKey(_projected(key.expression, source), key.descending) for key in top.keys)
    return Top(source, keys, top.limit, top.skip, top.exhaust, bounds_scores=True, estimate=top.estimate)


def _bounding(operator: Operator, is_grouped: bool) -> tuple[Operator, frozenset[str]]:
    """Return ``operator`` with bounded scores, and the columns that may have bounds."""
    if "node_sets" in operator.switches:
        (ordinary, names), (by_sets, others) = (_bounding(child, is_grouped) for child in operator.children)
        return operator.with_fields(input=ordinary, by_sets=by_sets), names | others
    first = "outer" if hasattr(operator, "outer") else "input"
    is_row_by_row = hasattr(operator, first) and operator.column_use is not None
    if not is_row_by_row and not isinstance(operator, (Distinct, Aggregation)):
        return operator, frozenset()
    is_grouped = is_grouped or isinstance(operator, Aggregation)
    source, below = _bounding(getattr(operator, first), is_grouped)

    def is_bounded(expr: Expr) -> bool:
        # Until its score is computed, a grouping keeps the vectors of a row. Stored ones take no further memory.
        return has_bounds(expr, below) and not (is_grouped and _makes_vectors(expr))

    match operator:
        case Project(_, items, keep):
            made = frozenset(name for name, expr in items if is_bounded(expr))
            if names := (made | below.difference(dict(items))) if keep else made:
                return Project(source, items, keep, made, estimate=operator.estimate), names
        case Distinct(_, columns):
            if names := below and below & _decided(source, frozenset(columns)):
                return operator.with_fields(input=source, carried=names), names
        case Aggregation(_, keys, aggregates):
            extremes = (item for item in aggregates if item.function in ("min", "max"))
            if names := frozenset(item.variable for item in extremes if is_bounded(item.arguments[0])):
                return Aggregation(source, keys, aggregates, names, estimate=operator.estimate), names
        case _:
            if below:
                return operator.with_fields(**{first: source}), below
    return operator, frozenset()


def _is_score(expr: Expr) -> bool:
    return isinstance(expr, Call) and expr.function in SCORES


def _makes_vectors(expr: Expr) -> bool:
    """Return whether a score in ``expr`` has an argument that is computed for each row."""
    if _is_score(expr):
        return not all(is_cheap(argument) or is_constant(argument) for argument in children(expr))
    return any(map(_makes_vectors, children(expr)))


def _unchanged(project: Project, expr: Expr) -> bool:
    """Return whether the columns that ``expr`` reads pass through ``project`` as they are."""
    items = dict(project.items)
    return all(items[name] == Variable(name) if name in items else project.keep for name in free_variables(expr))


def _decided(source: Operator, columns: frozenset[str]) -> frozenset[str]:
    """Return the scores among ``columns`` that the other columns decide, so that DISTINCT need not compare them."""
    while isinstance(source, Filter):
        source = source.input
    if not isinstance(source, Project):
        return frozenset()
    decided: set[str] = set()
    for name, expr in source.items:
        reads = free_variables(expr)
        if _is_score(expr) and not _makes_vectors(expr) and reads and reads <= columns and _unchanged(source, expr):
            decided.add(name)
    return columns & decided


def _projected(key: Expr, source: Operator) -> Expr:
    """Replace a score by the column that already has it, as in ``RETURN f(n) ORDER BY f(n)``."""
    if isinstance(source, Project) and has_bounds(key) and _unchanged(source, key) and (wanted := key_of(key)):
        for name, expr in source.items:
            if key_of(expr) == wanted:
                return Variable(name)
    return key
