"""Evaluate EXISTS over a pattern tree with bottom-up semijoins (Yannakakis 1981).

``EXISTS { (p)-[:LIVES_IN]->(:City {name: $name}) }`` becomes a membership test in a set of nodes. The set is built once
from the leaves up: first the nodes that satisfy a leaf, then their neighbours, and so on. That does not pay off for few
outer rows, which search for their first match instead.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import reduce

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import BoolArray, IntArray, Kind
from memoradb.core.numeric.arrays import slots_of

from ...kernels.compile import compile_predicate
from ...plan.printer import show_variable
from ...plan.tree import TreeEdge, TreeNode
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import degree_slices, element_slots, labelled
from .fold import NodeCounts
from .loops import to_correct
from .primitives import compile_predicates, satisfying, show_tree

SET_SHARE = 32
"""The node set is built once the probe rows reach 1/32 of all nodes."""

SUMS_SHARE = 4
"""Sum directly in the CSR, instead of listing neighbours, if over 1/4 of all relationships are involved."""


class _Probes(Struct):
    """The state of one run: the number of probe rows so far, and the node set once it is built."""

    rows: int = 0
    members: BoolArray | None = None


class Semijoin(Operator):
    """Keeps the rows of ``input`` for which the tree has a match at the row's ``root`` node.

    ``search`` is the equivalent correlated plan, which runs until the set is built. A pattern with a repeated
    relationship is no tree. Its set comes from the uncorrelated plan ``whole``, once the searches would cost more.
    """

    input: Operator
    search: Operator
    root: TreeNode
    whole: Operator | None = None
    probes_min: float = 0.0
    """Fewer probes evaluate an expensive predicate less often than building the set would."""

    @property
    def makes_rows(self) -> bool:
        return False

    @property
    def grows(self) -> bool:
        return False

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        probes = context.kept(self, _Probes)
        probes.rows += frame.n
        if probes.members is None:
            if not self._is_set_cheaper(probes.rows, context):
                yield from context.batches(self.search, frame)
                return
            probes.members = self._set(context)
        for batch in context.batches(self.input, frame):
            slots, live = element_slots(batch.columns[self.root.variable], Kind.NODE)
            hits = np.flatnonzero(probes.members.take(slots, mode="clip"))
            hits = hits if live is None else live.take(hits)
            if len(hits):
                yield batch if len(hits) == batch.length else batch.take(hits)

    def _is_set_cheaper(self, probes: int, context: Context) -> bool:
        if self.whole is None or self.whole.estimate is None or self.search.estimate is None:
            return probes >= self.probes_min and probes * SET_SHARE >= context.view.statistics.nodes()
        return probes * self.search.estimate.cost > self.whole.estimate.cost

    def _set(self, context: Context) -> BoolArray:
        if self.whole is None:
            return _members(self.root, slots_of(context.view.nodes()), context)
        members = np.zeros(context.view.nodes_top, np.bool_)
        for batch in context.batches(self.whole, Frame.top()):
            members[element_slots(batch.columns[self.root.variable], Kind.NODE)[0]] = True
        return members

    @property
    def adjacency(self) -> str:
        return "set of nodes"

    @property
    def switches(self) -> tuple[str, ...]:
        return ("semijoin_exists",)

    def describe(self) -> str:
        return show_tree(self.root) if self.whole is None else f"({show_variable(self.root.variable)})"


def _members(node: TreeNode, everywhere: IntArray, context: Context) -> BoolArray:
    """Return a mask of the node slots from which every edge of ``node`` matches. ``everywhere``: all live slots."""
    assert not node.pairs
    members = reduce(np.logical_and, (_reached(edge, everywhere, context) for edge in node.edges))
    looped = everywhere.take(to_correct(node, everywhere, context.view))
    if len(looped):
        members[looped] = NodeCounts(node, (), compile_predicates(node)).of(looped, context) > 0
    return members


def _reached(edge: TreeEdge, everywhere: IntArray, context: Context) -> BoolArray:
    """Return a mask of the node slots from which ``edge`` and its subtree match."""
    view, types, node = context.view, edge.types or None, edge.node
    out = np.zeros(int(everywhere[-1]) + 1 if len(everywhere) else 1, np.bool_)
    if edge.is_plain:
        out[everywhere] = view.degrees(everywhere, types, edge.direction) > 0
        return out
    ends = slots_of(labelled(edge.labels, view)) if edge.labels else everywhere
    if node.edges and len(ends):
        ends = ends.compress(_members(node, everywhere, context).take(ends))
    back = edge.direction.reversed
    if node.predicate is not None:
        if not edge.labels:  # the predicate may be expensive, and most nodes have no such relationship
            ends = ends.compress(view.degrees(ends, types, back) > 0)
        ends = ends.take(satisfying(compile_predicate(node.predicate), node.variable, ends, context))
    if not len(ends):
        return out
    degrees = view.degrees(ends, types, back)
    if int(degrees.sum()) * SUMS_SHARE > view.statistics.relationships():
        values = np.zeros(len(out), np.int64)
        values[ends] = 1
        out[everywhere] = view.neighbour_sums(everywhere, values, types, edge.direction) > 0
        return out
    for start, stop in degree_slices(degrees, 8 * context.expand_rows_max):
        context.check()
        out[view.expand(ends[start:stop], types, back).node] = True
    return out
