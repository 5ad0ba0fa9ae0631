"""A skip index over the log, so that reading one element's history does not scan every commit.

The log is divided into blocks of ``BLOCK`` positions. The first read of a block stores the ids it changed in bitmaps of
a few kilobytes, which are persisted in groups. Missing or damaged files are rebuilt from the log. Ids are stored modulo
2^32, so the index has false positives but no false negatives.

Blocks that were read, including the unfinished last one, are also indexed in memory by shorter spans.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import StorageError

from ..changeset import Changeset
from ..changeset.compact import Shape, shape_of
from ..disk.vfs import Vfs
from ..graph.bitmaps import bitmap_of
from ..view import Element
from .records import Entry, Records

BLOCK: Final = 4_096
"""Number of log positions per block."""
FILE_BLOCKS: Final = 64
"""Number of blocks per index file."""
SPAN_BYTES: Final = 512 * 1024
"""Bytes of encoded changesets after which a span ends."""
SPAN_POSITIONS: Final = 512
"""A span also ends at each multiple of this position, and thus with its block."""
_SPANNED_BLOCKS_MAX: Final = 64
"""Number of blocks whose spans are kept."""
_MASK: Final = 0xFFFFFFFF
_MAGIC: Final = b"MEMORTCH"
_HEAD: Final = struct.Struct("<8sII")

_ACTIONS: Final = {
    Element.NODE: ("node", "set node", "label", "unlabel", "drop"),
    Element.RELATIONSHIP: ("relationship", "set relationship", "delete"),
}


class ChangedIds(Struct, frozen=True):
    """The ids created, updated or deleted in one block of the log."""

    nodes: BitMap
    relationships: BitMap

    def names(self, element: Element, identity: int) -> bool:
        """Return whether the block may contain a change to the element."""
        return identity & _MASK in (self.nodes if element is Element.NODE else self.relationships)


class ChangeIndex:
    """The lazily built change index of one log. Thread-safe."""

    def __init__(self, records: Records, vfs: Vfs | None = None, directory: str = "") -> None:
        """Create an index that is persisted in ``directory``, or kept in memory if ``vfs`` is None."""
        self._records = records
        self._vfs = vfs
        self._directory = directory
        self._known: dict[int, ChangedIds] = {}
        self._spans: dict[int, dict[int, tuple[int, ChangedIds]]] = {}
        """By block, and by the position that a span follows: its last position and its ids."""
        self._looked: set[int] = set()
        """Numbers of the index files for which a load was already attempted."""
        self._lock = SectionLock()

    def entries_of(
        self, element: Element, identity: int, after: int, upto: int, check: Callable[[], None] = lambda: None
    ) -> Iterator[Entry]:
        """Yield the log entries that change an element, in order. Calls ``check`` once per block."""
        while after < upto:
            check()
            block = after // BLOCK
            end = min((block + 1) * BLOCK, upto)
            known = self._block(block)
            if known is None or known.names(element, identity):
                learns = known is None and (after, end) == (block * BLOCK, (block + 1) * BLOCK)
                yield from self._search_block(element, identity, after, end, learns)
            after = end

    def _search_block(self, element: Element, identity: int, after: int, upto: int, learns: bool) -> list[Entry]:
        """Return an element's entries in part of one block, and index the spans that are read for the first time."""
        block = after // BLOCK
        with self._lock:
            spans = self._spans[block] = self._spans.pop(block, {})
            if len(self._spans) > _SPANNED_BLOCKS_MAX:
                del self._spans[next(iter(self._spans))]
        candidates: list[Entry] = []
        parts: list[ChangedIds] = []
        while after < upto and after in spans:
            end, ids = spans[after]
            parts.append(ids)
            if ids.names(element, identity):
                candidates += self._records.entries(after, min(end, upto))
            after = end
        rest: list[Entry] = []
        size = 0
        for entry in self._records.entries(after, upto):
            rest.append(entry)
            size += len(entry.payload) if isinstance(entry.payload, bytes) else 0
            if size >= SPAN_BYTES or entry.position % SPAN_POSITIONS == 0:
                parts.append(ids := changed_ids(rest))
                spans[after] = entry.position, ids
                if ids.names(element, identity):
                    candidates += rest
                after, rest, size = entry.position, [], 0
        if learns:
            parts.append(changed_ids(rest))
            nodes, relationships = [ids.nodes for ids in parts], [ids.relationships for ids in parts]
            self._learn(block, ChangedIds(BitMap.union(*nodes), BitMap.union(*relationships)))
        return matching(candidates + rest, element, identity)

    def _block(self, block: int) -> ChangedIds | None:
        with self._lock:
            number = block // FILE_BLOCKS
            if self._vfs is not None and number not in self._looked:
                self._looked.add(number)
                self._known |= self._read(self._vfs, number)
            return self._known.get(block)

    def _learn(self, block: int, touched: ChangedIds) -> None:
        with self._lock:
            self._known[block] = touched
            first = block // FILE_BLOCKS * FILE_BLOCKS
            found = [self._known.get(first + i) for i in range(FILE_BLOCKS)]
            if self._vfs is None or any(t is None for t in found):
                return
            raw = b"".join(
                len(part).to_bytes(4, "little") + part
                for t in found
                if t is not None
                for part in (t.nodes.serialize(), t.relationships.serialize())
            )
            try:
                self._vfs.make_directory(self._directory)
                path = self._path(first // FILE_BLOCKS)
                self._vfs.write_atomically(path, _HEAD.pack(_MAGIC, first, crc32c(raw)) + raw)
            except StorageError:
                return  # for example a full disk: keep the blocks in memory and rebuild them after a restart

    def _path(self, number: int) -> str:
        return f"{self._directory}/touched-{number:06d}.bin"

    def _read(self, vfs: Vfs, number: int) -> dict[int, ChangedIds]:
        """Load the blocks of an index file. A missing or damaged file gives an empty result."""
        path = self._path(number)
        try:
            data = vfs.read(path) if vfs.exists(path) else b""
        except StorageError:
            return {}
        if len(data) < _HEAD.size:
            return {}
        magic, first, checksum = _HEAD.unpack_from(data)
        raw = data[_HEAD.size :]
        if magic != _MAGIC or first != number * FILE_BLOCKS or crc32c(raw) != checksum:
            return {}
        parts: list[BitMap] = []
        at = 0
        while at < len(raw):
            end = at + 4 + int.from_bytes(raw[at : at + 4], "little")
            parts.append(BitMap.deserialize(raw[at + 4 : end]))
            at = end
        return {first + i: ChangedIds(*parts[2 * i : 2 * i + 2]) for i in range(len(parts) // 2)}


def changed_ids(entries: Iterable[Entry]) -> ChangedIds:
    """Collect the ids of all elements that the entries create, update or delete."""
    small, large = _by_shape(entries)
    found: dict[Element, list[BitMap]] = {Element.NODE: [BitMap()], Element.RELATIONSHIP: [BitMap()]}
    for shape, these in small.items():
        rows = _table(shape, these)
        for element in Element:
            found[element] += (bitmap_of(ids.ravel() & _MASK) for ids in _ids(shape, rows, element))
    for entry in large:
        changeset = entry.changeset(values=False)
        for element in Element:
            runs, single = _ids_of(changeset, element)
            found[element] += (BitMap(range(first & _MASK, (first & _MASK) + count)) for first, count in runs)
            found[element] += (bitmap_of(ids & _MASK) for ids in single if len(ids))
    return ChangedIds(*(BitMap.union(*found[element]) for element in (Element.NODE, Element.RELATIONSHIP)))


def matching(entries: Iterable[Entry], element: Element, identity: int) -> list[Entry]:
    """Return the entries that change an element, in log order."""
    small, large = _by_shape(entries)
    found: list[Entry] = []
    for shape, these in small.items():
        rows = _table(shape, these)
        hits = np.zeros(len(these), np.bool_)
        for ids in _ids(shape, rows, element):
            hits |= (ids == identity).any(axis=1)
        found += (these[i] for i in np.flatnonzero(hits).tolist())
    for entry in large:
        runs, single = _ids_of(entry.changeset(values=False), element)
        if any(first <= identity < first + count for first, count in runs) or any(
            bool((ids == identity).any()) for ids in single
        ):
            found.append(entry)
    return sorted(found, key=lambda entry: entry.position)


def _by_shape(entries: Iterable[Entry]) -> tuple[dict[Shape, list[Entry]], list[Entry]]:
    """Split entries into compact ones, grouped by shape, and all others."""
    small: dict[Shape, list[Entry]] = {}
    large: list[Entry] = []
    for entry in entries:
        shape = shape_of(entry.payload) if isinstance(entry.payload, bytes) else None
        if shape is None:
            large.append(entry)
        else:
            small.setdefault(shape, []).append(entry)
    return small, large


def _table(shape: Shape, entries: list[Entry]) -> NDArray[Any]:
    return shape.table([entry.payload for entry in entries if isinstance(entry.payload, bytes)])


def _ids(shape: Shape, rows: NDArray[Any], element: Element) -> Iterator[IntArray]:
    for step in shape.steps:
        if step.action in _ACTIONS[element]:
            yield shape.ids_of(step, rows)


def _ids_of(changeset: Changeset, element: Element) -> tuple[list[tuple[int, int]], list[IntArray]]:
    """Return the (first id, count) runs that a changeset creates, and the ids it updates or deletes."""
    single = [change.ids for change in changeset.properties if change.element is element]
    if element is Element.NODE:
        single += (change.ids for change in changeset.labels)
        return [(new.first_id, new.count) for new in changeset.new_nodes], [*single, changeset.delete_nodes]
    return [(new.first_id, new.count) for new in changeset.new_relationships], [*single, changeset.delete_relationships]
