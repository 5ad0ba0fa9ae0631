"""The packed vectors of one property: append-only blocks, and a reference into them for each slot.

An update appends a row and marks the old one dead. Once most rows of a block are dead, the rest are appended again and
the block is dropped. Each block is one checkpoint file, and is read from the mapped file once that is written.

Readers take no locks. The writer publishes a block and its rows before any reference to them, and drops a block after
the last reference. References are therefore valid for a table of blocks that did not change while they were read.

Rows never change, so a batch holds references instead of numbers, and a reader cannot see half an update.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, ListColumn
from memoradb.core.columnar.vector_columns import ROW_BITS, ROW_MASK, Block, VectorColumn, block_rows
from memoradb.core.encoding.packed_vectors import VECTOR, Layout, Packed
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.numeric.growth import grown
from memoradb.core.ram.regions import allocate
from memoradb.core.scalars.vectors import NONZERO_MIN, Vector
from memoradb.core.values import Value

from ..disk.section import ReadLater, Section
from ..merge_policy import MergePolicy

LAYOUTS_MAX: Final = 32
"""Maximum layouts per property. Each needs files of its own, so lists of further lengths are not packed."""

COMPACTED_MAX: Final = 4
"""Maximum blocks whose rows one write moves. Others wait until they lose another row."""


class _StoredBlock(Block, ReadLater):
    """A block of which ``count`` rows are in use, with the slot that each was written for."""

    def __init__(self, layout: Layout) -> None:
        super().__init__(layout, np.zeros((0, layout.dimensions), layout.dtype))
        self.slots: NDArray[np.uint32] = np.zeros(0, np.uint32)
        self.count = 0
        self.section: Section | None = None
        """The checkpoint section, while it has all rows."""

    def extend(self, slots: IntArray, rows: NDArray[Any]) -> None:
        """Append rows."""
        start, stop = self.count, self.count + len(rows)
        if stop > len(self.matrix):
            capacity = min(max(stop, 2 * start), block_rows(self.layout))
            larger = np.empty((capacity, self.layout.dimensions), self.layout.dtype)
            larger[:start] = self.matrix[:start]
            self.matrix = larger
        self.slots = grown(self.slots, stop, start)
        self.matrix[start:stop], self.slots[start:stop] = rows, slots
        self.count, self.section = stop, None

    def load(self, section: Section, rows: int) -> None:
        """Attach a new block to its section, which is read on first use."""
        self.count, self.section = rows, section
        self.read_later(matrix=lambda: section.arrays["matrix"], slots=lambda: section.arrays["slots"])

    @property
    def memory_bytes(self) -> int:
        """The size of the rows, unless they are mapped or not read yet."""
        is_mapped = self.section is not None and self.section.file is not None
        return 0 if is_mapped or "matrix" not in self.__dict__ else self.matrix.nbytes + 4 * self.count


class HeapPin(Struct, frozen=True):
    """A heap at the start of a checkpoint."""

    blocks: list[tuple[int, _StoredBlock, int, Section | None]]
    """(number, block, rows, the section that already holds them)."""
    dead: bytes
    length: int
    may_have_zero: bool

    def dump(self, name: str) -> Iterator[Section]:
        """Yield the checkpoint sections. The writer may run concurrently."""
        for number, block, rows, section in self.blocks:
            if section is None or section.name != f"{name}-{number}":
                arrays = {"matrix": block.matrix[:rows], "slots": block.slots[:rows]}
                section = Section(f"{name}-{number}", arrays, {"rows": rows})
            yield section
        blocks = [[number, *block.layout, rows] for number, block, rows, _ in self.blocks]
        metadata = {"blocks": blocks, "length": self.length, "nonzero": not self.may_have_zero}
        yield Section(name, {"dead": np.frombuffer(self.dead, np.uint8)}, metadata)


class VectorHeap(ReadLater):
    """The latest packed vector of each slot. Single writer."""

    def __init__(self) -> None:
        self.length = 0
        """Slots from this one on have no vector."""
        self._blocks: dict[int, _StoredBlock] = {}
        """Copy-on-write."""
        self._newest: dict[Layout, int] = {}
        """The number of the block that takes the next vector of each layout."""
        self._references: NDArray[np.uint32] = np.zeros(1, np.uint32)
        """By slot. The final 0 stands for all higher slots."""
        self._dead = BitMap()
        """References to the rows that were replaced or removed."""
        self._pinned: HeapPin | None = None
        self._layouts = frozenset[Layout]()
        """A superset of the layouts of the vectors."""
        self._may_have_zero = False

    # --- reading

    def has_only(self, classes: frozenset[type], dimensions: int | None) -> bool:
        """Return whether all vectors are known to satisfy a ``view.HasTypes``."""
        if dimensions is not None and self._may_have_zero:
            return False
        return all(
            (Vector if layout.tag == VECTOR else list) in classes and dimensions in (None, layout.dimensions)
            for layout in self._layouts
        )

    def gather(self, slots: IntArray, others: Column) -> Column:
        """Return the vectors at ``slots``, and the values of ``others`` for the slots without one."""
        while True:
            blocks, references = self._blocks, self._references.take(slots, mode="clip")
            if blocks is self._blocks:
                break
        if not (held := np.count_nonzero(references)):
            return others
        column = VectorColumn(blocks, references.astype(np.int64))
        if held < len(slots):
            nulls = others.nulls()
            rest = np.flatnonzero(references == 0 if nulls is None else (references == 0) & ~nulls)
            if len(rest):
                return column.replaced(rest, others.take(rest).values())
        return column

    def item(self, slot: int) -> Value:
        """Return the vector at ``slot``, or None."""
        while slot < self.length:
            blocks, reference = self._blocks, self._references.item(slot)
            if not reference:
                break
            if blocks is self._blocks:
                return blocks[reference >> ROW_BITS].value(reference & ROW_MASK)
        return None

    @property
    def memory_bytes(self) -> int:
        """Memory used by the heap, excluding mapped blocks."""
        references = 4 * self.length if "_references" in self.__dict__ else 0
        return references + sum(block.memory_bytes for block in self._blocks.values())

    @property
    def bytes(self) -> int:
        """The size of all rows, mapped or not."""
        return sum(block.count * block.layout.row_bytes for block in self._blocks.values())

    # --- writing

    def write(self, slots: IntArray, values: Column) -> Column:
        """Replace the vectors of distinct slots. Return the values that the heap did not take, among nulls."""
        compacted = 0
        for number in self.clear(slots):
            if compacted < COMPACTED_MAX and 2 * self._living_count(number) < self._blocks[number].count:
                self.compact(number)
                compacted += 1
        if not isinstance(values, VectorColumn):
            return values
        refused: list[int] = []
        for block, positions, rows in values.by_block():
            if block.layout in self._newest or len(self._newest) < LAYOUTS_MAX:
                self._append(slots.take(positions), block, rows)
            else:
                refused += positions.tolist()
        if values.others is None and not refused:
            return ConstantColumn(None, len(slots))
        rest = values.other_values()
        for position in refused:
            rest[position] = values.item(position)
        return ListColumn(rest)

    def append_one(self, slot: int, vector: Packed) -> bool:
        """Write the vector of a slot above all others. Return False if it takes ``write``, as for a new block."""
        layout = vector.layout
        number = self._newest.get(layout)
        if number is None or slot < self.length or (block := self._blocks[number]).count >= block_rows(layout):
            return False
        self._reserve(slot + 1)
        numbers = vector.numbers()[None]
        if abs(numbers.item(0)) < NONZERO_MIN:
            self._note_zeros(numbers)
        block.extend(np.array((slot,)), numbers)
        self._references[slot] = (number << ROW_BITS) + block.count - 1
        return True

    def _append(self, slots: IntArray, source: Block, rows: IntArray) -> None:
        """Copy ``rows`` of ``source`` into the heap, and point ``slots`` at them."""
        layout, capacity = source.layout, block_rows(source.layout)
        self._reserve(int(slots.max()) + 1)
        while len(rows):
            number = self._newest.get(layout)
            if number is None or self._blocks[number].count >= capacity:
                number = self._newest[layout] = next(n for n in count(1) if n not in self._blocks)
                self._blocks = {**self._blocks, number: _StoredBlock(layout)}
                self._layouts |= {layout}
            block = self._blocks[number]
            first, room = block.count, capacity - block.count
            numbers = source.read(rows[:room])
            self._note_zeros(numbers)
            block.extend(slots[:room], numbers)
            self._references[slots[:room]] = np.arange(first, block.count) + (number << ROW_BITS)
            slots, rows = slots[room:], rows[room:]

    def _note_zeros(self, numbers: NDArray[Any]) -> None:
        # The first number nearly always shows that a vector is not zero.
        doubtful = numbers[np.abs(numbers[:, 0], dtype=np.float64) < NONZERO_MIN]
        if len(doubtful) and np.abs(doubtful).max(axis=1).min().item() < NONZERO_MIN:
            self._may_have_zero = True

    def _reserve(self, length: int) -> None:
        if length >= len(old := self._references):
            larger = allocate(2 * length, np.uint32)
            np.copyto(larger[: len(old)], old, where=old != 0)  # pages without a reference stay untouched
            self._references = larger
        self.length = max(self.length, length)

    def clear(self, slots: IntArray) -> list[int]:
        """Remove vectors without moving any. Return the blocks that have lost some of their rows, but not all."""
        old = self._references.take(slots, mode="clip")
        if not old.any():
            return []
        self._references[slots.compress(old)] = 0
        references = old.compress(old).astype(np.int64)
        self._dead.update(references.tolist())
        numbers: list[int] = distinct(references >> ROW_BITS).tolist()
        for number in numbers:
            if not self._living_count(number):
                self.compact(number)
        return [number for number in numbers if number in self._blocks]

    def _living_count(self, number: int) -> int:
        first, rows = number << ROW_BITS, self._blocks[number].count
        return rows - self._dead.range_cardinality(first, first + rows)

    def wasteful(self, policy: MergePolicy) -> dict[int, int]:
        """Return the living bytes of each block that is worth rewriting."""
        found: dict[int, int] = {}
        for number, block in self._blocks.items() if self._dead else ():
            living = self._living_count(number)
            if policy.is_wasteful(living, block.count - living):
                found[number] = living * block.layout.row_bytes
        return found

    def compact(self, number: int) -> None:
        """Append the living rows of a block again, and drop it, unless a write has just done so."""
        block, first = self._blocks.get(number), number << ROW_BITS
        if block is None:
            return
        if self._newest.get(block.layout) == number:
            del self._newest[block.layout]
        if len(rows := _living(number, block.count, self._dead) & ROW_MASK):
            self._append(block.slots.take(rows).astype(np.int64), block, rows)
        self._dead.remove_range(first, first + block.count)
        self._blocks = {n: kept for n, kept in self._blocks.items() if n != number}

    # --- checkpoints

    def pin(self) -> HeapPin:
        """Capture the heap for a checkpoint. Writer only."""
        blocks = [(number, block, block.count, block.section) for number, block in self._blocks.items()]
        self._pinned = HeapPin(blocks, self._dead.serialize(), self.length, self._may_have_zero)
        return self._pinned

    def installed(self, name: str, sections: Sequence[Section]) -> None:
        """Read the blocks that have not grown since the latest pin from the files just written. Writer only."""
        pin, self._pinned = self._pinned, None
        by_name = {section.name: section for section in sections}
        for number, block, rows, known in () if pin is None else pin.blocks:
            section = by_name[f"{name}-{number}"]
            if block.count == rows and section is not known:
                block.matrix, block.slots, block.section = section.arrays["matrix"], section.arrays["slots"], section

    def load(self, name: str, sections: Sequence[Section]) -> None:
        """Attach a new heap to checkpoint sections, which are read on first use."""
        by_name = {section.name: section for section in sections}
        head = by_name[name]
        self.length = head.metadata["length"]
        for number, tag, dimensions, rows in head.metadata["blocks"]:
            block = self._blocks[number] = _StoredBlock(Layout(tag, dimensions))
            block.load(by_name[f"{name}-{number}"], rows)
            self._newest[block.layout] = number
        self._layouts, self._may_have_zero = frozenset(self._newest), not head.metadata.get("nonzero")

        def dead() -> BitMap:
            return BitMap.deserialize(head.arrays["dead"].tobytes())

        def references() -> NDArray[np.uint32]:
            found, gone = allocate(head.metadata["length"] + 1, np.uint32), dead()
            for number, _, _, rows in head.metadata["blocks"]:
                living = _living(number, rows, gone)
                found[by_name[f"{name}-{number}"].arrays["slots"].take(living & ROW_MASK)] = living
            return found

        self.read_later(_dead=dead, _references=references)


def _living(number: int, rows: int, dead: BitMap) -> IntArray:
    """Return the references to the living rows of a block."""
    return slots_of(BitMap(range(number << ROW_BITS, (number << ROW_BITS) + rows)) - dead)
