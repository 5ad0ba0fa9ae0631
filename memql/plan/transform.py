"""Traverse and rewrite logical plans. A rewrite that changes nothing returns the same object."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from typing import Any, Final

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled

from . import nodes
from .expr import Expr, conjunction
from .nodes import LogicalNode

_LOGICAL: tuple[type, ...] = (
    nodes.Argument,
    nodes.Match,
    nodes.PathSearch,
    nodes.Selection,
    nodes.Projection,
    nodes.Aggregation,
    nodes.Distinct,
    nodes.Sort,
    nodes.Top,
    nodes.Skip,
    nodes.Limit,
    nodes.Unwind,
    nodes.Apply,
    nodes.InTransactions,
    nodes.LoadCsv,
    nodes.Foreach,
    nodes.Union,
    nodes.ProcedureCall,
    nodes.Search,
    nodes.SearchAmong,
    nodes.Create,
    nodes.Update,
    nodes.Delete,
    nodes.Merge,
    nodes.Eager,
    nodes.ProduceResults,
    nodes.CreateIndex,
    nodes.DropIndex,
    nodes.ComputedSchemaChange,
    nodes.ShowIndexes,
)


_CLASSES: Final = frozenset(_LOGICAL)


def is_logical(value: object) -> bool:
    """Return whether ``value`` is a logical node. An exact type test suffices, as there are no subclasses."""
    return type(value) in _CLASSES


@cache
def _inputs(kind: type) -> tuple[str, ...]:
    """Return the fields of a node class that are declared to hold plans."""
    return tuple(name for name, declared in kind.__annotations__.items() if "LogicalNode" in declared)


def children(node: LogicalNode) -> list[LogicalNode]:
    """Return the inputs of ``node``; the inner plan of an Apply, Foreach or Merge comes last."""
    check_cancelled()
    found: list[LogicalNode] = []
    for name in _inputs(type(node)):
        value = getattr(node, name)
        if type(value) in _CLASSES:
            found.append(value)
        elif type(value) is tuple and value and type(value[0]) in _CLASSES:
            found.extend(value)
    return found


def map_children(node: LogicalNode, rule: Callable[[LogicalNode], LogicalNode]) -> LogicalNode:
    """Apply ``rule`` to each child; return ``node`` itself if none changes."""
    check_cancelled()
    changes: dict[str, Any] = {}
    for name in _inputs(type(node)):
        value = getattr(node, name)
        if type(value) in _CLASSES:
            mapped: Any = rule(value)
            if mapped is not value:
                changes[name] = mapped
        elif type(value) is tuple and value and type(value[0]) in _CLASSES:
            mapped = tuple(rule(v) for v in value)
            if any(a is not b for a, b in zip(value, mapped, strict=True)):
                changes[name] = mapped
    return replace(node, **changes) if changes else node


def rewrite_up(node: LogicalNode, rule: Callable[[LogicalNode], LogicalNode]) -> LogicalNode:
    """Apply ``rule`` to every node, leaves first."""
    return rule(map_children(node, lambda child: rewrite_up(child, rule)))


def filtered(plan: LogicalNode, terms: Sequence[Expr]) -> LogicalNode:
    """Put a Selection on ``plan`` if there are terms."""
    return nodes.Selection(plan, conjunction(tuple(terms))) if terms else plan
