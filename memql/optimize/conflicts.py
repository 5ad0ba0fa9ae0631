"""Find the conflicts between the clauses of an inner plan that writes, and the checks of rows that rule them out."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator

from ..exec.subqueries.independence import Independence
from ..plan import nodes
from ..plan.expr import Expr, ListOf, MapOf, free_variables
from ..plan.nodes import LogicalNode
from ..plan.properties import ANY, is_volatile, navigates
from .accesses import Access


class OrderDependent(Exception):
    """No check at run time can show that rows may run together."""


class Conflicts:
    """Compares the accesses of each clause with those of the clauses before it."""

    def __init__(self) -> None:
        self._seen: dict[str, dict[Access, set[Hashable]]] = {}
        """By name and access, the pattern of each plain MERGE that makes it, and None for any other clause."""
        self._subjects: set[str] = set()
        self._owners: set[tuple[str, ...]] = set()
        self._patterns: Counter[Hashable] = Counter()

    def independence(self) -> Independence:
        """Return what must hold of rows that run together."""
        return Independence(tuple(sorted(self._subjects)), tuple(sorted(self._owners)))

    def repeated_keys(self, clause: LogicalNode) -> list[tuple[Hashable, Expr]]:
        """Return the values of a MERGE whose pattern another clause repeats, by pattern and property."""
        pattern, values = _plain_merge(clause)
        return [((pattern, key), value) for key, value in values.entries if self._patterns[pattern] > 1]

    def add(self, clause: LogicalNode, accesses: set[Access]) -> None:
        """Record a clause; raise OrderDependent if no check of the rows can rule out its conflicts."""
        pattern, _ = _plain_merge(clause)
        self._patterns[pattern] += 1
        for access in accesses:
            for other, patterns in self.meeting(access.name):
                if pattern is not None and patterns == {pattern}:
                    continue  # whichever MERGE comes first creates the same element
                if not self._is_settled(access, other):
                    raise OrderDependent
        for access in accesses:
            self._seen.setdefault(access.name, {}).setdefault(access, set()).add(pattern)

    def meeting(self, name: str) -> Iterator[tuple[Access, set[Hashable]]]:
        """Yield the recorded accesses whose names overlap with ``name``, with their patterns."""
        if name.endswith(ANY):
            names = [x for x in self._seen if x == ANY or x.startswith(name[:-1])]
        else:
            names = [name, ANY, f"{name.partition(':')[0]}:{ANY}"]
        return (item for x in names for item in self._seen.get(x, {}).items())

    def reads_arguments(self, *accesses: Access) -> bool:
        """Return whether an access reads only from arguments, and if so require that these hold no elements."""
        for access in accesses:
            if not access.writes and access.place.element is None and access.place.roots is not None:
                self._subjects |= access.place.roots
                return True
        return False

    def _is_settled(self, one: Access, other: Access) -> bool:
        here, there = one.place, other.place
        if not one.may_conflict_with(other) or one.is_private or other.is_private:
            return True
        if ANY in (one.name, other.name):
            return False
        if one.writes and other.writes and here.is_new and there.is_new:
            return True
        if owners := here.owners & there.owners:
            self._owners.add(tuple(sorted({name for _, name in owners})))
            return True
        return self.reads_arguments(one, other)


def _plain_merge(clause: LogicalNode) -> tuple[Hashable, MapOf]:
    """Return the pattern and values of a MERGE of one element that sets nothing. Otherwise the pattern is None."""
    empty = MapOf(())
    match clause:
        case nodes.Merge(_, _, (element,), (), (), ()) if not (element.dynamic and element.labels):
            names = frozenset(element.labels)
        case nodes.Merge(_, _, (), (element,), (), (), undirected=False):
            names = element.type
        case _:
            return None, empty
    values = element.properties or empty
    if not isinstance(values, MapOf) or len(dict(values.entries)) < len(values.entries):
        return None, empty
    computed = values if element.dynamic is None else ListOf((values, element.dynamic))
    if is_volatile(computed) or navigates(computed) or element.variable in free_variables(computed):
        return None, empty
    if (
        clause.nodes and element.dynamic is not None and not values.entries
    ):  # its labels are checked along with its keys
        return None, empty
    return (names, element.dynamic is None, frozenset(key for key, _ in values.entries)), values
