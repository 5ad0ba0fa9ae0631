"""``memoradb check --salvage``: copy the verifiable part of a damaged database to a new directory.

The source is never modified. A state is verifiable if an unbroken chain of records leads to it from an intact
checkpoint or the start of the log. Salvage picks the starting point that reaches furthest, preferring the oldest to
keep the most history, and includes the checkpoints along the way.

Files are copied verbatim, which preserves ids, transaction numbers and times. Records are rewritten into a new segment
only if the log before the starting checkpoint is lost or damaged within the segment that continues after it. Intact
records after the damage depend on missing ones, so they are counted but not copied.

Under a limit on history, all checkpoints may share a lost file. If no verifiable state is then as recent, the copy gets
the ``Remains`` of the newest checkpoint, with the log after it applied, and no history.

The copy of a cluster's member is a single database. It must not take the member's seat, since it may lack entries that
the member acknowledged.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from itertools import islice

import msgspec
from msgspec import Struct, field
from msgspec.structs import replace

from memoradb.core.errors import ArgumentError, CorruptionError, ForeignDirectory, MemoraDBError, StorageError
from memoradb.core.limits import SEGMENT_BYTES_FIRST
from memoradb.core.temporal import calendar

from ..checkpoint.contents import dump
from ..checkpoint.files import write_checkpoint
from ..checkpoint.manifest import (
    FOLDERS,
    PACKED,
    Manifest,
    manifest_numbers,
    newest_numbers,
    read_manifest,
    usable_part,
    verify_checkpoint,
    write_manifest,
)
from ..checkpoint.opener import open_store
from ..checkpoint.remains import Remains
from ..disk.derived import split_path
from ..disk.vfs import RealVfs, Vfs
from ..log.boundaries import boundaries, uncompressed
from ..log.groups import states_of
from ..log.place import START, LogPlace, place_of
from ..log.reader import LogReader, SegmentEnd
from ..log.record import RecordKind, encode
from ..log.segment import SegmentHeader, decode_header, encode_header, segment_name, segment_numbers
from ..log.superblock import Superblock, read_superblocks, write_superblock
from ..store.replay import Replay
from .directory import (
    IDENTITY,
    SPARE_ZONE,
    TOKENS,
    UNLOCKED,
    find_cipher,
    lock_to_read,
    read_identity,
    read_zone,
    refuse_inside,
    write_identity,
)
from .recovery import recover

_PIECE_BYTES = 1 << 20


class Salvaged(Struct):
    """The result of a salvage: what was copied and what was lost."""

    source: str
    target: str
    position: int = 0
    """The last log position that was copied."""
    transaction: int = 0
    """Number of the last transaction that was copied."""
    horizon: int = 0
    """Oldest position that can be read in the copy."""
    checkpoints: int = 0
    nodes: int = 0
    relationships: int = 0
    lost_known: int | None = None
    """Number of durable records that were lost, or None without a readable superblock."""
    behind: int = 0
    """Number of intact records after the damage, which were not copied."""
    behind_transactions: tuple[int, int] | None = None
    """The first and last transaction among the records after the damage."""
    is_of_member: bool = False
    """Whether the source belongs to a cluster."""
    was_incomplete: bool = False
    """Whether the source had lost entries earlier, and was still waiting for its cluster to send them again."""
    is_locked: bool = True
    """Whether the source was locked against writers during the copy."""
    damage: list[str] = field(default_factory=list)
    """One message for each piece of damage found."""
    lost_parts: list[str] = field(default_factory=list)
    """What the copied state lacks, because only a damaged file of its checkpoint had it."""

    @property
    def ok(self) -> bool:
        """Whether the copy has the latest state, as far as can be determined."""
        return self.behind == 0 and not (self.lost_known or self.was_incomplete or self.lost_parts)

    def to_dict(self) -> dict[str, object]:
        """Return the result as a JSON-serialisable dictionary."""
        return {
            "source": self.source,
            "target": self.target,
            "position": self.position,
            "transaction": self.transaction,
            "horizon": self.horizon,
            "checkpoints": self.checkpoints,
            "nodes": self.nodes,
            "relationships": self.relationships,
            "ok": self.ok,
            "records_lost": self.lost_known,
            "parts_lost": self.lost_parts,
            "records_behind_damage": self.behind,
            "transactions_behind_damage": self.behind_transactions,
            "of_member": self.is_of_member,
            "locked": self.is_locked,
            "damage": self.damage,
        }

    def text(self) -> str:
        """Format the result for a terminal."""
        lines = [
            f"{self.target}: {self.nodes:,} nodes and {self.relationships:,} relationships of {self.source}, "
            f"as of transaction {self.transaction:,}",
            f"  history from position {self.horizon:,} to {self.position:,}, {self.checkpoints} checkpoints",
        ]
        if not self.is_locked:
            lines.append(f"  {UNLOCKED}")
        if self.is_of_member:
            lines.append("  the copy is a single database: the cluster may have later writes, or dropped the last ones")
        if self.ok:
            lines.append("  nothing of the newest state was lost")
        if self.lost_known:
            lines.append(f"  lost: {self.lost_known:,} records that were durable")
        lines += [f"  lost: {part}" for part in self.lost_parts]
        if self.behind and self.behind_transactions is not None:
            first, last = self.behind_transactions
            lines.append(
                f"  not taken: {self.behind:,} records behind the damage, transactions {first:,} to {last:,}: they "
                "build on what is missing"
            )
        return "\n".join([*lines, *(f"  ! {sentence}" for sentence in self.damage)])


def salvage(source: str, target: str, vfs: Vfs | None = None, *, whole_only: bool = False) -> Salvaged:
    """Copy the intact part of the database at ``source`` to ``target``, which must be empty or absent.

    On failure the partial copy is removed. The result notes if the source could not be locked. With ``whole_only``,
    a checkpoint that has lost data is of no use.

    Raises:
        DatabaseLocked: the source is open.
        ForeignDirectory: the source is not a database, or the target is not empty or lies inside the source.
        CorruptionError: no state can be verified.
        DiskFull: there is no space for the copy.
    """
    vfs = vfs or RealVfs()
    source, target = source.rstrip("/") or "/", target.rstrip("/") or "/"
    if not vfs.list(f"{source}/log") and not vfs.list(f"{source}/metadata"):
        raise ForeignDirectory(f"There is no database at {source}.")
    refuse_inside(source, target, vfs)
    if vfs.list(target):
        raise ForeignDirectory(f"{target} is not empty.", hint="Give a directory that is, or a new one.")
    is_new = not vfs.exists(target)
    lock = lock_to_read(vfs, source)
    try:
        found = _Salvage(vfs, source, target).run(whole_only)
    except BaseException:
        _remove_copy(vfs, target, is_new)
        raise
    finally:
        if lock is not None:
            lock.release()
    found.is_locked = lock is not None
    return found


def _remove_copy(vfs: Vfs, target: str, is_new: bool) -> None:
    """Remove the files and directories of a failed copy."""
    folders = [f"{target}/{name}" for name in ("log", "metadata", "keys", *FOLDERS)]
    with suppress(StorageError):  # report the original error instead
        for folder in (*folders, target):
            for name in vfs.list(folder):
                if f"{folder}/{name}" not in folders:
                    vfs.remove(f"{folder}/{name}")
    for folder in (*folders, *([target] if is_new else [])):
        vfs.remove_directory(folder)


class _Run(Struct, frozen=True):
    """A starting point, with a reader that has followed the log from there as far as possible."""

    base: Manifest | None
    """The starting checkpoint, or None for the start of the log."""
    reader: LogReader

    @property
    def first(self) -> int:
        """The log position of the starting point."""
        return 0 if self.base is None else self.base.position

    @property
    def last(self) -> int:
        """The last log position reachable from the starting point."""
        return self.reader.group().index


class _Salvage:
    """The state of one salvage operation."""

    def __init__(self, vfs: Vfs, source: str, target: str) -> None:
        self._vfs = vfs
        self._source = source
        self._target = target
        self._found = Salvaged(source, target)
        self._cipher = find_cipher(vfs, source)
        self._superblock: Superblock | None = None
        """The newest readable superblock, if any."""
        self._broken: tuple[Manifest, set[str]] | None = None
        """The newest checkpoint that has lost data, with the paths of its damaged files."""

    def run(self, whole_only: bool) -> Salvaged:
        found = self._found
        uuid = self._identity()
        self._read_superblock()
        durable = None if self._superblock is None else self._superblock.durable
        manifests = self._whole_checkpoints(uuid)
        found.is_of_member = self._vfs.exists(f"{self._source}/tls")  # the identity may be damaged
        if self._superblock is not None and self._superblock.doubts:
            found.was_incomplete = True
            found.damage.append("The member had lost entries earlier, and had not yet received them again.")
        run = self._furthest(uuid, manifests)
        if self._broken is not None and not whole_only:
            patched = self._write_remains(uuid, *self._broken, beyond=0 if run is None else run.last)
            if patched is not None and patched.base is not None:
                run, manifests = patched, [patched.base]
        if run is None or (run.last == 0 and (found.damage or durable)):
            raise CorruptionError(
                f"Neither the first record of the log nor a whole checkpoint is left in {self._source}.",
                file=f"{self._source}/metadata",
            )
        reader = run.reader
        kept = [m for m in manifests if self._reaches(run, m)]
        self._copy_tokens()
        self._copy(uuid, run, kept)
        store, copy, _ = recover(self._vfs, self._target, uuid)
        found.nodes, found.relationships = store.statistics.nodes(), store.statistics.relationships()
        found.position, found.transaction = copy.group().index, copy.group().transaction
        found.horizon = run.first
        found.checkpoints = len(kept)
        found.lost_known = None if durable is None else max(0, durable - reader.sequence)
        self._count_behind(uuid, reader)
        return found

    def _copy_tokens(self) -> None:
        """Protect the copy like its source, before it can be opened."""
        if self._vfs.exists(path := f"{self._source}/{TOKENS}"):
            try:
                tokens = self._vfs.read(path)
                msgspec.json.decode(tokens, type=list)
            except StorageError, ValueError:
                tokens = b"[]\n"
                self._found.damage.append(f"{path} cannot be read. Add its tokens again.")
            self._vfs.make_directory(self._target)
            self._vfs.write_atomically(f"{self._target}/{TOKENS}", tokens)

    # --- finding intact data

    def _read_superblock(self) -> None:
        blocks, damaged = read_superblocks(self._vfs, self._source)
        for error in damaged:
            self._damaged(error)
        self._superblock = max(blocks, key=lambda block: block.generation, default=None)

    def _identity(self) -> str:
        """Return the database's UUID from the identity file or, if that is damaged, a manifest or segment."""
        try:
            return read_identity(self._vfs, self._source)
        except StorageError as error:
            self._damaged(error)
        for uuid in self._claims():
            return uuid
        raise CorruptionError(f"Nothing in {self._source} says whose it is.", file=f"{self._source}/{IDENTITY}")

    def _zone(self) -> str | None:
        """Return the initial time zone from the identity file or, if that is lost, from its second copy."""
        with suppress(StorageError):  # reported with the UUID
            if self._vfs.exists(f"{self._source}/{IDENTITY}"):
                return read_zone(self._vfs, self._source)
        path = f"{self._source}/{SPARE_ZONE}"
        try:
            return calendar.zone(self._vfs.read(path).decode()).key if self._vfs.exists(path) else None
        except StorageError, ArgumentError, UnicodeDecodeError:
            self._found.damage.append(f"{path} cannot be read. Set the copy's time zone again.")
            return None

    def _claims(self) -> Iterator[str]:
        for number in newest_numbers(self._vfs, self._source):
            try:
                yield read_manifest(self._vfs, self._source, number).database
            except StorageError:
                continue  # reported with the checkpoints
        for number in segment_numbers(self._vfs.list(f"{self._source}/log")):
            path = f"{self._source}/log/{segment_name(number)}"
            try:
                yield decode_header(self._vfs.map(path), path).database
            except StorageError:
                continue  # reported with the log

    def _whole_checkpoints(self, uuid: str) -> list[Manifest]:
        """Return the checkpoints whose files all match their manifest, ordered by position."""
        found: list[Manifest] = []
        for number in manifest_numbers(self._vfs, self._source):
            try:
                manifest = read_manifest(self._vfs, self._source, number)
                errors: list[CorruptionError] = verify_checkpoint(self._vfs, self._source, manifest)
                if (usable := usable_part(manifest, errors)) and manifest.database == uuid:
                    open_store(self._vfs, self._source, usable)
                    found.append(usable)
                elif manifest.database == uuid:
                    self._broken = manifest, {split_path(error.file)[1] for error in errors}
                for error in errors:
                    self._damaged(error)
            except MemoraDBError as error:
                self._damaged(error)
        return sorted(found, key=lambda manifest: manifest.position)

    def _furthest(self, uuid: str, manifests: list[Manifest]) -> _Run | None:
        """Return the starting point that reaches furthest, preferring the oldest; None if there is none."""
        segments = segment_numbers(self._vfs.list(f"{self._source}/log"))
        first = min(segments, default=1)
        installed = max((m.position for m in manifests if m.is_foreign), default=0)
        best: _Run | None = None
        for base in (None, *manifests):
            if base is None and first != 1:
                continue
            if (0 if base is None else base.position) < installed:
                continue  # the log has a gap before a checkpoint from another member
            run = self._run_from(uuid, base)
            if run.reader.group().skipped_to > run.first:
                continue  # the same, and that checkpoint is damaged
            if best is None or run.last > best.last:
                best = run
        return best

    def _run_from(self, uuid: str, base: Manifest | None) -> _Run:
        run = _Run(base, self._follow(uuid, START if base is None else base.place))
        if run.last >= run.first:
            return run
        # A replicated log is read from before the checkpoint. This one ends too early, so use only the checkpoint.
        assert base is not None and base.at is not None
        return self._without_log(uuid, base)

    def _without_log(self, uuid: str, base: Manifest) -> _Run:
        place = replace(base.place, groups=(base.state,))
        return _Run(base, LogReader(self._vfs, f"{self._source}/log", uuid, start=place))

    def _write_remains(self, uuid: str, broken: Manifest, damaged: set[str], beyond: int) -> _Run | None:
        """Write what is left of a checkpoint and the log after it to the target, if that goes ``beyond`` a position."""
        run = self._run_from(uuid, broken)
        if run.last <= beyond or run.reader.group().skipped_to > run.first:
            return None
        try:
            remains = Remains(self._vfs, self._source, broken, damaged)
        except CorruptionError as error:
            self._damaged(error)
            return None
        if run.last > run.first and not remains.has_ids:
            remains.losses.append(f"the commits after transaction {broken.transaction:,}, which use the lost ids")
            run = self._without_log(uuid, broken)
            if run.last <= beyond:
                return None
        log, replay = f"{self._source}/log", Replay(remains.store)
        if run.last > run.first:
            for record in LogReader(self._vfs, log, uuid, start=broken.place).records(upto=run.last):
                if record.kind is RecordKind.CHANGESET and record.index > run.first:
                    replay.add(record.index, record.payload)
            replay.flush()
        pin = remains.finish()
        self._found.lost_parts = remains.losses
        place = run.reader.place
        written = write_checkpoint(self._vfs, self._target, dump(pin), uuid, place, cipher=self._cipher)
        return _Run(written.manifest, LogReader(self._vfs, log, uuid, start=place))

    def _follow(self, uuid: str, place: LogPlace) -> LogReader:
        """Read from ``place`` up to the end of the log or the first damage, and return the reader."""
        reader = LogReader(self._vfs, f"{self._source}/log", uuid, self._superblock, place, verify=True)
        try:
            for _ in reader.records():
                pass
        except StorageError as error:
            self._damaged(error)
        return reader

    def _reaches(self, run: _Run, manifest: Manifest) -> bool:
        """Return whether a checkpoint lies within the range that ``run`` covers."""
        return run.first <= manifest.position and manifest.place.sequence <= run.reader.sequence

    def _damaged(self, error: MemoraDBError) -> None:
        where = f"{error.file} at byte {error.offset_bytes}: " if isinstance(error, CorruptionError) else ""
        sentence = f"{where}{error.message}"
        if sentence not in self._found.damage:
            self._found.damage.append(sentence)

    # --- the copy

    def _copy(self, uuid: str, run: _Run, kept: list[Manifest]) -> None:
        vfs, target = self._vfs, self._target
        vfs.make_directory(target)
        vfs.make_directory(f"{target}/log")
        vfs.make_directory(f"{target}/metadata")
        for path in sorted({file.path for manifest in kept for file in manifest.files}):
            vfs.make_directory(f"{target}/{path.rpartition('/')[0]}")
            if not vfs.exists(f"{target}/{path}"):  # otherwise it is one of the ``Remains``
                self._copy_file(path if vfs.exists(f"{self._source}/{path}") else path + PACKED)
        base, end = run.base, run.reader.end
        if base is not None and (end is None or base.place.segment == START.segment or self._is_cut_off(base.place)):
            # A log that has segment 1 is assumed to be complete. This one is not, so write a new segment.
            kept = self._write_log(run.reader.place if end is None else base.place, run.reader.sequence, uuid, kept)
        elif end is not None:
            self._copy_log(START if base is None else base.place, end)
            # The start of a lost segment is the same place in the log as the end of the one before it.
            kept = [replace(m, place=run.reader.place) if m.place.segment > end.header.number else m for m in kept]
        for manifest in kept:
            write_manifest(vfs, target, manifest)
        reader = run.reader
        for log in reader.groups.values():
            log.commit(log.index)
        write_superblock(vfs, target, Superblock(1, reader.sequence, states_of(reader.groups)))
        for name in vfs.list(f"{self._source}/keys"):
            vfs.make_directory(f"{target}/keys")
            self._copy_file(f"keys/{name}")
        # Write the identity last, so that an incomplete copy is not recognised as a database.
        write_identity(vfs, target, uuid, zone=self._zone())

    def _is_cut_off(self, place: LogPlace) -> bool:
        """Return whether a segment is damaged before a place in it."""
        path = f"{self._source}/log/{segment_name(place.segment)}"
        found = boundaries(uncompressed(self._vfs.map(path), path), path)
        return not any((end.sequence, end.crc) == (place.sequence, place.crc) for end in found)

    def _copy_file(self, path: str, size: int | None = None, length: int = 0) -> None:
        """Copy a file, or only its first ``size`` bytes padded with zeros to ``length``."""
        data = self._vfs.map(f"{self._source}/{path}")[:size]
        self._vfs.write_parts(f"{self._target}/{path}", _pieces(data, length))

    def _copy_log(self, start: LogPlace, end: SegmentEnd) -> None:
        """Copy the segments from ``start`` up to the last valid record."""
        for number in range(start.segment, end.header.number):
            self._copy_file(f"log/{segment_name(number)}")
        name = f"log/{segment_name(end.header.number)}"
        if end.header.compressed:
            self._copy_file(name)
        else:
            self._copy_file(name, end.size, end.header.bytes)

    def _write_log(self, place: LogPlace, last: int, uuid: str, kept: list[Manifest]) -> list[Manifest]:
        """Rewrite the records after ``place``, up to sequence number ``last``, into a new segment.

        Returns:
            The manifests in ``kept``, updated to point into the new segment.
        """
        header = SegmentHeader(place.segment + 1, uuid, place.sequence, place.crc, 0, place.groups)
        groups = {manifest.place.sequence: manifest.place.groups for manifest in kept}
        places = {place.sequence: place_of(header)}
        file = self._vfs.open(f"{self._target}/log/{segment_name(header.number)}", create=True)
        try:
            offset, crc = header.size, place.crc
            reader = LogReader(self._vfs, f"{self._source}/log", uuid, start=place, verify=True)
            for r in islice(reader.stream(), last - place.sequence):
                about = (r.kind, r.group, r.sequence, r.index, r.term, r.time_us, r.transaction, r.durable, r.committed)
                parts, crc = encode(header.seed, r.payload, r.digest, *about, crc)
                raw = b"".join(parts)
                file.write_at(offset, raw)
                offset += len(raw)
                if r.sequence in groups:
                    places[r.sequence] = LogPlace(header.number, offset, r.sequence, crc, groups[r.sequence])
            size = max(offset, SEGMENT_BYTES_FIRST)
            file.preallocate(size)
            file.write_at(0, encode_header(replace(header, bytes=size)))
            file.sync()
        finally:
            file.close()
        self._vfs.sync_directory(f"{self._target}/log")
        return [replace(manifest, place=places[manifest.place.sequence]) for manifest in kept]

    # --- counting losses

    def _count_behind(self, uuid: str, reader: LogReader) -> None:
        last = reader.end.header.number if reader.end is not None else 0
        transactions: list[int] = []
        behind = [n for n in segment_numbers(self._vfs.list(f"{self._source}/log")) if n > last]
        for number in behind:
            path = f"{self._source}/log/{segment_name(number)}"
            try:
                place = place_of(decode_header(self._vfs.map(path), path))
                if place.sequence < reader.sequence:
                    continue
                follower = LogReader(self._vfs, f"{self._source}/log", uuid, None, place, verify=True)
                for record in follower.stream():
                    self._found.behind += 1
                    if record.is_entry:
                        transactions.append(record.transaction)
                break
            except StorageError as error:
                self._damaged(error)
        if transactions:
            self._found.behind_transactions = transactions[0], transactions[-1]


def _pieces(data: memoryview, length: int) -> Iterator[bytes]:
    """Yield ``data`` in chunks, followed by zeros up to ``length``."""
    for start in range(0, len(data), _PIECE_BYTES):
        yield bytes(data[start : start + _PIECE_BYTES])
    for start in range(len(data), length, _PIECE_BYTES):
        yield bytes(min(_PIECE_BYTES, length - start))
