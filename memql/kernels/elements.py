"""Kernels for the functions of nodes and relationships, and for comparisons of element ids."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from itertools import accumulate, chain
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from memoradb.core.columnar.columns import (
    CodedLists,
    Column,
    ConstantColumn,
    ElementIds,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
    concat,
    lift,
    node_column,
    take_or_null,
)
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.columnar.name_sets import NameSets
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.pieces import checked, paced
from memoradb.core.values import Value
from memoradb.storage.view import Element

from . import vectors
from .grouping import rows_by_code
from .membership import shared_list
from .per_string import Identity, Memo, remembered

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

_ELEMENTS: Final = {Kind.NODE: Element.NODE, Kind.RELATIONSHIP: Element.RELATIONSHIP}
_POWERS: Final = 10 ** np.arange(18)


def _kernel(
    read: Callable[[Element, IntArray, Context], Column], only: Kind | None = None
) -> Callable[..., Column | None]:
    """Build a kernel that applies ``read`` to the non-null elements of a column."""

    def kernel(column: Column, context: Context) -> Column | None:
        if isinstance(column, ListColumn):
            column = lift(column.items)
        if not isinstance(column, TypedColumn) or column.kind not in _ELEMENTS or only not in (None, column.kind):
            return None
        mask = column.mask
        slots = column.data if mask is None else column.data.compress(~mask)
        if not len(slots):
            return ConstantColumn(None, len(column))
        found = read(_ELEMENTS[column.kind], slots, context)
        if mask is None:
            return found
        places = np.where(mask, -1, np.cumsum(~mask) - 1)
        if not isinstance(found, CodedLists):
            return take_or_null(found, places)
        entries = take_or_null(found.entries, np.arange(-1, len(found.entries)))
        assert isinstance(entries, RaggedColumn)
        return CodedLists(np.where(mask, 0, found.codes.take(places) + 1), entries)

    return kernel


def _names(names: Sequence[str], context: Context) -> StringColumn:
    """Encode names with one dictionary per statement, so that codes are comparable across batches."""
    dictionary: DerivedDictionary = remembered(context.memo, _names, DerivedDictionary)
    return dictionary.encode(names)


def _lists(found: NameSets, context: Context) -> Column:
    last = context.memo.get(_lists)
    if last is None or last[0] != found.sets:
        offsets = np.array([0, *accumulate(map(len, found.sets))], np.int64)
        names = _names(list(chain.from_iterable(found.sets)), context)
        last = context.memo[_lists] = (found.sets, RaggedColumn(offsets, names))
    return CodedLists(found.codes, last[1])


def _labels(element: Element, slots: IntArray, context: Context) -> Column:
    return _lists(context.view.labels_of(slots), context)


def _element_ids(element: Element, slots: IntArray, context: Context) -> Column:
    prefix = context.view.element_id(element, int(slots[0])).rstrip("0123456789")
    return ElementIds(prefix, context.view.ids(element, slots))


def _types(element: Element, slots: IntArray, context: Context) -> Column:
    codes, names = context.view.coded_types(slots)
    if len(codes) < len(names):
        return _names(context.view.relationship_type(slots), context)
    return _names(names, context).take(codes)


def _subscript(subject: Column, key: Column, context: Context) -> Column | None:
    """Compute ``element[key]`` with one gather per distinct key, or an item of packed lists."""
    if isinstance(subject, VectorColumn):
        return vectors.element(subject, key)
    if not isinstance(subject, TypedColumn) or subject.kind not in _ELEMENTS or not len(subject):
        return None

    def read(elements: Column, name: Value) -> Any:
        return _kernel(lambda element, slots, _: context.view.property(element, slots, name))(elements, context)

    if isinstance(key, ConstantColumn) and type(key.value) is str:
        return read(subject, key.value)
    if not isinstance(key, StringColumn) or key.nulls() is not None:
        return None
    groups, places = rows_by_code(key.codes)
    return concat([read(subject.take(rows), key.item(int(rows[0]))) for rows in checked(groups)]).take(places)


KERNELS: dict[str, Callable[..., Column | None]] = {
    "id": _kernel(lambda element, slots, context: TypedColumn(Kind.INTEGER, context.view.ids(element, slots))),
    "elementid": _kernel(_element_ids),
    "type": _kernel(_types, Kind.RELATIONSHIP),
    "labels": _kernel(_labels, Kind.NODE),
    "keys": _kernel(lambda element, slots, context: _lists(context.view.key_sets(element, slots), context)),
    "properties": _kernel(lambda element, slots, context: ListColumn(context.view.property_maps(element, slots))),
    "startnode": _kernel(lambda _, slots, context: node_column(context.view.endpoints(slots)[0]), Kind.RELATIONSHIP),
    "endnode": _kernel(lambda _, slots, context: node_column(context.view.endpoints(slots)[1]), Kind.RELATIONSHIP),
    "index": _subscript,
}
"""The kernels by name. Each takes the statement's ``context`` after its column arguments."""


def as_integers(operator: str, columns: list[Column], memo: Memo) -> list[Column]:
    """Replace the operands of a comparison of element ids by integers that compare alike, if possible."""
    match operator, *columns:
        case "=" | "<>", ElementIds() as a, ElementIds() as b if a.prefix == b.prefix:
            return [TypedColumn(Kind.INTEGER, a.ids), TypedColumn(Kind.INTEGER, b.ids)]
        case "<" | "<=" | ">" | ">=", ElementIds() as a, ElementIds() as b if a.prefix == b.prefix:
            return [_in_text_order(a.ids), _in_text_order(b.ids)]
        case ("=" | "<>", ElementIds() as a, ConstantColumn() as b) | (
            "=" | "<>",
            ConstantColumn() as b,
            ElementIds() as a,
        ):
            other = next(iter(_ids_in([b.value], a.prefix)), -1)
        case "IN", ElementIds() as a, b if (items := shared_list(b)) and len(items) <= len(a):
            prefix = a.prefix
            other = remembered(memo, (prefix, Identity(items)), lambda: _ids_in(items, prefix))
        case _:
            return columns
    return [TypedColumn(Kind.INTEGER, a.ids), ConstantColumn(other, len(a))]


def _ids_in(values: list[Value], prefix: str) -> list[Value]:
    """Return the ids of those ``values`` that are element ids with ``prefix``, and any nulls."""
    start, matches = len(prefix), re.compile(re.escape(prefix) + "(?:0|[1-9][0-9]{0,17})").fullmatch
    return [v and int(v[start:]) for v in paced(values) if v is None or (type(v) is str and matches(v))]


def _in_text_order(ids: IntArray) -> Column:
    """Map ids below 10^17 to integers that sort like their digits: padded with zeros, then by length."""
    digits = np.searchsorted(_POWERS, ids, "right")
    return TypedColumn(Kind.INTEGER, ids * _POWERS.take(17 - digits) * 18 + digits)
