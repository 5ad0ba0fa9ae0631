"""A projection: an immutable copy of some nodes, relationships and numbers, on which the algorithms run.

Its nodes are numbered from 0 in the order of their ids. It holds ids rather than slots, so that it outlives the
snapshot that it was made from.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import Column, Kind, ListColumn, TypedColumn, concat, lift
from memoradb.core.errors import ArgumentError
from memoradb.core.ram.footprint import column_bytes
from memoradb.core.values import Value

from .matrices import Array, Matrix, summed
from .options import listed

ALL: Final = "__ALL__"
"""The label or type of what was projected with ``*``, or without one."""

NODE_BYTES: Final = 32
EDGE_BYTES: Final = 48
"""The memory of a projected node and relationship without properties, including the cached ``Graph``."""


class Edges(Struct, frozen=True):
    """The relationships of one type. An undirected one is listed in both directions; a missing property is NaN."""

    source: Array
    target: Array
    properties: dict[str, Array]
    is_undirected: bool = False

    def take(self, which: Array) -> Edges:
        """Return the relationships at some positions, or those of a mask."""
        properties = {key: values[which] for key, values in self.properties.items()}
        return Edges(self.source[which], self.target[which], properties, self.is_undirected)

    def oriented(self, orientation: str) -> Edges:
        """Return the relationships as they are (``NATURAL``), in ``REVERSE``, or ``UNDIRECTED``."""
        if orientation.upper() == "UNDIRECTED":
            source, target = np.append(self.source, self.target), np.append(self.target, self.source)
            return Edges(source, target, {key: np.tile(values, 2) for key, values in self.properties.items()}, True)
        return Edges(self.target, self.source, self.properties) if orientation.upper() == "REVERSE" else self


@dataclass(frozen=True)
class Graph:
    """The part of a projection that one call has selected, with its nodes numbered from 0 again."""

    ids: Array
    positions: Array
    """The number that each node has in the projection."""
    source: Array
    target: Array
    given_weights: Array
    """All 1 if the call names no property."""
    weight_key: str | None
    is_undirected: bool

    @property
    def size(self) -> int:
        """The number of nodes."""
        return len(self.ids)

    @cached_property
    def weights(self) -> Array:
        """The weights; raises ArgumentError if one is negative."""
        if (least := self.given_weights.min(initial=0)) < 0:
            raise ArgumentError(
                f"The weight `{self.weight_key}` of a relationship is {least}, and must not be negative.",
                hint="Project another value, or leave such relationships out, with the aggregate gds.graph.project().",
            )
        return self.given_weights

    @cached_property
    def matrix(self) -> Matrix:
        """The adjacency matrix, in which the weights of parallel relationships are added."""
        return summed(self.source, self.target, self.weights, self.size)

    @cached_property
    def out_weights(self) -> Array:
        """The total weight of each node's outgoing relationships."""
        return self.matrix @ np.ones(self.size)

    @cached_property
    def lightest(self) -> Matrix:
        """The adjacency matrix with the least weight of parallel relationships."""
        if self.matrix.nnz == len(self.source):
            return self.matrix
        order, starts = parallel_runs(self.source, self.target)
        first, least = order[starts], np.minimum.reduceat(self.weights[order], starts)
        return summed(self.source[first], self.target[first], least, self.size)


@dataclass(frozen=True)
class Projection:
    """An entry of the catalogue. A node property has a row for every node; a label is a mask."""

    name: str
    ids: Array
    labels: dict[str, Array]
    properties: dict[str, Column]
    edges: dict[str, Edges]
    configuration: dict[str, Value]
    created_ns: int
    modified_ns: int
    _latest: dict[object, Graph] = field(default_factory=dict, init=False)
    """The graph of the latest call, since the next one usually asks for the same."""

    @property
    def relationship_count(self) -> int:
        """The number of relationships, in which an undirected one counts twice."""
        return sum(len(edges.source) for edges in self.edges.values())

    @property
    def relationship_keys(self) -> list[str]:
        """The properties that at least one relationship type has."""
        return sorted({key for edges in self.edges.values() for key in edges.properties})

    @cached_property
    def bytes(self) -> int:
        """The memory that it keeps."""
        nodes = len(self.ids) * (NODE_BYTES + len(self.labels)) + sum(map(column_bytes, self.properties.values()))
        return nodes + sum(len(e.source) * (EDGE_BYTES + 8 * len(e.properties)) for e in self.edges.values())

    def check(self, what: str, name: Value, known: Collection[str]) -> None:
        """Raise ArgumentError unless ``name`` is among the ``known`` labels, types or properties."""
        if type(name) is not str or name not in known:
            hint = f"It has {', '.join(known) or 'none'}. A projection holds only what it was told to copy."
            raise ArgumentError(f"The projection `{self.name}` has no {what} `{name}`.", hint=hint)

    def chosen(self, what: str, wanted: Value, known: Collection[str]) -> list[str]:
        """Check and return the ``wanted`` names, or all for ``*``."""
        for name in (names := listed(wanted)):
            if name != "*":
                self.check(what, name, known)
        return list(known if "*" in names else dict.fromkeys(names))

    def column(self, key: str) -> Column:
        """Return a node property."""
        self.check("node property", key, self.properties)
        return self.properties[key]

    def graph(self, visible: Array, labels: Value = "*", types: Value = "*", weight: str | None = None) -> Graph:
        """Select the ``visible`` nodes that have one of the labels, and the relationships of the types among them."""
        if "*" not in listed(labels):
            masks = [self.labels[label] for label in self.chosen("label", labels, self.labels)]
            visible = visible & np.any(masks, axis=0)
        names = self.chosen("relationship type", types, self.edges)
        key = (np.packbits(visible).tobytes(), tuple(names), weight)
        if (graph := self._latest.get(key)) is None:
            graph = self._selected(visible, [self.edges[name] for name in names], weight)
            self._latest.clear()
            self._latest[key] = graph
        return graph

    def _selected(self, nodes: Array, parts: Sequence[Edges], weight: str | None) -> Graph:
        source, target = _joined([e.source for e in parts], np.int32), _joined([e.target for e in parts], np.int32)
        weights = np.ones(len(source))
        if weight is not None and parts:
            self.check("relationship property", weight, self.relationship_keys)
            if not all(weight in edges.properties for edges in parts):
                hint = "Select the others with `relationshipTypes`."
                raise ArgumentError(f"Some relationship types of `{self.name}` have no `{weight}`.", hint=hint)
            weights = _joined([edges.properties[weight] for edges in parts], np.float64)
        if not nodes.all():
            kept, numbers = nodes[source] & nodes[target], np.cumsum(nodes, dtype=np.int32) - 1
            source, target, weights = numbers[source[kept]], numbers[target[kept]], weights[kept]
        if not np.isfinite(weights).all():
            hint = f"Project it with a default: {{{weight}: {{defaultValue: 1.0}}}}, or coalesce(r.{weight}, 1.0)."
            raise ArgumentError(f"The weight `{weight}` of a relationship is missing or not finite.", hint=hint)
        is_undirected = all(edges.is_undirected for edges in parts)
        return Graph(self.ids[nodes], np.flatnonzero(nodes), source, target, weights, weight, is_undirected)


def _joined(arrays: Sequence[Array], dtype: type) -> Array:
    return np.concatenate([np.zeros(0, dtype), *arrays], dtype=dtype)


def parallel_runs(source: Array, target: Array) -> tuple[Array, Array]:
    """Return the order that sorts relationships by their ends, and where each pair of ends starts in it."""
    pairs = source.astype(np.int64) << 32 | target
    order = np.argsort(pairs, kind="stable")
    return order, np.flatnonzero(np.diff(pairs[order], prepend=-1))


def positions_in(ids: Array, wanted: Array) -> Array:
    """Return where each of ``wanted`` is in the sorted ``ids``, or -1."""
    found = np.searchsorted(ids, wanted)
    return np.where(ids.take(found, mode="clip") == wanted, found, -1) if len(ids) else np.full(len(wanted), -1)


def spread(parts: Sequence[tuple[Array, Column]], size: int) -> Column:
    """Build a column of ``size`` rows from values for some positions. Other rows are null; later parts win."""
    rows, columns = np.full(size, -1), [column for _, column in parts]
    positions = _joined([positions for positions, _ in parts], np.int64)
    rows[positions] = np.arange(len(positions))
    column = concat([*columns, ListColumn([None])] if (rows < 0).any() else columns).take(rows % (len(positions) + 1))
    return lift(column.items) if isinstance(column, ListColumn) else column


def column_of(values: Array | Column | list[Value]) -> Column:
    """Wrap an array of integers or floats, or a list, as a column."""
    if not isinstance(values, np.ndarray):
        return ListColumn(values) if isinstance(values, list) else values
    kind, dtype = (Kind.FLOAT, np.float64) if values.dtype.kind == "f" else (Kind.INTEGER, np.int64)
    return TypedColumn(kind, values.astype(dtype, copy=False))


def distribution(values: Array) -> Mapping[str, Value]:
    """Summarise numbers by their extremes, mean and percentiles."""
    if not len(values):
        return {}
    shares = {"min": 0, "p1": 1, "p5": 5, "p10": 10, "p25": 25, "p50": 50, "p75": 75, "p90": 90, "p95": 95, "p99": 99}
    shares = {**shares, "p999": 99.9, "max": 100}
    found = np.percentile(values, list(shares.values()), method="inverted_cdf").tolist()
    return dict(zip(shares, found, strict=True)) | {"mean": float(values.mean())}
