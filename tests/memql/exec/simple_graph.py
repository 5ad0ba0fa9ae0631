"""A naive, list-based GraphView for operator tests and their reference implementations."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy as np
from pyroaring import BitMap

from memoradb.core.clock import Clock, ManualClock
from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, lift
from memoradb.core.rng import SeededRandom
from memoradb.core.semantics import equals
from memoradb.core.values import Value
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.exec.runtime.operator import Frame, Operator
from memoradb.memql.functions.registry import FunctionRegistry
from memoradb.memql.procedures.registry import ProcedureRegistry
from memoradb.storage.view import Direction, Element, Neighbours, part_of, sums_of

BOUNDS = (1, 2, 3, 16_384)
"""Batch sizes that no result may depend on."""


class SimpleStatistics:
    """The statistics that operators read at run time."""

    def __init__(self, graph: SimpleGraph) -> None:
        self._graph = graph

    def nodes(self) -> int:
        return len(self._graph.node_list)

    def relationships(self, type: str | None = None) -> int:
        return sum(type in (None, edge[0]) for edge in self._graph.edges)


class SimpleGraph:
    """A graph of (labels, properties) nodes and (type, start, end, properties) relationships.

    A slot is a list index. Ids are slots plus 100, so that confusing the two fails a test.
    """

    is_writable = False
    spaces = None

    def __init__(
        self,
        nodes: Sequence[tuple[tuple[str, ...], dict[str, Value]]],
        edges: Sequence[tuple[str, int, int]] = (),
    ) -> None:
        self.node_list = list(nodes)
        self.edges = list(edges)

    # --- for reference implementations

    def steps(self, slot: int, types: Sequence[str] | None, direction: Direction) -> Iterator[tuple[int, int]]:
        """Yield the (relationship, neighbour) pairs of one node, in relationship order."""
        for r, (type, start, end) in enumerate(self.edges):
            if types and type not in types:
                continue
            if start == slot and direction != Direction.IN:
                yield r, end
            elif end == slot and direction != Direction.OUT:
                yield r, start

    # --- GraphView

    @property
    def statistics(self) -> SimpleStatistics:
        return SimpleStatistics(self)

    @property
    def nodes_top(self) -> int:
        return len(self.node_list)

    def nodes(self) -> BitMap:
        return BitMap(range(len(self.node_list)))

    def nodes_with_label(self, label: str) -> BitMap:
        return BitMap(i for i, (labels, _) in enumerate(self.node_list) if label in labels)

    def has_label(self, slots: Any, label: str) -> Any:
        return np.array([label in self.node_list[s][0] for s in slots.tolist()], np.bool_)

    def node_labels(self, slot: int) -> tuple[str, ...]:
        return self.node_list[slot][0]

    def node_is_live(self, slot: int) -> bool:
        return True

    def relationship_is_live(self, slot: int) -> bool:
        return True

    def relationships(self, types: Sequence[str] | None = None) -> Any:
        return np.array([i for i, e in enumerate(self.edges) if not types or e[0] in types], np.int64)

    def relationship_type(self, slots: Any) -> list[str]:
        return [self.edges[s][0] for s in slots.tolist()]

    def coded_types(self, slots):
        return np.arange(len(slots)), self.relationship_type(slots)

    def endpoints(self, slots: Any) -> tuple[Any, Any]:
        found = [self.edges[s] for s in slots.tolist()]
        return np.array([e[1] for e in found], np.int64), np.array([e[2] for e in found], np.int64)

    def expand(self, sources: Any, types: Sequence[str] | None, direction: Direction) -> Neighbours:
        found = [(i, n, r) for i, s in enumerate(sources.tolist()) for r, n in self.steps(s, types, direction)]
        columns = np.array(found, np.int64).reshape(-1, 3)
        return Neighbours(columns[:, 0].copy(), columns[:, 1].copy(), columns[:, 2].copy())

    def far_ends(self, sources: Any, types: Sequence[str] | None, direction: Direction) -> Any:
        return self.expand(sources, types, direction).node

    def hop_reader(self, types: Sequence[str] | None, direction: Direction) -> Any:
        def follow(node: int, most: int) -> tuple[list[int], list[int]] | None:
            found = self.expand(np.array([node]), types, direction)
            return None if len(found.node) > most else (found.node.tolist(), found.relationship.tolist())

        return follow

    def expand_part(self, sources: Any, types: Any, direction: Direction, first: int, stop: int) -> Neighbours:
        return part_of(self.expand(sources, types, direction), first, stop)

    def neighbour_sums(self, sources: Any, values: Any, types: Any, direction: Direction) -> Any:
        return sums_of(self.expand(sources, types, direction), values, len(sources))

    def degrees(self, sources: Any, types: Sequence[str] | None, direction: Direction) -> Any:
        return np.array([sum(1 for _ in self.steps(s, types, direction)) for s in sources.tolist()], np.int64)

    def loop_candidates(self, sources: Any, types: Sequence[str] | None) -> Any:
        return np.arange(len(sources))

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        return None

    def property(self, element: Element, slots: Any, key: str) -> Column:
        return lift([self.node_list[s][1].get(key) for s in slots.tolist()])

    def properties(self, element: Element, slot: int) -> dict[str, Value]:
        return dict(self.node_list[slot][1]) if element is Element.NODE else {}

    def ids(self, element: Element, slots: Any) -> Any:
        return slots + 100

    def slot_of_id(self, element: Element, identity: int) -> int:
        return self.slots_of_ids(element, np.array([identity], np.int64)).item(0)

    def slots_of_ids(self, element: Element, ids: Any) -> Any:
        count = len(self.node_list) if element is Element.NODE else len(self.edges)
        return np.array([i - 100 if 100 <= i < 100 + count else -1 for i in ids.tolist()], np.int64)

    def id_of(self, element: Element, slot: int) -> int:
        return int(self.ids(element, np.array([slot]))[0])

    def relationship_at(self, slot: int) -> tuple[str, int, int]:
        starts, ends = self.endpoints(np.array([slot]))
        return self.relationship_type(np.array([slot]))[0], int(starts[0]), int(ends[0])

    def element_id(self, element: Element, slot: int) -> str:
        return f"{element.value}:{slot + 100}"

    def index_seek(self, name: str, values: Sequence[Value]) -> tuple[Any, Any]:
        """Seek by scanning, treating the index name as the property key."""
        pairs = [
            (i, s)
            for i, v in enumerate(values)
            for s, (_, p) in enumerate(self.node_list)
            if equals(p.get(name), v) is True
        ]
        found = np.array(pairs, np.int64).reshape(-1, 2)
        return found[:, 0].copy(), found[:, 1].copy()


def a_context(graph: Any, batch_rows: int | None = None, clock: Clock | None = None, **more: Any) -> Context:
    """Return a context for ``graph``, by default with a frozen clock."""
    clock = clock or ManualClock()
    return Context(
        view=graph,
        parameters=more.pop("parameters", {}),
        clock=clock,
        now_ns=0,
        random=SeededRandom(1),
        functions=FunctionRegistry(),
        procedures=ProcedureRegistry(),
        batch_rows=batch_rows,
        **more,
    )


def a_frame(**columns: list[Value]) -> Frame:
    """Return a frame with the given argument columns."""
    lifted = {name: lift(items) for name, items in columns.items()}
    n = len(next(iter(lifted.values()))) if lifted else 1
    return Frame(Batch(lifted, n, None if n == 1 else np.arange(n)), n)


def rows_of(batches: Iterator[Batch], *names: str, bound: int | None = None) -> list[tuple[Value, ...]]:
    """Check the batch invariants and return (argument row, *values) tuples, with weights expanded."""
    out: list[tuple[Value, ...]] = []
    for batch in batches:
        assert batch.length > 0, "an empty batch"
        assert bound is None or batch.length <= bound, "a batch over its bound"
        assert batch.weight is None or bool((batch.weight > 0).all()), "a weight of zero"
        assert all(len(c) == batch.length for c in batch.columns.values())
        batch = batch.expanded()
        columns = [batch.columns[n].values() for n in names]
        out.extend(zip(batch.rows().tolist(), *columns, strict=True))
    return out


def run(
    operator: Operator, graph: Any, *names: str, frame: Frame | None = None, bound: int | None = None
) -> list[tuple[Value, ...]]:
    """Run the operator once and return its rows."""
    return rows_of(operator.run(frame or Frame.top(), a_context(graph, bound)), *names, bound=bound)


def same_at_every_bound(
    make: Callable[[], Operator], graph: Any, *names: str, frame: Callable[[], Frame] = Frame.top
) -> list[tuple[Value, ...]]:
    """Assert that the result is the same at every batch size and return it sorted."""
    found = [sorted(run(make(), graph, *names, frame=frame(), bound=b), key=repr) for b in BOUNDS]
    assert all(f == found[0] for f in found)
    return found[0]


def linked(*pairs: tuple[int, int]) -> SimpleGraph:
    """Return a graph with a relationship of the type T for each pair of slots."""
    return SimpleGraph([((), {})] * (max(map(max, pairs)) + 1), [("T", *pair) for pair in pairs])


class Watched:
    """Wraps a view, and counts how often each of its methods is used."""

    def __init__(self, view: Any) -> None:
        self._view = view
        self.uses: Counter[str] = Counter()

    def __getattr__(self, name: str) -> Any:
        self.uses[name] += 1
        return getattr(self._view, name)


class Given(Operator):
    """An input that yields fixed batches."""

    batches: list[Batch]

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        yield from self.batches
