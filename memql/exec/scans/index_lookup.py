"""Templates for lookups by index, id or label, whose operand values are filled in at run time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import reduce
from itertools import chain, product, zip_longest
from typing import Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked, paced, slices
from memoradb.core.errors import TypeMismatch
from memoradb.core.numeric.array_sets import intersection_of
from memoradb.core.numeric.arrays import distinct, distinct_pairs
from memoradb.core.scalars.spatial import Point
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.storage.index.condition import Condition, InBox, Keys, Near, TextMatch, tightest
from memoradb.storage.view import Direction, Element, GraphView, RangeBound

from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.traversal import labelled

COMBINATIONS_MAX: Final = 4_096
"""The maximum number of keys that a lookup forms from several IN lists; above it, only leading keys are looked up."""

KEY_ARMS_MAX: Final = 32
"""The most arms of a union that still counts as a lookup by key."""

ID_DIGITS_MAX: Final = 18
"""The most digits of an id that is parsed from an element id; any such number fits in 64 bits."""

Pairs: TypeAlias = tuple[IntArray, IntArray]
"""Parallel arrays of row positions, ascending, and of the distinct slots that match each row."""


def list_items(value: Value) -> list[Value]:
    """Return the items of IN's right operand. Null has none; other non-lists raise TypeMismatch."""
    if value is None:
        return []
    if type(value) is not list:
        raise TypeMismatch(f"IN takes a list on its right, not {type_name(value)}.")
    return value


def spread(lists: Sequence[Value]) -> tuple[IntArray, list[Value]]:
    """Flatten one list per row into parallel sequences of row positions and values."""
    items = list(map(list_items, lists))
    return np.repeat(np.arange(len(items)), list(map(len, items))), list(chain.from_iterable(items))


def _united(found: Sequence[IntArray]) -> IntArray:
    found = [slots for slots in found if len(slots)]
    if len(found) == 1:
        return found[0]
    return distinct(np.concatenate(found)) if found else np.zeros(0, np.int64)


class Search(Struct, frozen=True):
    """A way to find elements from operand values."""

    @property
    def name(self) -> str:
        """What is searched, for EXPLAIN."""
        raise NotImplementedError

    @property
    def is_by_key(self) -> bool:
        """Whether it only looks up single values, each in an index on one key or among the ids."""
        return False

    def slots(self, values: Sequence[Value], view: GraphView) -> IntArray:
        """Return the distinct slots that match the operands of one row."""
        raise NotImplementedError

    def pairs(self, columns: Sequence[Sequence[Value]], rows: int, view: GraphView) -> Pairs:
        """Return the matches of ``rows`` rows, given one column per operand."""
        found: list[IntArray] = []
        for row in range(rows):
            check_cancelled()
            found.append(self.slots([column[row] for column in columns], view))
        return np.repeat(np.arange(rows), list(map(len, found))), np.concatenate(found)

    def describe(self, values: Sequence[Expr]) -> str:
        """Format the search for EXPLAIN."""
        raise NotImplementedError


class Lookup(Search, frozen=True):
    """A lookup in one index. The operands are in the order of these fields.

    Attributes:
        index: the index name.
        keys: the indexed properties.
        equal: for each leading key with an equality condition, whether it is matched against a list (IN). Conditions
            from the second list onwards may be ignored, so the plan must recheck them.
        low: for each lower bound of the next key, whether it is inclusive.
        high: for each upper bound of the next key, whether it is inclusive.
        prefix: the next key has a STARTS WITH condition.
        text: the string operator, for a text index.
        near: for a search by centre and radius, whether the radius is inclusive.
        box: the search is for a bounding box, given by two corners.
        unique: the index has at most one element for each value.
    """

    index: str
    keys: tuple[str, ...]
    equal: tuple[bool, ...] = ()
    low: tuple[bool, ...] = ()
    high: tuple[bool, ...] = ()
    prefix: bool = False
    text: str = ""
    near: bool | None = None
    box: bool = False
    unique: bool = False

    @property
    def name(self) -> str:
        return self.index

    @property
    def is_seek(self) -> bool:
        """Whether this is ``=`` or IN on a single-key index, which can look up many values at once."""
        return len(self.keys) == len(self.equal) == 1

    @property
    def is_batched(self) -> bool:
        """Whether many rows are looked up at once: it has only equalities, and at most one of them is an IN."""
        return bool(self.equal) and sum(self.equal) <= 1 and not (self.low or self.high or self.prefix)

    @property
    def is_one_value(self) -> bool:
        """Whether every key of the index is compared by ``=``."""
        return len(self.keys) == len(self.equal) and not any(self.equal)

    @property
    def is_by_key(self) -> bool:
        return self.is_seek and self.is_one_value

    def slots(self, values: Sequence[Value], view: GraphView) -> IntArray:
        if self.is_seek:
            if self.equal[0]:
                return distinct(view.index_seek(self.index, list_items(values[0]))[1])
            return np.array(view.index_find(self.index, values[0]), np.int64)
        if self.is_batched and any(self.equal):
            return self.pairs([[value] for value in values], 1, view)[1]
        found: list[IntArray] = []
        for conditions in self._conditions(values):
            check_cancelled()
            found.append(reduce(intersection_of, [view.index_search(self.index, c) for c in checked(conditions)]))
        return _united(found)

    def pairs(self, columns: Sequence[Sequence[Value]], rows: int, view: GraphView) -> Pairs:
        if not self.is_batched:
            return super().pairs(columns, rows, view)
        if not any(self.equal):
            return self._sought(columns, view)
        listed = self.equal.index(True)
        lists = columns[listed]
        if len(columns) > 1:  # beside a null, even an operand that is no list is no error
            lists = [None if None in row else row[listed] for row in zip(*columns, strict=True)]
        owners, values = spread(lists)
        repeated = [
            values if many else list(map(column.__getitem__, owners.tolist()))
            for many, column in zip(self.equal, columns, strict=True)
        ]
        found, slots = self._sought(repeated, view)
        return distinct_pairs(owners.take(found), slots)

    def _sought(self, columns: Sequence[Sequence[Value]], view: GraphView) -> Pairs:
        return view.index_seek(self.index, columns[0]) if self.is_seek else view.index_seek_rows(self.index, columns)

    def _conditions(self, values: Sequence[Value]) -> Iterator[Sequence[Condition]]:
        """Bind ``values``. An element matches if it satisfies all conditions of any yielded group."""
        if any(value is None for value in values):
            return
        if self.text:
            if type(values[0]) is str:
                yield [TextMatch(self.text, values[0])]
        elif self.near is not None:
            center, radius = values
            if isinstance(center, Point) and type(radius) in (int, float):
                yield [Near(center, radius, self.near)]
        elif self.box:
            low, high = values
            if isinstance(low, Point) and isinstance(high, Point) and low.srid == high.srid:
                yield [InBox(low, high)]
        else:
            choices, rest = self._choices(values), values[len(self.equal) :]
            if not rest or len(choices) < len(self.equal):
                yield from ([Keys(key)] for key in product(*choices))
            elif not self.prefix:
                bounds, split = list(map(RangeBound, rest, self.low + self.high)), len(self.low)
                ranges = list(zip_longest(tightest(bounds[:split], 1), tightest(bounds[split:], -1)))
                yield from ([Keys(key, low, high) for low, high in ranges] for key in product(*choices))
            elif type(rest[0]) is str:
                yield from ([Keys(key, prefix=rest[0])] for key in product(*choices))

    def _choices(self, values: Sequence[Value]) -> list[list[Value]]:
        """Return the values to look up for each leading key."""
        choices: list[list[Value]] = []
        count = 1
        for many, value in zip(self.equal, values, strict=False):
            items = [item for item in paced(list_items(value)) if item is not None] if many else [value]
            if many and count > 1 and count * len(items) > COMBINATIONS_MAX:
                break
            count *= len(items)
            choices.append(items)
        return choices

    def describe(self, values: Sequence[Expr]) -> str:
        shown = iter([show(value) for value in values])
        if self.text:
            return f"{self.index} {self.keys[0]} {self.text} {next(shown)}"
        if self.near is not None:
            return f"{self.index} {self.keys[0]} within {next(shown)} {'<=' if self.near else '<'} {next(shown)}"
        if self.box:
            return f"{self.index} {self.keys[0]} in box {next(shown)} to {next(shown)}"
        operators = ["IN" if many else "=" for many in self.equal]
        operators += [">=" if inclusive else ">" for inclusive in self.low]
        operators += ["<=" if inclusive else "<" for inclusive in self.high]
        operators += ["STARTS WITH"] * self.prefix
        parts = [f"{self.keys[min(i, len(self.equal))]} {op} {next(shown)}" for i, op in enumerate(operators)]
        return f"{self.index} {' and '.join(parts)}"


class Tuples(Search, frozen=True):
    """The candidates for ``[n.a, n.b] IN list``. ``positions`` tells where in each item the keys of ``lookup`` are."""

    lookup: Lookup
    positions: tuple[int, ...]

    @property
    def name(self) -> str:
        return self.lookup.name

    def slots(self, values: Sequence[Value], view: GraphView) -> IntArray:
        last = max(self.positions)
        items = [item for item in paced(list_items(values[0])) if type(item) is list and len(item) > last]
        if not items:
            return np.zeros(0, np.int64)
        columns = [[item[position] for item in paced(items)] for position in self.positions]
        return distinct(self.lookup.pairs(columns, len(items), view)[1])

    def describe(self, values: Sequence[Expr]) -> str:
        return f"{self.name} {', '.join(self.lookup.keys[: len(self.positions)])} from {show(values[0])}"


class ById(Search, frozen=True):
    """A lookup by ``id`` or, with ``text``, by ``elementId``. With ``many``, the operand is a list."""

    element: Element
    text: bool = False
    many: bool = False
    types: tuple[str, ...] = ()
    """The allowed relationship types; empty means any."""

    @property
    def name(self) -> str:
        return "elementId" if self.text else "id"

    @property
    def is_by_key(self) -> bool:
        return not self.many

    def slots(self, values: Sequence[Value], view: GraphView) -> IntArray:
        if self.many:
            return distinct(self._found(list_items(values[0]), view)[1])
        return np.array(self.one(values[0], view), np.int64)

    def numbers(self, values: Sequence[Value]) -> Sequence[int]:
        """Return the id that each value names, or a negative number."""
        return _last_numbers(values) if self.text else _whole_numbers(values)

    def one(self, value: Value, view: GraphView) -> list[int]:
        """Return the slot of the element with this id, if there is one."""
        (number,) = self.numbers((value,))
        slot = -1 if number < 0 else view.slot_of_id(self.element, number)
        if slot < 0 or (self.text and view.element_id(self.element, slot) != value):
            return []
        return [slot] if not self.types or view.relationship_type(np.array([slot]))[0] in self.types else []

    def pairs(self, columns: Sequence[Sequence[Value]], rows: int, view: GraphView) -> Pairs:
        if not self.many:
            return self._found(columns[0], view)
        owners, values = spread(columns[0])
        found, slots = self._found(values, view)
        return distinct_pairs(owners.take(found), slots)

    def _found(self, values: Sequence[Value], view: GraphView) -> Pairs:
        ids = self.numbers(values)
        numbers = np.array(ids, np.int64)
        positions = (numbers >= 0).nonzero()[0]
        slots = view.slots_of_ids(self.element, numbers.take(positions))
        kept = slots >= 0
        positions, slots = positions[kept], slots[kept]
        if self.text and len(slots):
            prefix = view.element_id(self.element, int(slots[0])).rpartition(":")[0]
            same = [values[i] == f"{prefix}:{ids[i]}" for i in paced(positions.tolist())]
            if not all(same):
                positions, slots = positions[same], slots[same]
        if self.types and len(slots):
            allowed = [found in self.types for found in paced(view.relationship_type(slots))]
            positions, slots = positions[allowed], slots[allowed]
        return positions, slots

    def describe(self, values: Sequence[Expr]) -> str:
        return f"{self.name} {'IN' if self.many else '='} {show(values[0])}"


def _whole_numbers(values: Sequence[Value]) -> list[int]:
    """Return the id that each value equals, or -1."""
    return [
        int(v) if (type(v) is int or (type(v) is float and v.is_integer())) and 0 <= v < 1 << 63 else -1
        for v in paced(values)
    ]


def _last_numbers(values: Sequence[Value]) -> list[int]:
    """Return the id that each element id ends in, or -1."""
    return [
        int(tail)
        if type(v) is str and (tail := v.rpartition(":")[2]).isdecimal() and len(tail) <= ID_DIGITS_MAX
        else -1
        for v in paced(values)
    ]


class Scan(Search, frozen=True):
    """The nodes with all of ``labels``, or the relationships with any of them as their type.

    With an operand, it finds nothing unless that is true.
    """

    element: Element
    labels: tuple[str, ...]

    @property
    def name(self) -> str:
        return f"scan :{':'.join(self.labels)}"

    def slots(self, values: Sequence[Value], view: GraphView) -> IntArray:
        if values and values[0] is not True:
            return np.zeros(0, np.int64)
        if self.element is Element.NODE:
            return np.asarray(labelled(self.labels, view).to_array(), np.int64)
        return view.relationships(self.labels or None)

    def describe(self, values: Sequence[Expr]) -> str:
        return f"{self.name} if {show(values[0])}" if values else self.name


class Incident(Search, frozen=True):
    """The relationships of the nodes that another search finds."""

    nodes: Search
    types: tuple[str, ...]
    direction: Direction

    @property
    def name(self) -> str:
        return self.nodes.name

    def slots(self, values: Sequence[Value], view: GraphView) -> IntArray:
        nodes = self.nodes.slots(values, view)
        parts = (nodes[part.start : part.stop] for part in slices(range(len(nodes))))
        return _united([distinct(view.expand(part, self.types or None, self.direction).relationship) for part in parts])

    def pairs(self, columns: Sequence[Sequence[Value]], rows: int, view: GraphView) -> Pairs:
        positions, nodes = self.nodes.pairs(columns, rows, view)
        found = view.expand(nodes, self.types or None, self.direction)
        return distinct_pairs(positions.take(found.source_position), found.relationship)

    def describe(self, values: Sequence[Expr]) -> str:
        return f"endpoint ({self.nodes.describe(values)})"


class AnyOf(Search, frozen=True):
    """The union of several searches; each arm is (search, start, stop), with the range of its operands."""

    arms: tuple[tuple[Search, int, int], ...]

    @property
    def name(self) -> str:
        return " or ".join(dict.fromkeys(arm.name for arm, _, _ in self.arms))

    @property
    def is_by_key(self) -> bool:
        return len(self.arms) <= KEY_ARMS_MAX and all(arm.is_by_key for arm, _, _ in self.arms)

    def slots(self, values: Sequence[Value], view: GraphView) -> IntArray:
        return _united([arm.slots(values[start:stop], view) for arm, start, stop in checked(self.arms)])

    def pairs(self, columns: Sequence[Sequence[Value]], rows: int, view: GraphView) -> Pairs:
        found = [arm.pairs(columns[start:stop], rows, view) for arm, start, stop in checked(self.arms)]
        return distinct_pairs(np.concatenate([x for x, _ in found]), np.concatenate([x for _, x in found]))

    def describe(self, values: Sequence[Expr]) -> str:
        return " or ".join(arm.describe(values[start:stop]) for arm, start, stop in self.arms)
