"""Detect expressions that act as a key for the nodes of a label."""

from __future__ import annotations

from memoradb.storage.view import Element, NeverNull

from ..plan.expr import Call, Expr, Property
from .rule import RuleCatalog


def identifies(expr: Expr, labels: tuple[str, ...], catalog: RuleCatalog) -> bool:
    """Return whether ``expr`` is an id, or a property that is unique and never null for one of ``labels``."""
    if not isinstance(expr, Property):
        return isinstance(expr, Call) and expr.function in ("id", "elementid")
    for index in catalog.indexes():
        if index.kind.is_unique and index.element is Element.NODE and index.keys == (expr.key,):
            if index.labels[0] in labels and catalog.fact(NeverNull(index.labels[0], expr.key)):
                return True
    return False
