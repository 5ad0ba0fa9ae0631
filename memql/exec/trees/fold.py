"""Count the matches of an unread subtree of a pattern instead of enumerating them.

The count at a node is the product, over its tree edges, of the summed counts of its neighbours (FAQ: Abo Khamis, Ngo
and Rudra 2016). It multiplies the weight of the row. Two sibling edges that must match different relationships are
corrected by inclusion-exclusion: the matches in which both use the same one are subtracted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import reduce

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, Kind
from memoradb.core.columnar.weights import exact, multiplied, product, summed
from memoradb.core.numeric.arrays import is_ascending, slots_of
from memoradb.core.values import INTEGER_MAX
from memoradb.storage.view import Direction

from ...kernels.grouping import firsts, numbered
from ...plan.printer import show_variable
from ...plan.tree import TreeEdge, TreeNode, common_types
from ..runtime.context import Context
from ..runtime.operator import ColumnUse, Frame, Operator
from ..runtime.traversal import Predicate, degree_slices, element_slots, with_nodes
from .loops import Group, cases, coincidences, leaving_direction, loop_counts, to_correct, types_of
from .primitives import compile_predicates, satisfying, show_tree

SPARSE_SHARE = 16
"""Counts are cached per node once the requests reach 1/16 of the node slots."""


class Fold(Operator):
    """Multiplies each row's weight by the matches of the tree at its ``root`` node; drops rows without a match."""

    input: Operator
    root: TreeNode
    _predicates: dict[str, Predicate] | None = None

    def __post_init__(self) -> None:
        self._predicates = compile_predicates(self.root)

    @property
    def makes_rows(self) -> bool:
        return False

    def _counts(self) -> NodeCounts:
        return NodeCounts(self.root, (), self._predicates or {})

    @property
    def column_use(self) -> ColumnUse:
        return ColumnUse.of(self.root.reads)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        # The input may write between batches, so cached counts are reused only if the graph cannot change.
        changing = context.view.is_writable
        counts = context.kept(self, self._counts)
        for batch in context.batches(self.input, frame):
            batch, (sources,) = with_nodes(batch, self.root.variable)
            if not batch.length:
                continue
            if changing and not context.unchanging:
                counts = self._counts()
            factor = counts.of(sources, context)
            if self.root.bound is not None:
                relationships = element_slots(batch.columns[self.root.bound.name], Kind.RELATIONSHIP)[0]
                factor = counts.without(self.root.bound, relationships, factor, context)
            kept = np.flatnonzero(factor)
            if len(kept):
                out = batch if len(kept) == batch.length else batch.take(kept)
                yield Batch(out.columns, out.length, out.row, multiplied(out.weight, factor.take(kept)))

    @property
    def adjacency(self) -> str:
        return "CSR sums"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("fold_patterns",)

    def describe(self) -> str:
        bound = self.root.bound
        return show_tree(self.root) + ("" if bound is None else f" (differs from {show_variable(bound.name)})")


class NodeCounts:
    """Counts the matches of one subtree per graph node, with a cache once enough nodes are requested."""

    def __init__(self, node: TreeNode, labels: tuple[str, ...], predicates: Mapping[str, Predicate]) -> None:
        self._node = node
        self._labels = labels
        self._predicates = predicates
        self._predicate = predicates.get(node.variable)
        self._is_plain = not labels and node.predicate is None and not node.edges
        self._ends = [NodeCounts(edge.node, edge.labels, predicates) for edge in node.edges]
        self._below: dict[str, NodeCounts] = {}
        """The counts of each descendant, by its variable."""
        for end in self._ends:
            self._below |= {end._node.variable: end, **end._below}
        self._known = np.zeros(0, np.int64)
        """The cached count per node slot, or -1 if it is not computed yet."""
        self._asked = 0
        self.all_sums: IntArray | None = None
        """Per node slot, the sum of these counts over its neighbours; None until computing all of them pays off."""

    def of(self, nodes: IntArray, context: Context) -> IntArray:
        """Return the match count for each of ``nodes``."""
        if self._is_plain:
            return np.ones(len(nodes), np.int64)
        top = int(nodes.max()) + 1 if len(nodes) else 0
        self._asked += len(nodes)
        if self._asked * SPARSE_SHARE < top:
            if is_ascending(nodes):
                return self._in_parts(nodes, context)
            low = int(nodes.min())  # nodes of one label usually occupy adjacent slots
            numbers, chosen = numbered(firsts(nodes - low, top - low))
            return self._in_parts(nodes.take(chosen), context).take(numbers)
        if top > len(self._known):
            grown = np.full(max(top, 2 * len(self._known)), -1, np.int64)
            grown[: len(self._known)] = self._known
            self._known = grown
        unknown = nodes.compress(self._known.take(nodes) < 0)
        if len(unknown):
            wanted = np.zeros(len(self._known), np.bool_)
            wanted[unknown] = True
            fresh = np.flatnonzero(wanted)
            self._known[fresh] = self._in_parts(fresh, context)
        return self._known.take(nodes)

    def without(self, bound: TreeEdge, relationships: IntArray, counts: IntArray, context: Context) -> IntArray:
        """Correct the ``counts`` of the rows whose relationship is a self-loop, which the tree must not match again."""
        view = context.view
        starts, ends = view.endpoints(relationships)
        looped = np.flatnonzero(starts == ends)
        if not len(looped):
            return counts
        counts, types = counts.copy(), np.array(view.relationship_type(relationships.take(looped)), object)
        for name in set(types):
            rows = looped.compress(types == name)
            nodes = starts.take(rows)
            # The loops of one type are interchangeable, so each has an equal share of the matches.
            with_any = self._at_loops(nodes, context, (replace(bound, types=(name,)),))
            counts[rows] = with_any // loop_counts(nodes, (name,), view)
        return counts

    def _in_parts(self, nodes: IntArray, context: Context) -> IntArray:
        size = context.expand_rows_max
        if len(nodes) <= size:
            return self._counted(nodes, context)
        starts = range(0, len(nodes), size)
        return np.concatenate([self._counted(nodes[start : start + size], context) for start in starts])

    def _counted(self, nodes: IntArray, context: Context) -> IntArray:
        context.check()
        out = np.zeros(len(nodes), np.int64)
        rows = np.arange(len(nodes))
        for label in self._labels:
            rows = rows.compress(context.view.has_label(nodes.take(rows), label))
        if self._predicate is not None:
            rows = rows.take(satisfying(self._predicate, self._node.variable, nodes.take(rows), context))
        out[rows] = self._products(nodes.take(rows), context) if self._ends and len(rows) else 1
        return out

    def _products(self, nodes: IntArray, context: Context) -> IntArray:
        """Multiply the counts of all child edges, correcting the pairs that must differ."""
        sums = [self._sum(nodes, edge, end, context) for edge, end in zip(self._node.edges, self._ends, strict=True)]
        paired = {i for pair in self._node.pairs for i in pair}
        factors = [ways for i, ways in enumerate(sums) if i not in paired]
        factors += [exact(product(sums[i], sums[j])) - self._same(nodes, i, j, context) for i, j in self._node.pairs]
        counts = reduce(product, factors)
        looped = to_correct(self._node, nodes, context.view)
        if len(looped):
            counts = counts.copy()
            counts[looped] = self._at_loops(nodes.take(looped), context)
        return counts

    def _at_loops(self, nodes: IntArray, context: Context, taken: Group = ()) -> IntArray:
        """Count the matches at nodes that have self-loops."""
        slots, places = np.unique(nodes, return_inverse=True)
        counts = np.zeros(len(slots), np.int64)
        for case in cases(self._node, slots, self._predicates, context, taken):
            ways = np.zeros(len(case.slots), np.int64)
            for sign, groups in coincidences(case.leaving):
                if all(leaving_direction(group) is not None for group in groups):
                    factors = (self._leaving(case.slots, group, context) for group in groups)
                    ways += sign * exact(reduce(product, factors, case.ways))
            counts[slots.searchsorted(case.slots)] += ways
        return counts.take(places)

    def _leaving(self, nodes: IntArray, group: Group, context: Context) -> IntArray:
        """Count per node the matches in which the edges of ``group`` share one relationship that is no loop."""
        view, types, direction = context.view, types_of(group), leaving_direction(group)
        assert direction is not None
        degrees = view.degrees(nodes, types or None, direction)
        if all(edge.is_plain for edge in group):
            return degrees - loop_counts(nodes, types, view)
        out = np.zeros(len(nodes), np.int64)
        for start, stop in degree_slices(degrees, 8 * context.expand_rows_max):
            context.check()
            found = view.expand(nodes[start:stop], types or None, direction)
            away = found.node != nodes[start:stop].take(found.source_position)
            ends = found.node.compress(away)
            ways = reduce(product, (self._below[edge.node.variable].of(ends, context) for edge in group))
            out[start:stop] = summed(ways, found.source_position.compress(away), stop - start)
        return out

    def _sum(self, nodes: IntArray, edge: TreeEdge, end: NodeCounts, context: Context) -> IntArray:
        """Sum the counts of ``end`` over each node's neighbours along ``edge``."""
        types = edge.types or None
        degrees = context.view.degrees(nodes, types, edge.direction)
        if end._is_plain:
            return degrees
        if (known := end.all_sums) is not None:
            return known.take(nodes)
        live = context.view.nodes()
        if len(live) and int(degrees.sum()) > len(live):
            # More neighbours than there are nodes: count every node once, and add up without listing neighbours.
            everywhere = slots_of(live)
            values = np.zeros(int(everywhere[-1]) + 1, np.int64)
            values[everywhere] = end.of(everywhere, context)
            most = int(context.view.degrees(everywhere, types, edge.direction).max())
            if int(values.max()) * most <= INTEGER_MAX:
                known = np.zeros(len(values), np.int64)
                known[everywhere] = context.view.neighbour_sums(everywhere, values, types, edge.direction)
                end.all_sums = known
                return known.take(nodes)
        out = np.zeros(len(nodes), np.int64)
        for start, stop in degree_slices(degrees, 8 * context.expand_rows_max):
            context.check()
            found = context.view.expand(nodes[start:stop], types, edge.direction)
            out[start:stop] = summed(end.of(found.node, context), found.source_position, stop - start)
        return out

    def _same(self, nodes: IntArray, i: int, j: int, context: Context) -> IntArray:
        """Count per node the matches in which edges ``i`` and ``j`` use the same relationship."""
        first, second = self._node.edges[i], self._node.edges[j]
        view, types = context.view, common_types(first.types, second.types)
        out = np.zeros(len(nodes), np.int64)
        degrees = view.degrees(nodes, types or None, first.direction)
        for start, stop in degree_slices(degrees, 8 * context.expand_rows_max):
            context.check()
            part = nodes[start:stop]
            found = view.expand(part, types or None, first.direction)
            here = part.take(found.source_position)
            starts, ends = view.endpoints(found.relationship)
            far = ends if second.direction is Direction.OUT else starts
            if second.direction is Direction.BOTH:
                far = found.node
                both = np.arange(len(here))
            else:
                both = np.flatnonzero((starts if second.direction is Direction.OUT else ends) == here)
            if not len(both):
                continue
            ways = product(self._ends[i].of(found.node.take(both), context), self._ends[j].of(far.take(both), context))
            out[start:stop] = summed(ways, found.source_position.take(both), stop - start)
        return out
