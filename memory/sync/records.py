"""What stores have said about one node, and how two such records merge.

A record has the values that no later write has replaced, each with the store and segment that wrote it. A store's
version vector tells what it has seen. So a value that a store has seen, but no longer has, was replaced or removed, and
needs no tombstone. This is the observed-remove set of Bieniusa and others, "An optimized conflict-free replicated set".
"""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import blake2b
from typing import Final, NamedTuple, TypeAlias

import msgspec

Name: TypeAlias = bytes
"""The encoded label, identifying value and space of a node."""
Cell: TypeAlias = tuple[str, Name]
"""A property with an empty name, or a relationship type with the name of its end."""
Vector: TypeAlias = Mapping[str, int]
"""For each store, the number of its last segment that was seen."""

PIECE_NODES: Final = 2_048
"""The nodes whose records are decoded, or written by one statement, at once."""

CLAIM: Final[Cell] = ("claim", b"")
METADATA: Final[Cell] = ("metadata", b"")
BORN: Final[Cell] = ("", b"")
"""Has an entry for each store that created the node. Nothing replaces these, so only deletion removes one."""


class Entry(NamedTuple):
    """One value of a cell. Of concurrent ones the greatest counts, so clocks only decide within a ``rank``."""

    field: str
    end: Name
    rank: int
    time_us: int
    store: str
    number: int
    value: bytes

    @property
    def cell(self) -> Cell:
        """The cell that it is a value of."""
        return self.field, self.end

    def is_in(self, seen: Vector) -> bool:
        """Return whether a store with this vector has seen the entry."""
        return seen.get(self.store, 0) >= self.number


Record: TypeAlias = frozenset[Entry]
EMPTY: Final[Record] = frozenset()


def winners(record: Record) -> dict[Cell, Entry]:
    """Return the entry that counts in each cell."""
    return {entry.cell: entry for entry in sorted(record)}


def entries(record: Record, cell: Cell) -> list[Entry]:
    """Return the concurrent entries of a cell. The last one counts."""
    return sorted(entry for entry in record if entry.cell == cell)


def edit(record: Record, now: Mapping[Cell, Entry], *, again: Cell | None = None) -> Record:
    """Return a record whose cells have the values of ``now``. Unchanged ones keep their entries, except ``again``."""
    old = winners(record)
    unchanged: set[Cell] = set()
    written: list[Entry] = []
    for cell, entry in now.items():
        if cell != again and cell in old and old[cell].value == entry.value:
            unchanged.add(cell)
        else:
            written.append(entry)
    kept = [entry for entry in record if entry.cell in unchanged]
    return frozenset(kept + written)


def join(ours: Record, our_seen: Vector, theirs: Record, their_seen: Vector) -> Record:
    """Return the entries that both stores have, and those that one has and the other has not seen.

    >>> old, new, rival = (Entry("claim", b"", 0, 0, *dot, b"") for dot in (("a", 1), ("a", 2), ("b", 1)))
    >>> join(frozenset([old]), {"a": 1}, frozenset([new]), {"a": 2}) == {new}
    True
    >>> join(frozenset([rival]), {"a": 1, "b": 1}, frozenset([new]), {"a": 2}) == {new, rival}
    True
    """
    kept = [entry for entry in ours if entry in theirs or not entry.is_in(their_seen)]
    added = [entry for entry in theirs if not entry.is_in(our_seen)]
    return frozenset(kept + added)


def doubtful(ours: Record, our_seen: Vector, theirs: Record, their_seen: Vector) -> Record:
    """Return the entries that ``join`` drops although nothing newer replaces them. A repair writes them again."""
    joined = join(ours, our_seen, theirs, their_seen)
    dropped = (ours | theirs) - joined
    replaced = {entry.cell for entry in joined - (ours & theirs)}
    return frozenset(entry for entry in dropped if entry.cell not in replaced)


def has_lost_birth(record: Record, joined: Record) -> bool:
    """Return whether the other side of a join had deleted the node that ``record`` describes."""
    return any(entry.cell == BORN for entry in record - joined)


def digest(name: Name, record: Record) -> int:
    """Return a hash of a record. That of a store is the exclusive or of these, so a change updates it."""
    if not record:
        return 0
    encoded = msgspec.msgpack.encode((name, sorted(record)))
    return int.from_bytes(blake2b(encoded, digest_size=8).digest(), "big") >> 1


def merged(first: Vector, second: Vector) -> dict[str, int]:
    """Return the vector of a store that has seen both."""
    return {store: max(first.get(store, 0), second.get(store, 0)) for store in sorted({*first, *second})}


def covers(seen: Vector, other: Vector) -> bool:
    """Return whether ``seen`` includes all that ``other`` does."""
    return all(seen.get(store, 0) >= number for store, number in other.items())
