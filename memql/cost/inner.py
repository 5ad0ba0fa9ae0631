"""Estimate the matches per outer row of a subquery's pattern, before the subquery is planned."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import accumulate
from math import exp, prod
from operator import mul
from typing import TYPE_CHECKING

from memoradb.storage.view import Direction, Statistics

from ..plan.pattern import PatternGraph
from .cardinality import TrailEstimator, degree, label_rows, pair_share

if TYPE_CHECKING:
    from .selectivity import Selectivity


def exists_share(
    graph: PatternGraph, outer: Mapping[str, tuple[str, ...]], statistics: Statistics, inner: Selectivity
) -> float:
    """Estimate the fraction of outer rows that have a match. ``outer`` maps the outer variables to their labels."""
    rows, branches = pattern_rows(graph, outer, statistics, inner)
    if branches == 1 and not graph.predicates:
        (relationship,) = graph.relationships
        start, far, direction = relationship.source, relationship.target, relationship.direction
        if start not in graph.arguments:
            start, far, direction = far, start, direction.reversed
        labels = {n.variable: n.labels for n in graph.nodes}
        label = min(outer.get(start, ()), key=statistics.nodes_with_label, default=None)
        type = relationship.types[0] if len(relationship.types) == 1 else None
        if far not in graph.arguments and relationship.length is None and len(relationship.types) <= 1:
            summary = statistics.degrees(label, type, direction)
            some = 1.0 - summary.without / summary.nodes if summary.nodes else 0.0
            if not labels.get(far) or not some:
                return some
            # Use the mean among the nodes that have at least one relationship.
            return some * (1.0 - exp(-rows / some))
    return 1.0 - exp(-rows)


def pattern_rows(
    graph: PatternGraph, outer: Mapping[str, tuple[str, ...]], statistics: Statistics, inner: Selectivity
) -> tuple[float, int]:
    """Return the estimated matches per outer row and the number of relationships in the pattern."""
    rows = prod(_fan_outs(graph, outer, statistics))
    return rows * inner.together(graph.predicates), len(graph.relationships)


def visited_rows(graph: PatternGraph, outer: Mapping[str, tuple[str, ...]], statistics: Statistics) -> float:
    """Return a high estimate of the partial matches that are made for one outer row, ignoring the predicates."""
    return sum(accumulate(_fan_outs(graph, outer, statistics, meets_hubs=True), mul))


def _fan_outs(
    graph: PatternGraph, outer: Mapping[str, tuple[str, ...]], statistics: Statistics, meets_hubs: bool = False
) -> Iterator[float]:
    """Yield the rows that each scan or expand makes of one. With ``meets_hubs``, inner nodes tend to be hubs."""
    labels = {n.variable: tuple(dict.fromkeys((*outer.get(n.variable, ()), *n.labels))) for n in graph.nodes}
    bound = set(graph.arguments)
    left = list(graph.relationships)
    while left:
        ready = next((r for r in left if r.source in bound or r.target in bound), None)
        if ready is None:
            start = left[0].source
            yield label_rows(statistics, labels.get(start, ()))
            bound.add(start)
            continue
        left.remove(ready)
        forwards = ready.source in bound
        near, far = (ready.source, ready.target) if forwards else (ready.target, ready.source)
        direction = ready.direction if forwards else ready.direction.reversed
        rows = _followed(ready.types, labels.get(near, ()), labels.get(far, ()), direction, far in bound, statistics)
        if ready.length is not None:
            ends = (labels.get(near, ()), ready.types, labels.get(far, ()), direction)
            rows *= max(1.0, TrailEstimator(statistics).rows(*ends, ready.length.low, ready.length.high)[0])
        if meets_hubs and near not in graph.arguments and far not in bound:
            rows = max(rows, _hub_degree(ready.types, direction, statistics))
        yield rows
        bound |= {near, far}
    for node in graph.nodes:
        if node.variable not in bound:
            yield label_rows(statistics, node.labels)


def _hub_degree(types: tuple[str, ...], direction: Direction, statistics: Statistics) -> float:
    """Return the mean degree if each node counts as often as it has such relationships."""
    summaries = [statistics.degrees(None, type, direction) for type in types or (None,)]
    return sum(summary.squares / max(1, summary.relationships) for summary in summaries)


def _followed(
    types: tuple[str, ...],
    near: tuple[str, ...],
    far: tuple[str, ...],
    direction: Direction,
    into: bool,
    statistics: Statistics,
) -> float:
    count = pair_share if into else degree
    return count(statistics, near, types, far, direction)
