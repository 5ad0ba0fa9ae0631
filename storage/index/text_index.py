"""A trigram index for STARTS WITH, ENDS WITH and CONTAINS (Zobel, Moffat 1998).

Each trigram has a posting list of the slots whose string contains it. A search intersects the posting lists of its
trigrams, and the caller rechecks the candidates. A substring shorter than three characters uses the union of all
trigrams that start with it. The bulk is in segments (``trigrams``), and later strings in bitmaps until a checkpoint.
"""

from __future__ import annotations

import threading
from collections.abc import Collection, Iterator, Sequence
from itertools import compress
from typing import Any, Final

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.ram.footprint import array_bytes, bitmap_bytes
from memoradb.core.values import Value

from ..changeset import Changeset
from ..graph.bitmaps import bitmap_of, contained
from ..view import IndexDefinition
from .condition import Condition, TextMatch
from .entries import Entries
from .rebuilt import RebuiltIndex
from .reclaiming import Reclaiming
from .segments import Arrays, Segment, Source
from .trigrams import END, START, posting_lists, segments_of, starting_with, trigrams, with_all, with_short

POSTING_BYTES: Final = 150
"""Estimated fixed bytes per posting list, excluding its slots."""

SEGMENT_LETTERS_MIN: Final = 1 << 15
"""Characters from which even a few strings get a segment. They take as long to index as ``SEGMENT_ROWS_MIN`` names."""

GRAMS_PER_STRING: Final = 8
"""Posting lists that a removal can visit in the time that it takes to find the trigrams of a short string."""


class _Lists(Struct):
    """The posting lists of an index. A checkpoint replaces all fields at once."""

    segments: Sequence[tuple[Segment, Arrays]] = ()
    stored: BitMap = field(default_factory=BitMap)
    """The members of the segments that have not changed."""
    recent: dict[int, BitMap] = field(default_factory=dict)
    """The posting lists of all other elements."""
    bytes: int = 0
    """Size of the segments that have no file, and of the slots in ``recent``, at two bytes each."""


class _Batch(Struct, frozen=True):
    """The posting lists of some elements, of which the ``members`` have a string."""

    slots: IntArray
    strings: list[Value]
    members: BitMap
    lists: dict[int, BitMap]

    @staticmethod
    def of(slots: IntArray, strings: list[Value]) -> _Batch:
        """Analyse the values of ``slots``."""
        batch = _Batch(slots, strings, BitMap(), {})
        for segment in segments_of(slots, [strings]):
            arrays = dict(segment.section.arrays)
            batch.members.update(bitmap_of(arrays["slots"]))
            for gram, holders in posting_lists(arrays):
                found = batch.lists.get(gram)
                if found is None:
                    batch.lists[gram] = bitmap_of(holders)
                else:
                    found |= bitmap_of(holders)
        return batch


class _Prepared(threading.local):
    """What a thread has analysed for the changeset that it is committing."""

    batch: _Batch | None = None


class TextIndex(RebuiltIndex):
    """A trigram index on one label and one key.

    It supports one writer and concurrent readers, because each posting list update is a single atomic bitmap call.
    """

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self._lists = _Lists()
        self._all = BitMap()
        self._prepared = _Prepared()

    def __len__(self) -> int:
        self.settle()
        return len(self._all)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, without mapped segments."""
        lists = self._lists
        return super().memory_bytes + POSTING_BYTES * len(lists.recent) + lists.bytes + bitmap_bytes(self._all)

    @property
    def unsaved_bytes(self) -> int:
        return self._lists.bytes

    # --- changes

    def prepare(self, changeset: Changeset | None, added: Entries | None = None) -> None:
        """Make the posting lists of the strings that this thread's update will add, while it blocks no writer."""
        self._prepared.batch = None if added is None else _Batch.of(added.slots, added.values[0].values())

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        strings = values[0].values()
        batch = self._prepared.batch
        if batch is None or not np.array_equal(batch.slots, slots) or batch.strings != strings:
            batch = _Batch.of(slots, strings)
        lists = self._lists
        self._all |= batch.members
        for gram, holders in batch.lists.items():
            lists.bytes += 2 * len(holders)
            found = lists.recent.get(gram)
            if found is None:
                lists.recent[gram] = holders.copy()
            else:
                found |= holders

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        changed = self.note_changes(old, new, position)
        lists = self._lists
        leaving = bitmap_of(old.slots) & self._all
        self.removals.note_all(leaving, position)
        if unstored := leaving - lists.stored:
            for gram in self._recent_grams(old.where(contained(old.slots, unstored))):
                found = lists.recent[gram]
                lists.bytes -= 2 * found.intersection_cardinality(unstored)
                found -= unstored
                if not found:
                    del lists.recent[gram]
        lists.stored -= changed  # a segment also has members without a string
        self._all -= leaving
        self.add(new.slots, new.values, position)

    def _recent_grams(self, entries: Entries) -> Collection[int]:
        """Return a superset of the trigrams of some entries that are in no segment."""
        recent = self._lists.recent
        if len(entries) * GRAMS_PER_STRING > len(recent):
            return list(recent)
        grams: set[int] = set()
        for segment in segments_of(entries.slots, [entries.values[0].values()]):
            grams.update(segment.section.arrays["grams"].tolist())
        return grams

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self.note_change(slot, position)
        lists = self._lists
        if slot in self._all:
            self.removals.note(slot, position)
        before = _grams_of(None if old is None or slot in lists.stored else old[0])
        after = _grams_of(None if new is None else new[0])
        lists.stored.discard(slot)
        for gram in before - after:
            found = lists.recent[gram]
            found.discard(slot)
            if not found:
                del lists.recent[gram]
        for gram in after - before:
            lists.recent.setdefault(gram, BitMap()).add(slot)
        lists.bytes += 2 * (len(after) - len(before))
        if after:
            self._all.add(slot)
        else:
            self._all.discard(slot)

    def contents(self) -> dict[Any, Any]:
        self.settle()
        lists = self._lists
        found = {gram: slots.copy() for gram, slots in lists.recent.items()}
        for segment, arrays in lists.segments:
            members = segment.members & lists.stored
            for gram, slots in posting_lists(arrays):
                holders = found.setdefault(gram, BitMap())
                holders |= bitmap_of(slots) & members
        return {gram: slots for gram, slots in found.items() if slots} | {"all": self._all.copy()}

    # --- segments

    def is_worth_storing(self, source: Source) -> bool:
        if super().is_worth_storing(source):
            return True
        letters = 0
        for values in source.decoded(slots_of(source.pending)):
            letters += sum(len(value) for value in values if type(value) is str)
            if letters >= SEGMENT_LETTERS_MIN:
                return True
        return False

    def new_segments(self, source: Source) -> Iterator[Segment]:
        slots = slots_of(source.pending)
        return segments_of(slots, source.decoded(slots))

    def attach(self, segments: Sequence[tuple[Segment, Arrays]]) -> None:
        self._lists = _lists_of(segments)
        for segment, arrays in segments:
            self._all |= bitmap_of(arrays["slots"]) & segment.members

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        """In a store without files, renew the wasteful segments as a checkpoint would."""
        if reclaiming.has_files:
            return False
        with reclaiming.lock:
            segments = self.segments = self.segments.current()
            if not any(part.is_wasteful for part in segments.parts):
                return False
            source = reclaiming.source(self.definition, reclaiming.store.covered(self.definition))
        parts: list[Segment] = []
        for part in self.renewed_segments(segments, source):
            parts.append(part)
            reclaiming.budget.rest()
        with reclaiming.lock:
            self.installed(parts)
        return False

    def installed(self, parts: Sequence[Segment]) -> None:
        """Also search the new files from now on, and free the bitmaps that they replace."""
        super().installed(parts)
        if not self.is_settled:
            return
        old, new = self._lists, _lists_of(self.verified_segments(self.segments.current().parts))
        if (old.stored & self._all) - new.stored:  # the disk had no room for a segment
            return
        if others := self._all - new.stored:
            for gram, slots in old.recent.items():
                if slots.intersect(others):
                    new.recent[gram] = slots & others
            new.bytes += 2 * sum(map(len, new.recent.values()))
        self._lists = new

    # --- lookups

    def candidates(self, condition: Condition, position: int) -> IntArray:
        """Return a sorted superset of the slots that satisfy ``condition`` at ``position``."""
        self.settle()
        assert isinstance(condition, TextMatch)
        found = self._found(condition)
        gone = self.removals.since(position)
        return slots_of(found | BitMap(gone) if gone else found)

    def _found(self, condition: TextMatch) -> BitMap:
        text, lists = condition.text, self._lists
        if not text:
            return self._all.copy()
        sought = {"STARTS WITH": START + text, "ENDS WITH": text + END}.get(condition.operator, text)
        grams = distinct(trigrams(sought))
        found = BitMap()
        for segment, arrays in lists.segments:
            check_cancelled()
            slots = with_all(arrays, grams) if len(grams) else with_short(arrays, text)
            if len(slots):
                found |= bitmap_of(slots) & segment.members
        found &= lists.stored
        if len(grams):
            nothing = BitMap()
            postings = sorted((lists.recent.get(gram, nothing) for gram in grams.tolist()), key=len)
            return found | BitMap.intersection(*postings)
        recent = lists.recent.copy()
        is_matching = starting_with(np.fromiter(recent, np.int64, len(recent)), text)
        return found.union(*compress(recent.values(), is_matching.tolist()))


def _lists_of(segments: Sequence[tuple[Segment, Arrays]]) -> _Lists:
    lists = _Lists(segments)
    for segment, arrays in segments:
        lists.stored |= segment.members
        if segment.section.file is None:
            lists.bytes += array_bytes(*arrays.values())
    return lists


def _grams_of(value: Value) -> set[int]:
    return set(distinct(trigrams(f"{START}{value}{END}")).tolist()) if type(value) is str else set()
