"""The pattern tree: an acyclic pattern rooted at one node, for folding, semijoins and message passing.

``optimize.pattern_tree`` builds it, and the operators in ``exec.trees`` evaluate it.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import Struct

from memoradb.storage.view import Direction

from .expr import Expr


class Measure(Struct, frozen=True):
    """A ``sum``, ``count``, ``min`` or ``max`` of one node's property that is propagated to the root."""

    variable: str
    key: str
    kind: str


class TreeNode(Struct, frozen=True):
    """A pattern node with the edges to its children.

    ``pairs`` holds positions of sibling ``edges`` that must match different relationships. Only message passing uses
    ``measures`` and ``rows``, the estimated number of nodes that satisfy the labels and the predicate.
    """

    variable: str
    labels: tuple[str, ...] = ()
    predicate: Expr | None = None
    edges: tuple[TreeEdge, ...] = ()
    measures: tuple[Measure, ...] = ()
    rows: float = 1.0
    pairs: tuple[tuple[int, int], ...] = ()

    @property
    def carries(self) -> bool:
        """Whether this node or a descendant has a measure."""
        return bool(self.measures) or any(edge.node.carries for edge in self.edges)

    def nodes(self) -> Iterator[TreeNode]:
        """Yield this node and its descendants in preorder."""
        yield self
        for edge in self.edges:
            yield from edge.node.nodes()


class TreeEdge(Struct, frozen=True):
    """A relationship of ``low`` to ``high`` hops to the child ``node``, in ``direction`` as seen from the parent.

    ``labels`` are the child's labels that the relationship does not imply. ``back`` is the position of an edge of the
    child that must not return over the same relationship. An edge is in at most one ``back`` or sibling pair.
    """

    types: tuple[str, ...]
    direction: Direction
    node: TreeNode
    labels: tuple[str, ...] = ()
    low: int = 1
    high: int = 1
    back: int | None = None

    @property
    def is_plain(self) -> bool:
        """Whether the edge is one hop to an unconstrained leaf, so that its match count is the parent's degree."""
        node = self.node
        return self.high == 1 and not self.labels and node.predicate is None and not node.edges and not node.measures


class Guard(Struct, frozen=True):
    """The run-time conditions under which the unpaired edges of a tree cannot match the same relationship.

    Each group of types in ``loop_free`` (empty: all types) must have no self-loops. For each pair of label sets in
    ``apart``, no node may have both.
    """

    loop_free: frozenset[tuple[str, ...]] = frozenset()
    apart: frozenset[tuple[tuple[str, ...], tuple[str, ...]]] = frozenset()


class First(Struct, frozen=True):
    """A top-k hint: only the first ``skip + limit`` groups, ordered by the aggregate ``variable``, are needed."""

    variable: str
    descending: bool
    limit: Expr
    skip: Expr | None = None


def common_types(a: tuple[str, ...], b: tuple[str, ...]) -> tuple[str, ...]:
    """Intersect two overlapping sets of relationship types; an empty set means any type."""
    return tuple(sorted(set(a) & set(b))) if a and b else a or b
