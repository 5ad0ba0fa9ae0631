"""An access path is one way to find a pattern element: a label scan, a lookup by index or id, or a union of those.

Each path states the predicates it enforces, the variables it needs, and its rows and cost per input row. The pattern
planner chooses among them.
"""

from __future__ import annotations

from collections.abc import Callable

from msgspec import Struct
from msgspec.structs import replace

from ...exec.runtime.operator import Operator
from ...exec.scans.fallback import Fallback
from ...exec.scans.index_lookup import AnyOf, ById, Incident, Lookup, Scan, Search, Tuples
from ...exec.scans.index_scan import NodeById, NodeIndexPrefix, NodeIndexRange, NodeIndexSeek
from ...exec.scans.index_search import NodeIndexSearch
from ...exec.scans.node_scan import NodeScan
from ...plan.expr import Expr, ListOf
from ...plan.failure import cannot_fail, is_safe


class AccessPath(Struct, frozen=True):
    """One way to bind ``variable``; ``answers`` are the predicates that need no filter afterwards."""

    variable: str
    labels: tuple[str, ...]
    """The labels that the search does not guarantee."""
    rows: float
    cost: float
    needs: frozenset[str] = frozenset()
    answers: tuple[Expr, ...] = ()
    search: Search | None = None
    """None for a label scan."""
    values: tuple[Expr, ...] = ()
    narrows: tuple[Expr, ...] = ()
    """The predicates that ``rows`` accounts for, although they still need a filter."""
    fallback: Scan | None = None
    """The candidates of a row whose ``values`` fail. If there is one, a filter repeats ``answers``."""

    @property
    def is_union(self) -> bool:
        """Whether the path combines several searches."""
        return isinstance(self.search, AnyOf)

    @property
    def may_fail(self) -> bool:
        """Whether an operand can raise an error, or be no list where IN needs one."""
        if self.answers and all(map(cannot_fail, self.answers + self.narrows)):
            return False
        lists = list_operands(self.search, self.values)
        return not all(map(is_safe, self.values)) or not all(isinstance(items, ListOf) for items in lists)

    def physical(self, expression: Callable[[Expr], Expr]) -> AccessPath:
        """Return this path with the subqueries in its lookup values planned by ``expression``."""
        return replace(self, values=tuple(map(expression, self.values)))

    def operator(self, input: Operator, dead: bool = False, fallback: Fallback | None = None) -> Operator:
        """Build the operator for this path. ``dead`` means that the node is never read, only counted."""
        variable, values, labels = self.variable, self.values, self.labels
        match self.search:
            case None:
                return NodeScan(input, None if dead else variable, labels)
            case Lookup(index, (_,), (many,), unique=unique) if not (many and fallback):
                return NodeIndexSeek(input, variable, index, values[0], many, labels, unique, fallback)
            case Lookup(index, (_,), prefix=True) if not fallback:
                return NodeIndexPrefix(input, variable, index, values[0], labels)
            case Lookup(index, (_,), (), low, high) if max(len(low), len(high)) == 1 and not fallback:
                first, last = (values[0], low[0]) if low else None, (values[-1], high[0]) if high else None
                return NodeIndexRange(input, variable, index, first, last, labels)
            case ById(_, text, many) if not (many and fallback):
                return NodeById(input, variable, values[0], many, labels, text, fallback)
            case search:
                return NodeIndexSearch(input, variable, search, values, labels, fallback)


def list_operands(search: Search | None, values: tuple[Expr, ...]) -> list[Expr]:
    """Return the operands of ``search`` that are IN lists."""
    match search:
        case Lookup():
            return [value for many, value in zip(search.equal, values, strict=False) if many]
        case ById(many=True) | Tuples():
            return list(values)
        case Incident(nodes):
            return list_operands(nodes, values)
        case AnyOf(arms):
            return [items for arm, start, stop in arms for items in list_operands(arm, values[start:stop])]
        case _:
            return []
