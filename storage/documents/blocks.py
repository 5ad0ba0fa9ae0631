"""The document index in a checkpoint.

    nodes/index-stored      the head: the rules, and the position at which the entries hold
    nodes/index-stored-3    a block: the entries of one range of slots

A block is written again whenever one of its entries has changed. So no file of a checkpoint has an outdated entry, and
a purge has nothing of its own to do here. Any block may be missing.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray

from ..disk.section import Section
from .values import Records

HEAD: Final = "nodes/index-stored"
BLOCK_BITS: Final = 12
"""A block covers 4,096 slots. That is 2 MB of short memories, as much as a checkpoint rewrites of a changed column."""
_IN_BLOCK: Final = (1 << BLOCK_BITS) - 1


class Block:
    """Reads the section of a block. Each array is verified when it is first used, which raises ``CorruptionError``."""

    def __init__(self, section: Section) -> None:
        self.section = section
        self._fields: tuple[memoryview, memoryview] | None = None

    def values(self, dtype: np.dtype[np.void]) -> tuple[IntArray, Records]:
        """Return the ascending slots and their doc values."""
        arrays = self.section.arrays
        return arrays["slots"].astype(np.int64), arrays["values"].view(dtype)

    def fields(self, slot: int) -> memoryview:
        """Return the stored fields of a node that has an entry here."""
        starts, data = self._fields or self._load_fields()
        place = slot & _IN_BLOCK
        return data[starts[place] : starts[place + 1]]

    def _load_fields(self) -> tuple[memoryview, memoryview]:
        self.section.verify_padding()
        self._fields = self.section.arrays["starts"].data, self.section.arrays["fields"].data
        return self._fields


def section_of(number: int, slots: IntArray, records: Records, fields: Sequence[bytes | memoryview]) -> Section:
    """Return the section of a block with these entries."""
    sizes = np.zeros((slots.item(-1) & _IN_BLOCK) + 2, np.int64)
    sizes[(slots & _IN_BLOCK) + 1] = list(map(len, fields))
    starts = sizes.cumsum()
    arrays = {
        "slots": slots.astype(np.int32),
        "values": records.view(np.uint8),
        "starts": starts.astype(np.min_scalar_type(starts.item(-1))),
        "fields": np.frombuffer(b"".join(fields), np.uint8),
    }
    return Section(f"{HEAD}-{number}", arrays, {"rows": len(slots)})


def blocks_among(sections: Mapping[str, Section]) -> dict[int, Block]:
    """Return the blocks of a checkpoint, by number."""
    prefix = f"{HEAD}-"
    return {int(name[len(prefix) :]): Block(one) for name, one in sections.items() if name.startswith(prefix)}
