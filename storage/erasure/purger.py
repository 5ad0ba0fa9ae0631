"""The purge, which removes erased and expunged elements from the files of one copy of the database.

    scrub     rebuild a private store from the live values, catch it up, and continue with it
    forget    write a checkpoint of it, and remove the earlier ones
    redact    begin a log segment, and rewrite the earlier ones
    finish    blank the recorded questions, drop the caches, and write ``purged.json``

Segments are removed whole, so the log may begin before the history does. Those records also lose the elements that
were deleted by the history's beginning, since no erasure can find them.

One purge serves all that is pending. An erasure is due at once, and expunged nodes a week after the last purge. Every
step may be repeated, so after a crash it simply begins again.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

import msgspec

from memoradb.core.concurrency.cancellation import uninterrupted
from memoradb.core.errors import MemoraDBError, ReadOnlyDatabase, StorageError
from memoradb.core.ram.mappings import is_blocked

from ..background.job import Policy
from ..checkpoint.beginning import PAST, UNPURGED
from ..checkpoint.manifest import manifest_numbers, readable_manifests
from ..disk.purged import LastPurge, forget_purged, read_last_purge, read_purged, write_last_purge, write_purged
from ..view import EXPUNGED, Erased
from .compactor import LOOK_SECONDS, Compactor
from .receipts import latest
from .register import AWAITED, Copy, Register, pending

if TYPE_CHECKING:
    from ..engine import Engine
    from ..history import History
    from ..log.place import LogPlace
    from ..log.record import Record
    from ..log.rewrite import Change
    from ..store.graph_store import GraphStore
    from ..store.snapshot import Snapshot

POLICY: Final = Policy("purge", retry_seconds=(0.5, 300.0))
PATIENCE_SECONDS: Final = 3.0
"""How long a purge waits for open transactions, which end with WriteConflict when the store is replaced."""
HERE: Final = "this store"
"""How a receipt names the local files while their purge is under way."""
PAUSE_US: Final = 7 * 86_400 * 10**6
"""The time from one purge to the next for expunged nodes alone: a week. Each rewrites most of the store."""
_CLOCK_SLACK_US: Final = 3_600 * 10**6
"""A smaller step back of the clock only lengthens that pause, which the deadline of eight days allows for."""
_SLICE_SECONDS: Final = 0.01


class PurgedLog(Protocol):
    """What a purge needs of the log."""

    takes_checkpoints: bool

    def begin_segment(self) -> LogPlace: ...

    def rewrite(self, before_segment: int, change: Change) -> None: ...


class Covered(msgspec.Struct, frozen=True):
    """What one purge removes."""

    number: int
    """That of the latest erasure."""
    expunged: LastPurge | None
    """None if no node was ever expunged."""
    erased: Erased
    """The elements that earlier purges have not covered."""
    ever_erased: Erased


class Scrubbed(msgspec.Struct, frozen=True):
    """The outcome of a purge's first and longest step, which a retry in the same process need not repeat."""

    covered: Covered
    checkpoint: int
    place: LogPlace


class Purger:
    """Purges one open database, as a background job after ``start``."""

    def __init__(self, engine: Engine, log: PurgedLog | None) -> None:
        self._engine, self.log = engine, log
        self.borrow: Callable[[], AbstractContextManager[object]] = nullcontext
        """Keeps a member's voter away from the full segments and ``past/``."""
        self._is_outdated = False
        """Whether ``again`` was called since the latest purge began."""
        self.working = threading.Lock()
        """Held during a purge or a compaction."""
        self._stopping = threading.Event()
        self.job = engine.supervisor.add(POLICY, self._step, waiting=self._count_pending)
        self._purged: int | None = None
        self.last_purge = None if engine.path is None else read_last_purge(engine.vfs, engine.path)
        """None until expunged nodes have been purged from the local files."""
        # Beyond the log, the file is of a state that a damaged end or an older copy has replaced.
        if self.last_purge is not None and self.last_purge.position > engine.store.position:
            self.last_purge = None
        self._scrubbed: Scrubbed | None = None
        self.blank_questions: Callable[[], None] = self._remove_questions
        self.listeners: list[Callable[[], None]] = []
        """Called to drop what was cached from the files: when they are clean, and on Windows to unmap them."""
        self.afterwards: Callable[[], None] = lambda: None
        """Called when a purge is recorded, to send the clean files to another copy."""
        self.register = Register(engine.vfs, engine.path, engine.supervisor.writing)
        self.compactor = Compactor(engine, self)

    @property
    def failure(self) -> str | None:
        """Why the latest purge did not finish."""
        return failure.reason if (failure := self.job.failure) else None

    @property
    def purged(self) -> int:
        """The number of the latest erasure of which the local files are clean."""
        if self._is_outdated:
            return 0
        if self._purged is None:
            engine = self._engine
            found = 0 if engine.path is None else read_purged(engine.vfs, engine.path)
            # Beyond the log, the file is of a state that a damaged end or an older copy has replaced.
            self._purged = found if found <= latest(engine.store.snapshot().notes) else 0
        return self._purged

    @property
    def is_due(self) -> bool:
        """Whether a committed erasure has not been purged here."""
        number = latest(self._engine.store.snapshot().notes)
        return number > 0 and number > self.purged

    def due_us(self) -> int | None:
        """Return when expunged nodes are next to be purged, in microseconds since 1970, or None if there are none."""
        expunged = self._engine.store.snapshot().notes.get(EXPUNGED)
        last = None if self._is_outdated else self.last_purge
        if expunged is None or (last is not None and last.expunged == expunged):
            return None
        if last is None or last.time_us > self._now_us() + _CLOCK_SLACK_US:  # the clock was wrong then, or is now
            return 0
        return last.time_us + PAUSE_US

    def _now_us(self) -> int:
        return self._engine.supervisor.clock.now_ns() // 1_000

    def _wait_seconds(self) -> float | None:
        """Return the time until the job's next step, which is 0 if a purge is due, or None if nothing is pending."""
        if self.is_due:
            return 0.0
        if (due_us := self.due_us()) is None:
            return None
        # A sleeping machine counts none of the wait, so the job keeps looking at the time of day.
        return min(max(0.0, (due_us - self._now_us()) / 1e6), LOOK_SECONDS)

    def waiting_for(self, number: int, copies: list[Copy] | None = None) -> list[str]:
        """Name what still holds the elements of an erasure: this store, and ``copies`` or else the awaited ones."""
        here = [f"{HERE}: {self.failure}" if self.failure else HERE] if number > self.purged else []
        return here + pending(self.register.copies(AWAITED) if copies is None else copies, number)

    def start(self) -> None:
        """Purge in the background from now on."""
        if not self._stopping.is_set():
            self.job.start(None)
            self.touch()

    def touch(self) -> None:
        """Schedule a pending purge, unless the job pauses after a failure. Call this when notes were published."""
        if self.job.is_started and (seconds := self._wait_seconds()) is not None and self.job.failure is None:
            self.job.wake(seconds)

    def _count_pending(self) -> int:
        return max(0, latest(self._engine.store.snapshot().notes) - self.purged)

    def again(self) -> None:
        """Purge everything once more, because files have arrived from another copy. This does not wait."""
        self._is_outdated = True
        self.touch()

    def pause(self, seconds: float) -> None:
        """Let the purge advance. Without the background job, the caller runs it."""
        if not self.job.is_started and not self._stopping.is_set():
            self.attempt()
        self._stopping.wait(seconds)

    def catch_up(self) -> None:
        """Finish a pending purge before a backup, which would otherwise copy what was erased once more.

        If it fails, the receipt says so, and the backup goes on.
        """
        # The job may wait for the writer lock while it has ``working``.
        if self.is_due and not self._engine.writer_lock.is_mine():
            self.attempt()

    def finish(self) -> None:
        """Stop the job and run a purge that is due. One that fails is left to the next opening."""
        if not self._stopping.is_set():
            self._stopping.set()
            self.job.stop()
            self.attempt()

    def _step(self) -> float | None:
        self.run()
        return self._wait_seconds()

    def attempt(self) -> bool:
        """Like ``run``, but report a failure and return False."""
        error = self.job.run()
        if error is not None and not isinstance(error, MemoraDBError):
            raise error
        return error is None

    def run(self) -> None:
        """Run the purges that are due.

        Raises:
            MemoraDBError: the disk is full or failed, or a file is damaged or in use. Nothing else is lost.
        """
        with uninterrupted(), self.working:
            while self._wait_seconds() == 0:
                engine = self._engine
                if self._is_outdated and engine.path is not None:
                    forget_purged(engine.vfs, engine.path)
                    self.last_purge = None
                    self._purged, self._scrubbed, self._is_outdated = 0, None, False
                covered = self._purge_memory() if engine.path is None else self._purge_files(engine.path)
                self.blank_questions()
                self._drop_caches()
                if engine.path is not None and not self._is_outdated:
                    self._record(engine.path, covered)
                self.last_purge = covered.expunged
                self._purged, self._scrubbed = covered.number, None
                self.afterwards()
            self.job.succeeded()

    def _record(self, path: str, covered: Covered) -> None:
        if covered.expunged is not None:
            write_last_purge(self._engine.vfs, path, covered.expunged)
        if covered.number:
            write_purged(self._engine.vfs, path, covered.number)

    def _covered(self, store: GraphStore) -> Covered:
        from .scrub import erased

        expunged, last = store.notes.get(EXPUNGED), self.last_purge
        return Covered(
            latest(store.notes),
            LastPurge(expunged, store.position, self._now_us()) if isinstance(expunged, int) else None,
            erased(store, self.purged, 0 if last is None else last.expunged),
            erased(store),
        )

    def _drop_caches(self) -> None:
        """Drop whatever was cached from the files, here and in the layers above."""
        self._engine.history.forget()
        self._engine.drop_caches()
        for listener in self.listeners.copy():
            listener()

    def _purge_memory(self) -> Covered:
        from ..history.redaction import redacted

        with self._engine.writer_lock:
            covered = self._covered(self._engine.store)
        assert self._engine.memory_records is not None
        self._engine.memory_records.rewrite(lambda payload: redacted(payload, covered.erased))
        return covered

    def _purge_files(self, path: str) -> Covered:
        from ..log.cut import blanking_cut
        from .scrub import remove_checkpoints, scrub_beginning, scrub_checkpoint

        engine, log, checkpointer = self._engine, self.log, self._engine.checkpointer
        if log is None or checkpointer is None or engine.failure is not None:
            raise ReadOnlyDatabase(engine.failure or "The database is open for reading only.")
        done = self._scrubbed = self._scrubbed or self.scrub(log)
        if is_blocked(path):
            self._drop_caches()
        with checkpointer.paused():
            if not log.takes_checkpoints:  # its files would be taken for those of a removed checkpoint
                raise StorageError("This member is receiving a checkpoint.")
            base = scrub_beginning(engine.vfs, path, done.covered.erased, engine.cipher, engine, done.checkpoint)
            clean = {number for number in manifest_numbers(engine.vfs, path) if number >= done.checkpoint}
            if checkpointer.retention.bytes is not None:
                # Such a history moves on from checkpoint to checkpoint. Without them, it would jump to the present.
                for old in readable_manifests(engine.vfs, path):
                    if (base or 0) < old.number < done.checkpoint:
                        scrub_checkpoint(engine.vfs, path, old, done.covered.erased, engine.cipher, engine)
                        clean.add(old.number)
            engine.history.forget()
            remove_checkpoints(engine.vfs, path, clean if base is None else clean | {base})
        with self.borrow():
            beginning = engine.history.read_whole(partial(self._beginning, path))
            change, state = self._redacting(done.covered.erased, beginning), done.place.group(0)
            if state.term or state.hard_state:  # the log is a member's, or was restored from one
                change = blanking_cut(engine.vfs, f"{path}/log", engine.uuid, engine.position, change)
            log.rewrite(done.place.segment, change)
            if engine.vfs.exists(f"{path}/{PAST}"):
                self._purge_past(path, done.covered.ever_erased)  # it may have grown since the last purge
        return done.covered

    def _beginning(self, path: str, history: History) -> Snapshot | None:
        """Return the state at which the history begins, if the log has records from before it."""
        from ..log.place import place_before

        horizon = history.horizon
        if horizon and place_before(self._engine.vfs, f"{path}/log", 0).group(0).index < horizon:
            return history.at(horizon)
        return None

    def _redacting(self, gone: Erased, beginning: Snapshot | None = None) -> Change:
        """Return the change that redacts a record. What was deleted by ``beginning`` goes too: no receipt names it."""
        from ..history.redaction import redacted, with_deleted

        def change(record: Record) -> bytes | None:
            going = gone
            if beginning is not None and record.index <= beginning.position:
                going = with_deleted(gone, record.payload, beginning)
            new, cipher = redacted(record.payload, going), self._engine.cipher
            return new if new is None or cipher is None else cipher.seal(new)

        return change

    def _purge_past(self, path: str, gone: Erased) -> None:
        from ..opening.past import Past
        from .scrub import remove_checkpoints, scrub_beginning

        engine, vfs, folder = self._engine, self._engine.vfs, f"{path}/{PAST}"
        if vfs.exists(f"{folder}/metadata") or vfs.exists(f"{folder}/{UNPURGED}"):
            base = scrub_beginning(vfs, folder, gone, engine.cipher, engine)
            vfs.make_directory(f"{folder}/metadata")
            remove_checkpoints(vfs, folder, set() if base is None else {base})
        Past(vfs, path, engine.uuid).rewrite(self._redacting(gone))
        vfs.remove(f"{folder}/{UNPURGED}")
        vfs.sync_directory(folder)

    def scrub(self, log: PurgedLog) -> Scrubbed:
        """Continue with a store of only live values, and write its checkpoint. Requires ``working``."""
        engine = self._engine
        assert engine.checkpointer is not None
        # The private store catches up from the log, however many checkpoints are written meanwhile.
        covered = engine.history.readers.keeping(0, self._adopt_scrubbed_store)
        place = log.begin_segment()
        manifest = engine.checkpointer.checkpoint(is_forced=True)
        if manifest is None:
            raise StorageError("No checkpoint can be written at the moment.")
        return Scrubbed(covered, manifest.number, place)

    def _adopt_scrubbed_store(self) -> Covered:
        from .scrub import scrub

        engine = self._engine
        assert engine.checkpointer is not None
        store = engine.follower.private_store()
        covered = self._covered(store)
        scrub(store, engine.checkpointer.give_way)
        for _ in range(int(PATIENCE_SECONDS / _SLICE_SECONDS) if self.job.is_started else 0):
            if not engine.transactions.list_open() or self._stopping.wait(_SLICE_SECONDS):
                break
        engine.follower.adopt(store)
        return covered

    def _remove_questions(self) -> None:
        """Without the memory layer, which can blank only their texts, remove the recorded questions."""
        vfs, folder = self._engine.vfs, f"{self._engine.path}/questions"
        if self._engine.path is not None and vfs.exists(folder):
            for name in vfs.list(folder):
                vfs.remove(f"{folder}/{name}")
            vfs.sync_directory(folder)
