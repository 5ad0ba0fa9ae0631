"""Look up whether single memories are stale, as is needed for each one that is shown.

The memories that have sources are traced in blocks. A block is kept until a link or a source changes or expires.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Final, NamedTuple

from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Element

from ..cache import Arrays, Cache, snapshot_of
from ..call import Call
from ..model.restrictions import have
from ..schema import RESTS_ON
from .derivation import SOURCES
from .staleness import TRACED_KEYS, Cause, Staleness, causes_in, have_passed, is_in_use

_BLOCK: Final = 16_384
"""Memories that are traced together. A chain within a block takes one step of the walk, whatever its length."""


class _Block(NamedTuple):
    """The result of a ``Staleness``, without its snapshot."""

    stale: dict[int, int]
    causes: list[Cause]
    ending: IntArray
    """The sources that have a ``valid_to``."""
    passed: bytes
    """The mask of those for which it had passed."""


class StaleIndex:
    """The stale memories that are in use, as one call sees them."""

    def __init__(self, call: Call) -> None:
        self._call, self._view = call.unguarded, call.unguarded.context.view
        self._types = [type for type in RESTS_ON if type in self._view.relationship_types()]
        self._blocks: dict[int, _Block] = {}
        self.has_links = bool(self._types)

    def __contains__(self, slot: int) -> bool:
        return next(self.causes(slot), None) is not None

    def causes(self, slot: int) -> Iterator[Cause]:
        """Yield the sources that make a memory stale; none for the slot -1."""
        view = self._view
        if slot < 0 or not self.has_links:
            return
        if not self._blocks and not view.neighbours(slot, self._types, SOURCES):  # most answers need no block
            return
        dependants, _ = self._linked
        if slot not in dependants:
            return
        block = self._block((dependants.rank(slot) - 1) // _BLOCK)
        if slot in block.stale and "Summary" not in view.node_labels(slot):  # a stale summary counts as ended
            status, end = (view.item(Element.NODE, slot, key) for key in ("status", "valid_to"))
            if is_in_use(self._call, status, end):
                yield from causes_in(block.stale[slot], block.causes)

    @cached_property
    def _linked(self) -> tuple[BitMap, bytes]:
        """The memories that have sources, and a value that changes with their links."""
        view, snapshot = self._view, snapshot_of(self._view)
        extent = snapshot and (snapshot.relationships_top, snapshot.deleted_relationships)
        kept = self._call.state.cache(Arrays).setdefault("dependants", Cache(("id",))).table(view, extent)
        if not kept:
            dependants, sources = view.endpoints(view.relationships(self._types))
            kept["links"] = bitmap_of(dependants), dependants.tobytes() + sources.tobytes()
        return kept["links"]

    def _block(self, number: int) -> _Block:
        if number not in self._blocks:
            call, (dependants, links) = self._call, self._linked
            kept = call.state.cache(Arrays).setdefault("stale", Cache(TRACED_KEYS)).table(self._view, links)
            block = kept.get(number)
            if block is None or (block.passed and block.passed != have_passed(call, block.ending).tobytes()):
                traced = Staleness(call, slots_of(dependants)[number * _BLOCK : (number + 1) * _BLOCK])
                ending = traced.changed.compress(have(self._view, traced.changed, "valid_to"))
                passed = have_passed(call, ending).tobytes()
                block = kept[number] = _Block(traced.stale, traced.all_causes, ending, passed)
            self._blocks[number] = block
        return self._blocks[number]
