"""The purge, which removes erased elements from the files of one copy of the database.

    scrub     rebuild a private store from the live values, catch it up, and continue with it
    forget    write a checkpoint of it, and remove the earlier ones
    redact    begin a log segment, and rewrite the earlier ones
    finish    blank the recorded questions, drop the caches, and write ``purged.json``

Segments are removed whole, so the log may begin before the history does. Those records also lose the elements that
were deleted by the history's beginning, since no erasure can find them.

One purge serves all pending erasures. Every step may be repeated, so after a crash it simply begins again.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

import msgspec

from memoradb.core.cancellation import uninterrupted
from memoradb.core.errors import MemoraDBError, ReadOnlyDatabase, StorageError
from memoradb.core.mappings import is_blocked

from ..background.job import Policy
from ..checkpoint.beginning import PAST, UNPURGED
from ..checkpoint.manifest import manifest_numbers
from ..disk.purged import forget_purged, read_purged, write_purged
from .compactor import Compactor
from .receipts import Erased, latest
from .register import AWAITED, Copy, Register, pending

if TYPE_CHECKING:
    from ..engine import Engine
    from ..history import History
    from ..log.place import LogPlace
    from ..log.record import Record
    from ..log.rewrite import Change
    from ..store.snapshot import Snapshot

POLICY: Final = Policy("purge", retry_seconds=(0.5, 300.0))
PATIENCE_SECONDS: Final = 3.0
"""How long a purge waits for open transactions, which end with WriteConflict when the store is replaced."""
HERE: Final = "this store"
"""How a receipt names the local files while their purge is under way."""
_SLICE_SECONDS: Final = 0.01


class PurgedLog(Protocol):
    """What a purge needs of the log."""

    takes_checkpoints: bool

    def begin_segment(self) -> LogPlace: ...

    def rewrite(self, before_segment: int, change: Change) -> None: ...


class Scrubbed(msgspec.Struct, frozen=True):
    """The outcome of a purge's first and longest step, which a retry in the same process need not repeat."""

    number: int
    erased: Erased
    ever_erased: Erased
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
        """Wake the job if a purge is due, unless it pauses after a failure. Call this when notes were published."""
        if self.job.is_started and self.is_due and self.job.failure is None:
            self.job.wake()

    def _count_pending(self) -> int:
        return max(0, latest(self._engine.store.snapshot().notes) - self.purged)

    def again(self) -> None:
        """Purge all erasures once more, because files have arrived from another copy. This does not wait."""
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
        """Stop the job and run a pending purge. One that fails is left to the next opening."""
        if not self._stopping.is_set():
            self._stopping.set()
            self.job.stop()
            self.attempt()

    def _step(self) -> float | None:
        self.run()
        return 0.0 if self.is_due else None

    def attempt(self) -> bool:
        """Like ``run``, but report a failure and return False."""
        error = self.job.run()
        if error is not None and not isinstance(error, MemoraDBError):
            raise error
        return error is None

    def run(self) -> None:
        """Purge the pending erasures now.

        Raises:
            MemoraDBError: the disk is full or failed, or a file is damaged or in use. Nothing else is lost.
        """
        with uninterrupted(), self.working:
            while self.is_due:
                engine = self._engine
                if self._is_outdated and engine.path is not None:
                    forget_purged(engine.vfs, engine.path)
                    self._purged, self._scrubbed, self._is_outdated = 0, None, False
                number = self._purge_memory() if engine.path is None else self._purge_files(engine.path)
                self.blank_questions()
                self._drop_caches()
                if engine.path is not None and not self._is_outdated:
                    write_purged(engine.vfs, engine.path, number)
                self._purged, self._scrubbed = number, None
                self.afterwards()
            self.job.succeeded()

    def _drop_caches(self) -> None:
        """Drop whatever was cached from the files, here and in the layers above."""
        self._engine.history.forget()
        self._engine.drop_caches()
        for listener in self.listeners.copy():
            listener()

    def _purge_memory(self) -> int:
        from .redaction import redacted
        from .scrub import erased

        with self._engine.writer_lock:
            number, gone = latest(self._engine.store.notes), erased(self._engine.store, self.purged)
        assert self._engine.memory_records is not None
        self._engine.memory_records.rewrite(lambda payload: redacted(payload, gone))
        return number

    def _purge_files(self, path: str) -> int:
        from ..log.cut import blanking_cut
        from .scrub import remove_checkpoints, scrub_beginning

        engine, log, checkpointer = self._engine, self.log, self._engine.checkpointer
        if log is None or checkpointer is None or engine.failure is not None:
            raise ReadOnlyDatabase(engine.failure or "The database is open for reading only.")
        done = self._scrubbed = self._scrubbed or self.scrub(log)
        if is_blocked(path):
            self._drop_caches()
        with checkpointer.paused():
            if not log.takes_checkpoints:  # its files would be taken for those of a removed checkpoint
                raise StorageError("This member is receiving a checkpoint.")
            base = scrub_beginning(engine.vfs, path, done.erased, engine.cipher, done.checkpoint)
            engine.history.forget()
            clean = {number for number in manifest_numbers(engine.vfs, path) if number >= done.checkpoint}
            remove_checkpoints(engine.vfs, path, clean if base is None else clean | {base})
        with self.borrow():
            beginning = engine.history.read_whole(partial(self._beginning, path))
            change, state = self._redacting(done.erased, beginning), done.place.group(0)
            if state.term or state.hard_state:  # the log is a member's, or was restored from one
                change = blanking_cut(engine.vfs, f"{path}/log", engine.uuid, engine.position, change)
            log.rewrite(done.place.segment, change)
            if engine.vfs.exists(f"{path}/{PAST}"):
                self._purge_past(path, done.ever_erased)  # it may have grown since the last purge
        return done.number

    def _beginning(self, path: str, history: History) -> Snapshot | None:
        """Return the state at which the history begins, if the log has records from before it."""
        from ..log.place import place_before

        horizon = history.horizon
        if horizon and place_before(self._engine.vfs, f"{path}/log", 0).group(0).index < horizon:
            return history.at(horizon)
        return None

    def _redacting(self, gone: Erased, beginning: Snapshot | None = None) -> Change:
        """Return the change that redacts a record. What was deleted by ``beginning`` goes too: no receipt names it."""
        from .redaction import redacted, with_deleted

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
            base = scrub_beginning(vfs, folder, gone, engine.cipher)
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
        number, gone, ever_gone = engine.history.readers.keeping(0, self._adopt_scrubbed_store)
        place = log.begin_segment()
        manifest = engine.checkpointer.checkpoint(is_forced=True)
        if manifest is None:
            raise StorageError("No checkpoint can be written at the moment.")
        return Scrubbed(number, gone, ever_gone, manifest.number, place)

    def _adopt_scrubbed_store(self) -> tuple[int, Erased, Erased]:
        """Return the number of the latest erasure, what the pending ones cover, and what all of them do."""
        from .scrub import erased, scrub

        engine = self._engine
        assert engine.checkpointer is not None
        store = engine.private_store()
        number, gone, ever_gone = latest(store.notes), erased(store, self.purged), erased(store)
        scrub(store, engine.checkpointer.give_way)
        for _ in range(int(PATIENCE_SECONDS / _SLICE_SECONDS) if self.job.is_started else 0):
            if not engine.open_transactions() or self._stopping.wait(_SLICE_SECONDS):
                break
        engine.adopt(store)
        return number, gone, ever_gone

    def _remove_questions(self) -> None:
        """Without the memory layer, which can blank only their texts, remove the recorded questions."""
        vfs, folder = self._engine.vfs, f"{self._engine.path}/questions"
        if self._engine.path is not None and vfs.exists(folder):
            for name in vfs.list(folder):
                vfs.remove(f"{folder}/{name}")
            vfs.sync_directory(folder)
