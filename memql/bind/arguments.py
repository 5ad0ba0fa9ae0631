"""Narrow the set of outer columns that is passed into a subquery."""

from __future__ import annotations

from msgspec.structs import replace

from ..plan import expr as b
from ..plan import nodes
from ..plan.nodes import LogicalNode
from ..plan.properties import argument_variables, expressions_of
from ..plan.transform import children, map_children


def with_arguments_read(plan: LogicalNode, result: str | None = None) -> LogicalNode:
    """Restrict the plan's Argument to ``result`` and the columns it reads, so that the others are not computed."""
    wanted = argument_variables(plan)
    read = _read_in(plan)

    def narrowed(node: LogicalNode) -> LogicalNode:
        match node:
            case nodes.Argument():
                return nodes.Argument(tuple(v for v in wanted if v in read or v == result))
            case nodes.Apply():
                # The inner side has its own Argument.
                return replace(node, outer=narrowed(node.outer))
            case _:
                return map_children(node, narrowed)

    return narrowed(plan)


def _read_in(plan: LogicalNode, outermost: bool = True) -> frozenset[str]:
    """Return the columns read anywhere in ``plan``, including those passed to the inner side of an Apply."""
    found = frozenset[str]().union(*map(b.free_variables, expressions_of(plan)))
    match plan:
        case nodes.Match(_, graph):
            found |= graph.arguments
        case nodes.Distinct(_, columns):
            found |= frozenset(columns)
        case nodes.Argument(variables) if not outermost:
            found |= frozenset(variables)
        case nodes.Apply():
            return found | _read_in(plan.outer, outermost) | _read_in(plan.inner, False)
        case _:
            pass
    return found.union(*(_read_in(child, outermost) for child in children(plan)))
