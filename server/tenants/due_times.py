"""When the rules of retention of each closed database next have work, and the server's evidence of the time.

Closing a database records its due time, together with the version of its files. Whatever writes to the database later
changes that version: a command, an older server, or one that then crashes. So a record is never out of date in silence,
and losing one costs only an opening. All methods block.
"""

from __future__ import annotations

import logging
import threading
from contextlib import suppress
from typing import TYPE_CHECKING, Final, Protocol, TypeVar

import msgspec

from memoradb.backup.target import Target
from memoradb.core.clock import SKEW_US_MAX, Clock
from memoradb.core.clock_jumps import Reading
from memoradb.core.errors import MemoraDBError
from memoradb.database import Database

if TYPE_CHECKING:
    from memoradb.memory.state import State

T = TypeVar("T")

STORING_NS: Final = 3_600 * 10**9
"""Interval at which the server stores a reading of its clock, for the next server to go on from."""

_CLOCK: Final = "_clock"
"""The name of that record. No database can have it."""
_log = logging.getLogger("memoradb.server")


class DueStore(Protocol):
    """The part of a ``DatabaseStore`` that the due times need."""

    def close(self, name: str, database: Database) -> str | None:
        """Close a database. Return the ``version`` that it has left, or None if that is unknown."""
        ...

    def version(self, name: str) -> str:
        """Return a value that changes with each commit to a database, without opening it."""
        ...

    def records(self) -> Target:
        """Return the place of the folder ``due``."""
        ...


class _Record(msgspec.Struct, frozen=True):
    version: str
    written_ns: int
    due_ns: int | None


def state_with_rules(database: Database) -> State | None:
    """Return the memory layer of a database that has rules of retention. Any other does not load it."""
    if "memory.retention" not in database.storage.store.notes:
        return None
    return database.backend.local().memory_layer()


class DueTimes:
    """One server's access to the objects ``due/NAME``. Thread-safe, with one call at a time for a name."""

    def __init__(self, store: DueStore, clock: Clock) -> None:
        self._store = store
        self.clock = clock
        self._lock = threading.Lock()
        self._started_ns = clock.now_ns()
        self._reading: Reading | None = None
        self._read_at_ns = clock.monotonic_ns()
        """The monotonic time of ``_reading``, or before the first one of the start."""
        self._stored_ns = 0

    # --- databases

    def close(self, name: str, database: Database) -> None:
        """Close a database, and record when it is next due. Raises like ``DueStore.close``."""
        position = database.storage.position
        due_ns = self.clock.now_ns()  # unless it can be worked out
        try:
            due_ns = _next_due_ns(database)
        except MemoraDBError as error:
            _log.warning("The next run of retention in %s is unknown: %s", name, error.message)
        finally:
            version = self._store.close(name, database)
        if database.storage.position != position and state_with_rules(database):  # a job or joined program has written
            due_ns = self.clock.now_ns()
        try:
            if version is not None:
                self._write(name, _Record(version, self.clock.now_ns(), due_ns))
        except MemoraDBError as error:
            _log.warning("The next run of retention in %s cannot be recorded: %s", name, error.message)

    def due_ns(self, name: str) -> int | None:
        """Return the time of day at which a closed database is due: None for never, and 0 if only opening it can tell.

        Raises:
            StorageError: the store cannot be read.
        """
        record = self._read(name, _Record)
        if record is None or record.version != self._store.version(name):
            return 0
        if record.due_ns is not None and record.written_ns > self.clock.now_ns() + SKEW_US_MAX * 1_000:
            return 0  # a clock that was ahead may have put it off for years
        return record.due_ns

    def forget(self, name: str) -> None:
        """Delete the record of a dropped database. One that stays matches no later version."""
        with suppress(MemoraDBError):
            self._store.records().delete([f"due/{name}"])

    # --- the time

    def vouch_for_time(self, database: Database) -> None:
        """Tell a database that has just opened how much of the time since its last run has really passed."""
        if (state := state_with_rules(database)) is not None:
            from memoradb.memory.graph.retention import TrustedTime

            with suppress(MemoraDBError):  # it then waits, as without a server
                state.service(TrustedTime).accept(self._read_clock())

    def store_time(self) -> None:
        """Store a reading of the clock, unless a recent one is stored. Raises ``StorageError``."""
        reading = self._read_clock()
        if abs(reading.time_ns - self._stored_ns) >= STORING_NS:
            self._write(_CLOCK, reading)
            self._stored_ns = reading.time_ns

    def _read_clock(self) -> Reading:
        with self._lock:
            if self._reading is None:
                # The first server knows nothing of the time before its start, so all of that is a jump.
                stored = self._read(_CLOCK, Reading) or Reading(0)
                self._reading = stored.followed_by(self._started_ns, None)
            monotonic_ns = self.clock.monotonic_ns()
            self._reading = self._reading.followed_by(self.clock.now_ns(), monotonic_ns - self._read_at_ns)
            self._read_at_ns = monotonic_ns
            return self._reading

    # --- records

    def _read(self, name: str, kind: type[T]) -> T | None:
        try:
            return msgspec.json.decode(self._store.records().read(f"due/{name}") or b"", type=kind)
        except msgspec.MsgspecError:  # it is missing or damaged
            return None

    def _write(self, name: str, record: _Record | Reading) -> None:
        self._store.records().write(f"due/{name}", msgspec.json.encode(record))


def _next_due_ns(database: Database) -> int | None:
    """Return when a database that is about to close next has memories to delete, or deleted ones to purge."""
    times: list[int | None] = []
    if (state := state_with_rules(database)) is not None:
        from memoradb.memory.retention.running import Retainer

        times.append(state.service(Retainer).next_due_ns())
    database.storage.purging.finish()  # as closing would, so that the answer is about the next purge or compaction
    purger = database.storage.purger
    for due_us in (purger.due_us(), purger.compactor.due_us()):
        if due_us is not None:
            times.append(due_us * 1_000)
    return min((time_ns for time_ns in times if time_ns is not None), default=None)
