"""The sequencer of a claimed database: an entry is committed when the store has a manifest that lists it.

The first failure ends the ownership for good, whether a rival, the store or the local disk caused it. The copy may
then have entries that the store lacks, or the reverse. It is discarded, and the next claim finds out which.

At that failure, waiting writers get ``OutcomeUnknown`` and later ones ``ProposalDropped``. The table of request ids is
part of the database, so a retry is safe on any server.

Pieces that do not fit into the manifest are sent before it. A write that changes nothing is committed like any other.
Concurrent requests that must confirm the ownership share one listing, and reads at the default level need none.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from itertools import count
from typing import Final

from memoradb.backup.repository import Overtaken, manifest_names
from memoradb.backup.sender import Sender
from memoradb.core.concurrency.cancellation import uninterrupted
from memoradb.core.errors import BackupError, ConsensusError, MemoraDBError, ProposalDropped
from memoradb.core.outcomes import in_doubt, patience_seconds
from memoradb.storage.checkpoint.checkpointer import Checkpointer
from memoradb.storage.checkpoint.manifest import Manifest
from memoradb.storage.checkpoint.shipping import Shipping
from memoradb.storage.disk.holds import Hold
from memoradb.storage.log.group_commit import GroupCommit
from memoradb.storage.log.place import START
from memoradb.storage.log.writer import LogWriter

CLOSING_MANIFESTS: Final = 4
"""Manifests from which closing replaces them by a full one, so that the next owner has few to read."""


class Owner:
    """A ``Sequencer`` over a local log and the ``Sender`` of its directory. Thread-safe."""

    leads = True

    def __init__(self, writer: LogWriter, sender: Sender, hold: Callable[[int], Hold]) -> None:
        """``hold`` keeps the local log from a segment on."""
        self._writer, self._sender, self._take_hold = writer, sender, hold
        self._hold: Hold | None = None
        self._requesting = threading.Lock()
        self._commits = GroupCommit(writer.committed, self.send)
        self._tickets = count(1)
        self._confirmations = GroupCommit(0, self._confirm)
        self.failure: BaseException | None = None
        """What has ended the ownership."""
        self.on_failure: list[Callable[[], object]] = []
        """Called in the thread that has met the failure."""

    @property
    def committed(self) -> int:
        return self._commits.durable

    @property
    def transaction(self) -> int:
        return self._writer.transaction

    def append(self, payload: bytes, time_us: int) -> int:
        self.check()
        return self._writer.append(payload, time_us=time_us)

    def wait(self, position: int) -> int:
        try:
            self._commits.wait(position, patience_seconds())
        except ProposalDropped:
            if self.committed < position:
                raise in_doubt(self.reason) from None
        return self.committed

    def confirm(self) -> None:
        """Commit what is appended, and raise ``ProposalDropped`` if another server has claimed before this call."""
        self._commits.wait(self._writer.committed, patience_seconds())
        self._confirmations.wait(next(self._tickets), patience_seconds())

    def check(self) -> None:
        """Raise ``ProposalDropped`` if the ownership is known to have ended."""
        if self.failure is None and (damage := self._writer.probe()):  # the cache was wiped, for example
            self._end(damage)
        if self.failure is not None:
            raise ProposalDropped(self.reason, hint="The request had no effect. Send it again.")

    @property
    def reason(self) -> str:
        """The ``failure`` as a sentence."""
        if isinstance(self.failure, Overtaken):
            return "Another server has taken the database over."
        return self.failure.message if isinstance(self.failure, MemoraDBError) else repr(self.failure)

    @property
    def version(self) -> str | None:
        """``Bucket.version`` as this owner has left it, or None if the ownership has ended by a failure."""
        return None if self.failure is not None else manifest_names(max(self._sender.repository.chain))[0]

    def send(self) -> int:
        """Send what the store lacks, and return the position that it has. Raises like ``check``."""
        with self._owning():
            wanted, sender = self._writer.committed, self._sender
            sender.send_as_owner()
            if (reached := sender.repository.catalog.newest.end.position) < wanted or sender.segment is None:
                raise BackupError(f"The local log cannot be read beyond position {reached}.")
            if self._hold is None or self._hold.segment != sender.segment:  # retention must not remove unsent log
                old, self._hold = self._hold, self._take_hold(sender.segment)
                if old is not None:
                    old.release()
        return reached

    def ship_checkpoints(self, checkpointer: Checkpointer, latest: Manifest | None) -> None:
        """Have checkpoints written and sent early enough that the next owner fetches little, even after a crash."""

        def send() -> None:
            with suppress(ProposalDropped):  # the listeners have been told
                self.send()

        catalog, place = self._sender.repository.catalog, latest.place if latest else START
        log = catalog.marks(catalog.newest.number, "log")
        size = sum(catalog.files[name].size for name, mark in log.items() if mark.segment >= place.segment)
        checkpointer.ship_with(Shipping(self._writer, latest, send), max(0, size - place.offset_bytes))

    def _confirm(self) -> int:
        with self._owning():
            ticket = next(self._tickets)  # the listing answers only those who have asked before it
            self._sender.repository.confirm()
        return ticket

    @contextmanager
    def _owning(self) -> Generator[None]:
        with uninterrupted(), self._requesting:  # one client's time limit must not end a round for all
            self.check()
            try:
                yield
            except BaseException as error:
                self._end(error)
                if not isinstance(error, (Overtaken, MemoraDBError)):
                    raise
                self.check()

    def _end(self, failure: BaseException) -> None:
        self.failure, self._writer.takes_checkpoints = failure, False
        for listener in self.on_failure:
            listener()

    def close(self) -> None:
        """Send the last checkpoint and questions, if the store takes them. Every acknowledged commit is there."""
        repository = self._sender.repository
        self.on_failure = []
        try:
            with suppress(ConsensusError):
                self.send()
                if len(repository.chain) >= CLOSING_MANIFESTS:
                    with self._owning():
                        repository.begin_epoch(repository.catalog)
                        repository.collect()
                else:
                    self._confirm()  # if the store was emptied, the copy must not be discarded
        finally:
            if self._hold is not None:
                self._hold.release()
            self._writer.close()
