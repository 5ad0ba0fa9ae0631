"""Convert the cells that a driver gives to columns. What a value becomes does not depend on the other rows.

A JSON object, and any other value that no property can hold, becomes its text.
"""

from __future__ import annotations

import datetime
import json
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from decimal import Decimal
from functools import partial
from itertools import repeat
from operator import is_
from types import NoneType
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, ListColumn, concat, lift
from memoradb.core.columnar.text_column import TextColumn
from memoradb.core.errors import MemoraDBError
from memoradb.core.semantics import check_storable
from memoradb.core.temporal.columns import TemporalColumn, TemporalKind
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value
from memoradb.memql.host_values import fits_float
from memoradb.memql.parameters import normalise

from ...values.ids import id_text
from ...values.text_values import parser_of
from .snapshot import Encoded

_PLAIN: Final = frozenset((NoneType, bool, int, float, str, bytes))
_TEMPORAL: Final = frozenset((NoneType, datetime.date, datetime.time, datetime.datetime, datetime.timedelta))
_TEXTS: Final = frozenset((NoneType, str))
_FLOATS: Final = frozenset((NoneType, float))
_EXACT_MAX: Final = 1 << 53
"""A float holds every integer up to this one."""
_DATE: Final = r"[1-9][0-9]{3}-[0-9]{2}-[0-9]{2}"
_TIME: Final = r"[ T][0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:\.[0-9]{1,6})?)?"
_USUAL: Final = {"date": re.compile(_DATE), "datetime": re.compile(f"{_DATE}(?:{_TIME})?")}
"""The spellings that NumPy parses as MemQL does, for a whole column at once."""
_STARTS_WITH_DATE: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")
_PARSERS: Final = {
    "date": [parser_of(type, {}) for type in ("date", "localdatetime", "datetime")],
    "datetime": [parser_of(type, {}) for type in ("localdatetime", "datetime")],
}
_BOOLEANS: Final[dict[object, bool]] = {0: False, 1: True}
_MICROSECONDS: Final = 1_000_000


def column_of(cells: list[Any], encoded: Encoded | None = None) -> Column:
    """Convert the cells of one column. A cell that does not fit the ``encoded`` type stays as it is.

    >>> [str(value) for value in column_of(["2024-02-29", "soon", None], "datetime").values()]
    ['2024-02-29T00:00', 'soon', 'None']
    """
    if convert := _CONVERSIONS.get(encoded):
        return lift(list(map(partial(_converted, convert), cells)))
    if encoded == "boolean":
        return lift(list(map(_BOOLEANS.get, cells, cells)))
    types = set(map(type, cells))
    if encoded == "fraction":
        return lift(cells if types <= _FLOATS else list(map(_fraction, cells)))
    if encoded is not None:
        if types <= _TEXTS and (column := _usual_temporals(cells, encoded)) is not None:
            return column
        return lift([_converted(partial(_temporal, encoded=encoded), cell) for cell in cells])
    with suppress(OverflowError, MemoraDBError):  # an unsigned integer may exceed 63 bits
        if types <= _PLAIN:
            return lift(cells)
        if types <= _TEMPORAL:
            return lift(normalise(cells))  # pyright: ignore[reportArgumentType]
    return lift(list(map(_value, cells)))


def nested_column_of(cells: list[Any], encoded: Encoded | None) -> Column:
    """Convert the cells of a column that holds keys. Lists and maps stay, since their text could pass for a key."""
    if encoded == "json":
        cells, encoded = [cell and _parsed_json(cell) for cell in cells], None
    if {list, dict}.isdisjoint(map(type, cells)):
        return column_of(cells, encoded)
    convert = _CONVERSIONS.get(encoded)
    return ListColumn(list(map(partial(_converted, convert) if convert else _tree, cells)))


def _converted(convert: Callable[[Any], Value], cell: Any) -> Value:
    """Convert a cell, or each item if it is an array."""
    if type(cell) is list:
        items = [_converted(convert, item) for item in cell]
        with suppress(MemoraDBError):
            check_storable(items)
            return items
        return _value(cell)
    return None if cell is None else convert(cell)


def _parsed_json(text: str) -> Any:
    """Parse JSON, unless that would round one of its numbers."""

    def exactly(digits: str) -> float:
        if not fits_float(Decimal(digits)):
            raise ValueError(digits)
        return float(digits)

    with suppress(ValueError, RecursionError):
        return json.loads(text, parse_float=exactly)
    return text


def _json(text: str) -> Value:
    """Return the scalar or the list that JSON stands for, or else its text as the database has it."""
    if text.lstrip().startswith("{"):
        return text
    tree = _parsed_json(text)
    value = _value(tree)
    return text if type(tree) is list and type(value) is str else value


def _time_of_day(span: datetime.timedelta) -> Value:
    return normalise((datetime.datetime.min + span).time())


def _in_utc(moment: datetime.datetime | str) -> Value:
    """MySQL's zero date comes as text."""
    return moment if isinstance(moment, str) else normalise(moment.replace(tzinfo=datetime.UTC))


_DURATION: Final = parser_of("duration", {})


def _duration(text: str) -> Value:
    with suppress(MemoraDBError, ValueError):  # it may be `infinity`
        return _DURATION(text)
    return text


_CONVERSIONS: Final[dict[Encoded | None, Callable[[Any], Value]]] = {
    "duration": _duration,
    "time": _time_of_day,
    "utc": _in_utc,
    "json": _json,
    "digits": id_text,
}


def joined(pieces: Sequence[Column]) -> Column:
    """Concatenate the pieces of a column. Texts are encoded at once, which spares later steps a call for each."""
    column = concat(pieces)
    if not isinstance(column, ListColumn):
        return column
    types = set(map(type, column.items))
    if str not in types or not types <= _TEXTS:
        return column
    nulls = _nulls(column.items)
    texts: list[Any] = list(filter(None, column.items))
    text = "".join(texts)
    sizes = map(len, texts if text.isascii() else map(str.encode, texts))
    lengths = np.where(nulls, -1, 0).astype(np.int32)
    lengths[np.fromiter(map(bool, column.items), np.bool_, len(nulls))] = np.fromiter(sizes, np.int32, len(texts))
    return TextColumn(column.items, lengths, memoryview(text.encode()))


def _nulls(cells: Sequence[object]) -> BoolArray:
    return np.fromiter(map(is_, cells, repeat(None)), np.bool_, len(cells))


def _usual_temporals(cells: list[Any], encoded: str) -> Column | None:
    """Parse texts and nulls, or return None if a text is not in the usual spelling or is no valid date."""
    if "" in cells or not all(map(_USUAL[encoded].fullmatch, filter(None, cells))):
        return None
    try:
        moments = np.array(cells, "datetime64[D]" if encoded == "date" else "datetime64[us]")
    except ValueError:
        return None
    nulls = np.isnat(moments)
    numbers = np.where(nulls, 0, moments.view(np.int64))
    mask = nulls if nulls.any() else None
    if encoded == "date":
        return TemporalColumn(TemporalKind.DATE, (numbers,), None, mask)
    seconds, microseconds = np.divmod(numbers, _MICROSECONDS)
    return TemporalColumn(TemporalKind.LOCAL_DATETIME, (seconds, (microseconds * 1_000).astype(np.int32)), None, mask)


def _temporal(cell: Any, encoded: str) -> Value:
    """Parse a text as the first type that keeps all of it, since SQLite lets a date have a time and a zone."""
    if type(cell) is str and _STARTS_WITH_DATE.match(cell):
        for parse in _PARSERS[encoded]:
            with suppress(MemoraDBError, ValueError):
                return parse(cell)
    return cell


def _fraction(cell: Any) -> Value:
    """Make a whole number a float like its neighbours, since MemQL would round its quotients down."""
    if type(cell) is list:
        return _converted(_fraction, cell)
    value = float(cell) if isinstance(cell, Decimal) and cell.is_finite() and abs(cell) > INTEGER_MAX else _value(cell)
    return float(value) if type(value) is int and abs(value) <= _EXACT_MAX else value


def _tree(cell: Any) -> Value:
    if isinstance(cell, list):
        return list(map(_tree, cell))
    if isinstance(cell, dict):
        return {name: _tree(member) for name, member in cell.items()}
    return _value(cell)


def _value(cell: Any) -> Value:
    if isinstance(cell, Decimal):
        if not cell.is_finite() or int(cell.as_tuple().exponent) < 0:
            return float(cell)
        cell = int(cell)
    if type(cell) is int and not INTEGER_MIN <= cell <= INTEGER_MAX:
        return str(cell)  # it may be a key, which a float would round
    if type(cell) in _PLAIN:
        return cell
    if isinstance(cell, memoryview | bytearray):
        return bytes(cell)
    with suppress(MemoraDBError):
        if type(cell) in _TEMPORAL:
            return normalise(cell)
        if isinstance(cell, list):
            items = _tree(cell)
            check_storable(items)
            return items
    if isinstance(cell, list | dict):
        return json.dumps(cell, ensure_ascii=False, separators=(",", ":"), default=str)
    return str(cell)
