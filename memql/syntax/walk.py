"""Traverse syntax trees iteratively, since they can be deeper than Python's recursion limit."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from msgspec.structs import astuple

from memoradb.core.concurrency.cancellation import check_cancelled

from . import ast as a
from . import ast_expr as e
from . import ast_pattern as p

_NODES: Final = frozenset(e.Syntax.__subclasses__())
_LEAVES: Final = frozenset((e.Variable, e.Literal, e.Parameter, p.LabelName, p.LabelWildcard, p.Range))


def parts(node: e.Syntax) -> list[Any]:
    """Return the direct children of a node, including those inside tuples, last first."""
    found, waiting = [], [*astuple(node)]
    while waiting:
        part = waiting.pop()
        if type(part) is tuple:
            waiting += part
        elif type(part) in _NODES:
            found.append(part)
    return found


def walk(node: e.Syntax, stop: tuple[type, ...] = ()) -> Iterator[Any]:
    """Yield ``node`` and its descendants. Nodes of the classes in ``stop`` are yielded but not entered."""
    waiting: list[Any] = [node]
    while waiting:
        at = waiting.pop()
        kind = type(at)
        if kind in _NODES:
            check_cancelled()
            yield at
            if kind not in _LEAVES and kind not in stop:
                waiting += astuple(at)[::-1]
        elif kind is tuple:
            waiting += at[::-1]


def deepest(node: e.Syntax) -> tuple[e.Syntax, int]:
    """Return the most deeply nested node and its depth, as ``STATEMENT_DEPTH_MAX`` counts it."""
    found, most = node, 0
    waiting = [(node, 0)]
    while waiting:
        check_cancelled()
        at, depth = waiting.pop()
        if depth > most:
            found, most = at, depth
        if isinstance(at, (a.SingleQuery, a.Foreach)):
            clauses = at.clauses if isinstance(at, a.SingleQuery) else at.updates
            depth += sum(map(_levels, (None, *clauses), clauses))
        if type(at) not in _LEAVES:
            waiting.extend((part, depth + (not _is_flattened(at, part))) for part in parts(at))
    return found, most


def _levels(before: a.Clause | None, clause: a.Clause) -> int:
    """Estimate the levels that a clause adds to the plan."""
    check_cancelled()
    if isinstance(clause, a.Match):
        return sum(len(pattern.elements) // 2 or 1 for pattern in clause.patterns)
    return not (isinstance(before, a.Create) and isinstance(clause, a.Create))


def _is_flattened(node: e.Syntax, part: e.Syntax) -> bool:
    """Return whether the binder makes one node of ``node`` and its child ``part``."""
    if isinstance(node, e.Binary) and isinstance(part, e.Binary):
        return node.operator == part.operator and node.operator in ("AND", "OR")
    return isinstance(node, a.Union)
