"""Statistics that are declared instead of measured, for plans that must not depend on anybody's data."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from math import ceil

from msgspec import Struct

from memoradb.core.values import Value
from memoradb.storage.view import DegreeSummary, Direction, Element, Follows, RangeBound, ValueSummary

from .selectivity import OTHER_GUESS, RANGE_GUESS


class TypicalGraph(Struct, frozen=True, eq=False):
    """The proportions of the graphs that a layer writes. Sizes are relative to the number of all nodes."""

    labels: Mapping[str, float]
    types: Mapping[str, float]
    other_share: float
    """The size of each label or type that is not listed."""
    identifying_keys: frozenset[str]
    """The properties whose values hardly repeat."""
    common_keys: frozenset[str]
    """The properties that most nodes have. Only ``other_share`` of them have any other."""
    usual_values: Mapping[str, Value]
    """The properties in which nearly all nodes have one value."""


class AssumedStatistics:
    """The ``Statistics`` of a typical graph with some number of nodes. Every type may connect any two labels."""

    def __init__(self, graph: TypicalGraph, nodes: int) -> None:
        self._graph, self._nodes = graph, nodes

    def labels(self) -> Sequence[str]:
        return sorted(self._graph.labels)

    def nodes(self) -> int:
        return self._nodes

    def nodes_with_label(self, label: str) -> int:
        return ceil(self._nodes * self._graph.labels.get(label, self._graph.other_share))

    def nodes_with_labels(self, labels: Sequence[str]) -> int:
        return min(map(self.nodes_with_label, labels), default=self._nodes)

    def relationships(self, type: str | None = None) -> int:
        types = self._graph.types
        return ceil(self._nodes * (sum(types.values()) if type is None else types.get(type, self._graph.other_share)))

    def relationships_between(self, source: str | None, type: str | None, target: str | None) -> int:
        return self.relationships(type)

    def degrees(self, label: str | None, type: str | None, direction: Direction) -> DegreeSummary:
        nodes = self._nodes if label is None else self.nodes_with_label(label)
        ends = self.relationships(type) * (2 if direction is Direction.BOTH else 1)
        largest = ceil(ends / nodes)
        return DegreeSummary(nodes, ends, ends * largest, largest, max(0, nodes - ends), (largest,) * 9, exact=False)

    def degree_after(self, labels: Sequence[str], before: Follows, then: Follows) -> float:
        label = min(labels, key=self.nodes_with_label, default=None)
        return sum(self.degrees(label, type, then.direction).mean for type in then.types or (None,))

    def values(
        self, label: str | None, key: str, element: Element = Element.NODE, met_by: Follows | None = None
    ) -> ValueSummary:
        if element is Element.RELATIONSHIP:
            rows = self.relationships(label)
        else:
            rows = self._nodes if label is None else self.nodes_with_label(label)
        graph = self._graph
        if key in graph.usual_values:
            usual, share = graph.usual_values[key], 1 - graph.other_share
            return _Uniform(rows, 0.0, 2, ((usual, share),), exact=False, _sums=(0.0, share))
        null_share = 0.0 if key in graph.common_keys else 1 - graph.other_share
        return _Uniform(rows, null_share, rows if key in graph.identifying_keys else 2, exact=False)

    def has_loops(self, type: str) -> bool:
        return True

    def has_parallels(self, type: str) -> bool | None:
        return None

    def generation(self) -> int:
        return 0


class _Uniform(ValueSummary):
    """A summary in which every value occurs. A measured one takes a value that it does not list for absent."""

    def equal_share(self, value: Value) -> float:
        return next((share for usual, share in self.frequent if usual == value), self.rest_share / self.distinct)

    def range_share(self, low: RangeBound | None, high: RangeBound | None) -> float:
        return self.rest_share * RANGE_GUESS

    def matching_share(self, test: Callable[[Value], bool]) -> float:
        return sum(share for usual, share in self.frequent if test(usual)) + self.rest_share * OTHER_GUESS
