"""Keep the variables that a subquery imports visible to its end, whatever its WITH clauses list.

An imported variable is constant within one run of the subquery, so it is no grouping key and plays no part in DISTINCT.
Its column is carried only as far as the last clause that mentions it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from ..plan import nodes
from ..plan.expr import Expr, free_variables
from ..plan.nodes import ApplyKind, LogicalNode
from ..plan.properties import output_columns, writes
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax.walk import walk
from .arguments import with_arguments_read
from .scope import Scope


def last_mentions(clauses: Sequence[a.Clause], names: Collection[str]) -> dict[str, int]:
    """Return the index of the last clause that may refer to each of ``names``. Unmentioned names are left out."""
    found: dict[str, int] = {}
    for index, clause in enumerate(clauses if names else ()):
        own = clause.projection if isinstance(clause, (a.With, a.Return)) else None
        for part in walk(clause):
            match part:
                case e.Variable(name) | a.YieldItem(name) | e.MapProjectionItem(key=name) if name in names:
                    found[name] = index
                case a.CallSubquery(import_star=True) | a.Projection(star=True) if part is not own:
                    found.update(dict.fromkeys(names, index))
                case _:
                    pass
    return found


def with_imports(plan: LogicalNode, expressions: Iterable[Expr], scope: Scope) -> LogicalNode:
    """Join the imported columns to the rows of ``plan`` again, if it lacks one that ``expressions`` read."""
    if not scope.imported:
        return plan
    imported = dict.fromkeys(variable.column for variable in scope.imported.values())
    present = output_columns(plan)
    if all(column in present for x in expressions for column in free_variables(x) if column in imported):
        return plan
    inner = plan if writes(plan) else with_arguments_read(plan)
    return nodes.Apply(nodes.Argument(tuple(imported)), inner, ApplyKind.CROSS, tuple(sorted(present - set(imported))))
