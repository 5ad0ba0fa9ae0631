"""The fast path for CSV: parse a block with pyarrow, and give up if anything in it is unusual.

The usual columns avoid ``to_numpy`` and Python operands, for which pyarrow imports pandas, which takes half a second.
"""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any, Final

import numpy as np
import pyarrow
import pyarrow.compute
import pyarrow.csv as arrow_csv

from memoradb.core.columnar.columns import Column, IntArray, ListColumn, TypedColumn, take_or_null
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.temporal.arrays import Declined
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.core.temporal.columns import datetimes_at
from memoradb.core.temporal.parse import parse_zone
from memoradb.core.temporal.texts import parse_moments
from memoradb.core.text.csv_records import Dialect
from memoradb.storage.arrow import column_of

from ...values.column_types import ColumnType
from ...values.ids import Keys
from ...values.text_values import INTEGER_BITS, Parser, default_zone
from ...values.type_guesses_arrow import ArrowTexts
from ..table import Form, Selection, spread

compute: Any = pyarrow.compute
"""Typed as ``Any`` because its functions are generated at import time."""

_TYPES: Final[dict[str, pyarrow.DataType]] = {
    "byte": pyarrow.int8(),
    "short": pyarrow.int16(),
    "int": pyarrow.int32(),
    "long": pyarrow.int64(),
    "float": pyarrow.float64(),
    "double": pyarrow.float64(),
    "boolean": pyarrow.bool_(),
    "date": pyarrow.date32(),
    "localdatetime": pyarrow.timestamp("ns"),
}
"""Types that Arrow parses itself. It accepts a subset of what our parsers accept, with equal results."""
_ITEMS: Final = frozenset(("byte", "short", "int", "long", "float", "double"))
"""Item types of the lists that Arrow parses, besides strings."""
_OFFSET: Final = re.compile(r"(?:Z|[+-]\d\d:\d\d)$")

Found = tuple[dict[int, Column], dict[int, Keys], dict[int, tuple[list[str | None], IntArray]], int]


class ArrowBlocks:
    """Parses the blocks of one group of files with pyarrow."""

    def __init__(self, selection: Selection, width: int, dialect: Dialect, array_delimiter: str) -> None:
        self._selection = selection
        self._array_delimiter = array_delimiter
        names = [str(i) for i in range(width)]
        types = dict.fromkeys(names, pyarrow.string())
        for place, wanted in selection.items():
            type = wanted.type
            if not (type.is_list or type.spelling or type.marks) and type.name in _TYPES:
                types[str(place)] = _TYPES[type.name]
        self._used = [str(place) for place in selection]
        self._texts = [name for name in self._used if types[name] == pyarrow.string()]
        self._skipped = False
        self._names = names
        self._parse = arrow_csv.ParseOptions(
            delimiter=dialect.delimiter,
            quote_char=dialect.quote or False,
            double_quote=True,
            newlines_in_values=dialect.multiline,
            ignore_empty_lines=True,
            invalid_row_handler=self._skip,
        )
        self._convert = arrow_csv.ConvertOptions(
            column_types=types,
            null_values=[""],
            strings_can_be_null=True,
            true_values=["true", "True", "TRUE"],
            false_values=["false", "False", "FALSE"],
            check_utf8=True,
        )

    def _skip(self, row: Any) -> str:
        self._skipped = True
        return "skip"

    def _read(self, data: bytes, names: list[str], quoted_nulls: bool) -> pyarrow.Table:
        self._convert.include_columns, self._convert.quoted_strings_can_be_null = names, quoted_nulls
        read = arrow_csv.ReadOptions(column_names=self._names, block_size=max(len(data) + 1, 1 << 12))
        return arrow_csv.read_csv(pyarrow.BufferReader(data), read, self._parse, self._convert)

    def _table(self, data: bytes) -> pyarrow.Table | None:
        if not data or data.isspace():
            return None
        if not data.endswith(b"\n"):
            data += b"\n"  # otherwise pyarrow treats an empty last field after a quoted one as quoted
        self._skipped = False
        try:
            # `""` is null in a typed column but a value in a text column, and Arrow has one setting for both.
            table = self._read(data, self._used, quoted_nulls=True)
            unsure = [name for name in self._texts if table.column(name).null_count]
            if unsure and (quote := self._parse.quote_char) and f"{quote}{quote}".encode() in data:
                for name, texts in zip(unsure, self._read(data, unsure, quoted_nulls=False).columns, strict=True):
                    table = table.set_column(self._used.index(name), name, texts)
        except pyarrow.ArrowException:
            return None
        return None if self._skipped else table

    def texts(self, data: bytes) -> dict[int, ArrowTexts] | None:
        """Return untyped columns by their number; None to fall back."""
        table = self._table(data)
        return None if table is None else {int(name): ArrowTexts(table.column(name)) for name in self._used}

    def columns(self, data: bytes, sample_rows: int | None = None) -> Found | None:
        """Return values, ids and encoded names by column number, and the row count; None to fall back."""
        table = self._table(data)
        if table is None:
            return None
        if sample_rows is not None and table.num_rows > sample_rows:
            rows = np.array(spread(table.num_rows, sample_rows), np.int64)
            # pyarrow.array() would import pandas, which takes longer than a small import.
            table = table.take(pyarrow.Array.from_buffers(pyarrow.int64(), len(rows), [None, pyarrow.py_buffer(rows)]))
        values: dict[int, Column] = {}
        keys: dict[int, Keys] = {}
        choices: dict[int, tuple[list[str | None], IntArray]] = {}
        for name in self._used:
            number = int(name)
            wanted = self._selection[number]
            chunks: Any = table.column(name)
            array = chunks.chunk(0) if chunks.num_chunks == 1 else chunks.combine_chunks()
            if isinstance(array, pyarrow.ChunkedArray):
                array = array.chunk(0) if array.num_chunks else pyarrow.array([], array.type)
            if wanted.form is Form.NAMES:
                choices[number] = _choice(array)
            elif wanted.form is Form.IDS:
                keys[number] = Keys.of_arrow(array, wanted.separator)
            else:
                column = self._values(wanted.name, wanted.type, array, data)
                if column is None:
                    return None
                values[number] = column
        return values, keys, choices, table.num_rows

    def _values(self, name: str, type: ColumnType, array: Any, data: bytes) -> Column | None:
        if type.is_list:
            return self._lists(name, type, array, data)
        if type.marks:
            is_mark = compute.match_substring_regex(array, f"^({'|'.join(map(re.escape, type.marks))})$")
            array = compute.if_else(is_mark, pyarrow.nulls(len(array), array.type), array)
        if type.spelling:
            if convert := type.spelling.convert:
                distinct = compute.unique(array)
                texts = [convert(text) if text and text.strip() else None for text in distinct.to_pylist()]
                array = pyarrow.array(texts, pyarrow.string()).take(compute.index_in(array, distinct))
            for pattern, replacement in () if convert else type.spelling.steps:
                array = compute.replace_substring_regex(array, pattern, replacement)
        if (type.spelling or type.marks) and type.name in _TYPES:
            try:
                array = array.cast(_TYPES[type.name])
            except pyarrow.ArrowException:
                return None
        if type.name in INTEGER_BITS and _may_be_wrapped(array, data):
            return None
        if type.name in _TYPES or type.name in (None, "string"):
            return column_of(array, name)
        if type.name == "datetime" and (moments := _moments(type, array)) is not None:
            return moments
        return _parsed(array, type.parser(self._array_delimiter))

    def _lists(self, name: str, type: ColumnType, array: Any, data: bytes) -> Column | None:
        if type.name in (None, "string"):
            return column_of(_split(array, self._array_delimiter), name)
        if type.name in _ITEMS:
            with suppress(pyarrow.ArrowException):  # our parsers accept more, such as spaces around a number
                lists = _split(array, self._array_delimiter).cast(pyarrow.list_(_TYPES[type.name]))
                if not (type.name in INTEGER_BITS and _may_be_wrapped(lists.flatten(), data)):
                    return column_of(lists, name)
        return _parsed(array, type.parser(self._array_delimiter))


def _split(texts: Any, delimiter: str) -> Any:
    """Split texts into lists. An empty text is the empty list, of which Arrow would make a list of one empty text."""
    has_items = compute.binary_length(texts).cast(pyarrow.bool_())
    lists = compute.split_pattern(compute.if_else(has_items, texts, pyarrow.nulls(len(texts), texts.type)), delimiter)
    return pyarrow.ListArray.from_arrays(lists.offsets, lists.values, mask=texts.is_null())


def _choice(array: Any) -> tuple[list[str | None], IntArray]:
    encoded = array.dictionary_encode()
    options: list[str | None] = encoded.dictionary.to_pylist()
    codes = _typed(encoded.indices)
    return [*options, None], codes.data if codes.mask is None else np.where(codes.mask, len(options), codes.data)


def _typed(array: Any) -> TypedColumn:
    column = column_of(array, "")
    assert isinstance(column, TypedColumn)
    return column


def _moments(type: ColumnType, array: Any) -> Column | None:
    """Parse datetime strings. Return None if one is invalid or has an unusual form."""
    if array.null_count == len(array):
        return None
    texts = array.drop_null()
    try:
        # Arrow is faster, but forgets the offsets, so it gets only texts that all have the same one.
        suffix = _OFFSET.search(texts[0].as_py())
        if suffix and compute.all(compute.ends_with(texts, suffix[0])).as_py():
            instants = _typed(texts.cast(pyarrow.timestamp("ns", "UTC")).cast(pyarrow.int64())).data
            seconds, fractions = np.divmod(instants, SECOND_NS)
            moments = datetimes_at(seconds, fractions.astype(np.int32), parse_zone(suffix[0]) or 0)
        else:
            moments = parse_moments(texts.to_numpy(zero_copy_only=False).tolist(), default_zone(type.options))
    except pyarrow.ArrowException, Declined, ArgumentError:
        return None
    is_valid = _typed(array.is_valid()).data
    return take_or_null(moments, np.where(is_valid, np.cumsum(is_valid) - 1, -1))


def _may_be_wrapped(integers: Any, data: bytes) -> bool:
    """Return whether Arrow may have wrapped an overflowing hexadecimal literal to a negative number."""
    return (compute.min(integers).as_py() or 0) < 0 and (b"0x" in data or b"0X" in data)


def _parsed(array: Any, parser: Parser) -> Column | None:
    """Parse a column value by value, for types that Arrow lacks. Return None if any value is invalid."""
    try:
        return ListColumn([None if text is None else parser(text) for text in array.to_pylist()])
    except MemoraDBError, ValueError:
        return None
