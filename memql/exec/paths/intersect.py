"""Multiway intersection: find the common neighbours of several bound nodes.

A cycle in a pattern closes at a node that is adjacent to two or more bound nodes. A binary plan expands the same
variable for every row and then filters. The generic join instead expands each row's lowest-degree node and probes the
other adjacency lists. Its work is bounded by the smallest list, which makes it worst-case optimal (Ngo, Porat, Ré,
Rudra 2012; Veldhuizen's leapfrog join, 2014, has the same bound on sorted lists). ``connecting_relationships`` does the
probing for a whole batch at once. If only the number of matches is needed, ``common_neighbours`` finds that.

A condition on one relationship and its two ends is a smaller adjacency. It is tested on the lists, before they meet,
if that reads no more than the intersection would; otherwise on the matches.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial, reduce
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import BoolArray, Column, IntArray, node_column, relationship_column
from memoradb.storage.view import Direction

from ...kernels.compile import compile_predicate
from ...plan.expr import Expr, conjunction, free_variables
from ...plan.printer import show
from ..runtime.context import Context, Held
from ..runtime.operator import ColumnUse, Frame, Operator
from ..runtime.traversal import (
    Predicate,
    arrow,
    counted_rows,
    degree_slices,
    relationship_conflicts,
    weighted_rows,
    with_nodes,
)
from .common_neighbours import Side, common_neighbours, has_room, pays_off
from .connecting_relationships import between, ranked
from .gathering import growing
from .neighbour_lists import FILTERED_BYTES, WholeLists

LOOK_UP_NS: Final = 20
"""The approximate cost of one probe into an adjacency list, in nanoseconds."""

LIST_NS: Final = 40
"""The approximate cost of sorting or marking one relationship before probing, in nanoseconds."""

SIEVE_CELLS: Final = 1 << 19
"""The number of four-byte cells in the table of a sieve, chosen to stay in the L2 cache."""

SIEVE_NEIGHBOURS_MIN: Final = 10_000
"""The fewest neighbours to test for each filling of that table, for it to be worth its fixed cost."""

_Reached: TypeAlias = tuple[IntArray, IntArray, dict[int, IntArray]]
"""Input rows, the node that each has reached, and the relationships by the number of their leg."""


class Leg(Struct, frozen=True):
    """A pattern relationship from the bound node ``source`` to the target; ``direction`` is relative to source.

    ``shown`` is set if a later operator reads ``variable``. ``unique`` names the relationships, from the input or from
    earlier legs, that this one must differ from. ``condition`` cannot fail, and reads at most ``source``, ``variable``
    and the target, by the name ``far_end``.
    """

    source: str
    variable: str
    types: tuple[str, ...]
    direction: Direction
    shown: bool = False
    unique: tuple[str, ...] = ()
    condition: Expr | None = None
    far_end: str = ""


class Intersect(Operator):
    """Find the nodes that all ``legs`` lead to, emitting one row per combination of relationships.

    There are at least two legs. ``target`` is None if the node is unused; if the relationships are unused too, matches
    become row weights.
    """

    input: Operator
    target: str | None
    legs: tuple[Leg, ...]
    target_labels: tuple[str, ...] = ()
    _conditions: dict[int, Predicate] | None = None

    def __post_init__(self) -> None:
        numbered = enumerate(self.legs)
        self._conditions = {n: compile_predicate(leg.condition) for n, leg in numbered if leg.condition is not None}

    @property
    def column_use(self) -> ColumnUse:
        own = {leg.variable for leg in self.legs}
        reads = {name for leg in self.legs for name in (leg.source, *leg.unique)}
        return ColumnUse.of(reads - own, (self.target, *(leg.variable for leg in self.legs if leg.shown)))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        demand = frame.demand
        batches = context.batches(self.input, frame)
        for batch in growing(batches, context) if demand is None else batches:
            if demand is not None:
                batch = demand.open(batch)
            batch, sources = with_nodes(batch, *(leg.source for leg in self.legs))
            if batch.length:
                with context.held() as memory:
                    first = None if demand is None else demand.rows
                    yield from self._intersected(batch, sources, first, memory, context)

    @property
    def _only_counts(self) -> bool:
        """Whether two legs meet, and neither the node nor a relationship is read."""
        return self.target is None and len(self.legs) == 2 and not any(leg.shown or leg.unique for leg in self.legs)

    def _passing(
        self, number: int, context: Context, sources: IntArray, relationships: IntArray, ends: IntArray
    ) -> IntArray:
        """Return the positions of the relationships that pass the condition of a leg."""
        assert self._conditions is not None
        leg = self.legs[number]
        columns: dict[str, Column] = {
            leg.source: node_column(sources),
            leg.variable: relationship_column(relationships),
            leg.far_end: node_column(ends),
        }
        return self._conditions[number](Batch(columns, len(ends)), context) if len(ends) else ends

    def _filter_lists(self, sides: list[Side], memory: Held, context: Context) -> set[int]:
        """Apply the conditions that pay to the lists of ``sides``. Return the numbers of their legs."""
        filtered = set[int]()
        scanned = int(_fewest(sides).sum()) if self._conditions else 0
        for number in self._conditions or ():
            side = sides[number]
            listed = int(side.degrees.sum())
            if listed and pays_to_filter(listed, scanned) and has_room(FILTERED_BYTES * listed, context):
                assert isinstance(side.lists, WholeLists)
                memory.add(FILTERED_BYTES * listed)
                lists = side.lists.filtered(side.nodes, side.degrees, partial(self._passing, number, context))
                sides[number] = Side(side.nodes, side.which, lists.degrees(side.nodes), lists)
                filtered.add(number)
        return filtered

    def _intersected(
        self, batch: Batch, sources: list[IntArray], first: int | None, memory: Held, context: Context
    ) -> Iterator[Batch]:
        sides = [_side(leg, nodes, context) for leg, nodes in zip(self.legs, sources, strict=True)]
        filtered = self._filter_lists(sides, memory, context) if first is None else set[int]()
        fewest = _fewest(sides)
        if first is None and self._only_counts and filtered.issuperset(self._conditions or ()):
            is_suitable = pays_off(sides, int(fewest.sum()), context)
            if is_suitable and (counts := common_neighbours(sides, self.target_labels, context)) is not None:
                if counts.any():
                    yield weighted_rows(batch, counts)
                return
        degrees = [side.degrees.take(side.which) for side in sides]
        # Probing a leg reads the adjacency lists of all its distinct nodes. Expanding the same leg for all rows avoids
        # that cost for one leg, which can beat choosing the lowest degree per row.
        lists = [LIST_NS * int(side.degrees.sum()) for side in sides]
        costs = [LOOK_UP_NS * int(d.sum()) + sum(lists) - own for d, own in zip(degrees, lists, strict=True)]
        least = min(costs)
        if least < LOOK_UP_NS * int(fewest.sum()) + sum(lists):
            number = costs.index(least)
            parts = [(number, np.flatnonzero(fewest), degrees[number])]
        else:
            begun = np.argmin(np.stack(degrees), axis=0)
            parts = [(n, np.flatnonzero((begun == n) & (fewest > 0)), fewest) for n in range(len(self.legs))]
        for number, rows, made in parts:
            other = 0 if number else 1
            tables = 1 + len(sides[other].nodes) * context.view.nodes_top // SIEVE_CELLS
            if first is None and int(made.take(rows).sum()) > SIEVE_NEIGHBOURS_MIN * tables:
                reached = self._sieved(sides, rows, made, number, other, context)
            else:
                reached = self._expanded(sides[number], rows, made, number, first, context)
            for found in reached:
                yield from self._probed(batch, sources, *found, filtered, context)

    def _expanded(
        self, side: Side, rows: IntArray, degrees: IntArray, number: int, first: int | None, context: Context
    ) -> Iterator[_Reached]:
        """Expand leg ``number``, which has that ``side``, for the given rows."""
        for start, stop in degree_slices(degrees.take(rows), context.expand_rows_max, first):
            context.check()
            some = rows[start:stop]
            found = side.lists.expand(side.nodes.take(side.which.take(some)))
            yield some.take(found.source_position), found.node, {number: found.relationship}

    def _sieved(
        self, sides: list[Side], rows: IntArray, degrees: IntArray, number: int, other: int, context: Context
    ) -> Iterator[_Reached]:
        """Expand leg ``number``, and keep the nodes that leg ``other`` reaches too.

        Rows are sorted by the source of ``other``, whose neighbours are then marked once. A cell holds one of
        several parallel relationships, so if there are any, ``other`` remains to be probed for the nodes that are kept.
        """
        top, side, probed = context.view.nodes_top, sides[number], sides[other]
        different, which = ranked(probed.which.take(rows))
        order = which.argsort(kind="stable")
        rows, which = rows.take(order), which.take(order)
        most = max(1, SIEVE_CELLS // top)
        marks = np.zeros(min(most, len(different)) * top, np.int32)
        for begin in range(0, len(different), most):
            near = probed.lists.expand(probed.nodes.take(different[begin : begin + most]))
            cells = near.source_position * top + near.node
            numbers = np.arange(1, len(cells) + 1, dtype=np.int32)
            marks[cells] = numbers
            is_simple = bool((marks.take(cells) == numbers).all())
            low, high = which.searchsorted((begin, begin + most))
            kept: list[tuple[NDArray[Any], ...]] = []
            for start, stop in degree_slices(degrees.take(rows[low:high]), 2 * context.expand_rows_max):
                context.check()
                some = rows[low + start : low + stop]
                nodes, bases = side.nodes.take(side.which.take(some)), (which[low + start : low + stop] - begin) * top
                for found, repeats_loops in side.lists.parts(nodes):
                    wanted = bases.take(found.source_position)
                    wanted += found.node
                    marked = marks.take(wanted)
                    hits = np.flatnonzero(marked != 0)
                    if repeats_loops:
                        hits = hits.compress(found.node.take(hits) != nodes.take(found.source_position.take(hits)))
                    positions = some.take(found.source_position.take(hits))
                    kept.append((positions, found.node.take(hits), found.relationship.take(hits), marked.take(hits)))
                if low + stop == high or sum(len(part[0]) for part in kept) >= context.expand_rows_max:
                    positions, nodes, own, marked = map(np.concatenate, zip(*kept, strict=True))
                    yield (
                        positions,
                        nodes,
                        {number: own} | ({other: near.relationship.take(marked - 1)} if is_simple else {}),
                    )
                    kept = []
            marks[cells] = 0

    def _probed(
        self,
        batch: Batch,
        sources: list[IntArray],
        positions: IntArray,
        nodes: IntArray,
        chosen: dict[int, IntArray],
        filtered: set[int],
        context: Context,
    ) -> Iterator[Batch]:
        """Probe the legs that are not in ``chosen`` for the nodes that the others have reached, and test conditions."""
        view = context.view
        untested = [number for number in self._conditions or () if number not in filtered or number not in chosen]
        keep: BoolArray | None = None
        for label in self.target_labels:
            has = view.has_label(nodes, label)
            keep = has if keep is None else keep & has
        if keep is not None and not keep.all():
            kept = np.flatnonzero(keep)
            positions, nodes = positions.take(kept), nodes.take(kept)
            chosen = {number: column.take(kept) for number, column in chosen.items()}
        for other, leg in enumerate(self.legs):
            if other in chosen or not len(positions):
                continue
            found = list(between(sources[other].take(positions), nodes, leg.types, leg.direction, context))
            if not found:
                return
            hits = found[0][0] if len(found) == 1 else np.concatenate([pairs for pairs, _ in found])
            relationships = found[0][1] if len(found) == 1 else np.concatenate([r for _, r in found])
            positions, nodes = positions.take(hits), nodes.take(hits)
            chosen = {known: column.take(hits) for known, column in chosen.items()}
            chosen[other] = relationships
        for number in untested:
            if len(positions):
                kept = self._passing(number, context, sources[number].take(positions), chosen[number], nodes)
                positions, nodes = positions.take(kept), nodes.take(kept)
                chosen = {known: column.take(kept) for known, column in chosen.items()}
        if not len(positions):
            return
        yield from self._checked(batch, positions, nodes, chosen, context)

    def _checked(
        self, batch: Batch, positions: IntArray, nodes: IntArray, chosen: dict[int, IntArray], context: Context
    ) -> Iterator[Batch]:
        """Enforce relationship uniqueness and yield the remaining matches."""
        own = {leg.variable: chosen[number] for number, leg in enumerate(self.legs)}
        keep: BoolArray | None = None
        for number, leg in enumerate(self.legs):
            for name in leg.unique:
                if name in own:
                    differ = own[name] != chosen[number]
                else:
                    differ = ~relationship_conflicts(batch, name, chosen[number], positions)
                keep = differ if keep is None else keep & differ
        if keep is not None and not keep.all():
            kept = np.flatnonzero(keep)
            positions, nodes = positions.take(kept), nodes.take(kept)
            chosen = {number: column.take(kept) for number, column in chosen.items()}
        if not len(positions):
            return
        if self.target is None and not any(leg.shown for leg in self.legs):
            if batch.length > 4 * len(positions):  # counting takes time for each row of the batch
                begins = np.append(True, positions[1:] != positions[:-1])
                batch, positions = batch.take(positions.compress(begins)), begins.cumsum() - 1
            yield counted_rows(batch, positions)
            return
        size = context.expand_rows_max
        for start in range(0, len(positions), size):
            stop = start + size
            out = batch.take(positions[start:stop])
            columns = dict(out.columns)
            for number, leg in enumerate(self.legs):
                if leg.shown:
                    columns[leg.variable] = relationship_column(chosen[number][start:stop])
            if self.target is not None:
                columns[self.target] = node_column(nodes[start:stop])
            yield Batch(columns, out.length, out.row, out.weight)

    @property
    def adjacency(self) -> str:
        return "CSR lists, intersected"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("multiway_intersection", "filter_adjacency") if self._conditions else ("multiway_intersection",)

    def describe(self) -> str:
        conditions = tuple(leg.condition for leg in self.legs if leg.condition is not None)
        tested = frozenset[str]().union(*map(free_variables, conditions))
        target = next((leg.far_end for leg in self.legs if leg.far_end in tested), self.target)
        parts = [
            arrow(
                leg.source,
                leg.variable if leg.shown or leg.variable in tested else None,
                target,
                leg.types,
                leg.direction,
                self.target_labels if number == 0 else (),
            )
            for number, leg in enumerate(self.legs)
        ]
        return ", ".join(parts) + (f" WHERE {show(conjunction(conditions))}" if conditions else "")


def pays_to_filter(listed: int, scanned: int) -> bool:
    """Return whether to test ``listed`` entries of lists, to shorten an intersection that would read ``scanned``."""
    return listed <= scanned


def _side(leg: Leg, sources: IntArray, context: Context) -> Side:
    nodes, which = ranked(sources)
    lists = WholeLists(leg.types, leg.direction, context)
    return Side(nodes, which, lists.degrees(nodes), lists)


def _fewest(sides: list[Side]) -> IntArray:
    """Return the length of each row's shortest list."""
    return reduce(np.minimum, (side.degrees.take(side.which) for side in sides))
