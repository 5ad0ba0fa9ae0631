"""The record of *expunged* nodes, whose deletion also takes them and their relationships out of the history.

An erasure is rare, has a receipt, and is purged at once from every copy. Expunging is routine: the history hides the
nodes at once (``history.without_expunged``), each directory purges them within a week, and backups keep what
they have.

The ids are a list that only grows, so a count tells how far a directory has purged it. The log has the whole value of
each note that a commit writes, which is why the list is stored in pieces.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Mapping
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import WriteConflict
from memoradb.core.spaces import SPACE, SpaceSet, digest_of
from memoradb.core.values import Value

from .view import EXPUNGED, Element, GraphView

PIECE_IDS: Final = 4_096
"""Ids in one note. Most are consecutive, so a piece has a few hundred bytes."""
_BY_SPACE: Final = f"{EXPUNGED}.spaces"
"""Name of the note with a commit's own ids, by the digests of their spaces. Only the log's copy of it is read."""


def expunged_ids(notes: Mapping[str, Any], after: int = 0) -> IntArray:
    """Return the ids in the order of their recording, apart from the first ``after``."""
    first = after // PIECE_IDS
    numbers = range(first, -(-notes.get(EXPUNGED, 0) // PIECE_IDS))
    pieces = [_unpack(notes[f"{EXPUNGED}.{number}"]) for number in numbers]
    return np.concatenate([np.zeros(0, np.int64), *pieces])[after - first * PIECE_IDS :]


def appending(notes: Mapping[str, Any], ids: IntArray) -> dict[str, Value]:
    """Return the notes that add some ids to the list."""
    count = notes.get(EXPUNGED, 0)
    first = count // PIECE_IDS
    tail = np.concatenate([expunged_ids(notes, first * PIECE_IDS), np.sort(ids)])
    written: dict[str, Value] = {EXPUNGED: count + len(ids)}
    for number, start in enumerate(range(0, len(tail), PIECE_IDS), first):
        written[f"{EXPUNGED}.{number}"] = _pack(tail[start : start + PIECE_IDS])
    return written


def check_unchanged(read: Mapping[str, Value], latest: Mapping[str, Value]) -> None:
    """Raise WriteConflict if the list has grown since a transaction that adds to it has read it."""
    if read.get(EXPUNGED) != latest.get(EXPUNGED):
        raise WriteConflict("Another run of retention committed first.", hint="Run it again.")


def spaces_note(before: GraphView, ids: IntArray, written: Mapping[str, Any]) -> tuple[str, Value]:
    """Return the note for ``expunged_from``, given the state before the commit and the notes that it has so far."""
    slots = before.slots_of_ids(Element.NODE, ids)
    spaces = before.property(Element.NODE, slots.compress(slots >= 0), SPACE).values()
    by_space: dict[str, list[int]] = {}
    for id, space in zip(ids.compress(slots >= 0).tolist(), spaces, strict=True):
        by_space.setdefault(str(space or ""), []).append(id)
    groups = [[digest_of(space), _pack(np.array(members))] for space, members in by_space.items()]
    return _BY_SPACE, [*written.get(_BY_SPACE, ()), *groups]


def expunged_from(spaces: SpaceSet, written: Iterable[tuple[str, Any]]) -> set[int]:
    """Return the ids that a commit with some notes has expunged from these spaces.

    The history no longer tells the space of such a node, but a feed of that space must still report the deletion.
    """
    found: set[int] = set()
    if groups := dict(written).get(_BY_SPACE):
        named = set(map(digest_of, spaces.names))
        for digest, packed in groups:
            if (digest in named) != spaces.is_all_but:
                found.update(_unpack(packed).tolist())
    return found


def _pack(ids: IntArray) -> bytes:
    return zlib.compress(np.diff(ids, prepend=0).astype("<i8").tobytes())


def _unpack(packed: bytes) -> IntArray:
    return np.frombuffer(zlib.decompress(packed), "<i8").cumsum()
