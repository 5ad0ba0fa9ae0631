"""Fuse an Expand with a filter made of ``x <> y`` and ``NOT (x)--(y)``, if nothing else reads its target ``x``."""

from __future__ import annotations

from memoradb.storage.view import Follows

from ..exec.paths.expand import Expand, ExpandInto
from ..exec.paths.expand_except import ExpandExcept
from ..exec.rows.filter import Filter
from ..exec.runtime.operator import Operator
from ..exec.scans.node_scan import ArgumentScan
from ..plan.expr import And, Call, Subquery, Variable, free_variables
from ..syntax.ast_expr import SubqueryKind
from .catalog import PlanningCatalog


def with_exclusions(test: Filter, catalog: PlanningCatalog) -> Operator:
    """Return an ExpandExcept if one is equivalent to ``test`` and its input, or else ``test``."""
    hop, predicate = test.input, test.predicate
    if type(hop) is not Expand or hop.relationship is not None or hop.unique or test.lenient:
        return test
    if test.live is None or hop.target in test.live or not catalog.enabled("expand_except"):
        return test
    read = free_variables(predicate)
    if len(read) != 2 or hop.target not in read:
        return test
    (other,) = read - {hop.target}
    differs = False
    excluded: list[Follows] = []
    for term in predicate.operands if isinstance(predicate, And) else (predicate,):
        match term:
            case Call("<>", (Variable(x), Variable(y))) if x != y:
                differs = True
            case Call("NOT", (Subquery(SubqueryKind.EXISTS, ExpandInto(ArgumentScan(), unique=()) as link),)):
                if link.source == link.target:
                    return test
                excluded.append(
                    Follows(link.types, link.direction if link.source == other else link.direction.reversed)
                )
            case _:
                return test
    catalog.use("expand_except")
    return ExpandExcept(
        **{name: getattr(hop, name) for name in Expand.__match_args__},
        predicate=predicate,
        other=other,
        differs=differs,
        excluded=tuple(excluded),
        shown=test.live,
    )
