"""The entries of the document index, and which of them a snapshot may use.

The index has only the latest state. The writer removes an entry before it changes what that was made from, and notes
the node in a journal. Any thread may then make the entry again from a snapshot. Three rules keep that right:

- An entry from a snapshot is refused if its node has changed since.
- A reader may use an entry unless its node has changed since the reader's snapshot. It asks after reading.
- A node without a usable entry costs time only: its reader makes the entry for itself.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from itertools import compress, takewhile
from typing import Final

import msgspec
import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import CorruptionError
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.ram.footprint import ENTRY_BYTES

from ..disk.derived import report_damage
from ..disk.loads import LOADS
from ..disk.section import Section
from ..graph.bitmaps import bitmap_of, contained
from .blocks import BLOCK_BITS, HEAD, Block, blocks_among, section_of
from .rules import Rules
from .values import Records, Values

JOURNAL_MAX: Final = 256
"""The commits that are remembered, of those that have outdated an entry. An older snapshot can use no entry."""

_NONE: Final = BitMap()


class PinnedEntries(msgspec.Struct, frozen=True):
    """What the index had at one position, while that is written."""

    rules: Rules
    dirty: dict[int, object]
    changed: dict[int, tuple[IntArray, Records]]
    """The slots and doc values of each dirty block that has entries."""
    blocks: dict[int, Block]
    fresh: dict[int, bytes]


class DocumentIndex:
    """Thread-safe. Readers take no lock."""

    def __init__(self) -> None:
        self.rules: Rules | None = None
        self.position = 0
        """That of the latest change. The writer sets it before it looks at ``rules``, so ``adopt`` misses none."""
        self.changed_at = 0
        """A snapshot from this position on may use every entry."""
        self._lock = SectionLock()
        self._clear()

    def _clear(self) -> None:
        self._journal: deque[tuple[int, BitMap]] = deque()
        self._horizon = self.changed_at = self.position
        """The journal has all changes after this position."""
        self._values: Values | None = None
        """Loaded from the blocks on first use."""
        self._removed = BitMap()
        """The entries that were outdated before that."""
        self._blocks: dict[int, Block] = {}
        self._fresh: dict[int, bytes] = {}
        """The stored fields that are in no block yet, by slot."""
        self._fresh_bytes = 0
        self._dirty: dict[int, object] = {}
        """The blocks that must be written again, each with a token that changes with its entries."""

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, without what is mapped."""
        values = self._values
        return self._fresh_bytes + ENTRY_BYTES * len(self._fresh) + (values.memory_bytes if values else 0)

    def adopt(self, rules: Rules) -> None:
        """Follow these rules from now on. Entries that were made by others are dropped."""
        with self._lock:
            is_same, self.rules = rules == self.rules, rules
            if not is_same:
                self._clear()

    # --- reading

    @property
    def values(self) -> Values:
        """The doc values."""
        return self._values or self._load_values()

    def _load_values(self) -> Values:
        with self._lock:
            if self._values is None:
                assert self.rules is not None
                dtype = np.dtype(list(self.rules.columns), align=True)
                parts = [(np.zeros(0, np.int64), np.zeros(0, dtype))]
                for number, block in list(self._blocks.items()):
                    try:
                        parts.append(block.values(dtype))
                    except CorruptionError as error:
                        self._lose(number, error)
                slots, records = np.concatenate([one for one, _ in parts]), np.concatenate([one for _, one in parts])
                if self._removed:
                    kept = ~contained(slots, self._removed)
                    slots, records = slots.compress(kept), records.compress(kept)
                self._values, self._removed = Values(slots, records), BitMap()
                LOADS.note(self._values.memory_bytes)
            return self._values

    def fields(self, slot: int) -> bytes | memoryview | None:
        """Return the stored fields of a node, if it has an entry."""
        # In this order, since a fresh entry hides that of its block, until the block is replaced.
        if slot not in (self._values or self._load_values()).slots:
            return None
        if (found := self._fresh.get(slot)) is not None or (block := self._blocks.get(slot >> BLOCK_BITS)) is None:
            return found
        try:
            return block.fields(slot) or None  # it may have been outdated just now
        except CorruptionError as error:
            self._lose(slot >> BLOCK_BITS, error)
            return None

    def changed_since(self, position: int) -> BitMap | None:
        """Return the nodes whose entries a snapshot must not use, or None if that is all."""
        if position >= self.changed_at:
            return _NONE
        journal = self._journal.copy()
        if position < self._horizon:
            return None
        later = takewhile(lambda change: change[0] > position, reversed(journal))
        return BitMap.union(_NONE, *(nodes for _, nodes in later))

    # --- changing

    def outdate(self, nodes: BitMap) -> None:
        """Remove the entries of nodes that the change at ``position`` is about to affect. Writer only."""
        if not nodes:
            return
        with self._lock:
            if len(self._journal) == JOURNAL_MAX:
                self._horizon = self._journal[0][0]
                self._journal.popleft()
            self._journal.append((self.position, nodes))
            self.changed_at = self.position
            self._remove(nodes)

    def _remove(self, nodes: BitMap) -> None:
        if self._values is None:
            self._removed |= nodes
        elif nodes := nodes & self._values.slots:
            self._values = self._values.without(nodes)
            for slot in nodes if self._fresh else ():
                self._fresh_bytes -= len(self._fresh.pop(slot, b""))
        self._mark_dirty(nodes)

    def _mark_dirty(self, nodes: BitMap) -> None:
        rank, token = 0, object()
        while rank < len(nodes):
            number = nodes[rank] >> BLOCK_BITS
            self._dirty[number], rank = token, nodes.rank((number + 1 << BLOCK_BITS) - 1)

    def _lose(self, number: int, error: CorruptionError) -> None:
        report_damage(error)
        with self._lock:
            if self._values is not None:
                self._remove(_range_of(number) - BitMap(self._fresh))
            self._blocks.pop(number, None)

    def put(self, slots: IntArray, records: Records, fields: Sequence[bytes], position: int) -> None:
        """Add entries that were made from the snapshot at ``position``, as far as they are still right and new."""
        with self._lock:
            if (changed := self.changed_since(position)) is None:
                return
            values, nodes = self.values, bitmap_of(slots)
            if refused := (nodes & values.slots) | (nodes & changed):
                kept = ~contained(slots, refused)
                slots, records, fields = slots.compress(kept), records.compress(kept), list(compress(fields, kept))
            self._fresh.update(zip(slots.tolist(), fields, strict=True))
            self._fresh_bytes += (size := sum(map(len, fields)))
            values.put(slots, records)
            self._mark_dirty(nodes - refused)
        LOADS.note(size + len(slots) * (ENTRY_BYTES + records.itemsize))

    # --- checkpoints

    def load(self, sections: Mapping[str, Section], position: int) -> None:
        """Attach the blocks of the checkpoint of a position."""
        self.position = position
        self._clear()
        if (head := sections.get(HEAD)) is not None and head.metadata.get("position") == position:
            self.rules, self._blocks = msgspec.json.decode(head.metadata["rules"], type=Rules), blocks_among(sections)

    def pin(self) -> PinnedEntries | None:
        """Capture the entries for a checkpoint. Requires the writer lock."""
        with self._lock:
            if self.rules is None:
                return None
            changed: dict[int, tuple[IntArray, Records]] = {}
            for number in list(self._dirty):
                values = self.values
                if len(slots := slots_of(values.slots & _range_of(number))):
                    changed[number] = slots, values.records.take(values.rows.take(slots))
            return PinnedEntries(self.rules, self._dirty.copy(), changed, self._blocks.copy(), self._fresh.copy())

    def dump(self, pin: PinnedEntries, position: int) -> Iterator[Section]:
        """Yield the sections of the checkpoint at a position. Unchanged blocks keep their files."""
        yield Section(HEAD, {}, {"rules": msgspec.json.encode(pin.rules).decode(), "position": position})
        yield from (block.section for number, block in pin.blocks.items() if number not in pin.dirty)
        for number, (slots, records) in pin.changed.items():
            try:
                fields = [pin.fresh.get(slot) or pin.blocks[number].fields(slot) for slot in slots.tolist()]
            except CorruptionError as error:
                self._lose(number, error)
            else:
                yield section_of(number, slots, records, fields)

    def installed(self, pin: PinnedEntries, sections: Mapping[str, Section]) -> None:
        """Replace the stored fields in memory with the files that were written."""
        written = blocks_among(sections)
        with self._lock:
            if self.rules != pin.rules:
                return
            for number, token in pin.dirty.items():
                if number in written:
                    self._blocks[number] = written[number]
                elif number in pin.changed:  # the disk had no room for it
                    continue
                else:
                    self._blocks.pop(number, None)
                if self._dirty.get(number) is token:
                    del self._dirty[number]
            for slot, fields in pin.fresh.items():
                if slot >> BLOCK_BITS in written and self._fresh.get(slot) is fields:
                    self._fresh_bytes -= len(self._fresh.pop(slot))


def _range_of(number: int) -> BitMap:
    return BitMap(range(number << BLOCK_BITS, (number + 1) << BLOCK_BITS))
