"""Split the AS OF prefix from a time-travel statement.

``AS OF datetime('2025-06-15T10:30:00Z') MATCH ...`` and ``AS OF TRANSACTION 7 MATCH ...`` read a historical state. The
statement is split once into a constant expression for the point in time, and an ordinary statement whose plan does not
depend on it. The prefix is replaced by spaces, so that source positions stay valid.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import MemQLError, SemanticError
from memoradb.core.spans import Span, position_of
from memoradb.core.text.lazy_patterns import lazy_pattern
from memoradb.core.values import Value

from .types import Type, require

if TYPE_CHECKING:
    from memoradb.core.columnar.columns import Column

    from .bind.catalog import Catalog
    from .exec.runtime.context import Context
    from .syntax import ast as a
    from .syntax import ast_expr as e

_SKIP: Final = r"(?>\s+|//[^\n]*|/\*(?s:.*?)\*/)"
_BEGINNING: Final = lazy_pattern(
    rf"(?>{_SKIP}*(?:CYPHER{_SKIP}+(?:[\d.]++{_SKIP}+)?)*(?:(?:EXPLAIN|PROFILE){_SKIP}+(?:VERBOSE{_SKIP}+)?)?)"
    rf"AS(?>{_SKIP}+)OF\b",
    re.IGNORECASE,
)
_COMMON_CLAUSES: Final = ("MATCH", "CALL", "CREATE", "MERGE", "UNWIND")
"""These save a short statement the regular expression."""
_MOMENTS: Final = Type.DATETIME | Type.LOCAL_DATETIME | Type.DATE | Type.STRING


def is_timed(text: str) -> bool:
    """Return whether the statement starts with AS OF, possibly after EXPLAIN or PROFILE.

    >>> is_timed("AS OF TRANSACTION 3 MATCH (n) RETURN n"), is_timed("RETURN 1 AS of")
    (True, False)
    """
    return not text.startswith(_COMMON_CLAUSES) and _BEGINNING.match(text) is not None


class Timed(Struct, frozen=True):
    """A statement split into its AS OF prefix and its body.

    ``rest`` is the text with the prefix blanked out, and ``span`` is the prefix's location. ``evaluate`` computes the
    point in time on a one-row batch, reading ``parameters``.
    """

    rest: str
    evaluate: Callable[[Batch, Context], Column]
    parameters: frozenset[str]
    transaction: bool
    span: Span

    def moment(self, context: Context) -> Value:
        """Evaluate the AS OF expression to a transaction number or a time."""
        return self.evaluate(Batch({}, 1), context).item(0)


def take_apart(text: str, catalog: Catalog) -> Timed:
    """Parse a statement that starts with AS OF and split off that prefix.

    Raises:
        MemQLSyntaxError: the statement is invalid or writes, or the AS OF expression is not constant.
    """
    from .syntax.parser import parse
    from .syntax.retag import Retagger
    from .syntax.tokens import tokenize

    statement = parse(text)
    as_of = statement.as_of
    assert as_of is not None
    try:
        _check_reads(statement, text, catalog)
        evaluate, parameters = _bound(as_of.moment, as_of.transaction, catalog)
    except MemQLError as error:
        raise error.located(text) from None
    row = Retagger(tokenize(text))
    row.run(keyword_variables=False)
    start, end = as_of.span.start, row.tokens[row.start()].start_pos
    blank = "".join(c if c == "\n" else " " for c in checked(text[start:end]))
    return Timed(text[:start] + blank + text[end:], evaluate, parameters, as_of.transaction, as_of.span)


# --- the statement body


def _check_reads(statement: a.Statement, text: str, catalog: Catalog) -> None:
    """Reject the first writing clause at any depth, since historical states are read-only."""
    as_of = statement.as_of
    assert as_of is not None
    updates = sorted((span.start, span.end) for span in _updates(statement, catalog))
    if updates:
        at = position_of(text, as_of.span.start)
        raise SemanticError(
            "A statement with AS OF reads the past, which cannot be changed.",
            span=Span(*updates[0]),
            hint=f"Leave out the AS OF at line {at.line}, column {at.column}, to write to the present.",
            detail="InvalidClauseComposition",
        )


def _updates(statement: a.Statement, catalog: Catalog) -> list[Span]:
    from .syntax import ast as a
    from .syntax.walk import walk

    commands = (a.CreateIndex, a.CreateConstraint, a.DropIndex, a.DropConstraint)
    found: list[Span] = []
    for node in walk(statement.body):
        if isinstance(node, (a.Create, a.Merge, a.Set, a.Remove, a.Delete, a.Foreach, *commands)):
            found.append(node.span)
        elif isinstance(node, a.Call):
            procedure = catalog.procedure(node.procedure)
            if procedure is not None and procedure.mode == "WRITE":
                found.append(node.span)
    return found


# --- the AS OF expression


def _bound(
    moment: e.Expression, transaction: bool, catalog: Catalog
) -> tuple[Callable[[Batch, Context], Column], frozenset[str]]:
    from .bind.aggregation import contains_aggregate
    from .bind.expressions import ExpressionBinder
    from .bind.scope import Names, Scope
    from .kernels.compile import compile_expression
    from .syntax import ast_expr as e
    from .syntax.walk import walk

    for part in walk(moment):
        if isinstance(part, (e.SubqueryExpression, e.PatternExpression, e.PatternComprehension)):
            raise SemanticError(
                "The moment of AS OF is a constant: it cannot read the graph.",
                span=part.span,
                hint="Ask for the time first, and pass it as a parameter.",
            )
    if contains_aggregate(moment):
        raise SemanticError("The moment of AS OF cannot aggregate.", span=moment.span, detail="InvalidAggregation")

    def refuse(expression: e.SubqueryExpression, scope: Scope) -> tuple[object, Type]:
        raise AssertionError("subqueries are refused above")

    binder = ExpressionBinder(catalog, Names(), {}, refuse)  # pyright: ignore[reportArgumentType]
    bound, kind = binder.bind(moment, Scope())
    if not transaction:
        require(kind, _MOMENTS, "say a moment for AS OF", moment.span)
    return compile_expression(bound), frozenset(binder.parameters)
