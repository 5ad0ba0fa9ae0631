"""Recognise what an expression says about a path: a condition on each of its elements, or its length."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto

from msgspec import Struct
from msgspec.structs import replace

from ..syntax.ast_expr import QuantifierKind
from . import expr as e
from .expr import Call, Expr, Literal, Variable


class Part(Enum):
    """How an expression reads its subject, which is a path in all but the last two cases."""

    RELATIONSHIPS = auto()
    NODES = auto()
    AFTER_FIRST = auto()
    BEFORE_LAST = auto()
    INNER_NODES = auto()
    LIST = auto()
    """The subject is the list of relationships."""
    LENGTH = auto()
    """The subject is the number of relationships."""


def _part_of(items: Expr) -> tuple[Expr, Part]:
    match items:
        case Call("relationships" | "rels", (path,)):
            return path, Part.RELATIONSHIPS
        case Call("nodes", (path,)):
            return path, Part.NODES
        case Call("tail", (Call("nodes", (path,)),)):
            return path, Part.AFTER_FIRST
        case Call("slice" | "slice from" | "slice to" as name, (Call("nodes", (path,)), *bounds)):
            match name, [integer_of(bound) for bound in bounds]:
                case "slice from", [1]:
                    return path, Part.AFTER_FIRST
                case ("slice to", [-1]) | ("slice", [0, -1]):
                    return path, Part.BEFORE_LAST
                case "slice", [1, -1]:
                    return path, Part.INNER_NODES
    return items, Part.LIST


def integer_of(expr: Expr) -> int | None:
    """Return the value of an integer literal."""
    return expr.value if isinstance(expr, Literal) and type(expr.value) is int else None


class EachElement(Struct, frozen=True):
    """A term that holds if ``test`` is true for each element, named ``variable``, of a ``part`` of ``subject``."""

    subject: Expr
    part: Part
    variable: str
    test: Expr

    @property
    def reads(self) -> frozenset[str]:
        """The columns that the test reads besides the element."""
        return e.free_variables(self.test) - {self.variable}

    def element_of(self, relationship: str, before: str, after: str) -> str:
        """Return the element of a hop to test. For all nodes, the first node of the path needs a test too."""
        if self.part in (Part.RELATIONSHIPS, Part.LIST):
            return relationship
        return before if self.part is Part.BEFORE_LAST else after

    def on(self, column: str) -> Expr:
        """Return the test of the element in ``column``."""
        return renamed(self.test, {self.variable: column})


def each_element(term: Expr) -> EachElement | None:
    """Recognise all(), none(), NOT any() and NOT IN."""
    match term:
        case e.Quantifier(QuantifierKind.ALL, variable, items, test):
            pass
        case e.Quantifier(QuantifierKind.NONE, variable, items, test) | Call(
            "NOT", (e.Quantifier(QuantifierKind.ANY, variable, items, test),)
        ):
            test = Call("NOT", (test,))
        case Call("NOT", (Call("IN", (value, e.ListComprehension(variable, items, None, shown))),)) if shown:
            test = Call("<>", (shown, value))
        case Call("NOT", (Call("IN", (value, items)),)):
            variable = " element"
            test = Call("<>", (Variable(variable), value))
        case _:
            return None
    return EachElement(*_part_of(items), variable, test)


def renamed(test: Expr, names: Mapping[str, str]) -> Expr:
    """Return a condition that reads other columns, given by their old names."""
    reads = e.free_variables(test)
    if not e.subqueries_in(test):
        return e.rewrite_up(test, lambda x: Variable(names.get(x.name, x.name)) if isinstance(x, Variable) else x)
    for old, new in names.items():  # a subquery reads a column by its name, so bind that name again
        if old in reads:
            test = e.Quantifier(QuantifierKind.ALL, old, e.ListOf((Variable(new),)), test)
    return test


class LengthOf(Struct, frozen=True):
    """The number of relationships in ``subject``, plus ``offset``; ``part`` is RELATIONSHIPS, LIST or LENGTH."""

    subject: Expr
    part: Part
    offset: int = 0


def length_of(expr: Expr) -> LengthOf:
    """Read ``expr`` as a length. The caller checks whether the subject is what ``part`` says."""
    match expr:
        case Call("length" | "path_length", (path,)):
            return LengthOf(path, Part.RELATIONSHIPS)
        case Call("size", (items,)):
            subject, part = _part_of(items)
            if part in (Part.LIST, Part.INNER_NODES):
                return LengthOf(items, Part.LIST)
            return LengthOf(subject, Part.RELATIONSHIPS, 1 if part is Part.NODES else 0)
        case Call("+" | "-" as sign, (operand, other)) if (number := integer_of(other)) is not None:
            if abs(number) < 1 << 32:  # the sum cannot overflow
                found = length_of(operand)
                return replace(found, offset=found.offset + (number if sign == "+" else -number))
    return LengthOf(expr, Part.LENGTH)


def comparisons(term: Expr) -> list[tuple[LengthOf, str, Expr]]:
    """Return both readings of a comparison as (length, operator, bound)."""
    match term:
        case Call(operator, (one, other)) if operator in e.MIRRORED:
            return [(length_of(one), operator, other), (length_of(other), e.MIRRORED[operator], one)]
        case _:
            return []
