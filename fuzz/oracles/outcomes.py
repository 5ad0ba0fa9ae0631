"""Normalises the result of a statement so that two executions can be compared.

Rows are compared as a multiset, or under ORDER BY as a sequence of multisets with equal sort keys. Existing elements
are identified by id and new ones by content. Floats are rounded to 11 digits because summation order is unspecified.
"""

from __future__ import annotations

import itertools
import math
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.display.notation import notation

from .reference.graph import PropertyRead

ZERO_MAX: Final = 1e-14
"""Smaller floats count as zero. A difference of equal sums, as in a deviation, leaves such a rest."""

SHOWN_MAX: Final = 12
"""The most rows that a report lists together."""


@dataclass
class Outcome:
    """The result of one execution. ``error`` is an error's class and phase; ``graph`` is a fingerprint after writes."""

    error: str | None = None
    columns: tuple[str, ...] = ()
    rows: list[Any] = field(default_factory=list)
    keys: list[Any] | None = None
    graph: Any = None
    shown: list[tuple[Value, ...]] = field(default_factory=list)
    elements: tuple[Sequence[Node], Sequence[Relationship]] | None = None
    """The graph after writes, for reports."""
    reads: Collection[PropertyRead] = ()
    """The properties that the reference interpreter has read by key."""

    def text(self, other: Outcome | None = None) -> str:
        """Format the error or the rows. Given the ``other`` outcome, also show a difference that these would hide."""
        if self.error is not None:
            return self.error
        names = f" of {', '.join(self.columns)}" if self.columns else ""
        rows = self._row_texts()
        lines = [f"{len(rows)} {'row' if len(rows) == 1 else 'rows'}{names}", *_first(rows)]
        if other is None or other.error is not None:
            return "\n".join(lines)
        if len(rows) > SHOWN_MAX and (only_here := Counter(rows) - Counter(other._row_texts())):
            lines += ["Only in this result:", *_first(list(only_here.elements()))]
        if self.graph != other.graph and self.elements is not None:
            lines += ["The graph afterwards:", *_graph_lines(*self.elements)]
        return "\n".join(lines)

    def _row_texts(self) -> list[str]:
        return [" | ".join(map(notation, row)) for row in self.shown]


def contrasted(expected: Outcome, found: Outcome) -> tuple[str, str]:
    """Format two outcomes that differ."""
    return expected.text(found), found.text(expected)


def _first(lines: list[str]) -> list[str]:
    more = len(lines) - SHOWN_MAX
    return [*lines[:SHOWN_MAX], f"and {more} more"] if more > 0 else lines


def _graph_lines(nodes: Sequence[Node], relationships: Sequence[Relationship]) -> list[str]:
    lines = [f"n{node.id} = {notation(node)}" for node in nodes]
    return lines + [f"(n{r.start})-{notation(r)}->(n{r.end})" for r in relationships]


@dataclass(frozen=True)
class Known:
    """The ids of the elements that existed before the statement."""

    nodes: frozenset[int]
    relationships: frozenset[int]

    def form(self, value: Value, loose: bool = False) -> Any:
        """Return a hashable, type-aware key for a value. With ``loose``, list order is ignored and 1 equals 1.0."""
        match value:
            case None | bool() | str():
                return (type(value).__name__, value)
            case int():
                return ("number", float(value)) if loose else ("int", value)
            case float():
                if value != value:
                    return ("float", "NaN")
                rounded = 0.0 if abs(value) < ZERO_MAX else _rounded(value)
                return ("number" if loose else "float", rounded)
            case list():
                items = [self.form(v, loose) for v in value]
                return ("list", *(sorted(items, key=repr) if loose else items))
            case dict():
                return ("map", *((k, self.form(value[k], loose)) for k in sorted(value)))
            case Node():
                known = value.id if value.id in self.nodes else "new"
                return ("node", known, *sorted(value.labels), self.form(value.properties, loose))
            case Relationship():
                known = value.id if value.id in self.relationships else "new"
                return ("relationship", known, value.type, self.form(value.properties, loose))
            case Path():
                parts = itertools.chain(value.nodes, value.relationships)
                return ("path", *(self.form(v, loose) for v in parts))
            case _:
                return (type(value).__name__, str(value))

    def graph(self, nodes: Sequence[Node], relationships: Sequence[Relationship]) -> Any:
        """Return a fingerprint of a graph that does not depend on the ids of new elements.

        It uses two rounds of colour refinement. That suffices for the graphs that small queries create, but it is not a
        full isomorphism test.
        """
        marks = {n.id: hash(self.form(n)) for n in nodes}
        joined: dict[int, list[tuple[Relationship, bool]]] = {n.id: [] for n in nodes}
        for r in relationships:
            joined[r.start].append((r, True))
            joined[r.end].append((r, False))
        held = {r.id: hash(self.form(r)) for r in relationships}
        for _ in range(2):
            marks = {
                n: hash((mark, *sorted((held[r.id], out, marks[r.end if out else r.start]) for r, out in joined[n])))
                for n, mark in marks.items()
            }
        ends = Counter((held[r.id], marks[r.start], marks[r.end]) for r in relationships)
        return Counter(marks.values()), ends


def same(expected: Outcome, found: Outcome) -> bool:
    """Return whether two outcomes are equal, enforcing the row order given by the sort keys of either."""
    if expected.error != found.error or expected.columns != found.columns or expected.graph != found.graph:
        return False
    keys = expected.keys if expected.keys is not None else found.keys
    return _runs_agree(expected.rows, found.rows, keys)


def _runs_agree(expected: list[Any], found: list[Any], keys: list[Any] | None) -> bool:
    if len(expected) != len(found):
        return False
    if keys is None or len(keys) != len(expected):
        return Counter(expected) == Counter(found)
    start = 0
    for _, run in itertools.groupby(_decided(keys)):
        stop = start + sum(1 for _ in run)
        if Counter(expected[start:stop]) != Counter(found[start:stop]):
            return False
        start = stop
    return True


def _decided(keys: Sequence[tuple[Any, ...]]) -> list[tuple[Any, ...]]:
    """Truncate each sort key after the first component in which rows differ only by float rounding.

    The order of such rows is unspecified, so later components cannot constrain it.
    """
    rounded = [tuple(map(_rounded, key)) for key in keys]
    exact: dict[tuple[Any, ...], set[Any]] = {}
    for key, near in zip(keys, rounded, strict=True):
        for i, part in enumerate(key):
            exact.setdefault(near[: i + 1], set()).add(part)
    ends = ((i for i in range(1, len(near) + 1) if len(exact[near[:i]]) > 1) for near in rounded)
    return [near[: next(end, None)] for near, end in zip(rounded, ends, strict=True)]


def _rounded(part: Any) -> Any:
    if isinstance(part, tuple):
        return tuple(map(_rounded, part))
    return float(f"{part:.11g}") if isinstance(part, float) and math.isfinite(part) else part


def similar(known: Known, expected: Outcome, found: Outcome) -> bool:
    """Return whether two outcomes are equal when ignoring row order, list order, and 1 versus 1.0."""
    if expected.error != found.error or expected.columns != found.columns or expected.graph != found.graph:
        return False
    return _loose(known, expected.shown) == _loose(known, found.shown)


def _loose(known: Known, rows: Iterable[tuple[Value, ...]]) -> Counter[Any]:
    return Counter(tuple(known.form(v, True) for v in row) for row in rows)
