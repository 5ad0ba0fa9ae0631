"""Reads at any retained log position, and the feed of committed changes.

Past states are cached by LRU: they are expensive and requested in bursts, and TinyLFU would reject each one at first.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import count, takewhile
from typing import TYPE_CHECKING, Final, TypeVar

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import check_cancelled, uninterrupted
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.concurrency.locks import SectionCondition, SectionLock
from memoradb.core.concurrency.queueing import FairSemaphore
from memoradb.core.concurrency.single_flight import SingleFlight
from memoradb.core.errors import ArgumentError, CorruptionError, HistoryUnavailable
from memoradb.core.limits import HISTORY_VIEW_BYTES
from memoradb.core.ram.cache import Cache, LruPolicy
from memoradb.core.spaces import Spaces

from ..changeset import Changeset
from ..checkpoint.readers import HistoryReaders
from ..disk.vfs import Vfs
from ..memory_limit import MemoryPool
from ..store.graph_store import GraphStore
from ..store.requests import RequestTable
from ..store.snapshot import Snapshot
from ..view import EXPUNGED, Element, schema_number
from .change_index import ChangeIndex
from .last_changes import LastChanges
from .log_records import forgotten
from .records import Answered, Commit, Entry, Mark, Records
from .replay_cursor import ReplayCursor
from .setbacks import Setback, is_far_behind, last_by_readings, obscuring, recorded, recorded_by
from .versions import Version, version_at, versions, without_repeats

if TYPE_CHECKING:
    from .without_expunged import Redaction

REPLAYS_MAX: Final = 4
"""Maximum number of states rebuilt at once. Each may be as large as the graph."""

_T = TypeVar("_T")


class History:
    """The history of one graph. Thread-safe.

    A past state is rebuilt by replaying the log from the nearest earlier checkpoint or cached state.
    """

    def __init__(
        self,
        records: Records,
        present: Callable[[], Snapshot],
        bytes_max: int = HISTORY_VIEW_BYTES,
        vfs: Vfs | None = None,
        directory: str = "",
        forgets: bool = False,
        clock: Clock | None = None,
        shows_expunged: bool = False,
        await_pending: Callable[[int], None] = lambda _: None,
    ) -> None:
        """Set up the history without reading anything.

        Args:
            records: the source of retained commits and checkpoints.
            present: returns the latest committed snapshot.
            bytes_max: memory budget of the cache of past states.
            vfs: the file system for the change index, or None to keep it in memory.
            directory: where to store the change index.
            forgets: whether the horizon can advance. States before it are then refused even if cached.
            clock: shows whether commits have times in the future.
            shows_expunged: whether expunged nodes can be read for as long as the files have them.
            await_pending: waits until the commits up to a position that were applied already are in ``present``.
        """
        self._await_pending = await_pending
        self._shows_expunged = shows_expunged
        self._redacting: tuple[object, Redaction | None] = None, None
        """The number of expunged nodes that the cached states lack, and the redaction of those."""
        self._clock = clock or SystemClock()
        self._overdue_us = -sys.maxsize
        self._records = records
        self._present = present
        self._forgets = forgets
        self.readers = HistoryReaders()
        self._expired = Mark(0, 0, 0)
        """The commit before which history is hidden, although its files may still exist."""
        self._views: Cache[int, ReplayCursor] = Cache(LruPolicy(bytes_max))
        self._numbers = count(1)
        self._outdated = 0
        """Cursors up to this number may have read what was erased since."""
        self._making = SectionLock()
        self._replays = SingleFlight()
        """The replays that are under way, by the position that each is to reach."""
        self.replay_permits = FairSemaphore(REPLAYS_MAX)
        self._cursors: dict[int, int] = {}
        """Maps a log position to the number of the cursor that holds its snapshot. Copy-on-write."""
        self._change_index = ChangeIndex(records, vfs, directory)
        self._last_changes = LastChanges(records, self.position_at)
        self._is_comparing = False
        self._committed = SectionCondition()
        self._waiting = 0
        self.replayed = 0
        """Total number of changesets replayed to rebuild past states."""
        reset_in_children(self)

    def _after_fork(self) -> None:
        self.replay_permits = FairSemaphore(REPLAYS_MAX)

    @property
    def horizon(self) -> int:
        """The oldest position that can be read; 0 is the empty graph before the first transaction."""
        return max(self._records.horizon, self._expired.position)

    def expire(self, checkpointed: int, overdue_us: int) -> None:
        """Hide the history before a checkpoint's position, and in any case the states that ended by ``overdue_us``.

        The log may stay, as for a backup, for another member, or because the next checkpoint is much later.
        """
        self._forgets = True  # the store's own setting may have changed since opening
        mark = self._records.mark_at(checkpointed)
        was_clock_ahead = is_far_behind(overdue_us, self._overdue_us)
        if mark.position > self._expired.position or was_clock_ahead:
            self._expired = mark
        self._overdue_us = overdue_us
        with suppress(HistoryUnavailable):  # the checkpoint was late enough
            self._hide_before(self._around(overdue_us)[0].position)
        for setback in self.setbacks():
            # These commits would otherwise stay until a duration after their time in the future.
            is_trusted = overdue_us <= setback.latest_us or self._now_us() < setback.log_us
            if is_trusted and setback.earliest_us <= overdue_us < setback.log_us:
                self._hide_before(self._position_by_readings(setback, overdue_us))

    def _hide_before(self, position: int) -> None:
        if position > self.horizon:
            self._expired = self._mark_at(position)

    def with_expired(self) -> History:
        """Return this history with what ``expire`` hides, now or later, and with the expunged nodes."""
        whole = History(self._records, self._present, forgets=True, clock=self._clock, shows_expunged=True)
        whole._await_pending = self._await_pending
        whole._change_index = self._change_index
        whole.readers = self.readers
        return whole

    def read_whole(self, read: Callable[[History], _T]) -> _T:
        """Call ``read`` with all the history that is still on the disk, as an erasure must, and keep that meanwhile.

        A member's voter removes its log from another process, and commits push changes out of a history in memory.
        If either takes away what ``read`` needs, it is called again.
        """
        return self.readers.keeping(0, partial(self._read_until_whole, read))

    def _read_until_whole(self, read: Callable[[History], _T]) -> _T:
        while True:
            whole = self.with_expired()
            horizon = whole.horizon
            try:
                return read(whole)
            except HistoryUnavailable:
                if whole.horizon == horizon:
                    raise

    def count_in(self, pool: MemoryPool) -> None:
        """Count the cached states towards a memory limit."""
        self._views.on_resize = pool.count_cache("past states", self._views.clear)

    def forget(self) -> None:
        """Drop the cached states and entries, because the log or a checkpoint was rewritten."""
        self._records.forget()
        with self._making:
            self._forget_states()

    def _forget_states(self) -> None:
        self._outdated = next(self._numbers)
        self._views.clear()

    def _redaction(self) -> Redaction | None:
        """Return what hides the expunged nodes, if there are any. Drop the cached states that still have some."""
        present = self._present()
        if self._shows_expunged or not (expunged := present.notes.get(EXPUNGED)):
            return None
        known, redaction = self._redacting
        if known != expunged:
            from .without_expunged import Redaction  # most databases have no rule of retention

            redaction = Redaction(present)
            with self._making:  # in one step, or a cursor with the old redaction could be cached
                self._forget_states()
                self._redacting = expunged, redaction
        return redaction

    def _redacted(self, entries: Iterator[Entry]) -> Iterator[Entry]:
        redaction = self._redaction()
        return entries if redaction is None else redaction.of_entries(entries)

    # --- states

    def at(self, position: int, spaces: Spaces | None = None) -> Snapshot:
        """Return a snapshot of the graph as of a log position, guarded if there are ``spaces``.

        Raises:
            HistoryUnavailable: the position is no longer retained or not committed yet.
        """
        present = self._present()
        if spaces is not None:
            from ..guard import guarded_past

            return guarded_past(self.at(position), present, spaces)
        if position == present.position:
            return present
        self._redaction()
        found = self._held(position)
        if found is not None and not self._forgets:
            return found
        self._check(position, present.position)
        return self._replays.run(position, partial(self._replay, position, present), check_cancelled)

    def _replay(self, position: int, present: Snapshot) -> Snapshot:
        """Return the state at ``position``, which a thread that this one has waited for may have cached."""
        with self._making, uninterrupted():
            if (found := self._held(position)) is not None:
                return found
        distance = self._records.distance(position)
        return self.readers.keeping(position - distance, partial(self._rebuild, position, distance, present))

    def _rebuild(self, position: int, distance: int, present: Snapshot) -> Snapshot:
        """Replay from a cached cursor, or else from the checkpoint that is ``distance`` positions earlier."""
        with sections.CRITICAL:  # from taking a permit to the duty to return it
            self.replay_permits.acquire(partial(sections.interruptibly, check_cancelled))
            try:
                with self._making, uninterrupted():
                    cursor = self._cursor_near(position, distance) or self._new_cursor(position)
                    cursor.is_at_rest = False
                return sections.interruptibly(self._reach, cursor, position, present)
            finally:
                self.replay_permits.release()

    def _reach(self, cursor: ReplayCursor, position: int, present: Snapshot) -> Snapshot:
        """Replay without holding a lock, since the statement may be paused or cancelled, and cache the state."""
        entries = self._redacted(self._records.entries(cursor.position, position))
        found, replayed = cursor.reach(position, entries, lambda store: _name_schema(store, present))
        with self._making:
            cursor.is_at_rest = True
            self.replayed += replayed
            if cursor.number > self._outdated:
                self._views.put(cursor.number, cursor, cursor.bytes)
            kept = set(self._views.keys())
            cursors = {at: number for at, number in self._cursors.items() if number in kept}
            self._cursors = {**cursors, position: cursor.number}
        return found

    def _held(self, position: int) -> Snapshot | None:
        """Return the cached snapshot at ``position``, or None."""
        number = self._cursors.get(position)
        cursor = None if number is None else self._views.get(number)
        if cursor is None:
            return None
        found = cursor.snapshot(position)
        if cursor.is_to_be_measured():  # columns load lazily, so the store may have grown
            with self._making:
                if cursor.is_at_rest and cursor.number > self._outdated:
                    self._views.put(cursor.number, cursor, cursor.bytes)
        return found

    def _check(self, position: int, newest: int) -> None:
        if position < 0:
            raise ArgumentError(f"A log position is 0 or more, not {position}.")
        horizon = self.horizon
        if position < horizon:
            raise HistoryUnavailable(
                f"The state at position {position} is no longer kept; the oldest is that at {horizon}.",
                horizon=horizon,
                hint="The setting `history` says how much of the past is kept.",
            )
        if position > newest:
            raise HistoryUnavailable(f"There is no position {position} yet; the newest is {newest}.", horizon=horizon)

    def _cursor_near(self, position: int, distance: int) -> ReplayCursor | None:
        """Return the cached cursor that needs the least replay, or None if a checkpoint is as close."""
        best, shortest = None, distance
        for number in self._views.keys():  # noqa: SIM118
            cursor = self._views.peek(number)
            if cursor is not None and cursor.is_at_rest and 0 <= position - cursor.position < shortest:
                best, shortest = number, position - cursor.position
        return None if best is None else self._views.get(best)

    def _new_cursor(self, position: int) -> ReplayCursor:
        self._views.get(0)  # counts as a miss: no cursor has the number 0
        base = self._records.base(position)
        _, redaction = self._redacting
        return ReplayCursor(next(self._numbers), base if redaction is None else redaction.of_store(base))

    # --- positions

    def position_of_transaction(self, transaction: int) -> int:
        """Return the log position of a transaction. Transaction 0 is the initial empty state.

        Raises:
            HistoryUnavailable: the transaction is no longer retained or does not exist yet.
        """
        if transaction < 0:
            raise ArgumentError(f"A transaction has a number of 0 or more, not {transaction}.")
        mark = self._records.mark_of_transaction(transaction + 1)
        if transaction == mark.transaction != mark.position:  # a cluster's log also has entries without a changeset
            mark = self._records.mark_of_transaction(transaction)
        if mark.position < self._expired.position:
            mark = self._expired
        if transaction == mark.transaction:
            return mark.position
        if transaction > mark.transaction:
            for entry in self._records.entries(mark.position, self._present().position):
                if entry.transaction == transaction:
                    return entry.position
            raise HistoryUnavailable(f"There is no transaction {transaction} yet.", horizon=self.horizon)
        raise HistoryUnavailable(
            f"Transaction {transaction} is no longer kept; the oldest is {mark.transaction}.",
            horizon=self.horizon,
            hint="The setting `history` says how much of the past is kept.",
        )

    def position_at(self, time_us: int) -> int:
        """Return the position of the last commit at or before ``time_us`` (epoch microseconds), or 0.

        Raises:
            HistoryUnavailable: the time is before the retained history, or a wrong clock has obscured it.
        """
        before, after_us = self._around(time_us)
        setback = obscuring(self.setbacks(), time_us, before.time_us, after_us, self._now_us())
        if setback is not None:
            raise self._obscured(setback, time_us, before)
        return before.position

    def setbacks(self) -> list[Setback]:
        """Return the periods in which the clock was far behind the log. Usually there are none."""
        return recorded(self._present().notes)

    def _now_us(self) -> int:
        return self._clock.now_ns() // 1_000

    def _obscured(self, setback: Setback, time_us: int, logged: Mark | None) -> HistoryUnavailable:
        hints: list[str] = []
        if time_us < setback.log_us and (position := self._position_by_readings(setback, time_us)):
            hints.append(f"If the clock had been ahead, use `AS OF TRANSACTION {self.transaction_at(position)}`.")
        if logged is not None and logged.transaction:
            hints.append(f"If the logged times are right, use `AS OF TRANSACTION {logged.transaction}`.")
        hints.append("`CALL db.changes()` shows what each transaction changed, to choose one for `AS OF TRANSACTION`.")
        return setback.refusal(time_us, self.horizon, " ".join(hints))

    def _position_by_readings(self, setback: Setback, time_us: int) -> int:
        """Return the last position of a setback at which the clock had not passed a time, or 0."""
        # The commit at the start of the visible history may have the reading that covers those after it.
        start = max(self._records.mark_of_time(setback.log_us - 1).position, self._expired.position - 1)
        entries = self._records.entries(start, self._present().position)
        commits = (
            (entry.position, recorded_by(entry.changeset(values=False)))
            for entry in takewhile(lambda entry: entry.time_us <= setback.log_us, entries)
            if entry.time_us == setback.log_us
        )
        return last_by_readings(commits, time_us)

    def _around(self, time_us: int) -> tuple[Mark, int]:
        """Return the last commit that is logged at or before a time, and the time of the next one or 0."""
        mark = self._records.mark_of_time(time_us)
        if mark.position < self._expired.position:
            mark = self._expired
        if mark.time_us > time_us and self.horizon:
            for setback in self.setbacks():
                if setback.earliest_us <= time_us and setback.log_us == mark.time_us:
                    raise self._obscured(setback, time_us, None)
            raise HistoryUnavailable(
                f"The state at {time_us} microseconds since 1970 is no longer kept; the oldest is that at position "
                f"{mark.position}.",
                horizon=self.horizon,
                hint="The setting `history` says how much of the past is kept.",
            )
        found, after_us, newest = mark, 0, self._present().position
        for entry in self._records.entries(mark.position, newest):
            if entry.time_us > time_us:
                after_us = entry.time_us
                break
            found = entry
        return Mark(min(found.position, newest), found.transaction, found.time_us), after_us

    def commit_at(self, position: int) -> Commit | None:
        """Return the commit at a log position, or None if none is retained there."""
        if position <= self.horizon:
            return None
        entry = next(self._redacted(self._records.entries(position - 1, position)), None)
        return None if entry is None else _commit(entry)

    def transaction_at(self, position: int) -> int:
        """Return the number of the last transaction at or before ``position``, or 0."""
        return self._mark_at(position).transaction

    def _mark_at(self, position: int) -> Mark:
        if position == self._expired.position > 0:
            return self._expired
        commit = self.commit_at(position)
        return self._records.mark_at(position) if commit is None else Mark(position, commit.transaction, commit.time_us)

    def requests_since(self, time_us: int) -> RequestTable:
        """Build a request table from the log's latest commits, or an empty one if these cannot be read."""
        newest = self._present().position
        with suppress(HistoryUnavailable, CorruptionError):
            table = RequestTable(self._around(time_us)[0].position)
            for entry in self._records.entries(table.floor, newest):
                if (origin := entry.origin()) and origin.request is not None:
                    table.add(origin.request, entry.position)
            return table
        return RequestTable(newest)

    def answer_at(self, position: int) -> Answered:
        """Return the outcome of the request that committed at ``position``, as far as the log still has it."""
        with suppress(HistoryUnavailable):
            for entry in self._records.entries(position - 1, position):
                origin = entry.origin()
                return Answered(entry.transaction, position, origin and origin.answer)
        return Answered(0, position, None)

    # --- changes

    def changes(
        self, after: int, upto: int | None = None, *, values: bool = True, only: Container[int] | None = None
    ) -> Iterator[Commit]:
        """Iterate over the commits in the position range (``after``, ``upto``], by default up to the latest.

        Resuming from the last position seen delivers every commit exactly once. Without ``values``, property columns
        are decoded only if they are read. With ``only``, the commits at other positions are skipped.

        Raises:
            HistoryUnavailable: ``after`` is before the horizon.
        """
        upto = self._last_position(upto)
        if after < min(upto, self._expired.position):
            raise forgotten(after, self.horizon)
        entries = self._redacted(self._records.entries(after, upto))
        return (_commit(entry, values) for entry in entries if only is None or entry.position in only)

    def _last_position(self, upto: int | None) -> int:
        """Return the end of a range. A writer's own position may still be pending, and must not be passed over."""
        if upto is None:
            return self._present().position
        if upto > self._present().position:
            self._await_pending(upto)
        return min(upto, self._present().position)

    def element_history(
        self,
        element: Element,
        identity: int,
        upto: int | None = None,
        check: Callable[[], None] = lambda: None,
        after: int = 0,
    ) -> Iterator[Version]:
        """Iterate over the retained versions of one element, oldest first.

        Args:
            element: node or relationship.
            identity: the element's id.
            upto: the last log position to include; defaults to the latest.
            check: called periodically; it may raise to cancel the scan.
            after: start with the state at this log position, as a ``kept`` version.
        """
        start = max(self.horizon, after)
        first = None
        if start:
            mark = self._expired if start == self._expired.position else self._records.mark_at(start)
            made = Commit(start, mark.transaction, mark.time_us, EMPTY)
            first = version_at(self.at(start), element, identity, made)
        upto = self._last_position(upto)
        entries = self._change_index.entries_of(element, identity, start, upto, check)
        return versions(map(_commit, self._redacted(entries)), element, identity, first)

    def element_changes(
        self, element: Element, identity: int, upto: int, check: Callable[[], None]
    ) -> Iterator[Version]:
        """Run ``element_history`` without the writes that changed nothing."""
        return without_repeats(self.element_history(element, identity, upto, check))

    def is_unchanged(self, watched: Iterable[int | str], time_us: int, position: int) -> bool:
        """Return True if part of the graph was the same at an earlier time as at a position, and False if in doubt.

        Args:
            watched: ids of nodes that must have the same labels, properties and relationships; and property keys and
                labels that no existing node may have gained, lost or changed. Any deletion counts as a change.
            time_us: the time, in microseconds since the epoch.
            position: a committed log position.
        """
        if position > self._present().position or self._is_comparing:
            return False  # never wait, since the other statement may be paused
        try:
            self._is_comparing = True  # without a call since the test, so nothing has come between
            if self.setbacks():
                self.position_at(time_us)  # raises if the time is obscured
            return self._last_changes.is_unchanged(watched, time_us, position)
        except HistoryUnavailable:
            return False
        finally:
            self._is_comparing = False

    # --- waiting

    def published(self) -> None:
        """Wake the threads in ``wait_beyond``. Call this after a commit becomes visible."""
        if self._waiting:
            with self._committed:
                self._committed.notify_all()

    def wait_beyond(
        self, position: int, timeout: float | None = None, is_over: Callable[[], bool] = lambda: False
    ) -> int | None:
        """Wait for a commit after ``position``. Return the latest position, or None after ``timeout`` seconds.

        The wait also ends if ``is_over`` holds when ``published`` is called.
        """
        with self._committed:
            self._waiting += 1
            try:
                done = self._committed.wait_for(lambda: self._present().position > position or is_over(), timeout)
            finally:
                self._waiting -= 1
        return self._present().position if done else None

    # --- metrics

    def metrics(self) -> dict[str, int | float]:
        """Return cache and replay counters for monitoring."""
        found = self._views.statistics
        return {
            "history_views": found.entries,
            "history_view_bytes": found.bytes,
            "history_view_hits": found.hits,
            "history_view_misses": found.misses,
            "history_view_hit_rate": found.hit_rate,
            "history_replayed": self.replayed,
            **self._records.metrics(),
        }


EMPTY: Final = Changeset()


def _commit(entry: Entry, values: bool = True) -> Commit:
    return Commit(entry.position, entry.transaction, entry.time_us, entry.changeset(values=values))


def _name_schema(store: GraphStore, present: Snapshot) -> None:
    """Give a past state the current schema version if its indexes are the same, otherwise a distinct one.

    Plans are cached by schema version, so current plans are reused exactly when they are valid for the past state.
    """
    number = schema_number(index.definition for index in store.indexes.values())
    store.schema_version = present.schema_version if number == schema_number(present.indexes()) else number
