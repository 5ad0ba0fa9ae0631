"""Bind LOAD CSV and the IN TRANSACTIONS part of CALL { }."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import SemanticError

from ..plan import expr as b
from ..plan import nodes
from ..plan.nodes import LogicalNode
from ..plan.properties import own_effects
from ..plan.transform import children
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..types import Type
from .scope import CSV_PLACE, BoundVariable, Scope

if TYPE_CHECKING:
    from .statement import StatementBuilder

DEFAULT_ROWS: Final = 1_000
"""Input rows per transaction without OF n ROWS, as in Neo4j."""

_ASKS_FOR_PLACE: Final = re.compile(r"\b(?:file|linenumber)`?\s*\(", re.IGNORECASE)


def load_csv(builder: StatementBuilder, clause: a.LoadCsv, plan: LogicalNode, scope: Scope) -> LogicalNode:
    """Bind LOAD CSV on top of ``plan``."""
    if clause.terminator is not None and (len(clause.terminator) != 1 or clause.terminator in '"\r\n'):
        raise SemanticError("FIELDTERMINATOR is one character, and not a quote or line break.", span=clause.span)
    source, _ = builder.expressions.bind(clause.source, scope)
    column = _declare(builder, clause.variable, Type.MAP if clause.headers else Type.LIST, scope)
    builder.reads_files = True
    place = None
    if _ASKS_FOR_PLACE.search(builder.text):
        scope.add(CSV_PLACE, BoundVariable(place := builder.names.fresh("place"), Type.LIST))
    return nodes.LoadCsv(plan, source, column, clause.headers, clause.terminator, place)


def in_transactions(builder: StatementBuilder, clause: a.CallSubquery, call: nodes.Apply, scope: Scope) -> LogicalNode:
    """Turn the bound subquery ``call`` into one that commits in batches."""
    given = clause.in_transactions
    assert given is not None
    if not any(clause is other for other in builder.top_clauses):
        raise _misplaced("cannot be inside a subquery or a UNION", given)
    before = call.outer
    while not isinstance(before, (nodes.Argument, nodes.InTransactions)):
        if own_effects(before).writes:
            raise _misplaced("cannot follow a clause that writes", given)
        before = children(before)[0]
    on_error, status = given.on_error or "FAIL", None
    if given.report is not None:
        if on_error == "FAIL":
            raise SemanticError("REPORT STATUS needs ON ERROR CONTINUE or ON ERROR BREAK.", span=given.report.span)
        status = _declare(builder, given.report, Type.MAP, scope)
    rows = b.Literal(DEFAULT_ROWS)
    if given.rows is not None:
        rows, _ = builder.expressions.bind(given.rows, Scope())
        if any(b.subqueries_in(rows)):
            raise SemanticError("OF n ROWS cannot read the graph.", span=given.rows.span)
    builder.stages += 1
    batching = nodes.Batching(builder.stages, rows, on_error, status)
    return nodes.InTransactions(call.outer, call.inner, call.kind, call.variables, batching)


def _misplaced(reason: str, given: a.InTransactions) -> SemanticError:
    return SemanticError(
        f"CALL {{ }} IN TRANSACTIONS {reason}.",
        span=given.span,
        hint="Split the statement in two.",
        detail="InvalidClauseComposition",
    )


def _declare(builder: StatementBuilder, variable: e.Variable, kind: Type, scope: Scope) -> str:
    if scope.get(variable.name) is not None:
        raise SemanticError(f"`{variable.name}` is bound already.", span=variable.span, detail="VariableAlreadyBound")
    column = builder.names.user(variable.name)
    scope.add(variable.name, BoundVariable(column, kind))
    return column
