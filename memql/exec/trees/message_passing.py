"""Propagate counts, sums and extremes from the leaves of a pattern tree to its root.

A node's value is the product, over its tree edges, of the sums over its neighbours: sum-product and max-product over an
acyclic join (FAQ/InsideOut: Abo Khamis, Ngo and Rudra 2016). Each tree edge reads its relationships in the cheapest of
three ways: listed from the child nodes (a semijoin, as in Yannakakis 1981), listed from the parent nodes, or summed
directly in the CSR.

The operator falls back to a row plan for mixed types, overflow, several outer rows, or a graph that violates its
assumptions, so results and errors are unchanged. Each message has a cell for every node of the graph, so the planner
prefers rows for a selective pattern in a large one.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, Kind, StringColumn, TypedColumn
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.values import INTEGER_MAX
from memoradb.storage.view import Direction, Element, GraphView

from ...plan.tree import Guard, Measure, TreeEdge, TreeNode, common_types
from ..runtime.context import Context
from ..runtime.traversal import Predicate, degree_slices, labelled
from .loops import Case, Group, cases, leaving_direction, loop_counts, to_correct, types_of
from .primitives import satisfying
from .semiring import (
    Message,
    Numbers,
    Unsuited,
    added,
    combined,
    extreme,
    gathered,
    joined,
    largest,
    less,
    neutral,
    replaced,
    times,
    united,
)

_Types = tuple[str, ...] | None

EARLY_SHARE: Final = 8
"""An edge runs before its parent's predicate if the child is expected to have under 1/8 as many candidates."""

LISTED_SHARE: Final = 4
"""The cost of listing a relationship, relative to summing over it directly in the CSR."""

FEW_SHARE: Final = 8
"""Relationships are grouped by sorting, not in a dense array, if they number under 1/8 of the node slots."""


def holds(guard: Guard, view: GraphView) -> bool:
    """Return whether ``view`` satisfies ``guard``, so that message passing gives exact results."""
    counters = getattr(view, "counters", None)
    if counters is not None and counters.nodes_deleted:
        return False  # relationships may still lead to deleted nodes, which only the row-based plan handles
    return not any(labelled(a + b, view) for a, b in guard.apart)


class MessagePassing:
    """Computes the messages of a pattern tree for one run."""

    def __init__(self, predicates: dict[str, Predicate], context: Context) -> None:
        self._predicates = predicates
        self._context = context
        nodes = context.view.nodes()
        self._top = nodes.max() + 1 if len(nodes) else 1
        self._all: IntArray | None = None
        self.strings: dict[Measure, StringColumn] = {}
        """For each min or max over strings, the column that maps ranks back to strings."""
        self._kinds: dict[Measure, object] = {}
        """The type or string dictionary of each measure, on which all reads of its property must agree."""

    def of(
        self, node: TreeNode, within: IntArray | None = None, without: int | None = None, is_root: bool = False
    ) -> Message:
        """Compute the message of the subtree at ``node``.

        ``within`` restricts it to these ascending slots, and ``without`` omits the edge at that position. With
        ``is_root``, unmatched nodes may stay in the result, since it is not propagated further.
        """
        candidates = self._candidates(node, within)
        message = Message(candidates)
        counting = not node.carries
        second = {j: i for i, j in node.pairs}
        first = dict(node.pairs)
        branches = [i for i in range(len(node.edges)) if i != without and i not in second]
        early = [i for i in branches if node.edges[i].node.rows * EARLY_SHARE < len(message.slots)]
        late = [i for i in branches if i not in early]
        last = late[-1] if late else None
        for position in [*early, None, *late]:
            if not len(message.slots):
                break
            self._context.check()
            if position is None:
                if node.predicate is not None:
                    message = message.matched()
                    predicate = self._predicates[node.variable]
                    message = message.take(satisfying(predicate, node.variable, message.slots, self._context))
            elif position in first:
                two = node.edges[position], node.edges[first[position]]
                message = joined(message, self._over_pair(*two, message.slots), counting, is_root and position == last)
            else:
                reached = self._over(node.edges[position], message.slots)
                message = joined(message, reached, counting, is_root and position == last)
        for measure in node.measures:
            self._measure(message, measure)
        return self._corrected(message, node, candidates, without)

    def _corrected(self, message: Message, node: TreeNode, slots: IntArray, without: int | None = None) -> Message:
        """Recompute ``message`` for those of ``slots`` that have self-loops; see ``loops``."""
        context = self._context
        pairs = [(node.edges[i], node.edges[j]) for i, j in node.pairs]
        if without is not None:
            node = replace(node, edges=node.edges[:without] + node.edges[without + 1 :])
        looped = slots.take(to_correct(node, slots, context.view))
        if len(looped) and node.predicate is not None:
            looped = looped.take(satisfying(self._predicates[node.variable], node.variable, looped, context))
        if not len(looped):
            return message
        parts = [self._of_case(case, pairs) for case in cases(node, looped, self._predicates, context)]
        parts = [part for part in parts if len(part.slots)]
        return replaced(message, looped, united(parts) if parts else None)

    def _of_case(self, case: Case, root_pairs: list[tuple[TreeEdge, TreeEdge]]) -> Message:
        """Compute the message of the matches that take a loop for exactly the edges that ``case`` chooses."""
        message = Message(case.slots, case.ways)
        pairs = root_pairs + [(node.edges[i], node.edges[j]) for node in case.nodes[1:] for i, j in node.pairs]
        single = list(case.leaving)
        for one, other in pairs:
            if one in single and other in single:
                single = [edge for edge in single if edge not in (one, other)]
                slots = message.slots
                ways = combined(self._leaving((one,), slots), self._leaving((other,), slots))
                message = joined(message, less(ways, self._leaving((one, other), slots)))
        for edge in single:
            message = joined(message, self._leaving((edge,), message.slots))
        for node in case.nodes:
            for measure in node.measures:
                self._measure(message, measure)
        return message

    def _leaving(self, group: Group, slots: IntArray) -> Message:
        """Aggregate the matches in which the edges of ``group`` share one relationship that is no loop."""
        view, types, direction = self._context.view, types_of(group), leaving_direction(group)
        assert direction is not None
        if all(edge.is_plain for edge in group):
            return Message(slots, view.degrees(slots, types or None, direction) - loop_counts(slots, types, view))
        edge = group[0]
        position, end = self._neighbours_away(slots, types, direction)
        message = self.of(edge.node, distinct(end))
        if len(group) > 1:
            message = combined(message, self._aligned(self.of(group[1].node, message.slots), message.slots))
        reached = self._along(message, position, end, slots)
        if edge.back is None:
            return reached
        next_edge = edge.node.edges[edge.back]
        position, end = self._neighbours_away(slots, types_of((edge, next_edge)), direction)
        taken = self._along(self.of(edge.node, distinct(end), edge.back), position, end, slots)
        return less(reached, combined(taken, self._aligned(self.of(next_edge.node, slots), slots)))

    def _neighbours_away(
        self, slots: IntArray, types: tuple[str, ...], direction: Direction
    ) -> tuple[IntArray, IntArray]:
        """Return the same as ``_neighbours``, without self-loops."""
        degrees = self._context.view.degrees(slots, types or None, direction)
        position, end = self._neighbours(slots, degrees, types or None, direction)
        away = end != slots.take(position)
        return position.compress(away), end.compress(away)

    @property
    def _everywhere(self) -> IntArray:
        if self._all is None:
            self._all = slots_of(self._context.view.nodes())
        return self._all

    def _candidates(self, node: TreeNode, within: IntArray | None) -> IntArray:
        if within is None:
            return slots_of(labelled(node.labels, self._context.view)) if node.labels else self._everywhere
        for label in node.labels:
            within = within.compress(self._context.view.has_label(within, label))
        return within

    def _measure(self, message: Message, measure: Measure) -> None:
        """Add a measure of the node's own property to ``message``, weighted by the match counts."""
        column = self._context.view.property(Element.NODE, message.slots, measure.key)
        nulls = column.nulls()
        if measure.kind == "count":
            if nulls is not None:
                message.sums[measure] = np.where(nulls, 0, message.ways())
            return
        if isinstance(column, ConstantColumn) and column.value is None:
            column = TypedColumn(Kind.INTEGER, np.zeros(len(message.slots), np.int64), nulls)
        if not isinstance(column, (TypedColumn, StringColumn)):
            raise Unsuited
        kind = column.dictionary if isinstance(column, StringColumn) else column.kind
        if len(message.slots) and self._kinds.setdefault(measure, kind) is not kind:
            raise Unsuited
        if measure.kind == "sum":
            if not isinstance(column, TypedColumn) or column.kind not in (Kind.INTEGER, Kind.FLOAT):
                raise Unsuited
            if column.kind == Kind.FLOAT and nulls is not None:
                raise Unsuited  # the sum of only nulls is the integer 0, not a float
            data = column.data if nulls is None else np.where(nulls, 0, column.data)
            with np.errstate(all="ignore"):
                message.sums[measure] = data if message.counts is None else times(data, message.counts)
            return
        message.extremes[measure] = self._extreme(measure, column)

    def _extreme(self, measure: Measure, column: Column) -> Numbers:
        nulls = column.nulls()
        if isinstance(column, StringColumn):
            ranks = np.asarray(column.dictionary.ranks(), np.int64)
            by_rank = np.empty(len(ranks), np.int32)
            by_rank[ranks] = np.arange(len(ranks), dtype=np.int32)
            if len(column):
                self.strings[measure] = StringColumn(by_rank, column.dictionary)
            data = ranks.take(column.codes, mode="clip") if len(ranks) else np.zeros(len(column), np.int64)
        elif isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT):
            data = column.data
        else:
            raise Unsuited
        return data if nulls is None else np.where(nulls, neutral(measure, data), data)

    def _over(self, edge: TreeEdge, slots: IntArray) -> Message:
        """Aggregate the child's message over the neighbours of each of ``slots``; counts may be zero."""
        view, types = self._context.view, edge.types or None
        if edge.is_plain:
            return Message(slots, view.degrees(slots, types, edge.direction))
        back = edge.direction.reversed
        if edge.back is not None:
            return self._over_and_back(edge, edge.node.edges[edge.back], slots)
        if edge.high > 1:
            return self._over_hops(edge, slots, back)
        degrees = view.degrees(slots, types, edge.direction)
        total = int(degrees.sum())
        if total * LISTED_SHARE < len(labelled(edge.node.labels, view)):
            return self._looked_up(edge, slots, degrees)
        counted = degrees if not edge.labels and edge.node.predicate is None and not edge.node.edges else None
        return self._spread(self.of(edge.node), types, back, slots, total, counted)

    def _over_and_back(self, edge: TreeEdge, next_edge: TreeEdge, slots: IntArray) -> Message:
        """Aggregate along ``edge`` when the child's ``next_edge`` must not return over the same relationship.

        A match that does return ends at the parent node again. These matches are computed separately and subtracted.
        """
        back = edge.direction.reversed
        rest = self.of(edge.node, None, edge.back)
        whole = rest.copy()
        if len(rest.slots):
            whole = joined(whole, self._over(next_edge, rest.slots))
            whole = self._corrected(whole, edge.node, rest.slots)
        types = common_types(edge.types, next_edge.types) or None
        taken = self._spread(rest, types, back, slots, None)
        ends = self._aligned(self.of(next_edge.node), slots)
        return less(self._spread(whole, edge.types or None, back, slots, None), combined(taken, ends))

    def _over_pair(self, one: TreeEdge, other: TreeEdge, slots: IntArray) -> Message:
        """Multiply two sibling edges, and subtract the matches in which both use the same relationship."""
        ways = combined(self._over(one, slots), self._over(other, slots))
        a, b = self.of(one.node), self.of(other.node)
        _, in_a, in_b = np.intersect1d(a.slots, b.slots, assume_unique=True, return_indices=True)
        types = common_types(one.types, other.types) or None
        same = self._spread(combined(a.take(in_a), b.take(in_b)), types, one.direction.reversed, slots, None)
        return less(ways, same)

    def _over_hops(self, edge: TreeEdge, slots: IntArray, back: Direction) -> Message:
        types = edge.types or None
        found: Message | None = None
        message = self.of(edge.node)
        for hop in range(1, edge.high + 1):
            last = hop == edge.high
            message = self._spread(message, types, back, slots if last else None, None)
            if not last:
                message = self._corrected(message, edge.first_hops()[-1].node, message.slots)
            if hop >= edge.low:
                here = message if last else self._aligned(message, slots)
                found = here if found is None else added(found, here)
        assert found is not None
        return found

    def _aligned(self, message: Message, slots: IntArray) -> Message:
        """Reindex ``message`` to ``slots``, with neutral values for absent nodes."""
        out = Message(slots, self._dense(message.slots, message.ways()).take(slots))
        for measure, data in message.sums.items():
            out.sums[measure] = self._dense(message.slots, data).take(slots)
        for measure, data in message.extremes.items():
            dense = np.full(self._top, neutral(measure, data), data.dtype)
            dense[message.slots] = data
            out.extremes[measure] = dense.take(slots)
        return out

    def _dense(self, slots: IntArray, data: Numbers) -> Numbers:
        dense = np.zeros(self._top, data.dtype)
        dense[slots] = data
        return dense

    def _neighbours(
        self, slots: IntArray, degrees: IntArray, types: _Types, direction: Direction
    ) -> tuple[IntArray, IntArray]:
        """List the relationships of ``slots`` as (positions in ``slots``, nodes at the other end)."""
        positions: list[IntArray] = [np.zeros(0, np.int64)]
        ends: list[IntArray] = [np.zeros(0, np.int64)]
        for start, stop in degree_slices(degrees, self._context.expand_rows_max):
            self._context.check()
            found = self._context.view.expand(slots[start:stop], types, direction)
            positions.append(found.source_position + start)
            ends.append(found.node)
        return np.concatenate(positions), np.concatenate(ends)

    def _looked_up(self, edge: TreeEdge, slots: IntArray, degrees: IntArray) -> Message:
        """Aggregate along ``edge`` from few parent nodes, evaluating the child only for their neighbours."""
        position, end = self._neighbours(slots, degrees, edge.types or None, edge.direction)
        met = np.zeros(self._top, np.bool_)
        met[end] = True
        return self._along(self.of(edge.node, np.flatnonzero(met)), position, end, slots)

    def _along(self, message: Message, position: IntArray, end: IntArray, slots: IntArray) -> Message:
        """Aggregate ``message`` over listed relationships, each from a ``position`` in ``slots`` to an ``end``."""
        place = np.full(self._top, -1, np.int64)
        place[message.slots] = np.arange(len(message.slots))
        source = place.take(end)
        kept = np.flatnonzero(source >= 0)
        return gathered(message, source.take(kept), position.take(kept), slots)

    def _spread(
        self,
        message: Message,
        types: _Types,
        back: Direction,
        onto: IntArray | None,
        total: int | None,
        counted: IntArray | None = None,
    ) -> Message:
        """Propagate ``message`` one hop, summing over the neighbours of each node in ``onto``.

        If ``onto`` is None, the result covers every node reached. The caller may pass the summed degree of ``onto`` as
        ``total`` and the resulting counts as ``counted`` if it knows them.
        """
        view, context = self._context.view, self._context
        degrees = view.degrees(message.slots, types, back)
        listed = int(degrees.sum())
        for data in (message.counts, *message.sums.values()):
            if (1 if data is None else largest(data)) * listed > INTEGER_MAX:
                raise Unsuited
        if total is None and listed * LISTED_SHARE > self._top:
            targets = self._everywhere if onto is None else onto
            total = int(view.degrees(targets, types, back.reversed).sum())
        if total is None or listed * LISTED_SHARE <= total:
            if listed * FEW_SHARE < self._top:
                return self._spread_few(message, degrees, types, back, onto)
            every, none = np.arange(self._top), np.zeros(0, np.int64)
            out = gathered(message, none, none, every)
            for start, stop in degree_slices(degrees, 4 * context.expand_rows_max):
                context.check()
                found = view.expand(message.slots[start:stop], types, back)
                part = gathered(message, found.source_position + start, found.node, every)
                out = part if start == 0 else added(out, part)
            return out.take(np.flatnonzero(out.ways()) if onto is None else onto)
        targets = self._everywhere if onto is None else onto
        forwards = back.reversed
        counts = counted
        if counts is None:
            counts = view.neighbour_sums(targets, self._dense(message.slots, message.ways()), types, forwards)
        out = Message(targets, counts)
        for measure, data in message.sums.items():
            with np.errstate(all="ignore"):
                out.sums[measure] = view.neighbour_sums(targets, self._dense(message.slots, data), types, forwards)
        for measure, data in message.extremes.items():
            out.extremes[measure] = self._extremes_over(measure, message.slots, data, types, forwards, targets)
        return out.take(np.flatnonzero(counts)) if onto is None else out

    def _spread_few(
        self, message: Message, degrees: IntArray, types: _Types, back: Direction, onto: IntArray | None
    ) -> Message:
        """Propagate ``message`` over few relationships, without allocating an array of all nodes."""
        source, end = self._neighbours(message.slots, degrees, types, back)
        order = np.argsort(end, kind="stable")  # binary search is several times faster for sorted values
        source, end = source.take(order), end.take(order)
        if onto is None:
            onto = distinct(end)
        elif len(onto):
            there = onto.take(np.searchsorted(onto, end), mode="clip") == end
            if not there.all():
                kept = np.flatnonzero(there)
                source, end = source.take(kept), end.take(kept)
        else:
            source = end = onto
        return gathered(message, source, np.searchsorted(onto, end), onto)

    def _extremes_over(
        self, measure: Measure, slots: IntArray, data: Numbers, types: _Types, direction: Direction, onto: IntArray
    ) -> Numbers:
        view = self._context.view
        dense = np.full(self._top, neutral(measure, data), data.dtype)
        dense[slots] = data
        out = np.full(len(onto), neutral(measure, data), data.dtype)
        degrees = view.degrees(onto, types, direction)
        for start, stop in degree_slices(degrees, 4 * self._context.expand_rows_max):
            self._context.check()
            part = degrees[start:stop]
            rows = np.flatnonzero(part)
            if len(rows):
                found = view.expand(onto[start:stop], types, direction)
                starts = (np.cumsum(part) - part).take(rows)
                out[rows + start] = extreme(measure).reduceat(dense.take(found.node), starts)
        return out
