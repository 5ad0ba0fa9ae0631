"""Find how many items of a collected list a statement reads, as in ``collect(p)[0]`` or a later ``ps[..3]``."""

from __future__ import annotations

from collections.abc import Iterator

from ..plan import expr as e
from ..plan import nodes
from ..plan.nodes import LogicalNode
from ..plan.properties import expressions_of
from ..plan.transform import children
from .catalog import PlanningCatalog


def items_read(name: str, root: LogicalNode, catalog: PlanningCatalog) -> int | None:
    """Return the length of the start of the list ``name`` that decides all its uses, or None if they need it whole."""
    names = {name}
    ends: list[tuple[e.Expr, int]] = []
    for node in _all_nodes(root):
        if not names.isdisjoint(_read_by_name(node)):
            return None
        expressions = expressions_of(node)
        if isinstance(node, nodes.Projection):
            aliases = {alias for alias, item in node.items if isinstance(item, e.Variable) and item.name in names}
            expressions = [item for alias, item in node.items if alias not in aliases]
            names |= aliases
        if not all(_reads_only_first(expr, names, ends) for expr in expressions):
            return None

    count = 1
    for end, more in ends:
        # A negative position counts from the end, so the plan is made for the value of a parameter.
        position = catalog.pin(end.name) if isinstance(end, e.Parameter) else getattr(end, "value", None)
        if type(position) is not int or position < 0:
            return None
        count = max(count, position + more)
    return count


def _all_nodes(node: LogicalNode) -> Iterator[LogicalNode]:
    """Yield the nodes of a plan and its subqueries, each after those that define its columns."""
    for child in children(node):
        yield from _all_nodes(child)
    for subquery in e.subqueries_in(tuple(expressions_of(node))):
        yield from _all_nodes(subquery.plan)  # pyright: ignore[reportArgumentType]
    yield node


def _read_by_name(node: LogicalNode) -> frozenset[str]:
    """Return the columns that a node reads without an expression."""
    match node:
        case nodes.ProduceResults(_, columns):
            return frozenset(variable for _, variable in columns)
        case nodes.Distinct(_, columns) | nodes.Union(_, columns):
            return frozenset(columns)
        case nodes.Match(_, graph):
            return graph.arguments
        case _:
            return frozenset()


def _reads_only_first(expr: e.Expr, names: set[str], ends: list[tuple[e.Expr, int]]) -> bool:
    """Return whether ``expr`` reads only up to some positions of the lists ``names``, and add those to ``ends``.

    Each comes with 1 if it is read itself, and with 0 if it is the end of a slice.
    """
    match expr:
        case e.Call("head", (e.Variable(name),)) if name in names:
            return True
        case e.Call("index" | "slice to" | "slice", (e.Variable(name), *positions)) if name in names:
            ends += [(position, int(expr.function == "index")) for position in positions]
            return all(isinstance(position, e.Literal | e.Parameter) for position in positions)
        case e.Variable(name):
            return name not in names
        case e.Subquery():
            return expr.result not in names  # the nodes of its plan are checked by themselves
        case _:
            return all(_reads_only_first(child, names, ends) for child in e.children(expr))
