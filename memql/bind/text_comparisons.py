"""Find where a statement compares a property with given strings or parameters; see ``memql.comparisons``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

from memoradb.storage.view import Element

from ..comparisons import TextComparison, TextComparisons
from ..functions.registry import lookup
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from ..syntax.fingerprint import lifted_type
from ..syntax.walk import walk
from ..types import Type
from .constant_types import constant_type
from .uses import Choice, Uses, choices_of

COMPARISONS_MAX: Final = 8
"""The comparisons of one statement that are checked."""

_COMPARING: Final = frozenset((p.NodePattern, p.RelationshipPattern, e.Comparison, e.Binary))
_ORDERS: Final = frozenset(("<", "<=", ">", ">="))


def text_comparisons(query: e.Syntax, uses: Uses, writes: bool) -> TextComparisons | None:
    """Return the first comparisons of a bound query, or None if it has none.

    A query that ``writes`` often expects to find no equal value. Only its orders count, as in a delete by age.
    """
    found: list[TextComparison] = []
    aggregates = False
    for node in walk(query):
        if type(node) is e.FunctionCall:
            function = lookup(node.name)
            aggregates = aggregates or (function is not None and function.aggregate)
        elif type(node) in _COMPARING and len(found) < COMPARISONS_MAX:
            found += (item for item in _in_node(node, uses) if not writes or item.operator == "<")
    return TextComparisons(tuple(found[:COMPARISONS_MAX]), aggregates) if found else None


def _in_node(node: e.Syntax, uses: Uses) -> Iterator[TextComparison]:
    match node:
        case p.NodePattern(properties=e.MapLiteral(entries)) | p.RelationshipPattern(properties=e.MapLiteral(entries)):
            element = Element.NODE if isinstance(node, p.NodePattern) else Element.RELATIONSHIP
            for key, given in entries[:COMPARISONS_MAX]:
                yield from _with_strings(element, choices_of(node), key, "=", given)
        case e.Comparison((left, right), ("=" | "<>",)):
            yield from _of_property(left, "=", right, uses)
            yield from _of_property(right, "=", left, uses)
        case e.Comparison(operands, operators) if _ORDERS.issuperset(operators):
            for left, right in pairwise(operands[:COMPARISONS_MAX]):
                for read, given in ((left, _shifted(right)), (right, _shifted(left))):
                    if isinstance(given, e.Parameter) and lifted_type(given.name) is None:
                        yield from _of_property(read, "<", given, uses)
        case e.Binary("IN" | "CONTAINS" | "STARTS WITH" | "ENDS WITH" as operator, left, right):
            yield from _of_property(left, operator, right, uses)
        case _:
            pass


def _shifted(given: e.Expression) -> e.Expression:
    """Return ``x`` for ``x - duration(...)`` and the like, which have its type."""
    while isinstance(given, e.Binary) and given.operator in ("+", "-") and constant_type(given.right) is Type.DURATION:
        given = given.left
    return given


def _of_property(read: e.Expression, operator: str, given: e.Expression, uses: Uses) -> Iterator[TextComparison]:
    """Yield the comparison if ``read`` is a property of a matched node or relationship."""
    if not isinstance(read, e.Property) or (subject := uses.subjects.get(read.span)) is None:
        return
    if subject.column in uses.choices:
        element = Element.NODE if subject.column in uses.nodes else Element.RELATIONSHIP
        yield from _with_strings(element, uses.choices[subject.column], read.key, operator, given)


def _with_strings(
    element: Element, choices: Sequence[Choice], key: str, operator: str, given: e.Expression
) -> Iterator[TextComparison]:
    """Yield the comparison if ``given`` may have strings that are known before the statement runs."""
    literals: list[str] = []
    parameters: list[str] = []
    for item in given.items[:COMPARISONS_MAX] if operator == "IN" and isinstance(given, e.ListLiteral) else (given,):
        if isinstance(item, e.Literal) and type(item.value) is str:
            literals.append(item.value)
        elif isinstance(item, e.Parameter) and lifted_type(item.name) in (str, None):
            parameters.append(item.name)
    if literals or parameters:
        yield TextComparison(element, choices[0] if choices else (), key, operator, tuple(literals), tuple(parameters))
