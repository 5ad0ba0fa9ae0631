"""What generated code calls for values, sorting, aggregates and results. None of it words an error: it gives up."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import chain, pairwise
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, NoReturn

import numpy as np
from msgspec import Struct

from memoradb.core import semantics
from memoradb.core.columnar.columns import StringColumn, TypedColumn, lift, node_column, relationship_column
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.scalars import arithmetic
from memoradb.core.scalars.allocation import SHORT_LIST, SHORT_TEXT
from memoradb.core.values import INTEGER_MAX, NodeRef, PathRef, RelationshipRef, Value
from memoradb.storage.view import Element, GraphView, GraphWriter, RangeBound, reads_of

from ..exec.runtime.calls import Engine
from ..exec.runtime.context import Context
from ..exec.runtime.materialise import (
    ELEMENTS_MIN,
    PATHS_MIN,
    Meter,
    materialise,
    node_value,
    relationship_value,
    value_of,
)
from ..exec.runtime.traversal import labelled
from ..functions.aggregate import AGGREGATES
from ..functions.registry import lookup
from ..kernels.compile import labels_hold
from ..kernels.lists import verdict
from ..kernels.paths import path_of_row
from ..syntax.ast_expr import QuantifierKind
from ..unknown_parts import TEMPORAL_TYPES
from . import prices
from .tier import GiveUp

if TYPE_CHECKING:
    from ..options import Options

ROWS_MAX: Final = 300
"""The rows that one run may visit in all its loops. At 1,100 rows a function takes three times as long as batches."""

RESULT_BYTES_MAX: Final = 4 << 20
"""The size of the lists, maps and elements in a column of the result. The batch engine accounts for larger ones."""

GATHERED_MIN: Final = 16
"""From this many rows, a returned property is read by one gather. With a server's cold caches, ten are too few."""

_PLAIN: Final = frozenset((type(None), bool, int, float, str))
_SHORT_LENGTHS: Final[dict[type, int]] = {str: SHORT_TEXT, list: SHORT_LIST, dict: SHORT_LIST}
_SCALAR_COLUMNS: Final = (TypedColumn, StringColumn)


class Run(Struct):
    """One run of a compiled statement."""

    engine: Engine
    view: GraphView
    parameters: Mapping[str, Value]
    options: Options
    overlay: GraphWriter | None
    caller: Context | None
    is_read_only: bool
    made_context: Context | None = None
    weighed_sites: int = 0
    """A bit for each site that has called ``price``."""

    def price(self, site: int, value: Value, most: float) -> float:
        """Return the steps for the size of a value. A site's first is free, since batches go through that too."""
        if self.weighed_sites & site:
            return prices.of_value(value, most)
        self.weighed_sites |= site
        return 0

    def context(self) -> Context:
        """Return what functions and operators need. Most runs never ask, and save building it."""
        if self.made_context is None:
            context = self.engine.context(self.view, self.parameters, self.options, self.overlay, caller=self.caller)
            context.unchanging, context.notifications = self.is_read_only, {}
            self.made_context = context
        return self.made_context

    def values(self, values: list[Value]) -> list[Value]:
        """Return a column of the result."""
        if _PLAIN.issuperset(map(type, values)) or self.options.is_subquery:
            return values
        kinds = set(map(type, values))
        if PathRef in kinds and len(values) >= PATHS_MIN and not self.view.is_writable:
            raise GiveUp  # batches read the elements of paths by column
        if len(values) >= ELEMENTS_MIN and (NodeRef in kinds or RelationshipRef in kinds):
            return materialise(lift(values), self.view, _limited_meter())
        are_short_lists = kinds == {list} and sum(map(len, values)) <= SHORT_LIST
        if are_short_lists and _PLAIN.issuperset(map(type, chain.from_iterable(values))):
            return list(map(list.copy, values))
        meter = _limited_meter()
        return [value_of(value, self.view, meter) for value in values]

    def elements(self, element: Element, slots: list[int]) -> list[Value]:
        """Return a column of whole nodes or relationships."""
        is_node, view = element is Element.NODE, self.view
        if self.options.is_subquery:
            return list(map(NodeRef if is_node else RelationshipRef, slots))
        if len(slots) < ELEMENTS_MIN:
            return [node_value(slot, view) if is_node else relationship_value(slot, view) for slot in slots]
        column = (node_column if is_node else relationship_column)(np.array(slots, np.int64))
        return materialise(column, view, _limited_meter())

    def properties(self, element: Element, slots: list[int], key: str) -> list[Value]:
        """Return a column with one property of each element."""
        view = self.view
        if len(slots) == 1:
            value = view.item(element, slots[0], key)
            return [value] if type(value) in _PLAIN else self.values([value])
        if len(slots) >= GATHERED_MIN:
            column = view.property(element, np.fromiter(slots, np.int64, len(slots)), key)
            return column.values() if type(column) in _SCALAR_COLUMNS else materialise(column, view, _limited_meter())
        return self.values(view.item_list(element, slots, key)) if slots else []


def _limited_meter() -> Meter:
    left = RESULT_BYTES_MAX

    def hold(bytes: int) -> None:
        nonlocal left
        if (left := left - bytes) < 0:
            raise GiveUp

    return Meter(hold)


# --- values


def give_up() -> NoReturn:
    """Give up from within an expression."""
    raise GiveUp


def slot_of_node(value: Value) -> int:
    """Return the slot of a stored node."""
    if type(value) is not NodeRef:
        raise GiveUp
    return value.slot


def labels_of(view: GraphView, slot: int) -> list[Value]:
    """Return the labels of a node that has not been deleted."""
    if not view.node_is_live(slot):
        raise GiveUp
    return list(view.node_labels(slot))


def property_of(view: GraphView, value: Value, key: str) -> Value:
    """Evaluate ``value.key`` for a value of any type."""
    if type(value) is NodeRef:
        return view.item(Element.NODE, value.slot, key)
    if type(value) is RelationshipRef:
        return view.item(Element.RELATIONSHIP, value.slot, key)
    found = semantics.property_of(value, key)
    if found is None and type(value) in TEMPORAL_TYPES:
        raise GiveUp  # it deserves a notification
    return found


def merged(first: Value, *others: Value) -> Value:
    """Merge the parts of a map projection."""
    return None if first is None else {key: item for part in (first, *others) for key, item in part.items()}


def unwound(value: Value) -> Sequence[Value]:
    """Return the rows of an UNWIND."""
    return value if type(value) is list else () if value is None else (value,)


def quantified(kind: QuantifierKind, verdicts: list[Value]) -> Value:
    """Evaluate ``all``, ``any``, ``none`` or ``single``, given its predicate for each item."""
    return verdict(kind, verdicts.count(True), verdicts.count(None), verdicts.count(False))


def in_short_list(item: Value, items: Value) -> Value:
    """Evaluate IN, unless the list is one that the batch engine would hash."""
    if type(items) is list and len(items) > ROWS_MAX:
        raise GiveUp
    return semantics.in_list(item, items)


def short_range(start: Value, end: Value, step: Value = 1) -> Value:
    """Evaluate ``range``, unless its list is long. The batch engine can unwind that without building it."""
    function = lookup("range")
    if (
        function is None
        or {type(start), type(end), type(step)} != {int}
        or not step
        or (end - start) // step > ROWS_MAX
    ):
        raise GiveUp
    return function.evaluate(start, end, step)


def short_sum(left: Value, right: Value) -> Value:
    """Evaluate ``+``, unless an operand is so long that copying it must count against the memory limit."""
    for operand in (left, right):
        if type(operand) in _SHORT_LENGTHS and len(operand) > _SHORT_LENGTHS[type(operand)]:
            raise GiveUp
    return arithmetic.add(left, right)


def per_text(known: dict[Any, Value], function: Callable[[Value, Value], Value], text: Value, pattern: Value) -> Value:
    """Match each distinct text once, as batches do. No price could bound the time of a regular expression."""
    if type(text) is not str or type(pattern) is not str:
        return function(text, pattern)
    if (text, pattern) not in known:
        known[text, pattern] = function(text, pattern)
    return known[text, pattern]


def row_count(value: Value) -> int:
    """Return the count of a SKIP or LIMIT."""
    if type(value) is not int or value < 0:
        raise GiveUp
    return value


# --- sorting and aggregates


def sort(rows: list[tuple[Value, ...]], descending: Sequence[bool]) -> None:
    """Sort rows stably by their first values."""
    for place in reversed(range(len(descending))):
        key = itemgetter(place)
        if set(map(type, map(key, rows))) in ({int}, {str}):
            rows.sort(key=key, reverse=descending[place])
        else:
            rows.sort(key=lambda row, key=key: semantics.order_key(key(row)), reverse=descending[place])


def has_tie(rows: list[tuple[Value, ...]], keys: int, stop: int | None) -> bool:
    """Return whether one of the sorted rows before ``stop`` has the same keys as the next."""
    ranks = [list(map(semantics.order_key, row[:keys])) for row in rows[: None if stop is None else stop + 1]]
    return any(first == second for first, second in pairwise(ranks))


def aggregated(function: str, values: list[Value], distinct: bool) -> Value:
    """Compute an aggregate from the values of one group."""
    if function == "carried":
        return values[0]
    values = [value for value in values if value is not None]
    if distinct:
        keys = values if set(map(type, values)) <= {int, str} else list(map(semantics.equivalence_key, values))
        if function == "count":
            return len(set(keys))
        firsts: dict[Any, Value] = {}
        for key, value in zip(keys, values, strict=True):
            firsts.setdefault(key, value)
        values = list(firsts.values())
    if function == "count":
        return len(values)
    if function in ("min", "max"):
        return (min if function == "min" else max)(values, key=semantics.order_key, default=None)
    if (finish := AGGREGATES[function]) is not None:
        return finish(values, None)
    # The rounding of a sum of floats depends on how it is batched.
    if not set(map(type, values)) <= {int} or sum(map(abs, values)) > (INTEGER_MAX if function == "sum" else 1 << 53):
        raise GiveUp
    return sum(values) if function == "sum" else sum(values) / len(values) if values else None


SHORT_NAMES: Final = {
    item.__name__: item
    for item in (
        GiveUp,
        NodeRef,
        RangeBound,
        RelationshipRef,
        check_cancelled,
        labelled,
        labels_hold,
        path_of_row,
        reads_of,
        semantics.equivalence_key,
        semantics.truth,
    )
}
"""What generated code calls without naming a module."""
