"""Tell ``storage.guard`` what no model may read: the row ``LOOKUP`` of ``access``, and secrets that were taken out.

This runs after each commit, so the result for one snapshot is extended to the next.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec import Struct, field
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import WITHHELD, SpaceSet
from memoradb.core.values import Value
from memoradb.storage.graph.bitmaps import below, bitmap_of
from memoradb.storage.view import Direction, GraphView

from ..upgrading import module_of
from . import lineage
from .access import MODEL_PIN, TABLE, Audience, Restriction
from .conversation import Exclusion
from .deleted import DENIED
from .errata import ERRATA, errata_at, errata_in, is_denied_at
from .former import FORMER, former_in
from .pieces import words_in
from .removed_secrets import RemovedSecrets
from .restrictions import are_lifted, are_old_messages, are_uncorrected, have, may_occur, with_heirs
from .withdrawals import REPEATS

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine
    from memoradb.storage.store.snapshot import Snapshot

_DECIDING: Final = (
    WITHHELD,
    FORMER,
    ERRATA,
    "excluded",
    "message",
    "revision",
    "distilled",
    "pinned",
    MODEL_PIN,
    "locked",
    "held",
)
_WITH_ERRATA: Final = ("Memory", "Episode", "Entity", "Concept")


class Denied(Struct):
    """What one snapshot hides from models. Do not modify its bitmaps."""

    stamp: object = None
    """Equal for two snapshots if the later one has only added elements, as far as that matters here."""
    memories: BitMap = field(default_factory=BitMap)
    """All memories of the snapshot."""
    rules: BitMap = field(default_factory=BitMap)
    """Those whose type lets them inherit."""
    nodes_top: int = 0
    relationships_top: int = 0
    excluded: BitMap = field(default_factory=BitMap)
    old: BitMap = field(default_factory=BitMap)
    """The messages that have not had their upgrade."""
    old_private: BitMap = field(default_factory=BitMap)
    secrets: RemovedSecrets = field(default_factory=RemovedSecrets)
    imported: BitMap = field(default_factory=BitMap)
    """The nodes that were denied in the store that exported them. An edit may have released their present texts."""
    own: dict[Restriction, BitMap] = field(default_factory=dict)
    """The memories that have each restriction without inheriting it."""
    watched: BitMap = field(default_factory=BitMap)
    """``nodes``, and the memories that a pin keeps visible. Only a new relationship at these changes what is hidden."""
    nodes: BitMap = field(default_factory=BitMap)
    notes: object = None
    """The graph notes from which ``deleted`` was read."""
    deleted: IntArray = field(default_factory=lambda: np.zeros(0, np.int64))
    """The sorted ids of the nodes that were hidden when retention deleted them."""

    @property
    def is_empty(self) -> bool:
        """Whether a model may read all of this state, and every earlier text of its memories."""
        return not (self.nodes or self.secrets.by_space or self.imported or len(self.deleted))

    @property
    def is_complete(self) -> bool:
        """Whether no pin keeps a restricted memory visible."""
        return len(self.watched) == len(self.nodes)

    def denies(self, properties: Mapping[str, Value], spaces: SpaceSet) -> bool:
        """Return whether values from the history are kept from a model that reads some spaces."""
        is_excluded = "message" in properties and properties.get("excluded") in tuple(Exclusion)
        if is_excluded or self.secrets.are_among(properties.values(), spaces):
            return True
        errata = errata_in(properties.get(ERRATA))
        return bool(errata.denied_by) and errata.denies(properties.get("content"), former_in(properties.get(FORMER)))


class MemoryLineage:
    """The ``Lineage`` of a database with memories."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def with_foreign(self, view: GraphView, foreign: BitMap) -> BitMap:
        """Run ``lineage.with_foreign``."""
        return lineage.with_foreign(view, foreign)

    def denied(self, view: Snapshot, flagged: BitMap, earlier: object, present: object) -> Denied:
        """Return what a snapshot hides, given the results for an earlier one and, for a past state, the present."""
        known = earlier if isinstance(earlier, Denied) else Denied()
        found = Denied(_stamp(view), BitMap(view.nodes_with_label("Memory")), _rules(view))
        found.nodes_top, found.relationships_top = view.nodes_top, view.relationships_top
        found.notes, found.deleted = view.notes, known.deleted if view.notes is known.notes else _deleted(view)
        has_only_grown = found.stamp is not None and found.stamp == known.stamp
        kept = known if has_only_grown else Denied()
        added = slots_of(found.memories - kept.memories)

        found.excluded = kept.excluded | bitmap_of(added.compress(have(view, added, "excluded")))
        found.old = kept.old | bitmap_of(added.compress(are_old_messages(view, added)))
        found.old_private = (known.old_private | self._private_among(view, found.old - known.old)) & found.old
        if isinstance(present, Denied):
            found.secrets = present.secrets.in_past(view)
        else:
            found.secrets = known.secrets.extended(view, found.memories - known.memories)
        found.imported = kept.imported | _denied_by_errata(view, kept.nodes_top)
        found.own = {
            Restriction.WITHHELD: flagged & found.memories,
            Restriction.EXCLUDED: found.excluded | found.old_private,
            Restriction.UNCORRECTED: _uncorrected(view, kept),
        }
        if has_only_grown and _hides_the_same(view, known, found):
            return replace(found, nodes=known.nodes, watched=known.watched)

        hidden = found.secrets.holders | BitMap(slot for slot in found.imported if is_denied_at(view, slot))
        for restriction, access in TABLE[Audience.LOOKUP].items():
            slots = slots_of(with_heirs(view, restriction, found.own[restriction]))
            found.watched |= bitmap_of(slots)
            hidden |= bitmap_of(slots.compress(~are_lifted(view, slots, access)))
        found.nodes = lineage.with_surroundings(view, hidden)
        found.watched |= found.nodes
        return found

    def _private_among(self, view: Snapshot, old: BitMap) -> BitMap:
        if not old:
            return old
        return module_of("conversations").private_among(view, self._engine.history, slots_of(old))


def _denied_by_errata(view: Snapshot, first_slot: int) -> BitMap:
    if ERRATA not in view.property_keys():
        return BitMap()
    nodes = BitMap().union(*map(view.nodes_with_label, _WITH_ERRATA))
    slots = slots_of(nodes - below(nodes, first_slot))
    return BitMap(
        slot for slot in slots.compress(have(view, slots, ERRATA)).tolist() if errata_at(view, slot).denied_by
    )


def _deleted(view: Snapshot) -> IntArray:
    return np.sort(np.array(words_in(view.notes, DENIED), np.int64))


def _stamp(view: Snapshot) -> object:
    if (properties := view.property_stamp(_DECIDING)) is None:
        return None
    return properties, len(view.deleted_nodes), len(view.deleted_relationships)


def _rules(view: GraphView) -> BitMap:
    return BitMap().union(*map(view.nodes_with_label, ("Summary", "Preference", "Decision")))


def _uncorrected(view: Snapshot, kept: Denied) -> BitMap:
    if not may_occur(view, Restriction.UNCORRECTED):
        return BitMap()
    if kept.own:
        starts, _ = view.endpoints(np.arange(kept.relationships_top, view.relationships_top))
        return kept.own[Restriction.UNCORRECTED] | bitmap_of(starts.compress(are_uncorrected(view, starts)))
    marked = view.expand(slots_of(view.nodes_with_label("Memory")), (REPEATS,), Direction.IN).node
    return bitmap_of(marked.compress(are_uncorrected(view, marked)))


def _hides_the_same(view: Snapshot, known: Denied, found: Denied) -> bool:
    """Return whether the elements that were added have nothing to do with what is hidden."""
    if found.own != known.own or found.secrets.holders != known.secrets.holders or found.imported != known.imported:
        return False
    if not known.watched:
        return True
    if below(found.rules, known.nodes_top) != known.rules or view.nodes_with_label(lineage.RUNS) - known.nodes:
        return False
    endpoints = view.endpoints(np.arange(known.relationships_top, view.relationships_top))
    return not known.watched.intersect(bitmap_of(np.concatenate(endpoints)))
