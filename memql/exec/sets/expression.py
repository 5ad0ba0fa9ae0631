"""Set expressions. Each describes a set of nodes for one input row."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypeAlias

from msgspec import Struct

from memoradb.storage.view import Follows

from ...kernels.compile import Evaluator
from ...plan.expr import Expr
from ...plan.printer import show, show_variable
from ..runtime.operator import Operator
from ..runtime.traversal import arrow


class Hop(Struct, frozen=True):
    """The relationships from the node in the column ``anchor`` to the centre."""

    anchor: str
    follows: Follows


class Star(Struct, frozen=True):
    """The nodes that, for some row of ``anchors``, are reached by all ``hops`` and are in all ``conditions``."""

    anchors: Operator
    hops: tuple[Hop, ...]
    conditions: tuple[SetExpression, ...]
    rivals: tuple[tuple[int, int], ...]
    """The pairs of hops whose relationships must differ. They do if their anchors differ."""
    is_union: bool
    """Whether only the anchor of a single hop varies and duplicates do not matter, so that all rows form one set."""


class Label(Struct, frozen=True):
    """The nodes that have a label."""

    name: str


class Not(Struct, frozen=True):
    """The nodes that are not in ``operand``."""

    operand: SetExpression


class Combined(Struct, frozen=True):
    """The intersection or the union of ``operands``."""

    is_intersection: bool
    operands: tuple[SetExpression, ...]


class Quantified(Struct, frozen=True):
    """The intersection or the union of ``operand`` for each item of a list. ``items`` is the compiled ``source``."""

    is_intersection: bool
    variable: str
    source: Expr
    items: Evaluator
    operand: SetExpression


SetExpression: TypeAlias = Star | Label | Not | Combined | Quantified


def stars_in(expression: SetExpression) -> Iterator[Star]:
    """Yield the stars of an expression, outermost first."""
    if isinstance(expression, Star):
        yield expression
    match expression:
        case Star(conditions=operands) | Combined(operands=operands):
            for operand in operands:
                yield from stars_in(operand)
        case Not(operand) | Quantified(operand=operand):
            yield from stars_in(operand)
        case Label():
            pass


def show_set(expression: SetExpression, is_operand: bool = True) -> str:
    """Format an expression for EXPLAIN, with the operators of label expressions."""
    match expression:
        case Label(name):
            return f":{name}"
        case Not(operand):
            return f"!{show_set(operand)}"
        case Quantified(is_intersection, variable, source, _, operand):
            name = "all" if is_intersection else "any"
            return f"{name}({show_variable(variable)} IN {show(source)}: {show_set(operand, False)})"
        case Combined(is_intersection, operands):
            sign, parts = " & " if is_intersection else " | ", list(map(show_set, operands))
        case Star(_, hops, conditions):
            parts = [arrow(hop.anchor, None, None, hop.follows.types, hop.follows.direction) for hop in hops]
            sign, parts = " & ", [*parts, *map(show_set, conditions)]
    return f"({sign.join(parts)})" if is_operand and len(parts) > 1 else sign.join(parts)
