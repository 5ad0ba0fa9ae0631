"""Sending a checkpoint to a member that is far behind, and receiving one. See ``consensus.transfer``.

All reading, writing and hashing happens in jobs, and no more than one piece of a file is in memory.

A member that is behind the leader's last two checkpoints is sent the newest one.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec

from memoradb.consensus.member import Member
from memoradb.consensus.raft.messages import InstallSnapshot, Snapshot
from memoradb.consensus.transfer import PIECE_BYTES, Ask, Download, Piece
from memoradb.core.errors import CorruptionError, HistoryUnavailable, StorageError
from memoradb.storage.checkpoint.manifest import Manifest
from memoradb.storage.disk.vfs import Vfs
from memoradb.storage.opening.copies import HeldCheckpoint, hold_checkpoint
from memoradb.storage.opening.replicated import keep_piece, missing_files, newest_intact

from ..jobs import Job, Lane
from ..roster import Membership

UNUSED_RESTS: Final = 3
"""Calls of ``Sender.rest`` without a receiver after which the checkpoint is released."""
ASKS_MAX: Final = 20
"""Unanswered requests for one piece after which a download is given up."""


class Sender:
    """Holds a checkpoint while other members need it, and serves its pieces."""

    def __init__(self, vfs: Vfs, path: str, member: Member, start: Callable[[Job], None]) -> None:
        self._vfs = vfs
        self._path = path
        self._member = member
        self._start = start
        self._held: HeldCheckpoint | None = None
        self._is_taking = False
        self._unused = 0
        self.has_failed = False
        """Whether a recent attempt found no checkpoint that the log continues from."""

    @property
    def position(self) -> int | None:
        """The position of the held checkpoint. The log after it must be kept."""
        return None if self._held is None else self._held.manifest.position

    def snapshot(self) -> Snapshot | None:
        """Return the held checkpoint. If there is none, begin to take one."""
        if self._held is not None and self._held.manifest.position < self._member.core.log.base_index:
            self._release()  # this member has installed a newer one since
        if self._held is None:
            if not (self._is_taking or self.has_failed):
                self._is_taking = True
                self._start(Job(Lane.FILES, self._take, self._taken, lambda _: self._taken(None)))
            return None
        self._unused = 0
        return snapshot_of(self._held.manifest)

    def _take(self) -> HeldCheckpoint | None:
        manifest = newest_intact(self._vfs, self._path)
        try:
            return manifest and hold_checkpoint(self._vfs, self._path, manifest)
        except HistoryUnavailable:
            return None

    def _taken(self, held: HeldCheckpoint | None) -> None:
        self._held, self._is_taking, self._unused = held, False, 0
        self.has_failed = held is None or held.manifest.position < self._member.core.log.base_index

    def serve(self, ask: Ask) -> None:
        """Send the piece that is asked for, or say that it is gone."""

        def answer(found: tuple[bytes, int] = (b"", 0)) -> None:
            self._member.outbox.append(Piece(ask.to, ask.sender, ask.part, ask.offset, *found))

        held = self._held
        if held is None or ask.part not in held.files:
            answer()
            return
        self._unused = 0
        self._member.core.snapshot_continues(ask.sender)
        self._start(Job(Lane.FILES, partial(held.read, ask.part, ask.offset, PIECE_BYTES), answer, lambda _: answer()))

    def rest(self, is_needed: bool) -> None:
        """Release the checkpoint if nobody has needed it, or the log after it, for a while."""
        self._unused = 0 if is_needed else self._unused + 1
        if self._unused >= UNUSED_RESTS:
            self.has_failed = False
            self._release()

    def _release(self) -> None:
        if self._held is not None:
            self._start(Job(Lane.FILES, self._held.release, failed=lambda _: None))
            self._held = None

    def close(self) -> None:
        """Release the checkpoint at once."""
        if self._held is not None:
            self._held.release()


class Receiver:
    """Fetches the files of an offered checkpoint, then passes the offer on to Raft.

    After any failure it drops the offer. The leader repeats it, and whole files are not fetched again.
    """

    def __init__(self, vfs: Vfs, path: str, member: Member, start: Callable[[Job], None]) -> None:
        self._vfs = vfs
        self._path = path
        self._member = member
        self._start = start
        self._offer: InstallSnapshot | None = None
        self._download: Download | None = None
        self._hashes: dict[str, str] = {}
        self._has_job = False
        self._asks = self._asked_at = 0

    @property
    def is_active(self) -> bool:
        """Whether a checkpoint is being fetched or installed, so that the engine must not write or remove any."""
        return self._offer is not None or self._member.core.log.snapshot is not None

    def offer(self, offer: InstallSnapshot) -> None:
        """Take a leader's offer of a checkpoint."""
        if not self._is_needed(offer):
            self._member.step(offer)
        elif offer != self._offer and not self._has_job:
            self._offer, self._download = offer, None

    def _is_needed(self, offer: InstallSnapshot) -> bool:
        core, index = self._member.core, offer.snapshot.index
        return offer.term >= core.term and index > core.log.committed and not core.log.has(index, offer.snapshot.term)

    def take(self, piece: Piece) -> None:
        """Store a piece, if it is the next one."""
        download = self._download
        if download is None or self._has_job or not download.expects(piece):
            return
        if not piece.size:
            self._drop()
            return
        hashed = self._hashes[piece.part] if download.advance(piece) else None
        keep = partial(keep_piece, self._vfs, f"{self._path}/{piece.part}", piece.offset, piece.data, hashed)
        self._has_job = True
        self._start(Job(Lane.FILES, keep, lambda _: self._continue(download), self._drop))

    def work(self, may_begin: bool) -> None:
        """Take the next step. ``may_begin`` says that nobody else needs the checkpoint files or the log."""
        offer, download, core = self._offer, self._download, self._member.core
        if offer is None or self._has_job:
            return
        if not self._is_needed(offer) or self._asks > ASKS_MAX:
            self._drop()
        elif download is None:
            if may_begin and core.log.snapshot is None:  # installing an earlier one removes all other files
                self._begin(offer)
        elif download.is_whole:
            self._drop()
            self._member.step(offer)
        elif not self._asks or core.clock - self._asked_at >= self._asks * core.config.election_ticks:
            self._asks, self._asked_at = self._asks + 1, core.clock
            self._member.outbox.append(download.ask())

    def _begin(self, offer: InstallSnapshot) -> None:
        manifest = manifest_of(offer.snapshot)
        self._hashes = {file.path: file.hash for file in manifest.files}
        self._has_job = True
        look = partial(missing_files, self._vfs, self._path, manifest)
        self._start(Job(Lane.FILES, look, lambda missing: self._continue(Download(offer, missing)), self._drop))

    def _continue(self, download: Download | None) -> None:
        self._download, self._has_job, self._asks = download, False, 0

    def _drop(self, _: StorageError | None = None) -> None:
        self._offer = None
        self._continue(None)


def snapshot_of(manifest: Manifest) -> Snapshot:
    """Describe a checkpoint for another member."""
    configuration = Membership.decode(manifest.members).configuration
    return Snapshot(manifest.position, manifest.state.term, configuration, msgspec.json.encode(manifest))


def manifest_of(snapshot: Snapshot) -> Manifest:
    """Return the manifest that a snapshot carries, or raise CorruptionError."""
    try:
        return msgspec.json.decode(snapshot.data, type=Manifest)
    except msgspec.MsgspecError as error:
        raise CorruptionError(f"A snapshot's manifest cannot be understood: {error}.") from error
