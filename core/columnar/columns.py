"""Columns: the values of one variable across the rows of a batch, in one of several representations.

A ``ListColumn`` holds arbitrary Python values, on which the reference functions of ``core.semantics`` operate. The
other representations are optimisations: a kernel either recognises one or falls back to ``values()``. Dates and times
have theirs in ``core.temporal.columns`` and vectors in ``core.columnar.vector_columns``; durations stay in lists
because no integer encoding orders them.

A variable's representation may differ from one batch to the next. Columns are immutable by convention: never write into
the arrays of a column that other code created.

Null is ``None`` among Python values. Typed columns have a mask that is True for nulls, or None if there are none.
"""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from enum import IntEnum
from functools import cached_property
from itertools import repeat
from operator import is_, length_hint
from typing import Any, Final, Protocol, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..concurrency.cancellation import check_cancelled
from ..encoding.packed_vectors import PACKABLE, Packed, pack
from ..numeric.arrays import distinct, distinct_places, is_run, item_positions, offsets_of
from ..scalars.allocation import counted
from ..temporal.columns import KINDS, TemporalColumn, concat_temporal, temporal_column
from ..values import NodeRef, PathRef, RelationshipRef, Value
from .encoded_strings import Bytes, EncodedStrings
from .vector_columns import VectorColumn, concat_vectors, pack_all, vector_column

IntArray: TypeAlias = NDArray[np.int64]
BoolArray: TypeAlias = NDArray[np.bool_]
FloatArray: TypeAlias = NDArray[np.float64]

_CONVERTED_MAX: Final = 1 << 17
"""Maximum values converted to or from an array in one call, which holds the interpreter lock. Commits convert columns
too, so conversions of scalars never check for cancellation.
"""

_FEW_STRINGS: Final = 32
"""Fewer strings than this are fetched from their dictionary one by one."""

_GATHERED_STRINGS_MIN: Final = 512
"""The rows from which repeated strings are gathered from an array. That takes 9 instead of 27 nanoseconds for a row."""

_LISTED_ITEMS: Final = 16_384
"""The number of list items that become Python objects between cancellation checks."""

_TWO_DIGITS: Final = [f"{number:02}" for number in range(100)]

SHARED_ITEMS_MIN: Final = 32
"""The length above which a list is worth sharing between however few rows."""

REPEATED_ROWS_MIN: Final = 64
"""The minimum rows for keeping repeated values out of a Python list. Kernels type the operands of no smaller batch."""


class Kind(IntEnum):
    """The element type of a typed column, with the numpy type of its data."""

    BOOLEAN = 0  # bool
    INTEGER = 1  # int64
    FLOAT = 2  # float64
    NODE = 3  # int64, slots
    RELATIONSHIP = 4  # int64, slots


class Column(Protocol):
    """The interface of all column representations. Positions are int64."""

    def __len__(self) -> int: ...

    def item(self, position: int) -> Value:
        """Return the value at ``position``."""
        ...

    def values(self) -> list[Value]:
        """Return all values as Python objects, with ``None`` for null. The caller must not modify the list."""
        ...

    def take(self, positions: IntArray) -> Column:
        """Return a column of the values at ``positions``, in that order."""
        ...

    def slice(self, start: int, stop: int) -> Column:
        """Return the rows from ``start`` up to ``stop``, as a view if possible."""
        ...

    def nulls(self) -> BoolArray | None:
        """Return a mask that is True for nulls, or None if there are no nulls."""
        ...


class ListColumn:
    """A column of arbitrary values, stored as a Python list."""

    __slots__ = ("items",)

    def __init__(self, items: list[Value]) -> None:
        self.items = items

    def __len__(self) -> int:
        return len(self.items)

    def __repr__(self) -> str:
        return f"ListColumn({self.items!r})"

    def item(self, position: int) -> Value:
        return self.items[position]

    def values(self) -> list[Value]:
        return self.items

    def take(self, positions: IntArray) -> Column:
        items = self.items
        if len(items) == 1 and type(items[0]) is list and len(positions) > 1:
            return ConstantColumn(items[0], len(positions))
        if len(positions) >= REPEATED_ROWS_MIN and len(positions) >= 2 * len(items):
            if type(items[0]) is list and all(map(is_, items, repeat(items[0]))):  # one list, as above
                return ConstantColumn(items[0], len(positions))
            return RepeatedColumn(ListColumn(items), positions.copy())  # the caller may reuse its array
        return ListColumn([items[i] for i in positions.tolist()])

    def slice(self, start: int, stop: int) -> Column:
        return ListColumn(self.items[start:stop])

    def nulls(self) -> BoolArray | None:
        flags = bytearray(map(is_, self.items, repeat(None)))
        return np.frombuffer(flags, np.bool_) if True in flags else None


class FinishedColumn(ListColumn):
    """Values of known size and shape, without references to elements, so that a result need not inspect them.

    ``copy`` makes a deep copy of one, or is None if they are immutable. A client needs copies even of new values,
    because the statement may also have stored them.
    """

    __slots__ = ("copy", "size_bytes")

    def __init__(self, items: list[Value], size_bytes: int, copy: Callable[[Value], Value] | None = None) -> None:
        self.items, self.size_bytes, self.copy = items, size_bytes, copy


class RepeatedColumn(ListColumn):
    """Values that an expansion or a join has repeated. Row i is ``entries[codes[i]]``.

    Kernels type the entries, or compute on them, before they are repeated. Other readers build ``items`` on demand.
    """

    def __init__(self, entries: ListColumn, codes: IntArray) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.entries = entries
        self.codes = codes

    @cached_property
    def items(self) -> list[Value]:  # pyright: ignore[reportIncompatibleVariableOverride]
        entries = self.entries.items
        return [entries[code] for code in self.codes.tolist()]

    def __len__(self) -> int:
        return len(self.codes)

    def item(self, position: int) -> Value:
        return self.entries.items[int(self.codes[position])]

    def take(self, positions: IntArray) -> Column:
        return self.entries.take(self.codes.take(positions))

    def slice(self, start: int, stop: int) -> Column:
        return self.entries.take(self.codes[start:stop])

    def nulls(self) -> BoolArray | None:
        mask = self.entries.nulls()
        if mask is None:
            return None
        mask = mask.take(self.codes)
        return mask if mask.any() else None

    def used(self) -> tuple[Column, IntArray]:
        """Return the entries that some row has, and each row's position among them."""
        used, codes = renumbered(self.codes, len(self.entries))
        return (self.entries if used is None else self.entries.take(used)), codes


def renumbered(codes: NDArray[Any], count: int) -> tuple[IntArray | None, IntArray]:
    """Return those of ``count`` codes that occur, or None if all do, and each code's position among them."""
    if count == 1:
        return None, codes
    if count > 8 * len(codes):
        used = distinct(codes)
        return used, used.searchsorted(codes)
    is_used = np.zeros(count, np.bool_)
    is_used[codes] = True
    if is_used.all():
        return None, codes
    return np.flatnonzero(is_used), (np.cumsum(is_used) - 1).take(codes)


class MapColumn(ListColumn):
    """Maps with the same keys, of which there is at least one. ``entries`` has a column for each."""

    def __init__(self, entries: dict[str, Column]) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.entries = entries

    @cached_property
    def items(self) -> list[Value]:  # pyright: ignore[reportIncompatibleVariableOverride]
        return maps_of(list(self.entries), [column.values() for column in self.entries.values()])

    def __len__(self) -> int:
        return len(next(iter(self.entries.values())))

    def item(self, position: int) -> Value:
        return {key: column.item(position) for key, column in self.entries.items()}

    def take(self, positions: IntArray) -> Column:
        return MapColumn({key: column.take(positions) for key, column in self.entries.items()})

    def slice(self, start: int, stop: int) -> Column:
        return MapColumn({key: column.slice(start, stop) for key, column in self.entries.items()})

    def nulls(self) -> None:
        return None


def maps_of(keys: Sequence[str], columns: Sequence[Sequence[Value]]) -> list[Value]:
    """Build a map for each row from the values of each key."""
    return list(map(dict, map(zip, repeat(keys), zip(*columns, strict=True))))


class ElementIds(ListColumn):
    """Element ids without nulls. Row i is ``prefix`` followed by the digits of ``ids[i]``."""

    def __init__(self, prefix: str, ids: IntArray) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.prefix = prefix
        self.ids = ids

    @cached_property
    def items(self) -> list[Value]:  # pyright: ignore[reportIncompatibleVariableOverride]
        prefix, ids = self.prefix, self.ids
        if len(ids) < 1_000 or not is_run(ids):
            return [f"{prefix}{number}" for number in ids.tolist()]
        # Concatenating is much faster than formatting, and consecutive ids share all but their last digits.
        first, last = ids.item(0), ids.item(-1)
        heads = [f"{prefix}{hundreds}" for hundreds in range(first // 100, last // 100 + 1)]
        made: list[Value] = [head + tail for head in heads for tail in _TWO_DIGITS]
        if first < 100:
            made[:100] = [f"{prefix}{number}" for number in range(100)]
        del made[first % 100 + len(ids) :], made[: first % 100]
        return made

    def __len__(self) -> int:
        return len(self.ids)

    def take(self, positions: IntArray) -> Column:
        return ElementIds(self.prefix, self.ids.take(positions))

    def slice(self, start: int, stop: int) -> Column:
        return ElementIds(self.prefix, self.ids[start:stop])

    def nulls(self) -> None:
        return None


class ConstantColumn:
    """A column with the same value in every row, used for literals and parameters."""

    __slots__ = ("length", "value")

    def __init__(self, value: Value, length: int) -> None:
        self.value = value
        self.length = length

    def __len__(self) -> int:
        return self.length

    def __repr__(self) -> str:
        return f"ConstantColumn({self.value!r}, {self.length})"

    def item(self, position: int) -> Value:
        return self.value

    def values(self) -> list[Value]:
        return [self.value] * self.length

    def take(self, positions: IntArray) -> Column:
        return ConstantColumn(self.value, len(positions))

    def slice(self, start: int, stop: int) -> Column:
        return ConstantColumn(self.value, max(0, min(stop, self.length) - start))

    def nulls(self) -> BoolArray | None:
        return np.ones(self.length, np.bool_) if self.value is None and self.length else None


class TypedColumn:
    """A column of numbers, booleans or element slots in one numpy array; ``mask`` is True for nulls."""

    __slots__ = ("data", "kind", "mask")

    def __init__(self, kind: Kind, data: NDArray[Any], mask: BoolArray | None = None) -> None:
        self.kind = kind
        self.data = data
        self.mask = mask

    def __len__(self) -> int:
        return len(self.data)

    def __repr__(self) -> str:
        return f"TypedColumn({self.kind.name}, {self.values()!r})"

    def item(self, position: int) -> Value:
        if self.mask is not None and self.mask[position]:
            return None
        value = self.data[position].item()
        if self.kind == Kind.NODE:
            return NodeRef(value)
        if self.kind == Kind.RELATIONSHIP:
            return RelationshipRef(value)
        return value

    def values(self) -> list[Value]:
        if len(self.data) > _CONVERTED_MAX:
            parts = (self.slice(i, i + _CONVERTED_MAX).values() for i in range(0, len(self), _CONVERTED_MAX))
            return list(itertools.chain.from_iterable(parts))
        items: list[Value] = self.data.tolist()
        if self.kind == Kind.NODE:
            items = [NodeRef(i) for i in items]
        elif self.kind == Kind.RELATIONSHIP:
            items = [RelationshipRef(i) for i in items]
        if self.mask is not None:
            for i in np.flatnonzero(self.mask).tolist():
                items[i] = None
        return items

    def take(self, positions: IntArray) -> TypedColumn:
        mask = None if self.mask is None else self.mask.take(positions)
        return TypedColumn(self.kind, self.data.take(positions), mask)

    def slice(self, start: int, stop: int) -> Column:
        mask = None if self.mask is None else self.mask[start:stop]
        return TypedColumn(self.kind, self.data[start:stop], mask)

    def nulls(self) -> BoolArray | None:
        return self.mask


class Dictionary(Protocol):
    """The distinct strings of a dictionary-encoded column. Codes are dense, stable and not in sort order."""

    def __len__(self) -> int: ...

    def string(self, code: int) -> str:
        """Return the string for ``code``."""
        ...

    def strings(self) -> Sequence[str]:
        """Return all strings, indexed by code."""
        ...

    def decode(self, codes: list[int]) -> list[str]:
        """Return the string for each code. Codes must not be negative."""
        ...

    def pieces(self, codes: NDArray[Any], as_bytes: bool) -> Iterator[EncodedStrings | list[str]]:
        """Yield the strings of distinct ascending codes in order, in pieces of bounded size.

        A piece with enough strings is encoded if it is stored so, or if the caller prefers it ``as_bytes``. Its spans
        then ascend, and its text may be a view of a file.
        """
        ...

    def code(self, string: str) -> int:
        """Return the code of ``string``, or -1 if it is not in the dictionary."""
        ...

    def ranks(self) -> IntArray:
        """Return each string's rank in code point order, indexed by code."""
        ...

    def ranking_work(self) -> int:
        """Estimate the work of the next call of ``ranks``, in strings sorted."""
        ...

    def spend_unranked(self, work: int) -> int:
        """Count work that kept ranks would save, and return its sum since the last sort."""
        ...


class StringColumn:
    """A column of strings stored as int32 dictionary codes; -1 is null."""

    __slots__ = ("codes", "dictionary")

    def __init__(self, codes: NDArray[np.int32], dictionary: Dictionary) -> None:
        self.codes = codes
        self.dictionary = dictionary

    def __len__(self) -> int:
        return len(self.codes)

    def __repr__(self) -> str:
        return f"StringColumn({self.values()!r})"

    def item(self, position: int) -> Value:
        code = int(self.codes[position])
        return None if code < 0 else self.dictionary.string(code)

    def values(self) -> list[Value]:
        if len(self.codes) < _FEW_STRINGS:  # asking for all strings may decode all of them
            return [None if c < 0 else self.dictionary.string(c) for c in self.codes.tolist()]
        if 2 * (size := len(self.dictionary)) + _GATHERED_STRINGS_MIN <= len(self.codes):
            is_used = np.zeros(size + 1, np.bool_)  # the last cell is for null
            is_used[self.codes] = True
            used = np.flatnonzero(is_used[:-1])
            by_code = np.empty(size + 1, object)
            by_code[used] = np.fromiter(self.dictionary.decode(used.tolist()), object, len(used))
            return by_code.take(self.codes).tolist()
        strings = self.dictionary.strings()
        if isinstance(strings, list):
            return [None if c < 0 else strings[c] for c in self.codes.tolist()]
        # This dictionary decodes lazily. Fetch each string once, in code order for locality.
        codes, places = distinct_places(self.codes)
        decoded: list[Value] = [None] if codes[0] < 0 else []
        for piece in self.dictionary.pieces(codes[len(decoded) :], as_bytes=False):
            decoded += piece if isinstance(piece, list) else piece.decoded()
        return decoded if places is None else np.fromiter(decoded, object, len(decoded)).take(places).tolist()

    def utf8(self) -> tuple[IntArray, Bytes]:
        """Return the offsets and UTF-8 bytes of the rows as new arrays. A null is empty."""
        if not len(self.codes):
            return np.zeros(1, np.int64), np.zeros(0, np.uint8)
        codes, places = distinct_places(self.codes)
        parts = [EncodedStrings.of([""])] if codes[0] < 0 else []
        for piece in self.dictionary.pieces(codes[len(parts) :], as_bytes=False):
            check_cancelled()
            parts.append(EncodedStrings.of(piece) if isinstance(piece, list) else piece)
        packed = EncodedStrings.joined(parts)
        return packed if places is None else EncodedStrings.at(*packed).take(places).packed()

    def take(self, positions: IntArray) -> Column:
        return StringColumn(self.codes.take(positions), self.dictionary)

    def slice(self, start: int, stop: int) -> Column:
        return StringColumn(self.codes[start:stop], self.dictionary)

    def nulls(self) -> BoolArray | None:
        mask = self.codes < 0
        return mask if mask.any() else None


class RaggedColumn:
    """A column of lists. Row i is ``child[offsets[i]:offsets[i+1]]``; ``mask`` is True for null lists."""

    def __init__(self, offsets: IntArray, child: Column, mask: BoolArray | None = None) -> None:
        self.offsets = offsets
        self.child = child
        self.mask = mask

    def __len__(self) -> int:
        return len(self.offsets) - 1

    def __repr__(self) -> str:
        return f"RaggedColumn({self.values()!r})"

    def spans(self) -> tuple[Column, IntArray, IntArray]:
        """Return a column of items, and each list's start and length in it, without copying. A null has length 0."""
        return self.child, self.offsets[:-1], self.lengths()

    def lengths(self) -> IntArray:
        """Return the length of each list, and 0 for a null. Do not modify the result."""
        lengths = self.offsets[1:] - self.offsets[:-1]
        return lengths if self.mask is None else np.where(self.mask, 0, lengths)

    def item(self, position: int) -> Value:
        if self.mask is not None and self.mask[position]:
            return None
        start, stop = int(self.offsets[position]), int(self.offsets[position + 1])
        return list(self.child.slice(start, stop).values())

    def values(self) -> list[Value]:
        items = self.child.values()
        bounds = self.offsets.tolist()
        lists: list[Value] = [items[a:b] for a, b in itertools.pairwise(bounds)]
        if self.mask is not None:
            for i in np.flatnonzero(self.mask).tolist():
                lists[i] = None
        return lists

    @cached_property
    def _shared(self) -> tuple[NDArray[np.object_], BoolArray]:
        """The lists that ``shared_values`` has built, and a mask of their rows."""
        return np.empty(len(self), object), np.zeros(len(self), np.bool_)

    def shared_values(self, positions: IntArray) -> list[Value]:
        """Return the values at ``positions``. Each list is built once, however many rows and batches ask for it."""
        lists, is_built = self._shared
        if len(new := distinct(positions.compress(~is_built.take(positions)))):
            some = self if len(new) == len(self) else self.copied(new)
            lists[new] = np.fromiter(some._paced_values(lists), object, len(new))
            is_built[new] = True
        return lists.take(positions).tolist()

    def _paced_values(self, holder: object) -> list[Value]:
        """Return ``values()``, built in steps. They count against the memory limit while ``holder`` lives."""
        if len(self.child) <= _LISTED_ITEMS:
            return self.values()
        from ..ram.footprint import items_bytes  # which imports this module

        items: list[Value] = []
        for start in range(0, len(self.child), _LISTED_ITEMS):
            check_cancelled()
            some = self.child.slice(start, start + _LISTED_ITEMS).values()
            counted(holder, 8 * len(some) + items_bytes(some))
            items += some
        return RaggedColumn(self.offsets, ListColumn(items), self.mask).values()

    @cached_property
    def with_null(self) -> RaggedColumn:
        """These lists followed by a null."""
        mask = np.zeros(len(self), np.bool_) if self.mask is None else self.mask
        return RaggedColumn(np.append(self.offsets, self.offsets[-1]), self.child, np.append(mask, True))

    def take(self, positions: IntArray) -> Column:
        is_long = len(positions) > 8 and len(self.child) > SHARED_ITEMS_MIN * len(self)
        if is_long or len(positions) >= REPEATED_ROWS_MIN:
            if len(self) == 1:
                return ConstantColumn(self.shared_values(positions[:1])[0], len(positions))
            lists_max = min(len(self), 1 + np.count_nonzero(positions[1:] != positions[:-1]))
            if len(positions) >= 2 * lists_max:
                return CodedLists(positions.copy(), self)  # the caller may reuse its array
        return self.copied(positions)

    def copied(self, positions: IntArray) -> RaggedColumn:
        """Return the lists at ``positions``, each with its own copy of the items."""
        offsets, inner = ragged_positions(self.offsets, positions)
        mask = None if self.mask is None else self.mask.take(positions)
        return RaggedColumn(offsets, self.child.take(inner), mask)

    def slice(self, start: int, stop: int) -> Column:
        offsets = self.offsets[start : stop + 1]
        child = self.child.slice(int(offsets[0]), int(offsets[-1])) if len(offsets) else self.child
        mask = None if self.mask is None else self.mask[start:stop]
        return RaggedColumn(offsets - offsets[0], child, mask)

    def nulls(self) -> BoolArray | None:
        return self.mask


class CodedLists(RaggedColumn):
    """Lists that many rows share, such as label sets or what an expansion repeats. Row i is ``entries[codes[i]]``.

    Reading ``offsets`` or ``child`` copies each row's items. Readers of lists that may be long use ``spans``.
    """

    def __init__(self, codes: IntArray, entries: RaggedColumn) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.codes = codes
        self.entries = entries
        self.mask = None if entries.mask is None else entries.mask.take(codes)

    @cached_property
    def _expanded(self) -> RaggedColumn:
        entries = self.entries
        if len(entries.child) == len(entries) <= len(self) and np.diff(entries.offsets).all():
            return RaggedColumn(np.arange(len(self) + 1), entries.child.take(self.codes))  # one item per list
        return entries.copied(self.codes)

    @property
    def offsets(self) -> IntArray:  # pyright: ignore[reportIncompatibleVariableOverride]
        return self._expanded.offsets

    @property
    def child(self) -> Column:  # pyright: ignore[reportIncompatibleVariableOverride]
        return self._expanded.child

    def __len__(self) -> int:
        return len(self.codes)

    def spans(self) -> tuple[Column, IntArray, IntArray]:
        offsets = self.entries.offsets
        starts = offsets.take(self.codes)
        lengths = offsets[1:].take(self.codes) - starts
        return self.entries.child, starts, lengths if self.mask is None else np.where(self.mask, 0, lengths)

    def lengths(self) -> IntArray:
        return self.spans()[2]

    def used(self) -> tuple[RaggedColumn, IntArray]:
        """Return the entries that some row has, and each row's position among them."""
        used, codes = renumbered(self.codes, len(self.entries))
        return (self.entries if used is None else self.entries.copied(used)), codes

    def as_repeated(self) -> Column:
        """Return the same rows as Python lists, each of which the column holds once."""
        used, codes = renumbered(self.codes, len(self.entries))
        lists = self.entries.shared_values(np.arange(len(self.entries)) if used is None else used)
        return ListColumn(lists).take(codes)

    def item(self, position: int) -> Value:
        return self.entries.shared_values(self.codes.take([position]))[0]

    def values(self) -> list[Value]:
        return self.entries.shared_values(self.codes)

    def take(self, positions: IntArray) -> Column:
        return CodedLists(self.codes.take(positions), self.entries)

    def slice(self, start: int, stop: int) -> Column:
        return CodedLists(self.codes[start:stop], self.entries)


class PathColumn:
    """A column of paths, stored as int64 slots.

    Row i has the relationships ``relationships[offsets[i]:offsets[i+1]]``. It has one more node than relationships, so
    its nodes start at ``nodes[offsets[i] + i]``.
    """

    __slots__ = ("mask", "nodes", "offsets", "relationships")

    def __init__(
        self,
        offsets: IntArray,
        nodes: IntArray,
        relationships: IntArray,
        mask: BoolArray | None = None,
    ) -> None:
        self.offsets = offsets
        self.nodes = nodes
        self.relationships = relationships
        self.mask = mask

    def __len__(self) -> int:
        return len(self.offsets) - 1

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.values()!r})"

    def item(self, position: int) -> Value:
        if self.mask is not None and self.mask[position]:
            return None
        a, b = int(self.offsets[position]), int(self.offsets[position + 1])
        nodes = self.nodes[a + position : b + position + 1].tolist()
        return PathRef(tuple(nodes), tuple(self.relationships[a:b].tolist()))

    def values(self) -> list[Value]:
        nodes, relationships = self.nodes.tolist(), self.relationships.tolist()
        bounds = self.offsets.tolist()
        paths: list[Value] = [
            PathRef(tuple(nodes[a + i : b + i + 1]), tuple(relationships[a:b]))
            for i, (a, b) in enumerate(itertools.pairwise(bounds))
        ]
        if self.mask is not None:
            for i in np.flatnonzero(self.mask).tolist():
                paths[i] = None
        return paths

    def take(self, positions: IntArray) -> Column:
        if len(self.relationships) > SHARED_ITEMS_MIN * len(self):
            paths_max = min(len(self), 1 + np.count_nonzero(positions[1:] != positions[:-1]))
            if len(positions) >= 2 * paths_max:
                return CodedPaths(positions.copy(), self)  # the caller may reuse its array
        return self.copied(positions)

    def copied(self, positions: IntArray) -> PathColumn:
        """Return the paths at ``positions``, each with its own copy of the slots."""
        offsets, inner = ragged_positions(self.offsets, positions)
        node_offsets = self.offsets + np.arange(len(self.offsets))
        _, inner_nodes = ragged_positions(node_offsets, positions)
        mask = None if self.mask is None else self.mask.take(positions)
        return PathColumn(offsets, self.nodes.take(inner_nodes), self.relationships.take(inner), mask)

    def slice(self, start: int, stop: int) -> Column:
        return self.take(np.arange(start, min(stop, len(self))))

    def nulls(self) -> BoolArray | None:
        return self.mask


class CodedPaths(PathColumn):
    """Long paths that many rows share, as when a path's own nodes are unwound. Row i is ``entries[codes[i]]``.

    Reading ``offsets``, ``nodes`` or ``relationships`` copies each row's path.
    """

    def __init__(self, codes: IntArray, entries: PathColumn) -> None:  # pyright: ignore[reportMissingSuperCall]
        self.codes = codes
        self.entries = entries
        self.mask = None if entries.mask is None else entries.mask.take(codes)

    @cached_property
    def _expanded(self) -> PathColumn:
        return self.entries.copied(self.codes)

    @property
    def offsets(self) -> IntArray:  # pyright: ignore[reportIncompatibleVariableOverride]
        return self._expanded.offsets

    @property
    def nodes(self) -> IntArray:  # pyright: ignore[reportIncompatibleVariableOverride]
        return self._expanded.nodes

    @property
    def relationships(self) -> IntArray:  # pyright: ignore[reportIncompatibleVariableOverride]
        return self._expanded.relationships

    def __len__(self) -> int:
        return len(self.codes)

    def item(self, position: int) -> Value:
        return self.entries.item(self.codes.item(position))

    def take(self, positions: IntArray) -> Column:
        return self.entries.take(self.codes.take(positions))


def ragged_positions(offsets: IntArray, positions: IntArray) -> tuple[IntArray, IntArray]:
    """Return the new offsets and the child positions needed to gather the ragged rows at ``positions``.

    >>> ragged_positions(np.array([0, 2, 2, 5]), np.array([2, 0]))
    (array([0, 3, 5]), array([2, 3, 4, 0, 1]))
    """
    starts = offsets.take(positions)
    gathered = offsets_of(offsets.take(positions + 1) - starts)
    return gathered, item_positions(starts, gathered)


def node_column(slots: IntArray, mask: BoolArray | None = None) -> TypedColumn:
    """Wrap node slots in a column."""
    return TypedColumn(Kind.NODE, slots, mask)


def relationship_column(slots: IntArray, mask: BoolArray | None = None) -> TypedColumn:
    """Wrap relationship slots in a column."""
    return TypedColumn(Kind.RELATIONSHIP, slots, mask)


_LIFT: Final = {
    bool: (Kind.BOOLEAN, np.bool_),
    int: (Kind.INTEGER, np.int64),
    float: (Kind.FLOAT, np.float64),
}
_LIFTED_TYPES: Final = frozenset((*_LIFT, *KINDS, NodeRef, RelationshipRef))


def lift(items: list[Value]) -> Column:
    """Return a typed column if all non-null ``items`` have one supported type, otherwise a list column.

    >>> lift([1, None, 3])
    TypedColumn(INTEGER, [1, None, 3])
    >>> lift([1, 2.0])
    ListColumn([1, 2.0])
    """
    if len(items) > _CONVERTED_MAX:
        parts = [lift(items[i : i + _CONVERTED_MAX]) for i in range(0, len(items), _CONVERTED_MAX)]
        return ListColumn(items) if any(type(part) is ListColumn for part in parts) else concat(parts)
    types = set(map(type, items))
    has_null = type(None) in types
    types.discard(type(None))
    if len(types) != 1:
        return ListColumn(items)
    of = types.pop()
    mask = np.fromiter(map(is_, items, itertools.repeat(None)), np.bool_, len(items)) if has_null else None
    if of is NodeRef or of is RelationshipRef:
        slots = np.fromiter((0 if v is None else v.slot for v in items), np.int64, len(items))
        return TypedColumn(Kind.NODE if of is NodeRef else Kind.RELATIONSHIP, slots, mask)
    if of in KINDS:
        return temporal_column(KINDS[of], items) or ListColumn(items)
    if of not in _LIFT:
        return ListColumn(items)
    kind, dtype = _LIFT[of]
    filled = [0 if v is None else v for v in items] if has_null else items
    return TypedColumn(kind, np.array(filled, dtype), mask)


def lift_column(column: Column) -> Column:
    """Apply ``lift`` to a column of Python values. Return ``column`` itself if that gives no typed column."""
    if isinstance(column, RepeatedColumn):
        entries, codes = column.used()
        lifted = lift_column(entries)
        return column if lifted is entries else lifted.take(codes)
    if type(column) is not ListColumn:
        return column
    # The first values rule out most columns of mixed or other types, which then pay for no pass over all rows.
    types = set(map(type, column.items[:16])) - {type(None)}
    if len(types) > 1 or not types <= _LIFTED_TYPES:
        return column
    lifted = lift(column.items)
    return column if type(lifted) is ListColumn else lifted


def with_packed(items: list[Value]) -> Column:
    """Make a column of values, some of which may be ``Packed``."""
    return vector_column(items) if Packed in map(type, items) else ListColumn(items)


def packed_values(column: Column) -> list[Value]:
    """Return a column's values without unpacking its vectors; the inverse of ``with_packed``."""
    return column.packed_values() if isinstance(column, VectorColumn) else column.values()


def packed(column: Column) -> Column:
    """Return a ``VectorColumn`` in which all is packed that can be, or ``column`` itself if nothing can."""
    if isinstance(column, RaggedColumn):
        child = column.spans()[0]
        if isinstance(child, StringColumn) or (isinstance(child, TypedColumn) and child.kind is not Kind.FLOAT):
            return column
    if isinstance(column, (ListColumn, RaggedColumn)):
        items = column.values()
        return column if PACKABLE.isdisjoint(map(type, items)) else pack_all(items) or column
    if isinstance(column, ConstantColumn) and type(column.value) in PACKABLE and (one := pack_all([column.value])):
        return one.take(np.zeros(column.length, np.int64))
    if isinstance(column, VectorColumn):
        if column.others is not None:
            rest = np.flatnonzero(column.references == 0)
            column = column.replaced(rest, [pack(value) or value for value in column.others.take(rest).tolist()])
        return column if column.references.any() else ListColumn(column.other_values())
    return column


def _joined_mask(columns: Sequence[Column]) -> BoolArray | None:
    masks = [c.nulls() for c in columns]
    if all(m is None for m in masks):
        return None
    return np.concatenate([np.zeros(len(c), np.bool_) if m is None else m for c, m in zip(columns, masks, strict=True)])


def _joined_offsets(parts: Sequence[IntArray]) -> IntArray:
    return offsets_of(np.concatenate([np.diff(offsets) for offsets in parts]))


def _concat_with_constants(columns: Sequence[Column]) -> Column | None:
    """Concatenate typed columns and constants, such as the hits and misses of an optional match, if they are long."""
    lengths = [len(column) for column in columns]
    if sum(lengths) < REPEATED_ROWS_MIN * len(columns):
        return None
    has_values = [not isinstance(column, ConstantColumn) or column.value is not None for column in columns]
    typed: list[Column] = []
    for column in itertools.compress(columns, has_values):
        if isinstance(column, ConstantColumn) and type(column.value) in _LIFTED_TYPES:
            typed.append(lift([column.value]).take(np.zeros(len(column), np.int64)))
        elif isinstance(column, (TypedColumn, StringColumn, TemporalColumn)):
            typed.append(column)
        else:
            return None
    if not typed:
        return None
    is_value = np.repeat(has_values, lengths)
    return take_or_null(concat(typed), np.where(is_value, np.cumsum(is_value) - 1, -1))


def _concat_lists(lists: Sequence[RaggedColumn]) -> RaggedColumn:
    children = [c.child.slice(int(c.offsets[0]), int(c.offsets[-1])) for c in lists]
    child = concat([items for items in children if len(items)] or children[:1])  # an empty one has no type
    return RaggedColumn(_joined_offsets([c.offsets for c in lists]), child, _joined_mask(lists))


def _concat_coded(lists: Sequence[RaggedColumn]) -> CodedLists:
    """Concatenate lists of which some are shared. The result has each entry that is in use once."""
    coded = [c if isinstance(c, CodedLists) else CodedLists(np.arange(len(c)), c) for c in lists]
    sources = list(dict.fromkeys(c.entries for c in coded))
    starts = np.cumsum([0, *map(len, sources)])
    start_of = dict(zip(sources, starts.tolist(), strict=False))
    codes = np.concatenate([c.codes + start_of[c.entries] for c in coded])
    if len(sources) == 1:
        return CodedLists(codes, sources[0])
    used, codes = renumbered(codes, int(starts[-1]))
    if used is not None:
        parts = np.split(used, used.searchsorted(starts[1:-1]))
        sources = [source.copied(part - start_of[source]) for source, part in zip(sources, parts, strict=True)]
    return CodedLists(codes, _concat_lists(sources))


def lists_like(model: Column, column: Column) -> Column:
    """Encode lists like those of ``model``, if it has strings of a dictionary or typed items, and they allow it.

    >>> lists_like(RaggedColumn(np.array([0, 1]), lift([7])), ListColumn([[1, 2], None])).child
    TypedColumn(INTEGER, [1, 2])
    """
    if not isinstance(model, RaggedColumn):
        return column
    model_items = model.entries.child if isinstance(model, CodedLists) else model.child
    if not isinstance(model_items, (StringColumn, TypedColumn)):
        return column
    no_items = model_items.slice(0, 0)
    if isinstance(column, RaggedColumn):  # only one without items can lack the model's type and still fit
        is_empty = not isinstance(column, CodedLists) and not len(column.child)
        return RaggedColumn(column.offsets, no_items, column.mask) if is_empty else column
    lists: list[Any] = column.values()
    if not {list, type(None)}.issuperset(map(type, lists)):
        return column
    offsets = np.fromiter(itertools.accumulate(map(length_hint, lists), initial=0), np.int64)  # 0 for null
    if offsets.item(-1) > SHARED_ITEMS_MIN * max(len(lists), REPEATED_ROWS_MIN):  # rows may share such long lists
        return column
    items = list(itertools.chain.from_iterable(filter(None, lists)))
    child = _items_like(model_items, items) if items else no_items
    return column if child is None else RaggedColumn(offsets, child, column.nulls())


def _items_like(model: StringColumn | TypedColumn, items: list[Any]) -> Column | None:
    if isinstance(model, TypedColumn):
        lifted = lift(items)
        return lifted if isinstance(lifted, TypedColumn) and lifted.kind == model.kind else None
    if set(map(type, items)) != {str}:
        return None
    codes = {text: model.dictionary.code(text) for text in dict.fromkeys(items)}
    if -1 in codes.values():
        return None
    return StringColumn(np.fromiter(map(codes.__getitem__, items), np.int32, len(items)), model.dictionary)


def _like(model: Column, column: Column) -> Column:
    """Bring a column of Python values into the form of ``model`` if they allow it, and else return it as it is."""
    if type(column) is not ListColumn:
        return column
    items = column.items
    if isinstance(model, (TypedColumn, TemporalColumn)):
        return ConstantColumn(None, len(items)) if items.count(None) == len(items) else lift(items)
    if isinstance(model, MapColumn) and all(type(item) is dict and [*item] == [*model.entries] for item in items):
        return MapColumn({key: ListColumn([item[key] for item in items]) for key in model.entries})
    return lists_like(model, column)


def concat(columns: Sequence[Column]) -> Column:
    """Concatenate columns, keeping a typed representation if all of them share it.

    Small batches are evaluated as Python values. These take the form of a long column, rather than the reverse.
    """
    if len(columns) == 1:
        return columns[0]
    if ListColumn in map(type, columns) and len(model := max(columns, key=len)) >= REPEATED_ROWS_MIN:
        if type(model) is not ListColumn:
            columns = [_like(model, column) for column in columns]
    if ConstantColumn in map(type, columns) and (joined := _concat_with_constants(columns)) is not None:
        return joined
    first = columns[0]
    if isinstance(first, TypedColumn) and all(isinstance(c, TypedColumn) and c.kind == first.kind for c in columns):
        data = np.concatenate([c.data for c in columns])  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType, reportUnknownArgumentType]
        return TypedColumn(first.kind, data, _joined_mask(columns))
    if isinstance(first, StringColumn) and all(
        isinstance(c, StringColumn) and c.dictionary is first.dictionary for c in columns
    ):
        codes = np.concatenate([c.codes for c in columns])  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType, reportUnknownArgumentType]
        return StringColumn(codes, first.dictionary)
    if isinstance(first, TemporalColumn):
        temporal = [c for c in columns if isinstance(c, TemporalColumn) and c.kind == first.kind]
        if len(temporal) == len(columns):
            return concat_temporal(temporal, _joined_mask(columns))
    if isinstance(first, RaggedColumn):
        lists = [c for c in columns if isinstance(c, RaggedColumn)]
        if len(lists) == len(columns):
            return _concat_coded(lists) if CodedLists in map(type, lists) else _concat_lists(lists)
    if isinstance(first, MapColumn):
        keys = list(first.entries)
        maps = [c.entries for c in columns if isinstance(c, MapColumn) and list(c.entries) == keys]
        if len(maps) == len(columns):
            return MapColumn({key: concat([entries[key] for entries in maps]) for key in keys})
    if isinstance(first, PathColumn):
        paths = [c for c in columns if isinstance(c, PathColumn)]
        if len(paths) == len(columns):
            nodes, relationships = (np.concatenate([getattr(c, n) for c in paths]) for n in ("nodes", "relationships"))
            offsets = _joined_offsets([c.offsets for c in paths])
            return PathColumn(offsets, nodes, relationships, _joined_mask(columns))
    if VectorColumn in map(type, columns):
        return concat_vectors([c if isinstance(c, VectorColumn) else vector_column(c.values()) for c in columns])
    items: list[Value] = []
    for column in columns:
        items.extend(column.values())
    return ListColumn(items)


def _spread(column: RaggedColumn | PathColumn, places: IntArray, length: int) -> Column:
    """Scatter a list or path column to ``places`` in a column of ``length`` rows; other rows are null."""
    lengths = np.zeros(length, np.int64)
    lengths[places] = np.diff(column.offsets)
    offsets = np.zeros(length + 1, np.int64)
    np.cumsum(lengths, out=offsets[1:])
    mask = np.ones(length, np.bool_)
    mask[places] = False if column.mask is None else column.mask
    if isinstance(column, RaggedColumn):
        return RaggedColumn(offsets, column.child, mask)
    nodes = np.zeros(int(offsets[-1]) + length, np.int64)
    own = np.ones(len(nodes), np.bool_)
    own[offsets[:-1].compress(mask) + np.flatnonzero(mask)] = False  # a null path has one placeholder node
    held = np.ones(len(column.nodes), np.bool_)
    if column.mask is not None:
        held[column.offsets[:-1].compress(column.mask) + np.flatnonzero(column.mask)] = False
    nodes[own] = column.nodes.compress(held)
    return PathColumn(offsets, nodes, column.relationships, mask)


def take_or_null(column: Column, positions: IntArray) -> Column:
    """Gather like ``Column.take``, but give null for position -1, as an optional match does for misses.

    >>> take_or_null(lift([7, 8]), np.array([1, -1]))
    TypedColumn(INTEGER, [8, None])
    """
    missing = positions < 0
    if not missing.any():
        return column.take(positions)
    if len(column) == 0:
        return ConstantColumn(None, len(positions))
    if isinstance(column, ConstantColumn):
        return take_or_null(lift([column.value]), np.minimum(positions, 0))
    if isinstance(column, (RaggedColumn, PathColumn)):
        hits = column.take(positions.compress(~missing))
        if isinstance(hits, CodedLists):
            codes = np.full(len(positions), len(hits.entries))
            codes[~missing] = hits.codes
            return CodedLists(codes, hits.entries.with_null)
        if isinstance(hits, (RaggedColumn, PathColumn)):
            return _spread(hits, np.flatnonzero(~missing), len(positions))
    taken = column.take(np.where(missing, 0, positions))
    if isinstance(taken, TypedColumn):
        mask = missing if taken.mask is None else taken.mask | missing
        return TypedColumn(taken.kind, taken.data, mask)
    if isinstance(taken, StringColumn):
        return StringColumn(np.where(missing, -1, taken.codes).astype(np.int32), taken.dictionary)
    if isinstance(taken, TemporalColumn):
        mask = missing if taken.mask is None else taken.mask | missing
        return TemporalColumn(taken.kind, taken.arrays, taken.zones, mask)
    if isinstance(taken, VectorColumn):
        if taken.others is not None:
            taken.others[missing] = None
        return VectorColumn(taken.blocks, np.where(missing, 0, taken.references), taken.others)
    if isinstance(taken, RepeatedColumn):
        entries = ListColumn([*taken.entries.items, None])
        return RepeatedColumn(entries, np.where(missing, len(entries) - 1, taken.codes % len(taken.entries)))
    items = list(taken.values())
    for i in np.flatnonzero(missing).tolist():
        items[i] = None
    return ListColumn(items)
