"""The steps that all operators over a pattern tree share: node predicates and EXPLAIN text."""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, node_column

from ...kernels.compile import compile_predicate
from ...plan.printer import show
from ...plan.tree import TreeNode
from ..runtime.context import Context
from ..runtime.traversal import Predicate, arrow


def compile_predicates(root: TreeNode) -> dict[str, Predicate]:
    """Compile the predicates of a tree, keyed by node variable."""
    return {n.variable: compile_predicate(n.predicate) for n in root.nodes() if n.predicate is not None}


def satisfying(predicate: Predicate, variable: str, slots: IntArray, context: Context) -> IntArray:
    """Return the positions in ``slots`` of the nodes for which ``predicate`` is true."""
    parts: list[IntArray] = []
    for start in range(0, len(slots), context.expand_rows_max):
        context.check()
        piece = slots[start : start + context.expand_rows_max]
        found = predicate(Batch({variable: node_column(piece)}, len(piece)), context)
        parts.append(found + start if start else found)
    return parts[0] if len(parts) == 1 else np.concatenate(parts or [slots])


def show_tree(node: TreeNode, back: int | None = None) -> str:
    """Format a tree for EXPLAIN; relationships that are corrected for uniqueness are marked "(differs)"."""
    parts: list[str] = []
    paired = {i for pair in node.pairs for i in pair} | {back}
    for number, edge in enumerate(node.edges):
        length = "" if edge.high == 1 else f"*{edge.low}..{edge.high}"
        text = arrow(node.variable, None, edge.node.variable, edge.types, edge.direction, edge.labels, length)
        if edge.node.predicate is not None:
            text += f" WHERE {show(edge.node.predicate)}"
        if edge.back is not None or number in paired:
            text += " (differs)"
        parts.append(f"{text}, {show_tree(edge.node, edge.back)}" if edge.node.edges else text)
    return ", ".join(parts)
