"""Build the strings and lists of expressions within the length limits and the statement's memory limit.

Python does not report when a string or list is freed. A ``Ledger`` therefore keeps a reference to each large value, and
drops those that nothing else refers to. As the last owner, it can also free a huge list in pieces.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextvars import ContextVar
from itertools import chain
from sys import getrefcount, getsizeof
from typing import Any, Final, Protocol

from .. import limits
from ..concurrency.pieces import HUGE, ITEMS, paced, slices, spend
from ..errors import LimitError, QueryMemoryExceeded
from ..values import Value

SHORT_LIST: Final = 64
"""Lists up to this length are not counted. A batch of them takes a few tens of megabytes at most."""

SHORT_TEXT: Final = 1_024
"""Strings up to this length are not counted."""

PROBE_BYTES: Final = 16 << 20
"""Growth of a statement's memory between calls of ``probe``."""

_SWEEP_BYTES: Final = 1 << 20


def probe(bytes: int = 0) -> None:
    """Raise MemoryError unless the system would grant ``bytes`` and a reserve. No page is touched.

    Once small objects have used up all memory, Python cannot even handle the error, and other threads fail too.
    """
    import numpy as np  # not at load time: `memoradb mcp` lists its tools without NumPy

    np.empty(bytes + 8 * PROBE_BYTES, np.uint8)


class Budget(Protocol):
    """A statement's memory limit, and the bytes that its operators hold."""

    @property
    def memory_limit(self) -> int: ...

    @property
    def held_bytes(self) -> int: ...

    @property
    def claimed_bytes(self) -> int: ...

    def claim(self, total: int, unallocated: int) -> None: ...


class Ledger:
    """The large values that one statement's expressions have made and that may still be in use."""

    __slots__ = ("_due", "_entries", "_probed", "_shared", "_shared_bytes", "budget", "bytes")

    def __init__(self, budget: Budget) -> None:
        self.budget = budget
        self.bytes = self._probed = self._shared_bytes = 0
        self._due = _SWEEP_BYTES
        self._entries: dict[int, tuple[Any, int]] = {}
        self._shared: dict[int, int] = {}
        """The bytes of the entries that operators count too."""

    @property
    def total(self) -> int:
        """The bytes of the statement's values and operators together."""
        return self.bytes + max(0, self.budget.held_bytes - self._shared_bytes)

    def require(self, bytes: int) -> None:
        """Raise QueryMemoryExceeded unless there is room for ``bytes`` more."""
        limit = self.budget.memory_limit
        if self.bytes + bytes > self._due or self.total + bytes > min(limit, self.budget.claimed_bytes):
            self.sweep()
            if self.total + bytes > limit:
                raise QueryMemoryExceeded(
                    f"The statement needs more than {limit:,} bytes.",
                    limit="QUERY_MEMORY_BYTES",
                    value=limit,
                    hint="Build shorter lists and strings, or fewer of them.",
                )
            if self.total + bytes > self.budget.claimed_bytes:
                self.budget.claim(self.total + bytes, bytes)
        if self.bytes + bytes > self._probed + PROBE_BYTES:
            probe(bytes)
            self._probed = self.bytes + bytes

    def add(self, value: object, bytes: int) -> None:
        """Count ``bytes`` more for as long as ``value`` lives."""
        _, before = self._entries.get(id(value), (None, 0))
        self._entries[id(value)] = value, before + bytes
        self.bytes += bytes

    def share(self, values: Sequence[object], sample: Sequence[object]) -> None:
        """Note that an operator counts ``values``. They are looked up only if their ``sample`` has an entry."""
        known = self._entries.keys()
        if not known.isdisjoint(map(id, sample)):
            for key in map(id, paced(values)):
                if key in known and key not in self._shared:
                    self._shared[key] = bytes = self._entries[key][1]
                    self._shared_bytes += bytes

    def sweep(self) -> None:
        """Free the unused values, newest first because they may contain older ones."""
        entries = self._entries
        for key in reversed(list(entries)):
            if getrefcount(entries[key][0]) == 2:  # the entry and the argument
                value, bytes = entries.pop(key)
                self.bytes -= bytes
                self._shared_bytes -= self._shared.pop(key, 0)
                while value.__class__ is list and value:
                    del value[-ITEMS:]
        self._due = self.bytes + _SWEEP_BYTES + 1_024 * len(entries)


LEDGER: Final[ContextVar[Ledger | None]] = ContextVar("ledger", default=None)
"""The ledger of the statement whose operators this thread is running. It is not set during the statement's commit."""


def memory_limit() -> int:
    """Return the current statement's memory limit in bytes."""
    ledger = LEDGER.get()
    return limits.QUERY_MEMORY_BYTES if ledger is None else ledger.budget.memory_limit


def out_of_memory() -> QueryMemoryExceeded:
    """Return the error that stands for Python's MemoryError."""
    return QueryMemoryExceeded(
        "The statement needs more memory than the system provides.",
        limit="QUERY_MEMORY_BYTES",
        value=limits.QUERY_MEMORY_BYTES,
        hint="Work on less data at a time, or give the process more memory.",
    )


def require(bytes: int) -> None:
    """Raise QueryMemoryExceeded unless the current statement has room for ``bytes`` more."""
    if (ledger := LEDGER.get()) is not None:
        ledger.require(bytes)


def counted[T](value: T, bytes: int) -> T:
    """Charge ``bytes`` to the current statement for as long as ``value`` lives, and return it."""
    if (ledger := LEDGER.get()) is not None:
        ledger.require(bytes)
        ledger.add(value, bytes)
    return value


def check_list_length(length: int, what: str) -> None:
    """Raise LimitError if the operation ``what`` would make too long a list."""
    if length > limits.LIST_LENGTH_MAX:
        raise LimitError(f"{what} would make {length} elements.", limit="LIST_LENGTH_MAX", value=limits.LIST_LENGTH_MAX)


def new_list(length: int, what: str, item_bytes: int = 0) -> list[Value]:
    """Return an empty list, charged for the ``length`` elements of ``item_bytes`` that the caller will add."""
    check_list_length(length, what)
    made: list[Value] = []
    return counted(made, length * (8 + item_bytes)) if length > SHORT_LIST else made


class _Chained:
    """The elements of several lists. Given their number, ``extend`` allocates once and never moves the list."""

    def __init__(self, parts: Sequence[Sequence[Value]]) -> None:
        self._parts = parts

    def __len__(self) -> int:
        return sum(map(len, self._parts))

    def __iter__(self) -> Iterator[Value]:
        return chain.from_iterable(chain.from_iterable(map(slices, self._parts)))


def joined_list(parts: Sequence[Sequence[Value]], what: str, item_bytes: int = 0) -> list[Value]:
    """Concatenate ``parts`` into a counted list."""
    made = new_list(length := sum(map(len, parts)), what, item_bytes)
    if 4 * length >= HUGE and length > ITEMS * len(parts):
        made.extend(_Chained(parts))
        return made
    for part in parts:
        for piece in slices(part) if len(part) > ITEMS else (part,):
            made += piece
    spend(len(made) >> 2)
    return made


def sliced_list(items: list[Value], where: slice) -> list[Value]:
    """Return ``items[where]`` as a counted list."""
    if len(items) <= SHORT_LIST or len(places := range(len(items))[where]) <= SHORT_LIST:
        return items[where]
    made = new_list(len(places), "A slice")
    for some in slices(places):
        stop = some[-1] + places.step
        made += items[some[0] : None if stop < 0 else stop : places.step]
    return made


def joined_text(pieces: Iterable[str], length: int, *sources: str) -> str:
    """Concatenate ``pieces`` into a counted string. They have about ``length`` characters, taken from ``sources``."""
    width = 1 if all(map(str.isascii, sources)) else max(min(4, getsizeof(s) // (len(s) or 99)) for s in sources)
    _admit_text(length, width)
    made = ""
    for part in _admitted(pieces, length, width):
        made += part  # CPython usually grows the string in place; one ``join`` would copy everything in one call
    is_new = id(made) not in map(id, sources)  # a closure over ``made`` would prevent growing it in place
    return counted(made, getsizeof(made)) if is_new and len(made) > SHORT_TEXT else made


def _admitted(pieces: Iterable[str], length: int, width: int) -> Iterator[str]:
    """Yield the pieces joined into a few parts, checking the limits again once they exceed ``length``."""
    total = yielded = 0
    part: list[str] = []
    for piece in pieces:
        if (total := total + len(piece)) > length:
            _admit_text(total, width)
        part.append(piece)
        if total - yielded >= 2 * HUGE:
            yield "".join(part)
            part, yielded = [], total
    yield "".join(part)


def _admit_text(length: int, width: int) -> None:
    if length > limits.STRING_LENGTH_MAX:
        raise LimitError(
            f"The result would be a string of {length} characters.",
            limit="STRING_LENGTH_MAX",
            value=limits.STRING_LENGTH_MAX,
        )
    require(length * width)
