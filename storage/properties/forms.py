"""The physical representations (forms) of property columns, and conversions of values to them."""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum
from typing import Any

import numpy as np
from msgspec import Struct, field
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    Kind,
    ListColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
    lift,
)
from memoradb.core.columnar.list_columns import TypedLists, is_typed_list
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.ram.regions import allocate
from memoradb.core.temporal.columns import (
    DTYPES,
    KINDS,
    TYPES,
    ZONED,
    TemporalColumn,
    TemporalKind,
    numbers_of,
    valid,
)
from memoradb.core.temporal.zones import ZoneDictionary
from memoradb.core.values import Value

from ..disk.loads import LOADS
from ..disk.section import Section, assembled, chunk_slice, place
from .dictionary import LookedUp, StringDictionary
from .items import Items
from .pieces import decoded
from .string_hashes import StringHashes
from .string_order import StringOrder


class Form(IntEnum):
    """The physical representation of a column."""

    EMPTY = 0
    INTEGER = 1
    FLOAT = 2
    BOOLEAN = 3
    STRING = 4
    LIST = 5
    DATE = 6
    LOCAL_TIME = 7
    LOCAL_DATETIME = 8
    TIME = 9
    DATETIME = 10
    TYPED_LIST = 11


TEMPORAL_KINDS = {Form[kind.name]: kind for kind in TemporalKind}
FORM_DTYPES: dict[Form, type] = {
    Form.INTEGER: np.int64,
    Form.FLOAT: np.float64,
    Form.BOOLEAN: np.bool_,
    Form.STRING: np.int32,
    Form.TYPED_LIST: np.int64,
    **{form: DTYPES[kind][0] for form, kind in TEMPORAL_KINDS.items()},
}
VALUE_KINDS = {Form.INTEGER: Kind.INTEGER, Form.FLOAT: Kind.FLOAT, Form.BOOLEAN: Kind.BOOLEAN}
_FORMS: dict[type, Form] = {
    int: Form.INTEGER,
    float: Form.FLOAT,
    bool: Form.BOOLEAN,
    str: Form.STRING,
    **{TYPES[kind]: form for form, kind in TEMPORAL_KINDS.items()},
}
CLASSES: dict[Form, type] = {form: kind for kind, form in _FORMS.items()} | {Form.TYPED_LIST: list}
"""The class of the values that fit each typed form."""
PLAIN_FORMS: dict[type, Form] = {int: Form.INTEGER, float: Form.FLOAT, bool: Form.BOOLEAN, str: Form.STRING}
"""Forms that use a single array and follow from the Python type alone."""
_FROM_KIND = {Kind.INTEGER: Form.INTEGER, Kind.FLOAT: Form.FLOAT, Kind.BOOLEAN: Form.BOOLEAN}

_NOTHING = np.zeros(0, np.bool_)


class State(Struct, frozen=True):
    """A column's form and arrays. Items are updated in place; undo records protect readers."""

    form: Form
    data: Any
    """A numpy array. For LIST, a list or ``PiecedList``, which may be shorter than the column."""
    present: BoolArray = field(default_factory=lambda: _NOTHING)
    dictionary: StringDictionary | None = None
    misfits: dict[int, Value] = field(default_factory=dict)
    """Values that do not fit the form, by slot. ``present`` is False for these slots."""
    rest: tuple[NDArray[np.int32], ...] = ()
    """Additional arrays of a multi-field temporal form, each as long as ``data``."""
    zones: ZoneDictionary | None = None
    """The time zone dictionary of a zoned temporal form."""
    items: Items | None = None
    """What the spans in the ``data`` of typed lists refer to. It has the same ``dictionary``."""
    writable: bool = False
    """True if the arrays are known to be writable, so that writes can skip the check."""

    def arrays(self) -> dict[str, NDArray[Any]]:
        """Return the arrays keyed by their names in a checkpoint."""
        return {
            "data": self.data,
            "present": self.present,
            **{f"data_{i}": array for i, array in enumerate(self.rest, 1)},
        }

    def numbers(self, slot: int) -> list[int]:
        """Return the integer fields of the temporal value at ``slot``."""
        return [array.item(slot) for array in (self.data, *self.rest)]


EMPTY = State(Form.EMPTY, [])
"""The shared state of all empty columns. Do not modify."""


def started(form: Form) -> State:
    """Create an empty state of the given form."""
    if form is Form.LIST:
        return State(form, [])
    dictionary = StringDictionary() if form in (Form.STRING, Form.TYPED_LIST) else None
    items = None if dictionary is None or form is Form.STRING else Items(dictionary)
    kind = TEMPORAL_KINDS.get(form)
    rest = () if kind is None else tuple(np.zeros(0, np.int32) for _ in DTYPES[kind][1:])
    zones = ZoneDictionary() if kind in ZONED else None
    return State(form, np.zeros(0, FORM_DTYPES[form]), np.zeros(0, np.bool_), dictionary, {}, rest, zones, items)


def parts_of(name: str, sections: Sequence[Section]) -> list[Section]:
    """Return the sections whose names continue ``name``."""
    return [section for section in sections if section.name.startswith(f"{name}-")]


def read_state(
    head: Section, chunks: Sequence[Section], sections: Sequence[Section], order: StringOrder, hashes: StringHashes
) -> State:
    """Load the state of a column that is not a list from its checkpoint ``sections``."""
    form, length = Form(head.metadata["form"]), head.metadata["length"]
    if form is Form.EMPTY:
        return EMPTY
    data = assembled(chunks, "data", length, FORM_DTYPES[form])
    present: BoolArray = np.broadcast_to(np.True_, len(data))
    if any("present" in chunk.arrays for chunk in chunks):
        present = allocate(len(data), np.bool_)
        for number, chunk in enumerate(chunks):
            rows = present[chunk_slice(number, length)]
            if "present" in chunk.arrays:
                place(chunk, "present", rows)
            else:
                rows[:] = True
    misfits: dict[int, Value] = {}
    for chunk in (*chunks, *parts_of(f"{head.name}-misfits", sections)):
        if "misfits" in chunk.arrays:
            slots = chunk.arrays["misfit_slots"].tolist()
            misfits.update(zip(slots, decoded(chunk.arrays["misfits"]), strict=True))
    strings = parts_of(f"{head.name}-strings", sections)
    dictionary = StringDictionary.load(strings, head.metadata["strings"]) if "strings" in head.metadata else None
    items = None
    if dictionary is not None:
        dictionary.order = order
        dictionary.hashes = hashes
        LOADS.note(dictionary.memory_bytes)
        if form is Form.TYPED_LIST:
            items = Items(dictionary)
            items.load(f"{head.name}-items", sections, head.metadata)
    kind = TEMPORAL_KINDS.get(form)
    parts = () if kind is None else DTYPES[kind][1:]
    rest = tuple(assembled(chunks, f"data_{i}", length, dtype) for i, dtype in enumerate(parts, 1))
    zones = None
    if kind in ZONED:
        zones = ZoneDictionary([(offset, name) for offset, name in decoded(head.arrays["zones"])])
    return State(form, data, present, dictionary, misfits, rest, zones, items)


def form_of(values: Column) -> Form:
    """Choose the form that can store all of ``values``."""
    if isinstance(values, TypedColumn):
        return _FROM_KIND.get(values.kind, Form.LIST)
    if isinstance(values, (StringColumn, TextColumn, LookedUp)):
        return Form.STRING
    if isinstance(values, TemporalColumn):
        return Form[values.kind.name]
    if isinstance(values, RaggedColumn):
        return Form.TYPED_LIST if type(values) is TypedLists else Form.LIST
    items = [values.value] if isinstance(values, ConstantColumn) else values.values()
    kinds = set(map(type, items))
    kinds.discard(type(None))
    if not kinds:
        return Form.EMPTY
    if len(kinds) == 1:
        form = _FORMS.get(kinds.pop(), Form.LIST)
        # Temporal values that are still untyped here include one that is out of range for the arrays.
        return Form.LIST if form in TEMPORAL_KINDS and not isinstance(values, ConstantColumn) else form
    return Form.LIST


def form_for(value: Value) -> Form:
    """Choose the form that can store ``value``."""
    if type(value) is list:
        return Form.TYPED_LIST if is_typed_list(value) else Form.LIST
    form = _FORMS.get(type(value), Form.LIST)
    return Form.LIST if form in TEMPORAL_KINDS and not valid(value) else form


def fits(state: State, value: Value) -> bool:
    """Return whether the arrays of a typed form can store ``value``."""
    if form_for(value) is not state.form:
        return False
    return state.items is None or not value or state.items.takes(are_strings=type(value[0]) is str)


def codes_of(values: Column, dictionary: StringDictionary) -> NDArray[np.int32]:
    """Dictionary-encode a string column, assigning new codes as needed. Null maps to -1."""
    if isinstance(values, ConstantColumn):
        return np.full(values.length, dictionary.intern(values.value), np.int32)
    if isinstance(values, LookedUp) and values.dictionary is dictionary:
        codes = values.codes.copy()
        codes[codes < 0] = dictionary.intern_all(values.missing, values.searched)
        return codes
    return np.array(dictionary.intern_all(values.values()), np.int32)


def typed(column: ListColumn) -> Column:
    """Convert a list of temporal values to a typed column. Return other lists unchanged."""
    first = next((v for v in column.items if v is not None), None)
    return lift(column.items) if type(first) in KINDS else column


def numbers_in(state: State, value: Value) -> Sequence[Any] | None:
    """Return the array fields that represent ``value``, or None if the arrays cannot represent it."""
    if value is None or state.items is not None or form_for(value) is not state.form:  # a list's old span is not known
        return None
    if state.form in TEMPORAL_KINDS:
        return numbers_of(value, state.zones)
    if state.dictionary is None:
        return (value,)
    code = state.dictionary.code(value)
    return None if code < 0 else (code,)
