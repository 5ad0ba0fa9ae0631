"""Turn an OPTIONAL MATCH into a MATCH when a filter rejects its null rows.

    Selection(q.age > 5)                Selection(q.age > 5)
      OptionalApply(q)          =>        Apply(q)
        outer                               outer
        inner                               inner

Holds when a conjunct that cannot fail is null or false whenever the inner variables are null, for example a property
comparison, a label test or IS NOT NULL. Such a null-rejecting predicate (called strong by Galindo-Legaria and Rosenthal
1997) drops every row without a match. Helps because an inner join can be reordered, and the filter can move into its
pattern.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.expr import And, Call, Expr, HasLabels, IsNull, Or, Property, Variable, conjuncts
from ..plan.failure import cannot_fail
from ..plan.nodes import Apply, ApplyKind, LogicalNode, Selection
from .rule import RuleCatalog, rule

_STRICT = frozenset(("=", "<>", "<", "<=", ">", ">=", "STARTS WITH", "ENDS WITH", "CONTAINS"))
"""Operators that return null if any operand is null."""


@rule(on=Selection)
def optional_to_match(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn an OPTIONAL MATCH into a MATCH when a filter rejects its null rows."""
    match node:
        case Selection(Apply(_, _, ApplyKind.OPTIONAL, made) as apply, predicate):
            missing = frozenset(made)
            terms = conjuncts(predicate)
            # Unmatched rows no longer reach the filter, so no conjunct up to the rejecting one may be able to fail.
            safe = [t for i, t in enumerate(terms) if all(map(cannot_fail, terms[: i + 1]))]
            if not any(_never_true(t, missing) for t in safe):
                return node
            return replace(node, input=replace(apply, kind=ApplyKind.CROSS))
        case _:
            return node


def _never_true(expr: Expr, missing: frozenset[str]) -> bool:
    """Return whether ``expr`` is false or null whenever the ``missing`` columns are null."""
    match expr:
        case IsNull(operand, True):
            return _is_null(operand, missing)
        case And(operands):
            return any(_never_true(x, missing) for x in operands)
        case Or(operands):
            return all(_never_true(x, missing) for x in operands)
        case _:
            return _is_null(expr, missing)


def _is_null(expr: Expr, missing: frozenset[str]) -> bool:
    """Return whether ``expr`` is null whenever the ``missing`` columns are null."""
    match expr:
        case Variable(name):
            return name in missing
        case Property(subject) | HasLabels(subject):
            return _is_null(subject, missing)
        case Call(operator, operands) if operator in _STRICT or operator in ("NOT", "id", "elementid", "type"):
            return any(_is_null(x, missing) for x in operands)
        case _:
            return False
