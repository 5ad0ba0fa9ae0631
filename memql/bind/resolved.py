"""Compare expressions by what their names refer to, rather than by how they are written.

After ``RETURN n AS value, count(*) AS n``, the ``n`` of ORDER BY is not the ``n`` of the first item. And
``[x IN l | x + 1]`` equals ``[y IN l | y + 1]``, while its ``x + 1`` differs from an ``x + 1`` outside the brackets.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Mapping
from itertools import count
from typing import Any, Final, TypeAlias

from memoradb.core.concurrency.cancellation import check_cancelled

from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from ..syntax.walk import parts, walk
from .aggregation import SUBQUERIES, is_aggregate
from .scope import Scope

Resolved: TypeAlias = tuple[Hashable, ...]
"""The tokens of an expression, as ``resolve`` yields them."""

_LOOPS: Final = (e.ListComprehension, e.Quantifier, e.Reduce)
_BEFORE_LOOP: Final = ("source", "initial")
"""The fields of a loop that do not see its variables."""
_SPELLING: Final = ("span", "text")
"""The fields that only record how a node was written."""
_ENCLOSING: Final = -1
"""The number of a local variable that is declared around the expression, rather than in it."""


def resolve(
    expression: e.Expression, scope: Scope, rows: Scope | None = None, enclosing: Collection[str] = ()
) -> Iterator[Hashable]:
    """Yield tokens that are the same for two expressions if they differ only in the names of their variables.

    A variable of ``scope`` becomes its column, and one that the expression declares becomes a number.

    Args:
        expression: may be deeper than Python's recursion limit.
        scope: the variables around the expression.
        rows: the scope of the arguments of aggregates, if it differs.
        enclosing: the variables of the loops and subqueries around the expression, which shadow both scopes.
    """
    numbers = count()
    waiting: list[tuple[Any, Scope, Scope, Mapping[str, int]]] = []
    waiting.append((expression, scope, rows or scope, dict.fromkeys(enclosing, _ENCLOSING)))
    while waiting:
        node, scope, rows, local = waiting.pop()
        if type(node) is e.Variable:
            yield _referent(node.name, scope, local)
        elif type(node) is tuple:
            yield len(node)
            waiting.extend((item, scope, rows, local) for item in node)
        elif type(node) is e.FunctionCall:
            yield node.name.lower(), node.distinct, node.star
            waiting.append((node.arguments, rows if is_aggregate(node.name) else scope, rows, local))
        elif isinstance(node, e.Syntax):
            check_cancelled()
            yield type(node)
            if isinstance(node, e.MapProjectionItem) and node.kind is e.ProjectionItemKind.VARIABLE:
                yield _referent(node.key, scope, local)
            if isinstance(node, SUBQUERIES):
                rows = scope  # a subquery aggregates its own rows
            inner = {**local, **{name: next(numbers) for name in declared_by(node, scope, local)}}
            for field, sees_declared in fields_of(node):
                waiting.append((getattr(node, field), scope, rows, inner if sees_declared else local))
        else:
            yield repr(node)  # distinguishes 1, 1.0 and true, which are equal in Python


def _referent(name: str, scope: Scope, local: Mapping[str, int]) -> Hashable:
    if name in local:
        return "local", local[name]
    variable = scope.get(name)
    return ("word", name) if variable is None else column_token(variable.column)


def column_token(column: str) -> Hashable:
    """Return the token for a variable of the scope."""
    return "column", column


def fields_of(node: e.Syntax) -> Iterator[tuple[str, bool]]:
    """Yield the fields that give a node its meaning, each with whether it sees the variables that the node declares."""
    for field in node.__struct_fields__:
        if field not in _SPELLING:
            yield field, not (isinstance(node, _LOOPS) and field in _BEFORE_LOOP)


def declared_by(node: e.Syntax, scope: Scope, local: Collection[str]) -> list[str]:
    """Return the variables that an expression declares for its parts.

    A loop shadows the variables of ``scope`` and ``local``, whereas a subquery or pattern refers to them.
    """
    match node:
        case e.ListComprehension() | e.Quantifier():
            return [node.variable.name]
        case e.Reduce():
            return [node.accumulator.name, node.variable.name]
        case e.SubqueryExpression() | e.PatternComprehension():
            names = dict.fromkeys(_declarations(node))
            return [name for name in names if name not in local and scope.get(name) is None]
        case _:
            return []


def _declarations(subquery: e.Syntax) -> Iterator[str]:
    """Yield the names that the clauses and patterns of a subquery bind, without those of the subqueries in it."""
    for part in parts(subquery):
        for node in walk(part, SUBQUERIES):
            match node:
                case p.NodePattern() | p.RelationshipPattern() | p.PathPattern() if node.variable is not None:
                    yield node.variable.name
                case a.Unwind() | a.LoadCsv() | a.SearchOutput():
                    yield node.variable.name
                case a.ProjectionItem(alias=e.Variable(name)) | a.YieldItem(alias=e.Variable(name)) | a.YieldItem(name):
                    yield name
                case a.Let(items):
                    yield from (variable.name for variable, _ in items)
                case _:
                    pass
