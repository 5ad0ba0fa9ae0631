"""Multiway intersection: find the common neighbours of several bound nodes.

A cycle in a pattern closes at a node that is adjacent to two or more bound nodes. A binary plan expands the same
variable for every row and then filters. The generic join instead expands each row's lowest-degree node and probes the
other adjacency lists. Its work is bounded by the smallest list, which makes it worst-case optimal (Ngo, Porat, Ré,
Rudra 2012; Veldhuizen's leapfrog join, 2014, has the same bound on sorted lists). ``connecting_relationships`` does the
probing for a whole batch at once. If only the number of matches is needed, ``common_neighbours`` finds that.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, TypeAlias

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.batch import Batch
from memoradb.core.columns import BoolArray, IntArray, node_column, relationship_column
from memoradb.storage.view import Direction

from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import arrow, counted_rows, degree_slices, relationship_conflicts, weighted_rows, with_nodes
from .common_neighbours import Side, common_neighbours, pays_off
from .connecting_relationships import between, ranked
from .var_expand import growing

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
    earlier legs, that this one must differ from.
    """

    source: str
    variable: str
    types: tuple[str, ...]
    direction: Direction
    shown: bool = False
    unique: tuple[str, ...] = ()


class Intersect(Operator):
    """Find the nodes that all ``legs`` lead to, emitting one row per combination of relationships.

    There are at least two legs. ``target`` is None if the node is unused; if the relationships are unused too, matches
    become row weights.
    """

    input: Operator
    target: str | None
    legs: tuple[Leg, ...]
    target_labels: tuple[str, ...] = ()

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        demand = frame.demand
        batches = context.batches(self.input, frame)
        for batch in growing(batches, context) if demand is None else batches:
            if demand is not None:
                batch = demand.open(batch)
            batch, sources = with_nodes(batch, *(leg.source for leg in self.legs))
            if batch.length:
                yield from self._intersected(batch, sources, None if demand is None else demand.rows, context)

    @property
    def _only_counts(self) -> bool:
        """Whether two legs meet, and neither the node nor a relationship is read."""
        return self.target is None and len(self.legs) == 2 and not any(leg.shown or leg.unique for leg in self.legs)

    def _intersected(
        self, batch: Batch, sources: list[IntArray], first: int | None, context: Context
    ) -> Iterator[Batch]:
        view = context.view
        ends = [ranked(slots) for slots in sources]
        each = [view.degrees(e, leg.types or None, leg.direction) for (e, _), leg in zip(ends, self.legs, strict=True)]
        degrees = [own.take(which) for own, (_, which) in zip(each, ends, strict=True)]
        fewest = degrees[0]
        for more in degrees[1:]:
            fewest = np.minimum(fewest, more)
        if first is None and self._only_counts:
            pairs = zip(ends, each, self.legs, strict=True)
            sides = [Side(*end, own, leg.types, leg.direction) for end, own, leg in pairs]
            is_suitable = pays_off(sides, int(fewest.sum()), context)
            if is_suitable and (counts := common_neighbours(sides, self.target_labels, context)) is not None:
                if counts.any():
                    yield weighted_rows(batch, counts)
                return
        # Probing a leg reads the adjacency lists of all its distinct nodes. Expanding the same leg for all rows avoids
        # that cost for one leg, which can beat choosing the lowest degree per row.
        lists = [LIST_NS * int(own.sum()) for own in each]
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
            tables = 1 + len(ends[other][0]) * view.nodes_top // SIEVE_CELLS
            if first is None and int(made.take(rows).sum()) > SIEVE_NEIGHBOURS_MIN * tables:
                reached = self._sieved(sources, rows, made, number, other, context)
            else:
                reached = self._expanded(sources[number], rows, made, number, first, context)
            for found in reached:
                yield from self._probed(batch, sources, *found, context)

    def _expanded(
        self, nodes: IntArray, rows: IntArray, degrees: IntArray, number: int, first: int | None, context: Context
    ) -> Iterator[_Reached]:
        """Expand leg ``number``, whose source column is ``nodes``, for the given rows."""
        leg = self.legs[number]
        for start, stop in degree_slices(degrees.take(rows), context.expand_rows_max, first):
            context.check()
            some = rows[start:stop]
            found = context.view.expand(nodes.take(some), leg.types or None, leg.direction)
            yield some.take(found.source_position), found.node, {number: found.relationship}

    def _sieved(
        self, sources: list[IntArray], rows: IntArray, degrees: IntArray, number: int, other: int, context: Context
    ) -> Iterator[_Reached]:
        """Expand leg ``number``, and keep the nodes that leg ``other`` reaches too.

        Rows are sorted by the source of ``other``, whose neighbours are then marked once. A cell holds one of
        several parallel relationships, so if there are any, ``other`` remains to be probed for the nodes that are kept.
        """
        view, top, leg, probed = context.view, context.view.nodes_top, self.legs[number], self.legs[other]
        different, which = ranked(sources[other].take(rows))
        order = which.argsort(kind="stable")
        rows, which = rows.take(order), which.take(order)
        most = max(1, SIEVE_CELLS // top)
        marks = np.zeros(min(most, len(different)) * top, np.int32)
        # An expansion in both directions would merge the two, which costs more than all the rest.
        ways = (Direction.OUT, Direction.IN) if leg.direction is Direction.BOTH else (leg.direction,)
        for begin in range(0, len(different), most):
            near = view.expand(different[begin : begin + most], probed.types or None, probed.direction)
            cells = near.source_position * top + near.node
            numbers = np.arange(1, len(cells) + 1, dtype=np.int32)
            marks[cells] = numbers
            is_simple = bool((marks.take(cells) == numbers).all())
            low, high = which.searchsorted((begin, begin + most))
            kept: list[tuple[NDArray[Any], ...]] = []
            for start, stop in degree_slices(degrees.take(rows[low:high]), 2 * context.expand_rows_max):
                context.check()
                some = rows[low + start : low + stop]
                nodes, bases = sources[number].take(some), (which[low + start : low + stop] - begin) * top
                for way in ways:
                    found = view.expand(nodes, leg.types or None, way)
                    wanted = bases.take(found.source_position)
                    wanted += found.node
                    marked = marks.take(wanted)
                    hits = np.flatnonzero(marked != 0)
                    if way is not ways[0]:  # the first direction has found the self-loops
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
        context: Context,
    ) -> Iterator[Batch]:
        """Probe the legs that are not in ``chosen`` for the nodes that the others have reached."""
        view = context.view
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
        return ("multiway_intersection",)

    def describe(self) -> str:
        parts = [
            arrow(
                leg.source,
                leg.variable if leg.shown else None,
                self.target,
                leg.types,
                leg.direction,
                self.target_labels if number == 0 else (),
            )
            for number, leg in enumerate(self.legs)
        ]
        return ", ".join(parts)
