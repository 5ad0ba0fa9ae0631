"""Replace a sort followed by a limit with a top-k.

    Limit(k)                Top(keys, k)          Limit(k)               Top(keys, k, skip s)
      Sort(keys)     =>                             Skip(s)        =>
                                                      Sort(keys)

Holds across a projection too, since that preserves rows and their order: Limit(Projection(Sort)) => Projection(Top).
The projection then runs only on the remaining rows, so errors in discarded rows are not raised, as with lazy
evaluation.
"""

from __future__ import annotations

from msgspec.structs import replace

from ..plan.nodes import Limit, LogicalNode, Projection, Skip, Sort, Top
from .rule import RuleCatalog, rule


@rule(on=Limit)
def order_by_limit_to_top(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Replace a sort followed by a limit with a top-k."""
    match node:
        case Limit(Sort(input, keys), count):
            return Top(input, keys, count)
        case Limit(Skip(Sort(input, keys), skip), count):
            return Top(input, keys, count, skip)
        case Limit(Projection() as projection, count) if _sorted_below(projection):
            return replace(projection, input=Limit(projection.input, count))
        case Limit(Skip(Projection() as projection, skip), count) if _sorted_below(projection):
            return replace(projection, input=Limit(Skip(projection.input, skip), count))
        case _:
            return node


def _sorted_below(projection: Projection) -> bool:
    return isinstance(projection.input, Sort)
