"""Graph statistics for the optimizer.

Counts per label and type come directly from bitmaps and offsets. Relationship counts between labels are computed once
and then updated incrementally. Degree and value distributions are computed on demand, sampled for large inputs, and
shared by the snapshots of one generation. Statistics are never persisted and add no cost to commits or startup.

``ViewStatistics`` works on any view through its public methods, so a transaction records the reads.
``SnapshotStatistics`` reads a snapshot's arrays directly and caches its results.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Final, TypeVar

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray
from memoradb.core.concurrency.cancellation import CURRENT, check_cancelled
from memoradb.core.concurrency.steps import StepSize
from memoradb.core.numeric.arrays import run_of, slots_of

from ..distributions import DegreeSummary, ValueSummary, places_of, summary_of, summary_of_degrees
from ..graph.bitmaps import bitmap_of, contained
from ..view import LISTED_TYPES_MAX, Direction, Element, EndsLabelled, Follows, GraphView
from .facts import ends_of, loops_of
from .null_proofs import NullProofs
from .spaces_cache import SpacesCache

if TYPE_CHECKING:
    from .snapshot import Snapshot

EXACT_ROWS: Final = 1 << 14
"""Maximum number of nodes or values measured without sampling. A statement's first run waits for each measurement."""

DEGREE_ROWS: Final = 1 << 17
"""Maximum number of nodes in a summary of degrees, whose hubs a small sample would miss."""

COUNTED_ROWS: Final = 1 << 13
"""Nodes whose degrees are counted between cancellation checks."""

SAMPLE_ROWS: Final = 1 << 12
"""Sample size for inputs larger than ``EXACT_ROWS``."""

MET_ROWS_MIN: Final = 256
"""The fewest sampled ends of relationships that must have a label to stand for its nodes."""

COUNTED_EDGES: Final = 1 << 18
"""Maximum number of relationships scanned to count those between two labels. Costs a few milliseconds."""

MEASURES_MAX: Final = 4_096
"""Maximum number of cached measurements. A full cache is cleared."""

_T = TypeVar("_T")


class ViewStatistics:
    """Uncached statistics computed through the ``GraphView`` interface."""

    def __init__(self, view: GraphView) -> None:
        self._view = view

    # --- counts

    def labels(self) -> Sequence[str]:
        return self._view.labels()

    def nodes(self) -> int:
        return self._view.node_count()

    def nodes_with_label(self, label: str) -> int:
        return len(self._view.nodes_with_label(label))

    def nodes_with_labels(self, labels: Sequence[str]) -> int:
        if not labels:
            return self.nodes()
        found = [self._view.nodes_with_label(label) for label in labels]
        if len(found) == 2:
            return found[0].intersection_cardinality(found[1])
        return len(found[0] if len(found) == 1 else BitMap.intersection(*found))

    def relationships(self, type: str | None = None) -> int:
        return self._view.relationship_count() if type is None else len(self._view.relationships([type]))

    def relationships_between(self, source: str | None, type: str | None, target: str | None) -> int:
        view = self._view
        starts, ends = view.endpoints(view.relationships(None if type is None else [type]))
        kept = np.ones(len(starts), np.bool_)
        for label, nodes in ((source, starts), (target, ends)):
            if label is not None:
                kept &= contained(nodes, view.nodes_with_label(label))
        return int(kept.sum())

    # --- measurements

    def degrees(self, label: str | None, type: str | None, direction: Direction) -> DegreeSummary:
        nodes, sample = self._sample(label, DEGREE_ROWS)
        return summary_of_degrees(self._degrees(sample, Follows.of(type, direction)), nodes)

    def degree_after(self, labels: Sequence[str], before: Follows, then: Follows) -> float:
        label = self._rarest(labels)
        if len(self._members(label)) > SAMPLE_ROWS and len(before.types) == 1:
            # A sample of relationships meets each node as often as it counts, so it misses no hub that matters.
            met = self._ends(label, before)[1]
            if len(met) >= MET_ROWS_MIN:
                return float(self._degrees(met, then).mean())
        sample = self._sample(label, DEGREE_ROWS)[1]
        reached = self._degrees(sample, before).astype(np.float64)
        total = float(reached.sum())
        if not total:
            return 0.0
        return float((reached * self._degrees(sample, then)).sum()) / total

    def values(
        self, label: str | None, key: str, element: Element = Element.NODE, met_by: Follows | None = None
    ) -> ValueSummary:
        if element is Element.NODE and met_by is not None:
            count, slots = self._ends(label, met_by)
        elif element is Element.NODE:
            count, slots = self._sample(label, EXACT_ROWS)
        else:
            found = self._view.relationships(None if label is None else [label])
            count, slots = len(found), found.take(places_of(len(found), EXACT_ROWS))
        return summary_of(self._gather(element, slots, key), count)

    def has_loops(self, type: str) -> bool:
        starts, ends = self._view.endpoints(self._view.relationships([type]))
        return bool((starts == ends).any())

    def has_parallels(self, type: str) -> bool | None:
        starts, ends = self._view.endpoints(self._view.relationships([type]))
        return has_duplicates(starts, ends)

    def generation(self) -> int:
        return 0

    # --- sampling and data access

    def _members(self, label: str | None) -> BitMap:
        return self._view.nodes() if label is None else self._view.nodes_with_label(label)

    def _rarest(self, labels: Sequence[str]) -> str | None:
        return min(labels, key=self.nodes_with_label, default=None)

    def _sample(self, label: str | None, most: int) -> tuple[int, IntArray]:
        """Return the number of nodes with a label and a sample of at most ``most`` of their slots."""
        members = self._members(label)
        count = len(members)
        places = places_of(count, most if count <= most else most // 4)
        run = run_of(members)
        return count, places + run.start if run is not None else slots_of(members).take(places)

    def _ends(self, label: str | None, met_by: Follows) -> tuple[int, IntArray]:
        """Return the number of relationship endpoints with a label, and a degree-weighted sample of them."""
        view = self._view
        relationships = view.relationships(met_by.types or None)
        starts, ends = view.endpoints(relationships.take(places_of(len(relationships), SAMPLE_ROWS)))
        parts = [x for x, other in ((ends, Direction.OUT), (starts, Direction.IN)) if met_by.direction is not other]
        return self._labelled(label, np.concatenate(parts), len(parts) * len(relationships))

    def _labelled(self, label: str | None, nodes: IntArray, total: int) -> tuple[int, IntArray]:
        """Filter a sample of ``total`` nodes by label. Return the scaled count and the remaining nodes."""
        if label is None or not len(nodes):
            return total, nodes
        members = self._view.nodes_with_label(label)
        run = run_of(members)
        inside = contained(nodes, members) if run is None else (nodes >= run.start) & (nodes < run.stop)
        kept = np.flatnonzero(inside)
        return total * len(kept) // len(nodes), nodes.take(kept)

    def _degrees(self, slots: IntArray, follows: Follows) -> IntArray:
        found = np.empty(len(slots), np.int64)
        for part in StepSize().ranges(len(slots), COUNTED_ROWS, CURRENT.get()):  # the view may have to expand the nodes
            found[part] = self._view.degrees(slots[part], follows.types or None, follows.direction)
        return found

    def _gather(self, element: Element, slots: IntArray, key: str) -> Column:
        return self._view.property(element, slots, key)


def has_duplicates(starts: IntArray, ends: IntArray) -> bool:
    """Return whether any (start, end) pair occurs twice."""
    if len(starts) < 2:
        return False
    pairs = starts.astype(np.int64) << 32 | ends.astype(np.int64)
    pairs.sort()
    return bool((pairs[1:] == pairs[:-1]).any())


class _Counted(Struct, frozen=True):
    """A cached relationship count between two labels, with the state needed to update it incrementally."""

    count: int
    position: int
    top: int
    nodes_top: int
    dead: BitMap
    source: BitMap | None
    target: BitMap | None


class Measured:
    """The statistics cache shared by a store's snapshots. Entries are replaced, never mutated."""

    def __init__(self) -> None:
        self.counted: dict[tuple[str | None, str | None, str | None], _Counted] = {}
        self.made: dict[tuple[object, ...], tuple[int, Any]] = {}
        """Maps a measurement's key to (generation, result)."""
        self.loops: tuple[int, dict[str | None, BitMap]] = (0, {})
        """(number of slots scanned, self-loops by type); see ``facts.loops_of``."""
        self.null_proofs = NullProofs()
        self.by_spaces = SpacesCache()


class SnapshotStatistics(ViewStatistics):
    """Cached statistics of a snapshot. With ``shares``, distributions are reused within a generation."""

    def __init__(self, snapshot: Snapshot, shares: bool = True) -> None:
        self._view = self._snapshot = snapshot
        self._shares = shares
        self._own: dict[tuple[object, ...], Any] = {}

    def generation(self) -> int:
        return self._snapshot.generation

    # --- counts

    def relationships(self, type: str | None = None) -> int:
        at = self._snapshot
        return at.relationship_count() if type is None else at.counts_by_type.get(type, 0)

    def relationships_between(self, source: str | None, type: str | None, target: str | None) -> int:
        key = ("between", source, type, target)
        found = self._own.get(key)
        if found is None:
            known = self._snapshot.counts_by_type
            types = list(known) if type is None and len(known) <= LISTED_TYPES_MAX else [type]
            found = self._own[key] = sum(self._between(source, t, target) for t in types)
        return found

    def _between(self, source: str | None, type: str | None, target: str | None) -> int:
        check_cancelled()
        if not self.relationships(type):
            return 0
        if type is not None:
            source, target = self._telling(source, type, False), self._telling(target, type, True)
        if source is None and target is None:
            return self.relationships(type)
        key = (source, type, target)
        known = self._snapshot.store.measured.counted.get(key)
        if known is not None and known.position <= self._snapshot.position:
            count = self._brought_up(known, key)
            if count is None:
                count = self._counted(source, type, target)
        else:
            count = self._counted(source, type, target)
            if known is not None:
                return count  # do not overwrite the cached count of a newer state
        self._snapshot.store.measured.counted[key] = self._noted(count, source, target)
        return count

    def _telling(self, label: str | None, type: str, outgoing: bool) -> str | None:
        """Return the label, or None if it filters nothing because all endpoints of the type have it."""
        if label is None or self._snapshot.fact(EndsLabelled(type, outgoing, label)):
            return None
        return label

    def _label_set(self, label: str | None) -> BitMap | None:
        return None if label is None else self._snapshot.nodes_with_label(label)

    def _noted(self, count: int, source: str | None, target: str | None) -> _Counted:
        at = self._snapshot
        sets = self._label_set(source), self._label_set(target)
        return _Counted(count, at.position, at.relationships_top, at.nodes_top, at.deleted_relationships, *sets)

    def _brought_up(self, known: _Counted, key: tuple[str | None, str | None, str | None]) -> int | None:
        """Update an older count to this snapshot. Return None if a recount is needed."""
        at = self._snapshot
        source, type, target = key
        if at.relationships_top - known.top > COUNTED_EDGES:
            return None
        sets = self._label_set(source), self._label_set(target)
        for before, now in zip((known.source, known.target), sets, strict=True):
            if before is not now and before is not None and now is not None:
                changed = before ^ now
                changed -= at.deleted_nodes  # deleted nodes have no relationships
                if len(changed) and changed.min() < known.nodes_top:
                    return None
        count = known.count
        if at.relationships_top > known.top:
            came = np.arange(known.top, at.relationships_top)
            if at.deleted_relationships is not known.dead:
                came = came.compress(~contained(came, at.deleted_relationships))
            count += self._among(came, type, *sets)
        if at.deleted_relationships is not known.dead:
            gone = slots_of(at.deleted_relationships - known.dead)
            count -= self._among(gone.compress(gone < known.top), type, known.source, known.target)
        return count

    def _among(self, relationships: IntArray, type: str | None, source: BitMap | None, target: BitMap | None) -> int:
        """Count the given relationships that have ``type`` and lead from ``source`` to ``target``."""
        at = self._snapshot
        if not len(relationships):
            return 0
        if type is not None:
            relationships = relationships.compress(at.type_codes(relationships) == at.store.type_codes[type])
        kept = np.ones(len(relationships), np.bool_)
        for nodes, members in zip(at.endpoints(relationships), (source, target), strict=True):
            if members is not None:
                kept &= contained(nodes, members)
        return int(kept.sum())

    def _counted(self, source: str | None, type: str | None, target: str | None) -> int:
        sets = self._label_set(source), self._label_set(target)
        sizes = [self._degree_sum(members, type, i == 0) for i, members in enumerate(sets)]
        if sets[0] is None or sets[1] is None:
            return sizes[1] if sets[0] is None else sizes[0]
        # Expand from the side with fewer relationships, sampling its nodes if there are still too many.
        outgoing = sizes[0] <= sizes[1]
        near, far = sets if outgoing else sets[::-1]
        assert near is not None and far is not None
        size, count = min(sizes), len(near)
        if not size:
            return 0
        nodes = slots_of(near)
        if size > COUNTED_EDGES:
            nodes = nodes.take(places_of(count, max(1, count * COUNTED_EDGES // size)))
        direction = Direction.OUT if outgoing else Direction.IN
        found = self._snapshot.expand(nodes, None if type is None else [type], direction)
        inside = int(contained(found.node, far).sum())
        return inside if len(nodes) == count else round(inside * size / max(1, len(found.node)))

    def _degree_sum(self, members: BitMap | None, type: str | None, outgoing: bool) -> int:
        """Sum the degrees of a set of nodes. For contiguous slots, two CSR offsets give the answer."""
        if members is None:
            return self.relationships(type)
        at = self._snapshot
        state = None if type is None else at.adjacency_state(type)
        if state is not None and not state.delta.count:
            if not state.delta.deleted and (run := run_of(members)) is not None:
                return (state.outgoing if outgoing else state.incoming).count_in(run)
            members = members & ends_of(state, not outgoing)
        direction = Direction.OUT if outgoing else Direction.IN
        return int(at.degrees(slots_of(members), None if type is None else [type], direction).sum())

    # --- measurements

    def degrees(self, label: str | None, type: str | None, direction: Direction) -> DegreeSummary:
        make = super().degrees
        return self._measured(("degrees", label, type, direction), label, lambda: make(label, type, direction))

    def degree_after(self, labels: Sequence[str], before: Follows, then: Follows) -> float:
        rarest = self._rarest(labels)
        make, one = super().degree_after, () if rarest is None else (rarest,)
        return self._measured(("after", rarest, before, then), rarest, lambda: make(one, before, then))

    def values(
        self, label: str | None, key: str, element: Element = Element.NODE, met_by: Follows | None = None
    ) -> ValueSummary:
        make = super().values
        name = ("values", element, label, key, met_by)
        if element is Element.NODE:
            return self._measured(name, label, lambda: make(label, key, element, met_by))
        return self._measured(name, None, lambda: self._relationship_values(label, key))

    def _relationship_values(self, type: str | None, key: str) -> ValueSummary:
        """Summarize a relationship property, taking the slots from the adjacency to avoid a scan."""
        at = self._snapshot
        if key not in at.store.columns[Element.RELATIONSHIP]:
            return ValueSummary(self.relationships(type), 1.0, 0)
        state = None if type is None else at.adjacency_state(type)
        if state is None:
            return super().values(type, key, Element.RELATIONSHIP)
        base, delta = state.outgoing.relationship, state.delta
        slots = np.concatenate([base, delta.relationship[: delta.count]])
        if len(slots) > EXACT_ROWS:
            slots = slots.take(places_of(len(slots), SAMPLE_ROWS))
        slots = np.sort(slots).astype(np.int64)
        slots = slots.compress(slots < at.relationships_top)
        if len(at.deleted_relationships):
            slots = slots.compress(~contained(slots, at.deleted_relationships))
        return summary_of(self._gather(Element.RELATIONSHIP, slots, key), self.relationships(type))

    def _ends(self, label: str | None, met_by: Follows) -> tuple[int, IntArray]:
        key = ("ends", label, met_by)  # several measurements start from the same sample
        return self._own.get(key) or self._own.setdefault(key, self._sampled_ends(label, met_by))

    def _sampled_ends(self, label: str | None, met_by: Follows) -> tuple[int, IntArray]:
        at = self._snapshot
        state = at.adjacency_state(met_by.types[0]) if len(met_by.types) == 1 else None
        if state is None or state.delta.count * 4 > state.size or len(state.delta.deleted) * 4 > state.size:
            return super()._ends(label, met_by)
        # Sample the base only: the few relationships added or deleted since barely affect the estimate.
        parts = []
        for csr, other in ((state.outgoing, Direction.OUT), (state.incoming, Direction.IN)):
            if met_by.direction is not other:
                ends = csr.node_estimate
                parts.append(ends.take(places_of(len(ends), SAMPLE_ROWS)).astype(np.int64))
        nodes = np.concatenate(parts)
        nodes = nodes.compress((nodes >= 0) & (nodes < at.nodes_top))
        return self._labelled(label, nodes, len(parts) * self.relationships(met_by.types[0]))

    def has_loops(self, type: str) -> bool:
        at = self._snapshot
        loops = loops_of(type, at)
        return bool(len(loops - at.deleted_relationships if len(at.deleted_relationships) else loops))

    def has_parallels(self, type: str) -> bool | None:
        """Return whether the type has parallel relationships. Deleted ones in the base still count."""
        state = self._snapshot.adjacency_state(type)
        if state is None:
            return False
        known = state.facts.get("parallels")
        if known is None:
            csr = state.outgoing
            known = state.facts["parallels"] = has_duplicates(csr.keys().astype(np.int64), csr.node.astype(np.int64))
        if known or not state.delta.count:
            return bool(known)
        # The base has no parallels, so any pair involves the delta: check only the delta's start nodes.
        fresh = slots_of(bitmap_of(state.delta.source[: state.delta.count]))
        found = self._snapshot.expand(fresh, [type], Direction.OUT)
        return has_duplicates(found.source_position, found.node)

    def _measured(self, key: tuple[object, ...], label: str | None, make: Callable[[], _T]) -> _T:
        """Return a cached measurement, or compute it with ``make``. Only the latest generation is shared.

        The key includes log2 of the label's size, because a small label can change a lot within one generation.
        """
        key = (*key, len(self._members(label)).bit_length())
        shared, generation = self._snapshot.store.measured.made, self._snapshot.generation
        known = shared.get(key) if self._shares else None
        if known is not None and known[0] == generation:
            return known[1]
        if key in self._own:
            return self._own[key]
        check_cancelled()
        made = make()
        if self._shares and (known is None or known[0] < generation):
            if len(shared) >= MEASURES_MAX:
                shared.clear()
            shared[key] = (generation, made)
        else:
            self._own[key] = made
        return made

    def _gather(self, element: Element, slots: IntArray, key: str) -> Column:
        # Bypass the view's SnapshotTooOld check: values that are too new are good enough for an estimate.
        column = self._snapshot.store.columns[element].get(key)
        return ConstantColumn(None, len(slots)) if column is None else column.gather(slots, self._snapshot.position)
