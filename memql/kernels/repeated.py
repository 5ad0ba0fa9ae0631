"""Finds common subexpressions within an operator, so that each is evaluated once per batch.

Results are cached by batch identity, which preserves short-circuiting: an AND operand that runs on fewer rows gets a
different batch and recomputes the subexpression.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from contextvars import ContextVar
from typing import Final

from ..plan import expr as e
from ..plan.properties import is_volatile

PARTS_MAX: Final = 400
"""The maximum number of expression nodes to analyse; larger expressions are mostly lists of constants."""

REPEATED: Final = "repeated"
"""The name that disables this optimisation in ``Context.kernels_off``."""

SHARED: Final[ContextVar[dict[str, object] | None]] = ContextVar("SHARED", default=None)
"""The common subexpressions of the operator being compiled, mapping keys to evaluators (None until built)."""


def key_of(expr: e.Expr) -> str | None:
    """Return a key that identifies ``expr``, or None if it is never shared. 1, 1.0 and true are kept distinct.

    Subqueries are identified by their plan object, which the planner shares between equal, non-volatile subqueries.
    """
    match expr:
        case e.Property() | e.Call() | e.ListComprehension() | e.Quantifier() | e.Reduce() | e.Case():
            return None if _holds_subquery(expr) or is_volatile(expr) else repr(expr)
        case e.Subquery(_, plan):
            return f"subquery {id(plan)}"
        case _:
            return None


def _holds_subquery(expr: e.Expr) -> bool:
    return isinstance(expr, e.Subquery) or any(map(_holds_subquery, e.children(expr)))


def repeated(exprs: Sequence[e.Expr]) -> dict[str, object]:
    """Return a dict whose keys identify the non-volatile subexpressions that occur more than once."""
    whole: list[e.Expr] = []
    waiting = list(exprs)
    while waiting:
        if len(whole) > PARTS_MAX:
            return {}
        expr = waiting.pop()
        whole.append(expr)
        waiting += e.children(expr)
    leaves = (e.Variable, e.Literal, e.Parameter)
    kinds: Counter[type] = Counter(type(expr) for expr in whole if not isinstance(expr, leaves))
    if all(count < 2 for count in kinds.values()):
        return {}
    found = Counter(key for expr in whole if kinds[type(expr)] > 1 and (key := key_of(expr)) is not None)
    return {key: None for key, count in found.items() if count > 1}
