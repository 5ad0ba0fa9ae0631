"""``memoradb check``: read-only verification of a data directory.

It verifies:

- the superblocks, and every log record with its payload digest and the audit chain;
- every checkpoint file against its hash, and each checkpoint's graph against a replay of the log;
- the internal consistency of the latest graph (see ``integrity``);
- that normal recovery, which starts at the newest checkpoint, produces the same graph, with correct indexes.

The replay does not build the indexes that the log creates: the log holds only their definitions. Their stored forms
are verified in the recovered graph, after the replayed one has been freed.

A check of the latest state reads only the newest intact checkpoint and the log after it.

A damaged derived file counts only in the checkpoint that opening uses, where its first use repairs it. Nothing would
repair one that only earlier checkpoints name, and past states do without it.

Damage is reported, never repaired. Segments after a damaged one are scanned for further damage but not applied.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final, TypeAlias

from msgspec import Struct, field

from memoradb.core.errors import CorruptionError, MemoraDBError
from memoradb.core.ram.mappings import unmap_unused

from ..changeset import Changeset, decode
from ..checkpoint.beginning import PAST
from ..checkpoint.manifest import (
    Manifest,
    manifest_name,
    manifest_numbers,
    read_manifest,
    usable_part,
    verify_checkpoint,
)
from ..checkpoint.opener import open_store
from ..disk.derived import is_derived
from ..disk.vfs import RealVfs, Vfs
from ..index.declared import Postponed
from ..log.place import START, LogPlace, place_of
from ..log.reader import LogReader
from ..log.record import RecordKind
from ..log.segment import decode_header, segment_name, segment_numbers
from ..log.superblock import Superblock, read_superblock, read_superblocks
from ..store.apply import apply
from ..store.graph_store import GraphStore
from ..view import IndexKind
from .directory import UNLOCKED, find_cipher, read_directory
from .integrity import Rebuilt, inconsistencies
from .recovery import recover

CheckProgress: TypeAlias = Callable[[str, float], None]
"""Receives what is being checked, and an estimate of the fraction that is done."""

_CHECKPOINTS, _LOG, _GRAPH, _OPENING = range(4)
"""The phases of a check, which count equally towards its progress."""

_REPORTED_RECORDS: Final = 1_000
"""Log records between two reports of progress."""
_REPORTED_BYTES: Final = 1 << 20
"""Size from which a log record gets its own report of progress."""


class Problem(Struct, frozen=True):
    """One problem found by a check, with its location."""

    file: str
    offset_bytes: int
    message: str


class Report(Struct):
    """The result of checking a data directory."""

    path: str
    records: int = 0
    """Number of log entries read."""
    transactions: int = 0
    """Number of the latest transaction."""
    checkpoints: int = 0
    """Number of intact checkpoints."""
    files: int = 0
    """Number of data files, summed over all checkpoints."""
    indexes: int = 0
    nodes: int = 0
    relationships: int = 0
    torn_bytes: int = 0
    state_hash: str = ""
    audit: str = ""
    """The audit hash over all committed entries, in hexadecimal."""
    is_locked: bool = True
    """Whether the directory was locked against writers during the check."""
    is_latest_only: bool = False
    """Whether older checkpoints and their part of the log were left out."""
    problems: list[Problem] = field(default_factory=list)
    unneeded: list[str] = field(default_factory=list)
    """The damaged derived files that only earlier checkpoints name. They are no problem."""

    @property
    def ok(self) -> bool:
        """Whether no problem was found."""
        return not self.problems

    def to_dict(self) -> dict[str, object]:
        """Return the report as a JSON-serialisable dictionary."""
        problems = [{"file": p.file, "offset_bytes": p.offset_bytes, "message": p.message} for p in self.problems]
        return {
            "path": self.path,
            "ok": self.ok,
            "records": self.records,
            "transactions": self.transactions,
            "checkpoints": self.checkpoints,
            "files": self.files,
            "indexes": self.indexes,
            "nodes": self.nodes,
            "relationships": self.relationships,
            "torn_bytes": self.torn_bytes,
            "state_hash": self.state_hash,
            "audit": self.audit,
            "locked": self.is_locked,
            "latest_only": self.is_latest_only,
            "problems": problems,
            "unneeded": self.unneeded,
        }

    def text(self) -> str:
        """Format the report for a terminal."""
        count = len(self.problems)
        lines = [
            f"{self.path}: {'no problem found' if self.ok else f'{count} problems' if count > 1 else '1 problem'}",
            f"  log: {self.records:,} records up to transaction {self.transactions:,}, "
            f"{self.torn_bytes} bytes of a torn tail",
            f"  checkpoints: {self.checkpoints}, {self.files} files",
            f"  graph: {self.nodes:,} nodes, {self.relationships:,} relationships, {self.indexes} indexes, "
            f"state {self.state_hash}",
        ]
        if self.is_latest_only:
            lines.append("  Only the latest state was checked, not the history.")
        if not self.is_locked:
            lines.append(f"  {UNLOCKED}")
        lines += [
            f"  {file} is damaged or missing, but the database does without it. Nothing needs to be done."
            for file in self.unneeded
        ]
        lines += [f"  ! {p.file} at byte {p.offset_bytes}: {p.message}" for p in self.problems]
        return "\n".join(lines)

    def add(self, error: MemoraDBError) -> None:
        """Record an error as a problem."""
        if isinstance(error, CorruptionError):
            remedy = " No data is lost: the index is rebuilt on first use." if is_derived(error.file) else ""
            self.problems.append(Problem(error.file, error.offset_bytes, error.message + remedy))
        else:
            self.problems.append(Problem(self.path, 0, error.message))


def check(path: str, vfs: Vfs | None = None, *, latest: bool = False, progress: CheckProgress | None = None) -> Report:
    """Verify the closed database at ``path``. The report notes if the directory could not be locked.

    With ``latest``, verify only what the latest state is made from.

    Raises:
        ConfigurationError: it is encrypted, and the key is wrong or missing.
        DatabaseLocked: the database is open.
        ForeignDirectory: the directory is not a database.
        CorruptionError: the identity file is damaged.
    """
    vfs = vfs or RealVfs()
    uuid, lock = read_directory(vfs, path)
    try:
        report = Check(vfs, path, uuid, latest, progress).run()
    finally:
        unmap_unused(path)
        if lock is not None:
            lock.release()
    report.is_locked = lock is not None
    return report


class Check:
    """The state of one verification pass over a database."""

    def __init__(
        self, vfs: Vfs, path: str, uuid: str, latest: bool = False, progress: CheckProgress | None = None
    ) -> None:
        self._vfs = vfs
        self._path = path
        self._uuid = uuid
        self._report = Report(path, is_latest_only=latest)
        self._latest = latest
        self._progress = progress
        self._cipher = find_cipher(vfs, path)
        self._rebuilt: Rebuilt = {}

    def run(self) -> Report:
        """Verify the files, without locking or changing them."""
        report = self._report
        blocks, damaged = read_superblocks(self._vfs, self._path)
        for error in damaged:
            report.add(error)
        superblock = max(blocks, key=lambda block: block.generation, default=Superblock())
        manifests = self._checkpoints()
        store, place = self._start(manifests)
        if store is not None:
            whole = self._replay(store, place, superblock, {manifest.position: manifest for manifest in manifests})
            self._describe(store)
            if whole and not self._latest:
                del store
                gc.collect()  # a store and its snapshots refer to each other
                self._check_opening()
        if not self._latest:
            self._check_past(f"{self._path}/{PAST}")
        return report

    def _advance(self, phase: int, what: str, share: float) -> None:
        """Report that a share of one phase is done."""
        if self._progress is not None:
            last = _GRAPH if self._latest else _OPENING
            self._progress(what, (phase + share) / (last + 1))

    def _check_past(self, path: str) -> None:
        try:
            for number in manifest_numbers(self._vfs, path):
                for damage in verify_checkpoint(self._vfs, path, read_manifest(self._vfs, path, number)):
                    self._add_unless_derived(damage)
            block = read_superblock(self._vfs, path)
            for _ in LogReader(self._vfs, f"{path}/log", self._uuid, block, verify=True).stream():
                pass
        except MemoraDBError as error:
            self._report.add(error)

    # --- checkpoints

    def _checkpoints(self) -> list[Manifest]:
        """Verify the checkpoints and return the intact ones, ordered by position."""
        found: list[Manifest] = []
        in_indexes: list[CorruptionError] = []
        numbers = manifest_numbers(self._vfs, self._path)
        for done, number in enumerate(reversed(numbers) if self._latest else numbers):
            self._advance(_CHECKPOINTS, f"checkpoint {number}", done / len(numbers))
            try:
                manifest = read_manifest(self._vfs, self._path, number)
                if manifest.database != self._uuid:
                    raise CorruptionError("It belongs to another database.", file=self._manifest(manifest))
                damaged = verify_checkpoint(self._vfs, self._path, manifest)
            except MemoraDBError as error:
                self._report.add(error)
                continue
            for error in damaged:
                self._add_unless_derived(error)
            self._report.files += len(manifest.files)
            if usable := usable_part(manifest, damaged):
                self._report.checkpoints += 1
                found.append(usable)
                in_indexes = damaged
                if self._latest:
                    break
        for error in in_indexes:  # of the checkpoint that opening uses
            self._report.unneeded.remove(error.file)
            self._report.add(error)
        return sorted(found, key=lambda manifest: manifest.position)

    def _add_unless_derived(self, error: CorruptionError) -> None:
        if not is_derived(error.file):
            self._report.add(error)
        elif error.file not in self._report.unneeded:
            self._report.unneeded.append(error.file)

    def _start(self, manifests: list[Manifest]) -> tuple[GraphStore | None, LogPlace]:
        """Choose where replay starts: the start of the log or, if that is gone, the oldest usable checkpoint."""
        if self._latest and manifests:
            return self._load(manifests[-1]), manifests[-1].place
        first = min(segment_numbers(self._vfs.list(f"{self._path}/log")), default=1)
        first = max([first, *(m.place.segment for m in manifests if m.is_foreign)])  # it replaces all before it
        if first == 1 and not any(manifest.is_foreign for manifest in manifests):
            return GraphStore(self._uuid), START
        for manifest in manifests:
            if manifest.place.segment >= first:
                store = self._load(manifest)
                if store is not None:
                    return store, manifest.place
        message = f"The log begins with segment {first}, and no whole checkpoint stands at its beginning or later."
        self._report.problems.append(Problem(f"{self._path}/log", 0, message))
        return None, START

    def _load(self, manifest: Manifest) -> GraphStore | None:
        try:
            return open_store(self._vfs, self._path, manifest)
        except MemoraDBError as error:
            self._report.add(error)
            return None

    def _manifest(self, manifest: Manifest) -> str:
        return f"{self._path}/metadata/{manifest_name(manifest.number)}"

    def _compare(self, store: GraphStore, audit: bytes, manifest: Manifest) -> None:
        """Compare a checkpoint with the graph and audit hash that replay produced at its position."""
        file = self._manifest(manifest)
        state = store.state_hash().hex()
        loaded = self._load(manifest)
        if loaded is not None and loaded.state_hash().hex() != state:
            message = f"The checkpoint at position {manifest.position} holds another graph than the log."
            self._report.problems.append(Problem(file, 0, message))
        elif manifest.state_hash not in ("", state):
            message = f"The checkpoint at position {manifest.position} says another state hash than it has."
            self._report.problems.append(Problem(file, 0, message))
        if audit.hex() not in (manifest.audit or audit.hex(), manifest.place.audit.hex()):
            message = f"The checkpoint at position {manifest.position} goes back to another history than the log."
            self._report.problems.append(Problem(file, 0, message))

    # --- the log

    def _replay(
        self, store: GraphStore, place: LogPlace, superblock: Superblock, manifests: Mapping[int, Manifest]
    ) -> bool:
        """Apply the log to ``store``, comparing checkpoints on the way. Return whether it was all readable."""
        report, directory = self._report, f"{self._path}/log"
        reader = LogReader(self._vfs, directory, self._uuid, superblock, place, verify=True)
        if store.position in manifests:
            self._compare(store, place.audit, manifests[store.position])
        whole = True
        expected = max(manifests, default=0) - store.position  # few records follow the last checkpoint
        try:
            # The reader verifies every record but yields only the entries that were not truncated.
            for record in reader.records():
                if report.records % _REPORTED_RECORDS == 0 or record.size >= _REPORTED_BYTES:
                    share = report.records / max(expected, report.records + 1)
                    self._advance(_LOG, f"log record {record.index:,}", share)
                report.records += 1
                report.transactions = record.transaction
                # A member's checkpoint may lie after the place where reading starts.
                if record.kind is RecordKind.CHANGESET and record.index > store.position:
                    changeset = decode(record.payload)
                    apply(store, changeset, record.index, _placeholders(changeset))
                    store.publish(record.index)
                manifest, is_last_read = manifests.get(record.index), reader.group().index == record.index
                if manifest and record.index >= store.position and (is_last_read or manifest.members):
                    self._compare(store, reader.group().audit if is_last_read else manifest.place.audit, manifest)
        except MemoraDBError as error:
            report.add(error)
            whole = False
            self._after_damage(reader)
        report.torn_bytes += reader.torn_bytes
        report.transactions = report.transactions or reader.group().transaction
        report.audit = reader.group().audit.hex()
        for position, manifest in manifests.items():
            if whole and position > reader.group().index and not manifest.is_foreign:
                message = f"The checkpoint at position {position} is ahead of the log."
                report.problems.append(Problem(self._manifest(manifest), 0, message))
        return whole

    def _after_damage(self, reader: LogReader) -> None:
        """Scan the segments after a damaged one for further damage, restarting at each header."""
        directory = f"{self._path}/log"
        damaged = reader.end.header.number if reader.end is not None else 0
        behind = [n for n in segment_numbers(self._vfs.list(directory)) if n > damaged]
        while behind:
            path = f"{directory}/{segment_name(behind[0])}"
            try:
                place = place_of(decode_header(self._vfs.map(path), path))
                follower = LogReader(self._vfs, directory, self._uuid, None, place, verify=True)
                for _ in follower.stream():
                    pass
                return
            except MemoraDBError as error:
                known = {(problem.file, problem.offset_bytes) for problem in self._report.problems}
                if not isinstance(error, CorruptionError) or (error.file, error.offset_bytes) not in known:
                    self._report.add(error)
            behind = behind[1:]

    # --- the graph

    def _describe(self, store: GraphStore) -> None:
        report = self._report
        report.nodes = store.statistics.nodes()
        report.relationships = store.statistics.relationships()
        report.indexes = len(store.indexes)
        report.state_hash = store.state_hash().hex()
        for sentence in inconsistencies(store, partial(self._advance, _GRAPH), self._rebuilt):
            report.problems.append(Problem(self._path, 0, sentence))

    def _check_opening(self) -> None:
        """Check that normal recovery from the newest checkpoint produces the same graph as full replay."""
        try:
            self._advance(_OPENING, "recovery", 0.0)
            opened, _, checkpoint = recover(self._vfs, self._path, self._uuid)
            if opened.state_hash().hex() != self._report.state_hash:
                self._rebuilt.clear()
                message = f"Opening, by the checkpoint at position {checkpoint}, comes to another graph than the log."
                self._report.problems.append(Problem(f"{self._path}/metadata", 0, message))
            for sentence in inconsistencies(opened, partial(self._advance, _OPENING), self._rebuilt):
                message = f"As opened, by the checkpoint at position {checkpoint}: {sentence}"
                self._report.problems.append(Problem(f"{self._path}/metadata", 0, message))
        except MemoraDBError as error:
            self._report.add(error)


def _placeholders(changeset: Changeset) -> dict[str, Postponed]:
    """Return a placeholder for each new index. Constraints without an index are still verified against the data."""
    unindexed = IndexKind.EXISTENCE, IndexKind.TYPE
    return {new.name: Postponed(new) for new in changeset.create_indexes if new.kind not in unindexed}
