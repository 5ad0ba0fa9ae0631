"""Traverse syntax trees iteratively, since they can be deeper than Python's recursion limit."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Any, Final

from memoradb.core.cancellation import check_cancelled

from . import ast_expr as e
from . import ast_pattern as p

_LEAVES: Final = frozenset((e.Variable, e.Literal, e.Parameter, p.LabelName, p.LabelWildcard, p.Range))


@cache
def _fields(kind: type[e.Syntax]) -> tuple[str, ...]:
    return tuple(name for name in kind.__struct_fields__ if name != "span")


def parts(node: e.Syntax) -> Iterator[Any]:
    """Yield the direct children of a node, including those inside tuples."""
    waiting = [getattr(node, name) for name in _fields(type(node))]
    while waiting:
        part = waiting.pop()
        if part is None or type(part) is str:
            continue
        if type(part) is tuple:
            waiting.extend(part)
        elif isinstance(part, e.Syntax):
            yield part


def walk(node: e.Syntax, stop: tuple[type, ...] = ()) -> Iterator[Any]:
    """Yield ``node`` and its descendants. Nodes of the classes in ``stop`` are yielded but not entered."""
    waiting = [node]
    while waiting:
        check_cancelled()
        at = waiting.pop()
        yield at
        kind = type(at)
        if kind not in _LEAVES and kind not in stop:
            waiting.extend(parts(at))


def deepest(node: e.Syntax) -> e.Syntax:
    """Return the most deeply nested node, used to locate a nesting-depth error."""
    found, most = node, 0
    waiting = [(node, 0)]
    while waiting:
        check_cancelled()
        at, depth = waiting.pop()
        if depth > most:
            found, most = at, depth
        waiting.extend((part, depth + 1) for part in parts(at))
    return found
