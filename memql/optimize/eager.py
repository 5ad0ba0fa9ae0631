"""Protect updates from the Halloween problem with Eager barriers or row-by-row execution.

A clause must see all effects of earlier clauses and none of later ones. Operators are pipelined, so if one writes what
another reads or writes, an ``Eager`` between them must buffer all rows; otherwise results would depend on the batch
size. A barrier cannot help a clause that conflicts with itself, so such a clause runs row by row.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.cancellation import check_cancelled

from ..plan import nodes
from ..plan.expr import (
    AllProperties,
    Expr,
    ListComprehension,
    Literal,
    MapOf,
    Property,
    Quantifier,
    Reduce,
    Subquery,
    Variable,
)
from ..plan.expr import children as children_of
from ..plan.nodes import LogicalNode, SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from ..plan.properties import (
    Effects,
    combined,
    effects,
    expression_effects,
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
    if len(written) != len(set(written)) or ("key:*" in keys and len(keys) > 1):
        return SelfConflict(True)
    writes = Effects(writes=update_writes(items))
    return _joined_conflicts([_conflict(e, writes) for e in update_expressions(items)])


def _conflict(expr: Expr, writes: Effects) -> SelfConflict:
    """Return the condition under which ``expr`` reads something in ``writes``."""
    check_cancelled()
    match expr:
        case Property(Variable(name), key):
            read = Effects(frozenset((f"key:{key}",)))
            return SelfConflict(subjects=frozenset((name,))) if writes.conflicts_with(read) else SelfConflict()
        case AllProperties(Variable(name)):
            read = Effects(frozenset(("key:*",)))
            return SelfConflict(subjects=frozenset((name,))) if writes.conflicts_with(read) else SelfConflict()
        case _:
            inner = children_of(expr)
            below = combined(Effects(), [expression_effects(c) for c in inner])
            whole = expression_effects(expr)
            own = Effects(whole.reads - below.reads)
            if isinstance(expr, Subquery) or writes.conflicts_with(own):
                return SelfConflict(writes.conflicts_with(Effects(whole.reads)))
            found = _joined_conflicts([_conflict(c, writes) for c in inner])
            # A variable local to the expression has no column to inspect, so assume that it holds elements.
            local = found.subjects & _brought_by(expr)
            return SelfConflict(found.always or bool(local), found.subjects - local)


def _brought_by(expr: Expr) -> frozenset[str]:
    match expr:
        case ListComprehension() | Quantifier():
            return frozenset((expr.variable,))
        case Reduce():
            return frozenset((expr.accumulator, expr.variable))
        case _:
            return frozenset()


def _joined_conflicts(parts: Sequence[SelfConflict]) -> SelfConflict:
    return SelfConflict(any(p.always for p in parts), frozenset[str]().union(*[p.subjects for p in parts]))


def merge_conflict(node: nodes.Merge) -> SelfConflict:
    """Return the condition under which a MERGE must run row by row.

    A MERGE of one node, or of one directed relationship between bound nodes, can be batched if its writes affect
    neither its keys nor its expressions. The first row of each key then creates the element, and later rows match it.
    """
    single_node = len(node.nodes) == 1 and not node.relationships
    single_relationship = len(node.relationships) == 1 and not node.nodes and not node.undirected
    elements = (*node.nodes, *node.relationships)
    if not (single_node or single_relationship) or any(x.dynamic for x in elements):
        return SelfConflict(True)
    element = elements[0]
    if element.properties is not None and not isinstance(element.properties, MapOf):
        return SelfConflict(True)
    keys = element.properties.entries if isinstance(element.properties, MapOf) else ()
    items = node.on_create + node.on_match
    if any(i.target != Variable(element.variable) for i in items):
        return SelfConflict(True)
    set_by_items = Effects(writes=update_writes(items))
    matched = {f"key:{k}" for k, _ in keys}
    matched |= {f"label:{x}" for x in element.labels} if isinstance(element, nodes.NewNode) else set()
    if set_by_items.conflicts_with(Effects(frozenset(matched))):
        return SelfConflict(True)
    created = own_effects(nodes.Create(node.input, node.nodes, node.relationships)).writes
    # The properties of a new element are left out: they cannot be read through an element that was bound earlier.
    writes = Effects(writes=created | set_by_items.writes)
    conflict = _joined_conflicts([_conflict(e, writes) for _, e in keys])
    for part in (node.on_create, node.on_match):
        conflict = conflict | _joined_conflicts([_conflict(e, writes) for e in update_expressions(part)])
    # Reading the merged element itself is safe, because rows that share it are processed in turn.
    return SelfConflict(conflict.always, conflict.subjects - {element.variable})


def reads_what_it_writes(node: nodes.Create) -> bool:
    """Return whether a CREATE's expressions can see what it creates, as in ``CREATE (:A {c: COUNT {(:A)}})``."""
    own = own_effects(node)
    return own.conflicts_with(Effects(reads=own.reads))
