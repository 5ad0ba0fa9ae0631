"""Protect updates from the Halloween problem with Eager barriers or row-by-row execution.

A clause must see all effects of earlier clauses and none of later ones. Operators are pipelined, so if one writes what
another reads or writes, an ``Eager`` between them must buffer all rows; otherwise results would depend on the batch
size. A barrier cannot help a clause that conflicts with itself, so such a clause runs row by row.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled

from ..plan import nodes
from ..plan.expr import Call, Expr, Literal, MapOf, free_variables
from ..plan.expr import children as children_of
from ..plan.expr import map_children as map_expression
from ..plan.nodes import LogicalNode, SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from ..plan.properties import (
    Effects,
    combined,
    effects,
    expression_effects,
    navigates,
    own_effects,
    update_expressions,
    update_writes,
)
from ..plan.transform import children, map_children


def place_barriers(root: LogicalNode) -> LogicalNode:
    """Insert an Eager below every operator that conflicts with the pipeline that feeds it."""
    return _placed(root)[0]


def _placed(node: LogicalNode) -> tuple[LogicalNode, Effects]:
    """Return ``node`` with barriers placed, and the effects that still occur while it streams rows."""
    match node:
        case nodes.Union(inputs, _, _):
            # The inputs run sequentially, so they need no barrier between them.
            parts = [_placed(i) for i in inputs]
            merged = tuple(p for p, _ in parts)
            same = all(a is b for a, b in zip(merged, inputs, strict=True))
            return node if same else replace(node, inputs=merged), combined(Effects(), [e for _, e in parts])
        case nodes.Apply(outer, inner, _, _):
            return _over(replace(node, inner=place_barriers(inner)), "outer", outer)
        case nodes.Foreach(input, _, _, inner):
            return _over(replace(node, inner=place_barriers(inner)), "input", input)
        case nodes.InTransactions(input, inner):
            # The input has its own snapshot. Read the graph at once, before the commits make that snapshot too old.
            placed = place_barriers(input)
            before = effects(input)
            if before.writes or any(not read.startswith("key:") for read in before.reads):
                placed = nodes.Eager(placed)
            return replace(node, input=placed, inner=place_barriers(inner)), Effects()
        case nodes.Merge(input):
            return _over(node, "input", input)
        case _:
            below = children(node)
            if not below:
                return node, own_effects(node)
            assert len(below) == 1, type(node).__name__
            name = next(name for name in node.__struct_fields__ if getattr(node, name) is below[0])
            return _over(node, name, below[0])


def _over(node: LogicalNode, side: str, input: LogicalNode) -> tuple[LogicalNode, Effects]:
    placed, streaming = _placed(input)
    own = own_effects(node)
    if isinstance(node, nodes.ProduceResults) and node.columns:
        own = own | _RETURNED
    if own.conflicts_with(streaming):
        placed, streaming = nodes.Eager(placed), Effects()
    if placed is not input:
        node = map_children(node, lambda child: placed if child is input else child)
    blocking = isinstance(node, (nodes.Sort, nodes.Top, nodes.Aggregation, nodes.Eager))
    return node, Effects() if blocking else streaming | own


_RETURNED = Effects(frozenset(("label:*", "key:*", "type:*", "node")))
"""The reads for returning elements: labels and properties are fetched when a row leaves the plan."""


class SelfConflict(Struct, frozen=True):
    """The condition under which a clause must run row by row.

    Unless ``always`` is set, it must do so only if a column in ``subjects`` holds graph elements. For example,
    ``SET p.age = r.age`` has no conflict in the usual case that ``r`` is a map.
    """

    always: bool = False
    subjects: frozenset[str] = frozenset()

    def __bool__(self) -> bool:
        return self.always or bool(self.subjects)

    def __or__(self, other: SelfConflict) -> SelfConflict:
        return SelfConflict(self.always or other.always, self.subjects | other.subjects)


def update_conflict(items: Sequence[UpdateItem]) -> SelfConflict:
    """Detect a SET that reads a key or label it writes, or writes one twice. A whole map counts as every key."""
    written: list[str] = []
    for item in items:
        match item:
            case SetPropertyItem(_, key, _):
                written.append(f"key:{key.value}" if isinstance(key, Literal) else "key:*")
            case SetPropertiesItem():
                written.append("key:*")
            case SetLabelsItem(_, labels, _):
                written.extend(f"label:{x}" for x in labels)
    keys = [w for w in written if w.startswith("key:")]
    conflict = read_conflict(update_expressions(items), update_writes(items))
    if len(written) != len(set(written)) or ("key:*" in keys and len(keys) > 1):
        return conflict | _joined_conflicts([_through_variables(item.target) for item in items])
    return conflict


def read_conflict(expressions: Iterable[Expr], writes: frozenset[str]) -> SelfConflict:
    """Return the condition under which ``expressions`` read something in ``writes``."""
    return _joined_conflicts([_conflict(e, Effects(writes=writes)) for e in expressions] if writes else ())


def _conflict(expr: Expr, writes: Effects) -> SelfConflict:
    check_cancelled()
    if not writes.conflicts_with(expression_effects(expr)):
        return SelfConflict()
    if isinstance(expr, (MapOf, Call)):
        bare = map_expression(expr, lambda _: Literal(None))
        if not writes.conflicts_with(expression_effects(bare)):
            return _joined_conflicts([_conflict(c, writes) for c in children_of(expr)])
    return _through_variables(expr)


def _through_variables(expr: Expr) -> SelfConflict:
    """Return a conflict with all elements that ``expr`` can reach."""
    return SelfConflict(True) if navigates(expr) else SelfConflict(subjects=free_variables(expr))


def _joined_conflicts(parts: Sequence[SelfConflict]) -> SelfConflict:
    return SelfConflict(any(p.always for p in parts), frozenset[str]().union(*[p.subjects for p in parts]))


def reads_what_it_writes(node: nodes.Create) -> bool:
    """Return whether a CREATE's expressions can see what it creates, as in ``CREATE (:A {c: COUNT {(:A)}})``."""
    own = own_effects(node)
    return own.conflicts_with(Effects(reads=own.reads))
