"""Keep a join by value from hiding errors.

In ``MATCH (a), (b) WHERE 6 / a.y > 0 AND a.x = b.x``, the division comes first, so it must fail even for an ``a`` that
has no partner. The join stays as it is. An ``ErrorCheck`` evaluates the division once per node, and only for a node on
which it fails does it look for a match that satisfies the earlier predicates.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import takewhile
from typing import Final

from msgspec.structs import replace

from memoradb.storage.view import Element

from ..cost.cardinality import label_rows
from ..exec.rows.filter import Filter
from ..exec.runtime.operator import Operator
from ..exec.scans.error_check import ErrorCheck
from ..exec.scans.index_lookup import Scan
from ..plan.expr import Call, Case, Expr, Literal, conjunction, free_variables, subqueries_in
from ..plan.failure import failing_parts
from ..plan.pattern import PatternGraph
from .catalog import PlanningCatalog
from .patterns.steps import BindNode, BindRelationship, Costed, Join

PREDICATES_MAX: Final = 16
"""The number of leading predicates that are checked; each check plans the pattern again."""

SCANNED_MIN: Final = 1_024
SCANNED_FACTOR: Final = 8
"""A check reads at most ``SCANNED_MIN`` elements, or this multiple of the plan's rows, so that indexes still pay."""


def with_error_checks(
    input: Operator,
    graph: PatternGraph,
    costed: Sequence[Costed],
    catalog: PlanningCatalog,
    available: frozenset[str],
    is_stable: Callable[[], bool],
    plan: Callable[[PatternGraph, frozenset[str], frozenset[str]], Operator],
) -> Operator:
    """Add to ``input`` the checks that the plan ``costed`` needs. ``plan`` takes a pattern, its outputs and inputs."""
    if len(graph.predicates) < 2:
        return input
    items = list(_flattened(costed))
    paths = [item.step.path for item in items if isinstance(item.step, (BindNode, BindRelationship))]
    if len(paths) + bool(available) < 2 or all(path.search is not None for path in paths):
        return input
    # A join that may search an index must cost no more than that search, which does not look at other elements.
    sorts = any(isinstance(item.step, Join) and item.step.bounds and item.step.seek is None for item in items)
    if not sorts and not any(map(_compares_variables, graph.predicates)):
        return input
    scans = {n.variable: Scan(Element.NODE, n.labels) for n in graph.nodes}
    scans |= {r.variable: Scan(Element.RELATIONSHIP, r.types) for r in graph.relationships if r.length is None}
    scanned_max = max(SCANNED_MIN, SCANNED_FACTOR * max(item.rows for item in items))
    terms = tuple(takewhile(lambda term: not subqueries_in(term), graph.predicates[:-1][:PREDICATES_MAX]))
    for number, term in enumerate(terms):
        if len(paths) <= 2 and any(_are_keys(graph.predicates[number:], item) for item in items):
            break  # a join evaluates all its keys on all rows
        earlier = terms[:number]
        sought = {path.variable for path in paths if any(answer in earlier for answer in path.answers)}
        for part in failing_parts(term)[:PREDICATES_MAX]:
            reads, element, pattern = free_variables(part), None, replace(graph, predicates=earlier)
            if not reads or reads & sought:
                continue
            if not reads <= available:
                name = min(reads)
                if len(reads) > 1 or name not in scans or _size(scans[name], catalog) > scanned_max:
                    continue
                element, pattern = (name, scans[name]), replace(pattern, arguments=graph.arguments | reads)
            guards = tuple(guard for guard in earlier if free_variables(guard) <= reads)
            operand = Case(((conjunction(guards), part),), Literal(None)) if guards else part
            matches = plan(pattern, free_variables(term), available | reads)
            matches = Filter(matches, term, estimate=matches.estimate)
            input = ErrorCheck(input, matches, operand, element, is_stable(), estimate=input.estimate)
    return input


def _flattened(costed: Sequence[Costed]) -> Iterator[Costed]:
    for item in costed:
        yield item
        if isinstance(item.step, Join):
            yield from _flattened(item.step.right)


def _compares_variables(term: Expr) -> bool:
    return isinstance(term, Call) and term.function in ("=", "IN") and all(map(free_variables, term.arguments))


def _are_keys(terms: Sequence[Expr], item: Costed) -> bool:
    """Return whether ``item`` is a join on all of ``terms``."""
    keys = [set(map(id, sides)) for sides in item.step.sides] if isinstance(item.step, Join) else []
    return all(isinstance(term, Call) and set(map(id, term.arguments)) in keys for term in terms)


def _size(scan: Scan, catalog: PlanningCatalog) -> float:
    if scan.element is Element.NODE:
        return label_rows(catalog.statistics, scan.labels)
    return sum(map(catalog.statistics.relationships, scan.labels or (None,)))
