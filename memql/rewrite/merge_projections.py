"""Merge two projections when the upper one only selects and renames columns.

    Projection(a AS x, n)                 Projection(p.a AS x, n)
      Projection(+ p.a AS a)       =>       input
        input

Holds when all upper items are variables and no computed item of the lower projection is selected twice, which would
evaluate it twice. Lower items that are not selected are dropped. Helps because each projection costs a pass over the
batch's columns, which is measurable in point lookups.
"""

from __future__ import annotations

from collections import Counter

from ..plan.expr import Variable
from ..plan.nodes import LogicalNode, Projection
from .rule import RuleCatalog, rule


@rule(on=Projection)
def merge_projections(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Merge two projections when the upper one only selects and renames columns."""
    match node:
        case Projection(Projection(input, below, _), items, False) if all(isinstance(e, Variable) for _, e in items):
            made = dict(below)
            shown = Counter(e.name for _, e in items if isinstance(e, Variable))
            if any(count > 1 and not isinstance(made.get(n, Variable(n)), Variable) for n, count in shown.items()):
                return node
            merged = ((name, made.get(e.name, e)) for name, e in items if isinstance(e, Variable))
            return Projection(input, tuple(merged))
        case _:
            return node
