"""Find the texts that still have a secret which a correction took out, in the present or in the history."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.concurrency.pieces import slices
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import SPACE, SpaceSet
from memoradb.core.values import Value
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Direction, Element

from .former import FORMER, Secret, former_in, has_secret
from .restrictions import have

if TYPE_CHECKING:
    from memoradb.storage.store.snapshot import Snapshot

_NODE: Final = Element.NODE
_TEXTS_A_STEP: Final = 128


class RemovedSecrets(Struct, frozen=True):
    """The secrets of one snapshot."""

    stamp: object = None
    by_space: dict[str, frozenset[Secret]] = field(default_factory=dict)
    holders: BitMap = field(default_factory=BitMap)
    """The nodes that have a secret of their space."""
    ids: tuple[int, ...] = ()
    """The node ids of the memories that lost a secret."""

    def extended(self, view: Snapshot, added: BitMap) -> RemovedSecrets:
        """Return those of a later snapshot, which has some further memories."""
        if FORMER not in view.property_keys():
            return RemovedSecrets()
        stamp = view.property_stamp((FORMER,))
        if stamp is not None and stamp == self.stamp and not have(view, slots_of(added), FORMER).any():
            holders = self.holders | _repeating(view, added, self.by_space)
            return RemovedSecrets(stamp, self.by_space, holders, self.ids)

        memories = view.nodes_with_label("Memory")
        corrected = slots_of(memories)
        corrected = corrected.compress(have(view, corrected, FORMER))
        by_space: dict[str, frozenset[Secret]] = {}
        origins = BitMap()
        for slot, former in zip(corrected.tolist(), view.property(_NODE, corrected, FORMER).values(), strict=True):
            if secrets := former_in(former).secrets:
                space = _space_of(view, slot)
                by_space[space] = by_space.get(space, frozenset()).union(secrets)
                origins.add(slot)
        unread = memories & (added | self.holders | bitmap_of(corrected)) if by_space == self.by_space else memories
        holders = _repeating(view, unread, by_space) | _holding(view, _described_by(view, origins), by_space)
        return RemovedSecrets(stamp, by_space, holders, tuple(view.ids(_NODE, slots_of(origins)).tolist()))

    def in_past(self, past: Snapshot) -> RemovedSecrets:
        """Return the same secrets with their holders in a past state."""
        slots = (past.slot_of_id(_NODE, id) for id in self.ids)
        origins = BitMap(slot for slot in slots if slot >= 0)
        holders = _repeating(past, past.nodes_with_label("Memory"), self.by_space)
        holders |= _holding(past, origins | _described_by(past, origins), self.by_space)
        return RemovedSecrets(None, self.by_space, holders, self.ids)

    def are_among(self, values: Iterable[Value], spaces: SpaceSet) -> bool:
        """Return whether one of some values has a secret of these spaces."""
        secrets = [secret for space, found in self.by_space.items() if space in spaces for secret in found]
        return bool(secrets) and has_secret(_text_of(values), secrets)


def _text_of(values: Iterable[Value]) -> str:
    return "\n".join(map(str, values))


def _space_of(view: Snapshot, slot: int) -> str:
    return str(view.item(_NODE, slot, SPACE) or "")


def _described_by(view: Snapshot, memories: BitMap) -> BitMap:
    """Return the raw texts and names of some memories, which a correction leaves as they are."""
    return bitmap_of(view.expand(slots_of(memories), ("FROM", "ABOUT"), Direction.OUT).node) if memories else memories


def _holding(view: Snapshot, nodes: Iterable[int], by_space: dict[str, frozenset[Secret]]) -> BitMap:
    """Return those of a few nodes that have a secret in any property."""
    found = BitMap()
    for slot in nodes:
        if has_secret(_text_of(view.properties(_NODE, slot).values()), by_space.get(_space_of(view, slot), ())):
            found.add(slot)
    return found


def _repeating(view: Snapshot, memories: BitMap, by_space: dict[str, frozenset[Secret]]) -> BitMap:
    """Return the memories with a secret in their text. Few have one, so many texts are tested together."""
    if not (by_space and memories):
        return BitMap()
    secrets = frozenset[Secret]().union(*by_space.values())
    candidates: list[int] = []
    for slots in slices(list(memories), _TEXTS_A_STEP):
        texts = view.property(_NODE, np.array(slots), "content").values()
        if has_secret(_text_of(texts), secrets):
            candidates += (slot for slot, text in zip(slots, texts, strict=True) if has_secret(str(text), secrets))
    return _holding(view, candidates, by_space)
