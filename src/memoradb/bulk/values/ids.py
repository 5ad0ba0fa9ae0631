"""Map the external ids used in files to node ids.

External ids are compared as text: the integer ``7`` equals ``"7"`` but not ``"007"``. Other values use their CSV form,
and whole numbers drop the fraction, so ``7.0`` is ``7`` too. Most ids are canonical decimal integers and are kept as
numbers. Dense integer ids are looked up in an array; otherwise all ids go into one dictionary.

A list or a map is no id (see ``NestedKeys``). The id of several columns is their texts, joined by a control character.
"""

from __future__ import annotations

import itertools
import re
import sys
from collections.abc import Collection, Sequence
from decimal import Decimal
from types import NoneType
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    FloatArray,
    IntArray,
    Kind,
    TypedColumn,
    lift,
    ragged_positions,
)
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.scalars.vectors import Vector
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value
from memoradb.storage.arrow import column_of, decoded

from .text_values import text_of

if TYPE_CHECKING:
    import pyarrow

Key: TypeAlias = int | str

_WHOLE: Final = re.compile(r"^(-?\d+)(\.0+)?$")
_SEPARATOR: Final = "\x1f"
"""Joins the parts of an id of several columns."""
_ESCAPE: Final = "\x1e"
_WHOLE_PART: Final = re.compile(rf"(?<![^{_SEPARATOR}])(-?\d+)\.0+(?![^{_SEPARATOR}])")
_NESTED: Final = frozenset((list, dict, Vector))
_PADDING: Final = " \t\r\n\xa0"
"""What is trimmed from the pieces of a text that is split."""
ANY_SPACE: Final = "(any)"
"""Stands for all id spaces. No header can name it."""
TABLE_SPREAD: Final = 8
"""Maximum array entries per key before switching to a dictionary."""
TABLE_PLACES_MIN: Final = 1 << 16
"""An array of up to this many entries is used however sparse it is."""
_SAMPLED_KEYS: Final = 100
"""Entries of a dictionary from which the size of all is estimated."""


class Keys:
    """The external ids of a part: an integer array, or a mixed list with None for missing ids."""

    __slots__ = ("items", "numbers")

    def __init__(self, numbers: IntArray | None, items: list[Key | None] | None = None) -> None:
        self.numbers = numbers
        self.items = items

    def __len__(self) -> int:
        return len(self.items if self.numbers is None else self.numbers)  # pyright: ignore[reportArgumentType]

    def key(self, row: int) -> Key | None:
        """Return the id of one row."""
        if self.numbers is not None:
            return int(self.numbers[row])
        assert self.items is not None
        return self.items[row]

    def listed(self) -> list[Key | None]:
        """Return all ids as a list."""
        if self.items is None:
            assert self.numbers is not None
            return self.numbers.tolist()
        return self.items

    def take(self, rows: IntArray) -> Keys:
        """Return the ids of the given rows."""
        if self.numbers is not None:
            return Keys(self.numbers.take(rows))
        items = self.listed()
        return Keys(None, [items[i] for i in rows.tolist()])

    def texts(self) -> list[str | None]:
        """Return all ids as strings."""
        return [None if key is None else f"{key}" for key in self.listed()]

    def missing(self, nulls: Collection[str] = ()) -> BoolArray:
        """Return for each row whether it has no id, or one of the texts that stand for none."""
        absent = {None, *Keys.of_texts(list(nulls)).listed()}
        if self.numbers is not None:
            return is_in(self.numbers, np.array([key for key in absent if type(key) is int], np.int64))
        return np.fromiter(map(absent.__contains__, self.listed()), np.bool_, len(self))

    def split(self, separator: str) -> Keys:
        """Read each text as a list of ids, without the spaces around them.

        >>> Keys.of_texts(["a, b", None, "7,"]).split(",").members.listed()
        ['a', 'b', 7]
        """
        lists = [text.split(separator) if text else () for text in self.texts()]
        pieces = list(map(str.strip, itertools.chain.from_iterable(lists), itertools.repeat(_PADDING)))
        lengths = np.fromiter(map(len, lists), np.int64, len(lists))
        return NestedKeys.of_lists(lengths, Keys.of_texts(pieces))

    def blanks(self) -> BoolArray:
        """Return for each row whether its id is missing, empty or only white space."""
        blank = {key for key in set(self.items or ()) if key is None or (type(key) is str and not key.strip())}
        if not blank:
            return np.zeros(len(self), np.bool_)
        return np.fromiter(map(blank.__contains__, self.listed()), np.bool_, len(self))

    def respelled(self) -> Keys:
        """Return the ids with ``7.0`` as ``7`` and the reverse. pandas writes the former beside missing values."""
        return Keys.of_texts([text and _respelled(text) for text in self.texts()])

    @staticmethod
    def of_texts(texts: Sequence[str | None]) -> Keys:
        """Build keys from strings, as an integer array if all are canonical integers."""
        try:
            numbers = list(map(int, texts))  # pyright: ignore[reportArgumentType]
            if list(map(str, numbers)) == list(texts):
                return Keys(np.array(numbers, np.int64))
        except TypeError, ValueError, OverflowError:
            pass  # not all are integers; convert them one by one
        return Keys(None, [_key(text) if text and text[0] <= "9" else text for text in texts])

    @staticmethod
    def of_column(column: Column) -> Keys:
        """Build keys from a column of values."""
        if isinstance(column, TypedColumn) and column.mask is None:
            if column.kind == Kind.INTEGER:
                return Keys(column.data)
            if column.kind == Kind.FLOAT and _are_integers(column.data):
                return Keys(column.data.astype(np.int64))
        values: list[Any] = column.values()
        types = set(map(type, values))
        if types <= {str, NoneType}:
            return Keys.of_texts(values)
        if not _NESTED.isdisjoint(types):
            return NestedKeys.of_values(values)
        return Keys.of_texts([None if value is None else id_text(value) for value in values])

    @staticmethod
    def of_arrow(array: pyarrow.Array[Any], separator: str = "") -> Keys:
        """Build keys from an Arrow array. With a ``separator``, texts are ``split`` before they become objects.

        Raises:
            MemoraDBError: MemQL cannot represent the type or one of the values.
        """
        import pyarrow

        types = pyarrow.types
        if types.is_dictionary(array.type):
            return Keys.of_arrow(decoded(array), separator)
        if types.is_list(array.type) or types.is_large_list(array.type):
            lists: Any = array
            return NestedKeys.of_lists(_lengths(lists), Keys.of_arrow(lists.flatten()))
        is_text = types.is_string(array.type) or types.is_large_string(array.type)
        if is_text and separator:
            return _split(array, separator)
        numbers = _integers(array) if is_text or types.is_integer(array.type) else None
        if numbers is not None:
            return Keys(numbers)
        if is_text:
            return Keys.of_texts(array.to_pylist())
        if types.is_integer(array.type) or types.is_decimal(array.type):  # a column would lose digits
            return Keys.of_texts([None if value is None else id_text(value) for value in array.to_pylist()])
        return Keys.of_column(column_of(array, "id"))


class NestedKeys(Keys):
    """The ids in a column that has lists or maps. To code that expects one id in a row, these rows have none.

    Row i names ``members[offsets[i]:offsets[i + 1]]``: the items of its list that are not blank, or its single id.
    """

    __slots__ = ("is_refused", "members", "offsets")

    def __init__(self, items: list[Key | None], offsets: IntArray, members: Keys, is_refused: BoolArray) -> None:
        super().__init__(None, items)
        self.offsets = offsets
        self.members = members
        self.is_refused = is_refused
        """Whether a row has a map, or a list that holds lists or maps. It then has no members."""

    @staticmethod
    def of_lists(lengths: IntArray, members: Keys) -> NestedKeys:
        """Build keys from the length of each row's list, and the items of all lists."""
        offsets = np.concatenate(([0], np.cumsum(lengths)))
        if (is_blank := members.blanks()).any():
            kept = np.flatnonzero(~is_blank)
            offsets = kept.searchsorted(offsets)
            members = members.take(kept)
        return NestedKeys([None] * len(lengths), offsets, members, np.zeros(len(lengths), np.bool_))

    @staticmethod
    def of_values(values: list[Any]) -> NestedKeys:
        """Build keys from values of any type."""
        lists = [value if type(value) is list else () if value is None else (value,) for value in values]
        is_refused = np.zeros(len(values), np.bool_)
        if not _NESTED.isdisjoint(map(type, itertools.chain.from_iterable(lists))):
            is_refused = np.array([not _NESTED.isdisjoint(map(type, items)) for items in lists])
            lists = [() if refused else items for items, refused in zip(lists, is_refused, strict=True)]
        members = Keys.of_column(lifted(list(itertools.chain.from_iterable(lists))))
        keys = NestedKeys.of_lists(np.fromiter(map(len, lists), np.int64, len(lists)), members)
        keys.is_refused = is_refused
        if not set(map(type, values)) <= {*_NESTED, NoneType}:
            keys.items = Keys.of_column(
                lifted([None if type(value) in _NESTED else value for value in values])
            ).listed()
        return keys

    def rows_of_members(self) -> IntArray:
        """Return the row of each member."""
        return np.repeat(np.arange(len(self)), np.diff(self.offsets))

    def is_nested(self) -> BoolArray:
        """Return for each row whether it has a map, or a list that is not empty."""
        return self.is_refused | (self.missing() & (np.diff(self.offsets) > 0))

    def take(self, rows: IntArray) -> Keys:
        offsets, inner = ragged_positions(self.offsets, rows)
        return NestedKeys(super().take(rows).listed(), offsets, self.members.take(inner), self.is_refused.take(rows))

    def split(self, separator: str) -> Keys:
        """Split the texts that stand beside lists. The items of a list stay whole."""
        if self.missing().all():
            return self
        pieces = super().split(separator)
        assert isinstance(pieces, NestedKeys)
        in_lists = np.flatnonzero(self.missing().take(self.rows_of_members()))
        rows = np.concatenate((self.rows_of_members().take(in_lists), pieces.rows_of_members()))
        members = Keys(None, [*self.members.take(in_lists).listed(), *pieces.members.listed()])
        keys = NestedKeys.of_lists(np.bincount(rows, minlength=len(self)), members.take(rows.argsort(kind="stable")))
        keys.is_refused = self.is_refused
        return keys


def lifted(values: list[Any]) -> Column:
    """Make a column of values from nested JSON. Integers beyond 64 bits, which are mostly ids, become exact texts."""
    try:
        return lift(values)
    except OverflowError:
        return lift([str(value) if type(value) is int and _key(str(value)) != value else value for value in values])


def combined(parts: Sequence[Keys], nulls: Collection[str] = ()) -> Keys:
    """Return the ids that several columns make together. As in SQL, a row that lacks one of the values has no id."""
    if len(parts) == 1:
        return parts[0]
    items: list[Key | None] = list(map(_SEPARATOR.join, zip(*map(_escaped_texts, parts), strict=True)))
    for row in np.flatnonzero(np.any([part.missing(nulls) for part in parts], axis=0)).tolist():
        items[row] = None
    keys = Keys(None, items)
    if nested := [part.is_nested() for part in parts if isinstance(part, NestedKeys)]:
        keys = NestedKeys.of_lists(np.ones(len(items), np.int64), keys)
        keys.items = items
        keys.is_refused = np.logical_or.reduce(nested)
    return keys


def _escaped_texts(keys: Keys) -> list[str]:
    texts = list(map(str, keys.listed()))
    joined = "".join(texts)
    if _SEPARATOR not in joined and _ESCAPE not in joined:
        return texts
    return [text.replace(_ESCAPE, _ESCAPE * 2).replace(_SEPARATOR, f"{_ESCAPE}_") for text in texts]


def shown(key: Key | None) -> str:
    """Format an id for a message.

    >>> print(shown(7), shown(combined([Keys.of_texts(["a"]), Keys.of_texts(["7"])]).key(0)))
    '7' ('a', '7')
    """
    text = str(key)
    return repr(tuple(text.split(_SEPARATOR)) if _SEPARATOR in text else text)


def _respelled(text: str) -> str:
    if _SEPARATOR in text:
        return _WHOLE_PART.sub(r"\1", text)
    return _WHOLE.sub(lambda found: found[1] if found[2] else f"{found[1]}.0", text)


def _lengths(lists: Any) -> IntArray:
    """Return the length of each list in an Arrow array, or 0 for null."""
    lengths = column_of(lists.value_lengths(), "id")
    assert isinstance(lengths, TypedColumn)
    return lengths.data if lengths.mask is None else np.where(lengths.mask, 0, lengths.data)


def _split(texts: Any, separator: str) -> NestedKeys:
    """Do what ``Keys.split`` does to an Arrow array."""
    import pyarrow.compute

    compute: Any = pyarrow.compute  # its functions are generated at import time, unknown to type checkers
    lists = compute.split_pattern(texts, separator)
    return NestedKeys.of_lists(_lengths(lists), Keys.of_arrow(compute.utf8_trim(lists.flatten(), _PADDING)))


def _integers(array: Any) -> IntArray | None:
    """Convert integers or canonical integer strings to int64. Return None if any value is something else."""
    import pyarrow
    import pyarrow.compute

    compute: Any = pyarrow.compute  # its functions are generated at import time, unknown to type checkers
    if array.null_count or not len(array):
        return None
    try:
        compute.cast(array[:64], pyarrow.int64())  # a cast goes on after an error, and each error is slow
        numbers = compute.cast(array, pyarrow.int64())
    except pyarrow.ArrowInvalid:
        return None
    if not pyarrow.types.is_integer(array.type):
        if not compute.all(compute.equal(compute.cast(numbers, array.type), array)).as_py():
            return None
    return np.frombuffer(numbers.buffers()[1], np.int64, len(numbers), numbers.offset * 8)


def _are_integers(numbers: FloatArray) -> bool:
    """Return whether all values are whole numbers that fit in 64 bits."""
    return bool(((np.abs(numbers) < 2.0**63) & (np.trunc(numbers) == numbers)).all())


def id_text(value: Value | Decimal) -> str:
    """Return the text by which a scalar is compared."""
    if type(value) is str:
        return value
    if isinstance(value, Decimal):
        text = f"{value:f}"
        return text.rstrip("0").rstrip(".") if "." in text else text
    if type(value) is float and value.is_integer() and abs(value) < 2.0**63:
        return str(int(value))
    return text_of(value)


def _key(text: str) -> Key:
    if len(text) <= 20 and text.isascii() and text.removeprefix("-").isdigit():
        number = int(text)
        if str(number) == text and INTEGER_MIN <= number <= INTEGER_MAX:
            return number
    return text


def _number(key: Key) -> Key | None:
    return key if isinstance(key, int) else _key(key.lstrip("0") or "0") if key.isdecimal() else None


def zeros_differ(key: Key, lookalike: Key) -> str:
    """Explain why an id does not find its ``IdMap.lookalike``."""
    return (
        f"keys are compared as text, so {str(key)!r} is not {str(lookalike)!r}; "
        "write them alike in both tables, with or without leading zeros"
    )


class IdMap:
    """Maps external ids to node ids within one id space."""

    def __init__(self) -> None:
        self._low = 0
        self._table: IntArray | None = np.zeros(0, np.int64)
        """Node ids indexed by ``key - _low``, with -1 for gaps. None after switching to ``_map``."""
        self._map: dict[Key, int] = {}
        self._count = 0
        self._padded: dict[Key | None, str] | None = None
        """The ids with leading zeros, by their number. Built when a lookup has failed."""

    def __len__(self) -> int:
        return self._count

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        if self._table is not None:
            return self._table.nbytes
        sample = list(itertools.islice(reversed(self._map.items()), _SAMPLED_KEYS))
        sample_bytes = sum(sys.getsizeof(key) + sys.getsizeof(id) for key, id in sample)
        return sys.getsizeof(self._map) + sample_bytes * len(self._map) // max(1, len(sample))

    def find(self, keys: Keys) -> IntArray:
        """Return the node id for each key, or -1 if the key is unknown."""
        table = self._table
        if table is not None:
            if keys.numbers is not None:
                return self._look_up(table, keys.numbers)
            items = keys.listed()  # only the integer keys can be in the array
            found = np.full(len(items), -1, np.int64)
            rows = [row for row, key in enumerate(items) if type(key) is int]
            found[rows] = self._look_up(table, np.array([items[row] for row in rows], np.int64))
            return found
        get = self._map.get
        return np.fromiter(map(get, keys.listed(), itertools.repeat(-1)), np.int64, len(keys))  # pyright: ignore[reportArgumentType, reportCallIssue]

    def lookalike(self, key: Key) -> Key | None:
        """Return the id that differs from an unknown one only by leading zeros, which spreadsheets drop."""
        if self._padded is None:
            self._padded = {_number(one): one for one in self._map if type(one) is str}
        if (number := _number(key)) is None:
            return None
        return number if self.find(Keys(None, [number]))[0] >= 0 else self._padded.get(number)

    def _look_up(self, table: IntArray, numbers: IntArray) -> IntArray:
        if not len(table):
            return np.full(len(numbers), -1, np.int64)
        inside = (numbers >= self._low) & (numbers < self._low + len(table))
        if inside.all():
            return table.take(numbers - self._low)
        return np.where(inside, table.take(np.where(inside, numbers - self._low, 0)), -1)

    def repeated(self, keys: Keys) -> IntArray:
        """Return the rows whose key is already mapped or occurs in an earlier row."""
        numbers = keys.numbers
        if numbers is None or not self._fits(numbers):
            self._to_map()
        if self._table is not None and numbers is not None and len(numbers):
            places = np.arange(len(numbers))
            scratch = np.empty(len(self._table), np.int64)
            # Assign in reverse, so that the first row with each key wins.
            scratch[numbers[::-1] - self._low] = places[::-1]
            again = scratch.take(numbers - self._low) != places
            return np.flatnonzero(again | (self._look_up(self._table, numbers) >= 0))
        items = keys.listed()
        fresh = set(items)
        if len(fresh) == len(items) and self._map.keys().isdisjoint(fresh):  # pyright: ignore[reportArgumentType]
            return np.zeros(0, np.int64)
        found: list[int] = []
        seen: set[Key] = set()
        for row, key in enumerate(items):
            if key is not None:
                if key in seen or key in self._map:
                    found.append(row)
                seen.add(key)
        return np.array(found, np.int64)

    def add(self, keys: Keys, ids: IntArray) -> None:
        """Map new keys to node ids. The caller must have removed duplicates using ``repeated``."""
        self._count += len(keys)
        self._padded = None
        if self._table is not None and keys.numbers is not None and self._fits(keys.numbers):
            if len(keys):
                self._table[keys.numbers - self._low] = ids
            return
        self._to_map()
        self._map.update(zip(keys.listed(), ids.tolist(), strict=True))  # pyright: ignore[reportArgumentType, reportCallIssue]
        self._map.pop(None, None)  # pyright: ignore[reportArgumentType, reportCallIssue]

    def _fits(self, numbers: IntArray) -> bool:
        """Grow the array to cover these keys. Return False if it would become too sparse or is no longer in use."""
        table = self._table
        if table is None:
            return False
        if not len(numbers):
            return True
        low, high = int(numbers.min()), int(numbers.max())
        if len(table):
            low, high = min(low, self._low), max(high, self._low + len(table) - 1)
            if low == self._low and high - low < len(table):
                return True
        places = high - low + 1
        if places > max(TABLE_PLACES_MIN, TABLE_SPREAD * (self._count + len(numbers))):
            return False
        # Overallocate by half, so that ascending keys do not force a copy for every part.
        room = places + (places // 2 if len(table) else 0)
        larger = np.full(room, -1, np.int64)
        larger[self._low - low : self._low - low + len(table)] = table
        self._table, self._low = larger, low
        return True

    def _to_map(self) -> None:
        if self._table is not None:
            held = np.flatnonzero(self._table >= 0)
            self._map = dict(zip((held + self._low).tolist(), self._table.take(held).tolist(), strict=True))
            self._table = None
