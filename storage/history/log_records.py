"""The history source of an on-disk database: its checkpoints and log."""

from __future__ import annotations

import bisect
import threading
from collections import deque
from collections.abc import Callable, Iterator
from typing import Final

from msgspec import Struct

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import BackupError, CorruptionError, HistoryUnavailable, StorageError
from memoradb.core.limits import HISTORY_MARK_RECORDS

from ..checkpoint.beginning import beginning
from ..checkpoint.manifest import Manifest, current_manifest, manifest_numbers, read_manifest
from ..checkpoint.opener import open_store
from ..checkpoint.packed import cold_cache
from ..disk.vfs import Vfs
from ..log.groups import GroupState
from ..log.place import START, LogPlace, place_of
from ..log.reader import LogReader
from ..log.record import RecordKind
from ..log.segment import decode_header, segment_name, segment_numbers
from ..store.graph_store import GraphStore
from ..store.replay import Replay
from .records import Entry, Mark

NEWEST_BYTES_MAX: Final = 1 << 20
"""Maximum total payload size of the in-memory cache of recent commits."""


class _Kept(Struct, frozen=True):
    """The checkpoints and log segments currently in the data directory."""

    manifests: tuple[Manifest, ...]
    """Usable checkpoints, sorted by log position."""
    first: int
    """The number of the oldest log segment, or 1 if there is none yet."""

    @property
    def horizon(self) -> int:
        """The oldest log position whose state can be rebuilt."""
        base = beginning(self.manifests, self.first)
        return 0 if base is None else base.position


class LogRecords:
    """Reads history from a data directory. It reads only committed records, so the writer can run concurrently.

    Lookups by position, transaction or time start from a sparse index of log locations, which grows as the log is read.
    """

    def __init__(self, vfs: Vfs, path: str, uuid: str) -> None:
        self._vfs = vfs
        self._path = path
        self._uuid = uuid
        self._lock = threading.Lock()
        self._places: list[LogPlace] = [START]
        """Known log locations, sorted by record index."""
        self._marks: list[Mark] = []
        """A committed entry near each of the locations that reading has added."""
        self._cold = cold_cache()
        """Cache of decompressed data from old checkpoints."""
        self._manifests: dict[int, Manifest] = {}
        """Cached manifests by checkpoint number. Copy-on-write."""
        self._begins: dict[int, LogPlace] = {1: START}
        """The start location of each segment, by segment number."""
        self._newest: deque[tuple[Entry, int]] = deque()
        """Recent entries and their sizes, cached for change feeds because reading the log's tail takes milliseconds."""
        self._newest_bytes = 0
        self._newest_after: int | None = None
        """``_newest`` holds every entry after this position."""

    def append(self, position: int, transaction: int, time_us: int, payload: bytes) -> None:
        """Cache an entry that the writer appended. Readers request it only after it is committed."""
        with self._lock:  # in the commit's section
            newest = self._newest
            if len(payload) > NEWEST_BYTES_MAX:
                newest.clear()
                self._newest_after, self._newest_bytes = position, 0
                return
            if self._newest_after is None:
                self._newest_after = position - 1
            newest.append((Entry.of(position, transaction, time_us, payload), len(payload)))
            self._newest_bytes += len(payload)
            while len(newest) > HISTORY_MARK_RECORDS // 4 or self._newest_bytes > NEWEST_BYTES_MAX:
                oldest, size = newest.popleft()
                self._newest_after = oldest.position
                self._newest_bytes -= size

    def restart(self, position: int) -> None:
        """Drop the cached entries, which may have been overwritten. ``append`` continues after ``position``."""
        with sections.CRITICAL, self._lock:
            self._newest.clear()
            self._newest_after, self._newest_bytes = position, 0

    def forget(self) -> None:
        with sections.CRITICAL, self._lock:
            self._places, self._marks, self._manifests = [START], [], {}
            self._cold.clear()
            if self._newest:
                self._newest_after, self._newest_bytes = self._newest[-1][0].position, 0
                self._newest.clear()

    # --- log locations

    def _remember(self, place: LogPlace, mark: Mark) -> None:
        """Add a log location to the sparse index, unless a nearby one is already known."""
        with sections.CRITICAL, self._lock:
            where = bisect.bisect_left(self._places, place.index, key=_index)
            near = self._places[max(0, where - 1) : where + 1]
            if all(abs(known.index - place.index) >= HISTORY_MARK_RECORDS // 2 for known in near):
                self._places.insert(where, place)
                self._marks.append(mark)

    def _place(self, after: int) -> LogPlace:
        """Return the last retained location before the entries after a position."""
        kept = self._kept()
        begun = self._begun(lambda place: place.index <= after) if after or kept.first > 1 else []
        with sections.CRITICAL, self._lock:
            places = [place for place in (*self._places, *begun) if place.segment >= kept.first]
        places = [place for place in places if place.index <= after]
        # The place of another member's checkpoint is where the replaced log ended, whatever its index.
        places += (manifest.place for manifest in kept.manifests if manifest.position <= after)
        if not places:
            raise self._baseless()
        return max(places, key=lambda place: (place.segment, place.sequence))

    def _mark(self, key: Callable[[Mark], int], most: int) -> Mark:
        """Return the last retained mark with ``key(mark) <= most``, or else the oldest one."""
        kept = self._kept()
        with sections.CRITICAL, self._lock:
            marks = self._marks.copy()
        begun = self._begun(lambda place: _is_final(place) and key(_mark_of(place.group(0))) <= most)
        states = [place.group(0) for place in (START, *begun) if place.segment >= kept.first and _is_final(place)]
        states += (manifest.at or manifest.place.group(0) for manifest in kept.manifests)
        marks += map(_mark_of, states)
        horizon = kept.horizon
        marks = sorted((mark for mark in marks if mark.position >= horizon), key=_position)
        if not marks:
            raise self._baseless()
        return marks[max(0, bisect.bisect_right(marks, most, key=key) - 1)]

    def _baseless(self) -> CorruptionError:
        return CorruptionError(f"{self._path} has neither a log from its beginning nor a checkpoint.")

    def _begun(self, suffices: Callable[[LogPlace], bool]) -> list[LogPlace]:
        """Return the starts of the segments, from the last that ``suffices`` on. Reading older ones may fetch them."""
        found: list[LogPlace] = []
        for number in reversed(segment_numbers(self._vfs.list(f"{self._path}/log"))):
            place = self._begins.get(number)
            if place is None:
                path = f"{self._path}/log/{segment_name(number)}"
                try:
                    place = self._begins[number] = place_of(decode_header(self._vfs.map(path), path))
                except BackupError:
                    raise  # the object store has failed
                except StorageError:
                    continue  # preallocated but unused, or deleted since the listing
            found.append(place)
            if suffices(place):
                break
        return found[::-1]

    # --- checkpoints

    def _kept(self) -> _Kept:
        first = min(segment_numbers(self._vfs.list(f"{self._path}/log")), default=1)
        found: dict[int, Manifest] = {}
        cached = self._manifests
        for number in manifest_numbers(self._vfs, self._path):
            manifest = cached.get(number)
            if manifest is None:
                try:
                    manifest = read_manifest(self._vfs, self._path, number)
                except StorageError:
                    continue  # damaged or deleted since the listing: fall back to an older checkpoint
            found[number] = manifest
        if self._manifests is cached:  # otherwise ``forget`` may have been called, since some of them were rewritten
            self._manifests = found
        whole = (manifest for manifest in found.values() if manifest.place.segment >= first)
        return _Kept(tuple(sorted(whole, key=lambda m: m.position)), first)

    @property
    def horizon(self) -> int:
        return self._kept().horizon

    def _nearest(self, position: int) -> tuple[Manifest, ...]:
        """Return the checkpoints at or before ``position``, newest first."""
        return tuple(m for m in reversed(self._kept().manifests) if m.position <= position)

    def base(self, position: int, postpones: bool = False) -> GraphStore:
        nearest = self._nearest(position)
        damage = None
        for manifest in nearest:  # an older checkpoint plus more replay gives the same state
            try:
                if (store := self._opened(manifest, postpones)) is not None:
                    return store
            except CorruptionError as error:
                damage = error
        if nearest:
            self._manifests = {}  # a compaction may have moved one to a later position
            if self._nearest(position) != nearest:
                return self.base(position, postpones)
        horizon = self.horizon
        if horizon and damage is not None:
            raise damage
        if horizon:
            raise HistoryUnavailable(
                f"The state at position {position} is no longer kept; the oldest is that at {horizon}.",
                horizon=horizon,
                hint="The setting `history` says how much of the past is kept.",
            )
        return GraphStore(self._uuid, postpones)

    def _opened(self, known: Manifest, postpones: bool) -> GraphStore | None:
        """Open a checkpoint, or return None if it is gone. A purge may give it other files at any moment.

        Raises:
            CorruptionError: a file that it still names is damaged.
        """
        while manifest := current_manifest(self._vfs, self._path, known):
            try:
                return open_store(self._vfs, self._path, manifest, self._cold, postpones)
            except CorruptionError:
                if current_manifest(self._vfs, self._path, known) == manifest:
                    raise
        return None

    def state_at(self, position: int, postpones: bool = False, keeps_requests: bool = True) -> GraphStore:
        """Rebuild the store at a committed position, by default with a request table."""
        store = self.base(position, postpones)
        if keeps_requests:
            store.keep_requests()
        else:
            store.requests = None
        replay = Replay(store)
        for entry in self.entries(store.position, position):
            replay.add(entry.position, entry.logged())
        replay.flush()
        return store

    def distance(self, position: int) -> int:
        return position - next((m.position for m in self._nearest(position)), 0)

    # --- the log

    def entries(self, after: int, upto: int) -> Iterator[Entry]:
        if after >= upto:
            return
        horizon = self.horizon
        if after < horizon:
            raise forgotten(after, horizon)
        with sections.CRITICAL, self._lock:
            near = self._newest_after is not None and after >= self._newest_after
            newest = tuple(self._newest) if near else ()
        if near:
            yield from (entry for entry, _ in newest if after < entry.position <= upto)
            return
        unmarked = 0
        try:
            reader = LogReader(self._vfs, f"{self._path}/log", self._uuid, start=self._place(after))
            for record in reader.records(upto=upto):
                check_cancelled()
                unmarked += 1
                if unmarked >= HISTORY_MARK_RECORDS:
                    self._remember(reader.place, Mark(record.index, record.transaction, record.time_us))
                    unmarked = 0
                if record.index > after and record.kind is RecordKind.CHANGESET:
                    yield Entry.of(record.index, record.transaction, record.time_us, record.payload)
        except StorageError as error:
            horizon = self.horizon
            if after >= horizon:
                raise
            raise forgotten(after, horizon) from error  # the segment was deleted during the read

    def mark_at(self, position: int) -> Mark:
        return self._mark(_position, position)

    def mark_of_transaction(self, transaction: int) -> Mark:
        return self._mark(lambda mark: mark.transaction, transaction - 1)

    def mark_of_time(self, time_us: int) -> Mark:
        return self._mark(lambda mark: mark.time_us, time_us)

    def metrics(self) -> dict[str, int | float]:
        found = self._cold.statistics
        return {
            "cold_cache_bytes": found.bytes,
            "cold_cache_hits": found.hits,
            "cold_cache_misses": found.misses,
            "cold_cache_hit_rate": found.hit_rate,
        }


def forgotten(after: int, horizon: int) -> HistoryUnavailable:
    """Return the error for changes that are no longer kept."""
    return HistoryUnavailable(
        f"Changes after position {after} are no longer kept; the oldest are those after {horizon}.",
        horizon=horizon,
        hint="The setting `history` says how much of the past is kept.",
    )


def _is_final(place: LogPlace) -> bool:
    """Return whether the entry before a location can no longer be cut."""
    state = place.group(0)
    return not state.term or state.committed >= state.index


def _mark_of(state: GroupState) -> Mark:
    return Mark(state.index, state.transaction, state.time_us)


def _index(place: LogPlace) -> int:
    return place.index


def _position(mark: Mark) -> int:
    return mark.position
