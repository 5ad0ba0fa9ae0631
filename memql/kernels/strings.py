"""String kernels, which run once per distinct string on dictionary columns and in one pass on list columns.

Predicates run once for each distinct string of their right operand. If it has many, they leave the batch to scalar
evaluation.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import islice, repeat
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    StringColumn,
    TypedColumn,
    concat,
)
from memoradb.core.concurrency.pieces import checked, rows_per_check, slices
from memoradb.core.lazy_modules import LazyModule
from memoradb.core.limits import BATCH_ROWS
from memoradb.core.numeric.arrays import distinct
from memoradb.core.semantics import contains

from . import byte_search
from .byte_search import Screen, requiring, searching
from .grouping import rows_by_code
from .long_texts import ConvertedTexts, Texts
from .per_string import (
    FEW_ROWS,
    FEW_STRINGS,
    Conversion,
    Converted,
    ConvertedColumn,
    Memo,
    StringFunction,
    per_string,
    remembered,
)

if TYPE_CHECKING:
    from memoradb.core.patterns import pattern as regex
else:
    regex = LazyModule("memoradb.core.patterns.pattern")

_BLOCK: Final = 256
"""The number of strings that CONTAINS searches at once."""

Test: TypeAlias = Callable[[Sequence[str], str], Iterable[bool]]
"""A predicate that tests each string in a sequence against a constant."""


def string_nulls(column: StringColumn) -> BoolArray | None:
    """Return the null mask, or None without allocating one if the column has no nulls."""
    codes = (column.source if isinstance(column, ConvertedColumn) else column).codes
    return codes < 0 if len(codes) and int(codes.min()) < 0 else None


def predicate(
    name: str, test: Test, screen_for: Callable[[str], Screen | None] = lambda _: None
) -> Callable[..., Column | None]:
    """Build the kernel for ``text <name> constant``."""

    def kernel(a: Column, b: Column, memo: Memo | None = None) -> Column | None:
        if isinstance(b, StringColumn) and isinstance(a, (StringColumn, ListColumn)):
            return _per_argument(partial(kernel, memo=memo), a, b)
        if not isinstance(b, ConstantColumn) or type(b.value) is not str:
            return None
        constant = b.value

        def verdicts(strings: Sequence[str]) -> BoolArray:
            step = rows_per_check((strings,), BATCH_ROWS)
            if len(strings) <= step:
                return np.frombuffer(bytearray(test(strings, constant)), np.bool_)
            return np.frombuffer(bytearray().join(bytes(test(s, constant)) for s in slices(strings, step)), np.bool_)

        if isinstance(a, StringColumn):
            found = per_string(a, (name, constant), verdicts, False, memo, screen_for(constant))
            return TypedColumn(Kind.BOOLEAN, found, string_nulls(a))
        if isinstance(a, ConvertedTexts) and not a.is_computed:
            return a.texts.tested(StringFunction(verdicts, False, screen_for(constant), a.convert))
        return _of_list(a.items, verdicts) if isinstance(a, ListColumn) else None

    return kernel


def _per_argument(kernel: Callable[[Column, Column], Column | None], a: Column, b: StringColumn) -> Column | None:
    """Run ``kernel`` on the rows of each distinct string of ``b``, as a constant, if there are enough for each."""
    if len(b) < FEW_ROWS or len(distinct(b.codes[: len(b) // 8])) * FEW_ROWS > len(b):  # a sample rules most out
        return None
    if len(distinct(b.codes)) * FEW_ROWS > len(b):
        return None
    groups, places = rows_by_code(b.codes)
    parts: list[Column] = []
    for rows in checked(groups):
        argument = ConstantColumn(b.item(rows[0]), len(rows))
        if argument.value is None:
            part = TypedColumn(Kind.BOOLEAN, np.zeros(len(rows), np.bool_), np.ones(len(rows), np.bool_))
        else:
            part = kernel(a if len(groups) == 1 else a.take(rows), argument)
        if part is None:
            return None
        parts.append(part)
    return concat(parts).take(places)


def _of_list(items: Sequence[Any], verdicts: Callable[[Sequence[str]], BoolArray]) -> Column | None:
    """Apply a predicate to a list of strings and nulls; return None if it holds other types or no string."""
    kinds = set(map(type, items))
    if kinds == {str}:
        return TypedColumn(Kind.BOOLEAN, verdicts(items))
    if kinds != {str, type(None)}:
        return None
    null = np.fromiter((item is None for item in items), np.bool_, len(items))
    found = np.zeros(len(items), np.bool_)
    found[~null] = verdicts([item for item in items if item is not None])
    return TypedColumn(Kind.BOOLEAN, found, null)


def _matches(strings: Sequence[str], pattern: str) -> Iterable[bool]:
    return regex.compile_pattern(pattern).matches_each(strings)


def _pattern_screen(pattern: str) -> Screen:
    return requiring(lambda: regex.compile_pattern(pattern).required_texts)  # only a string may raise its error


def searched(name: str, test: Callable[[str, str], bool], search: byte_search.Search) -> Callable[..., Column | None]:
    """Build the kernel for a condition from its forms for one string and for bytes."""
    return predicate(name, lambda strings, part: map(test, strings, repeat(part)), partial(searching, search))


def _contain(strings: Sequence[str], part: str) -> Iterable[Any]:
    """Test each string. While matches are rare, one search in a block's joined text rules out the whole block."""
    if len(strings) < 4 * _BLOCK:  # very long strings arrive one at a time
        return map(contains if len(strings) == 1 else operator.contains, strings, repeat(part))
    found, hits = bytearray(), 0
    for number, block in enumerate(slices(strings, _BLOCK)):
        if part not in "".join(block):
            found += bytes(len(block))
        elif (hits := hits + 1) > 1 + number // 2:
            return found + bytearray(map(operator.contains, islice(strings, len(found), None), repeat(part)))
        else:
            found += bytearray(map(operator.contains, block, repeat(part)))
    return found


def _converting(convert: Conversion) -> Callable[..., Column | None]:
    """Build the kernel for a conversion. The result for a dictionary-encoded column is dictionary-encoded too."""

    def kernel(column: Column, characters: Column | None = None, memo: Memo | None = None) -> Column | None:
        if characters is not None:
            return None
        whole = convert
        if isinstance(column, ConvertedTexts) and not column.is_computed and (both := column.convert.then(convert)):
            return ConvertedTexts(column.texts, both)
        if isinstance(column, ConvertedColumn) and not column.is_computed:
            if both := column.converted.convert.then(convert):
                column, whole = column.source, both
        if isinstance(column, ListColumn):
            return None if (texts := Texts.of(column)) is None else ConvertedTexts(texts, convert)
        if not isinstance(column, StringColumn):
            return None
        # One for the statement, so that all output batches share a dictionary.
        shared: Converted = remembered(memo, (whole, column.dictionary), lambda: Converted(whole))
        converted = ConvertedColumn(column, shared, memo)
        if len(column.dictionary) <= FEW_STRINGS:  # putting it off would save nothing
            return StringColumn(converted.codes, converted.dictionary)
        return converted

    return kernel


def _to_string(column: Column, memo: Memo | None = None) -> Column | None:
    """Return a column that holds only strings and nulls as it is."""
    if isinstance(column, (StringColumn, ConvertedTexts)):
        return column
    return column if type(column) is ListColumn and {str, type(None)}.issuperset(map(type, column.items)) else None


def _lengths(strings: Sequence[str]) -> IntArray:
    return np.fromiter(map(len, strings), np.int64, len(strings))


def size(column: StringColumn, memo: Memo | None) -> Column:
    """Return the length of each string in characters."""
    return TypedColumn(Kind.INTEGER, per_string(column, "size", _lengths, 0, memo), string_nulls(column))


KERNELS: dict[str, Callable[..., Column | None]] = {
    "STARTS WITH": searched("STARTS WITH", str.startswith, byte_search.starts_with),
    "ENDS WITH": searched("ENDS WITH", str.endswith, byte_search.ends_with),
    "CONTAINS": predicate("CONTAINS", _contain, partial(searching, byte_search.contains)),
    "=~": predicate("=~", _matches, _pattern_screen),
    "tolower": _converting(Conversion(str.lower)),
    "lower": _converting(Conversion(str.lower)),
    "toupper": _converting(Conversion(str.upper)),
    "upper": _converting(Conversion(str.upper)),
    "trim": _converting(Conversion(trims=True)),
    "btrim": _converting(Conversion(trims=True)),
    "tostring": _to_string,
}
"""The string kernels by name. Each takes the statement's ``memo`` after its column arguments."""
