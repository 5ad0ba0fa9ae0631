"""Replace parts of an expression before it is bound, with regard to the variables that the expression declares."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled

from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from .aggregation import SUBQUERIES, is_aggregate
from .resolved import declared_by, fields_of
from .scope import Scope


class Place(Struct, frozen=True):
    """Where a subexpression stands: the variables that are declared around it, and whether it is in a subquery."""

    local: frozenset[str] = frozenset()
    in_subquery: bool = False


Replacement: TypeAlias = Callable[[Any, Place], "e.Expression | None"]
"""Returns what replaces a syntax node as a whole, or None to go on with its parts."""


def substituted(expression: e.Expression, scope: Scope, replacement: Replacement) -> e.Expression:
    """Apply ``replacement`` from the root down.

    The arguments of aggregates stay as they are, since they are evaluated before the rows are grouped.
    """

    def visit(node: Any, place: Place) -> Any:
        if type(node) is tuple:
            return tuple(visit(item, place) for item in node)
        # A nested CALL would not import the variables that a replacement reads.
        if not isinstance(node, e.Syntax) or isinstance(node, (e.Literal, a.CallSubquery)):
            return node
        # A generated chain of AND or OR can be deeper than the recursion limit, so its left edge is a loop.
        chain: list[e.Binary] = []
        while (replaced := replacement(node, place)) is None and isinstance(node, e.Binary):
            chain.append(node)
            node = node.left
        node = replaced or visit_parts(node, place)
        for binary in reversed(chain):
            node = replace(binary, left=node, right=visit(binary.right, place))
        return node

    def visit_parts(node: e.Syntax, place: Place) -> e.Syntax:
        check_cancelled()
        if isinstance(node, e.FunctionCall) and is_aggregate(node.name) and not place.in_subquery:
            return node
        local = place.local.union(declared_by(node, scope, place.local))
        inside = Place(local, place.in_subquery or isinstance(node, SUBQUERIES))
        changes: dict[str, Any] = {}
        for field, sees_declared in fields_of(node):
            part = getattr(node, field)
            if isinstance(node, (p.NodePattern, p.RelationshipPattern)) and isinstance(part, e.MapLiteral):
                changes[field] = visit_parts(part, inside)  # a pattern takes no variable as its map
            else:
                changes[field] = visit(part, inside if sees_declared else place)
        return replace(node, **changes)

    return visit(expression, Place())
