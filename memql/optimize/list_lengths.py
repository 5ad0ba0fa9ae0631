"""Estimate the length of a list from the operator that made it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from memoradb.core.values import Value

from ..cost.cardinality import LIST_GUESS, list_rows
from ..cost.selectivity import OTHER_GUESS
from ..exec.rows.aggregate import Aggregation
from ..exec.rows.project import Project
from ..exec.runtime.operator import Operator
from ..plan.expr import Call, Expr, ListComprehension, Subquery, Variable

PARTS_MAX: Final = 64
"""The most expressions that are traced. Definitions in terms of definitions could double with each clause."""


def list_length(items: Expr, source: Operator, outer: Operator | None, parameters: Mapping[str, Value]) -> float:
    """Estimate the length of ``items`` in a row of ``source``, whose arguments come from the rows of ``outer``."""
    length, parts = 0.0, [(items, source, 1.0)]
    for expr, operator, share in parts:
        match expr:
            case _ if len(parts) > PARTS_MAX:
                return LIST_GUESS
            case Call("+" | "||" | "reverse" | "tail", operands):
                parts += [(operand, operator, share) for operand in operands]
            case ListComprehension():
                parts.append((expr.source, operator, share if expr.predicate is None else share * OTHER_GUESS))
            case Subquery(_, Operator() as plan):
                length += share * _rows(plan)
            case Variable(name):
                found = _definition(name, operator)
                if found is None and outer is not None:
                    found = _definition(name, outer)
                if isinstance(found, tuple):
                    parts.append((*found, share))
                else:
                    length += share * (found or LIST_GUESS)
            case _:
                length += share * list_rows(expr, parameters)
    return length


def _definition(name: str, operator: Operator) -> tuple[Expr, Operator] | float | None:
    """Return the expression that defines a column, with its input; or the length of a collect; or None."""
    while children := operator.children:
        below = children[0]
        if isinstance(operator, Project) and name in dict(operator.items):
            return dict(operator.items)[name], below
        if isinstance(operator, Aggregation):
            if name in dict(operator.keys):
                return dict(operator.keys)[name], below
            for item in operator.aggregates:
                if item.variable == name and item.function == "carried":
                    return item.arguments[0], below
                if item.variable == name and item.function == "collect":
                    return max(1.0, _rows(below) / max(1.0, _rows(operator)))
            break
        if (use := operator.column_use) is not None and name in use.binds:
            if len(children) == 1:
                break
            below = children[-1]  # the inner plan of a CALL
        operator = below
    return None


def _rows(operator: Operator) -> float:
    return 1.0 if operator.estimate is None else operator.estimate.rows
