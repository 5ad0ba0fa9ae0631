"""Turns a backup into a data directory, as of any moment that it holds.

It fetches one stretch, cuts the last segment and the query log at that moment, and writes the identity of a single
database. It replays nothing.
"""

from __future__ import annotations

import re
import shutil
import uuid
from collections.abc import Mapping
from contextlib import closing, nullcontext, suppress
from datetime import datetime
from pathlib import Path
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import ConfigurationError, CorruptionError, ForeignDirectory
from memoradb.core.ram.mappings import unmap_unused
from memoradb.core.scalars.serializable import SerializableStruct
from memoradb.core.temporal.datetimes import LocalDateTime
from memoradb.core.values import Value
from memoradb.memql.administration.catalogue import Catalogue
from memoradb.memql.time_zone import require_utc, zone_of
from memoradb.storage.checkpoint.beginning import PAST
from memoradb.storage.disk.backup_targets import KnownTarget, record_target
from memoradb.storage.disk.derived import is_derived, report_damage
from memoradb.storage.disk.purged import write_last_purge, write_purged
from memoradb.storage.disk.vfs import RealVfs, Vfs
from memoradb.storage.erasure import receipts
from memoradb.storage.log.boundaries import Boundary, boundaries, is_rewritten, uncompressed
from memoradb.storage.log.place import segments
from memoradb.storage.log.segment import SegmentHeader, compress, decode_header, encode_header, segment_name
from memoradb.storage.log.superblock import Superblock, write_superblock
from memoradb.storage.opening.directory import TOKENS, write_identity
from memoradb.storage.opening.recovery import recover
from memoradb.storage.opening.salvage import salvage as salvage_directory

from .catalog import TIMELINE, Catalog, File, Piece, Stretch, path_of, timeline_prefix
from .moments import Moment, locate
from .repository import Damaged, Repository
from .staging import staged
from .target import Target
from .work import Meter, Progress, in_threads

_QUESTION: Final = re.compile(rb'\n{"time_us":(\d+).*')
_SCRATCH: Final = "salvage"
_vfs: Final = RealVfs()


class Restored(SerializableStruct, Struct, frozen=True):
    """A restored directory and its last entry."""

    directory: str
    position: int
    transaction: int
    time_us: int
    total_bytes: int
    lost_positions: int = 0
    """Later log positions that the backup had, but that a salvage of the latest state could not reach."""
    users: list[str] = []
    tokens: list[str] = []
    """The users' tokens that work again, as ``user:name``. Some may have been revoked since."""


def restore(
    target: Target,
    directory: str,
    *,
    to: int | datetime | str | None = None,
    salvage: bool = False,
    progress: Progress | None = None,
) -> Restored:
    """Create a single database with the state and the history at a position or time, by default the latest.

    With ``salvage``, fetch only an intact checkpoint and the log after it, and stop before a lost manifest. If
    that does not give the moment, the error names the latest position that is left.

    Raises:
        BackupError: there is no backup, or it is damaged or of a newer version.
        HistoryUnavailable: the backup does not hold that moment.
        ArgumentError: the time has no zone, and the database is not in UTC.
        ForeignDirectory: the directory is not empty.
    """
    moment = None if to is None else Moment.parse(to)
    repository = Repository.open(target, salvage)
    catalog = repository.catalog
    local = moment and moment.local
    if local is not None:
        require_utc(local, catalog.zone, "A restore")
    located = None
    with suppress(Damaged) if salvage else nullcontext():
        located = locate(repository, catalog, moment)
    with staged(directory) as stage:
        shutil.rmtree(f"{stage}/{_SCRATCH}", ignore_errors=True)  # left by an interrupted salvage
        fetched = None
        with suppress(Damaged) if salvage else nullcontext():
            fetched = located and _fetch(repository, catalog, *located, stage, salvage, progress)
        end, size = fetched or _piece_together(repository, moment, stage, progress)
        if local is not None:
            _check_changed_zone(stage, catalog, local)
        if moment is not None:
            _drop_questions_after(stage, moment.value if moment.is_time else end.time_us)
        if catalog.has_tokens:
            _vfs.write_atomically(f"{stage}/{TOKENS}", b"[]\n")
        _complete(_vfs, stage, repository, end, f"{timeline_prefix(end)}{uuid.uuid4().hex}")
        _await_backup(stage, target, catalog, 0)  # in case this process ends before it knows better
    is_latest = end == catalog.newest.end
    lost = max(0, repository.furthest.position - end.position) if repository.furthest and moment is None else 0
    notes: Mapping[str, Value] = {}
    with suppress(CorruptionError, ConfigurationError):  # opening the directory reports damage or a missing key
        notes = recover(_vfs, directory, catalog.database, postpones=True)[0].notes
    # An earlier state gives its next erasures numbers that the backup has already followed.
    followed = catalog.purged if is_latest else min(catalog.purged, receipts.latest(notes))
    _await_backup(directory, target, catalog, followed)
    access = Catalogue(notes)
    users, tokens = sorted(access.users), sorted(access.tokens)
    return Restored(directory, end.position, end.transaction, end.time_us, size, lost, users, tokens)


def _check_changed_zone(stage: str, catalog: Catalog, local: LocalDateTime) -> None:
    """Refuse a time without a zone if the database's zone was changed from UTC, which only its graph tells."""
    zone = None
    with suppress(CorruptionError, ConfigurationError):  # an encrypted store can be restored without its key
        zone = zone_of(recover(_vfs, stage, catalog.database, postpones=True)[0].snapshot(), catalog.zone)
    unmap_unused(stage)
    require_utc(local, zone, "A restore")


def _await_backup(directory: str, target: Target, catalog: Catalog, followed: int) -> None:
    """Make the erasures of a restored database wait for its backup, apart from those up to ``followed``."""
    record_target(_vfs, directory, KnownTarget(target.location, {catalog.begun_ns: followed}))


def copy_latest(repository: Repository, directory: str, vfs: Vfs) -> dict[str, File]:
    """Fill a new directory that continues the backup, with the latest checkpoint and the log after it.

    Return the files that its history also needs: the earlier log, and the data of the checkpoint at which that begins.
    """
    catalog = repository.catalog
    stretch = catalog.newest
    files = repository.parts(catalog, stretch.number, {catalog.bases(stretch)[-1]}, stretch.end)
    history = repository.parts(catalog, stretch.number, {stretch.first}, stretch.end)
    files |= {name: history[name] for name in catalog.names(stretch.number, "metadata") if name in history}
    files |= {name: catalog.files[name] for kind in ("questions", PAST) for name in catalog.names(stretch.number, kind)}
    _download(repository, files, directory, None, vfs=vfs)
    _complete(vfs, directory, repository, stretch.end, catalog.timeline)
    if catalog.purged:
        write_purged(vfs, directory, catalog.purged)
    if catalog.last_purge is not None:
        write_last_purge(vfs, directory, catalog.last_purge)
    return {name: file for name, file in history.items() if name not in files}


def _complete(vfs: Vfs, directory: str, repository: Repository, end: Boundary, timeline: str) -> None:
    for generation in (1, 2):
        write_superblock(vfs, directory, Superblock(generation, end.sequence))
    vfs.make_directory(f"{directory}/metadata")
    vfs.write_atomically(f"{directory}/{TIMELINE}", timeline.encode())
    catalog = repository.catalog
    write_identity(vfs, directory, catalog.database, format=repository.storage_format, zone=catalog.zone)


def _fetch(
    repository: Repository,
    catalog: Catalog,
    stretch: Stretch,
    end: Boundary,
    stage: str,
    salvage: bool,
    progress: Progress | None,
) -> tuple[Boundary, int]:
    """Download whole files up to ``end``, and return it with their size."""
    if end != stretch.end:
        catalog = _without_later_pieces(repository, catalog, stretch, end)
    if salvage:
        size = _salvage(repository, catalog, stretch, end, stage, progress)
    else:
        size = _download(repository, repository.needed(catalog, stretch.number, stretch.first, end), stage, progress)
    if end != stretch.end:
        last = f"{stage}/log/{segment_name(end.segment)}"
        data = uncompressed(memoryview(_vfs.read(last)), last)[: end.offset]
        if is_rewritten(data, last):  # readers correct a checkpoint's offset only in a compressed segment
            data = bytes(compress(data, decode_header(data, last), len(data)))
        _vfs.write_parts(last, [data])
    return end, size


def _without_later_pieces(repository: Repository, catalog: Catalog, stretch: Stretch, end: Boundary) -> Catalog:
    """Return the catalog without the pieces that follow ``end`` in its segment, so that their damage does no harm."""
    file = catalog.files[name := f"{stretch.number}/log/{segment_name(end.segment)}"]
    if decode_header(memoryview(repository.read_piece(name, file.pieces[0])), name).compressed:
        return catalog
    pieces = [piece for piece in file.pieces if piece.offset < end.offset]
    return replace(catalog, files=catalog.files | {name: File(pieces, file.mark)})


def _salvage(
    repository: Repository, catalog: Catalog, stretch: Stretch, end: Boundary, stage: str, progress: Progress | None
) -> int:
    """Download the newest intact checkpoint and the log from there to ``end``, and return their size."""
    for base in catalog.bases(stretch)[:0:-1]:
        if base.position <= end.position:
            with suppress(Damaged):
                return _download(repository, repository.shortest(catalog, stretch, base, end), stage, progress)
    return _download(repository, repository.shortest(catalog, stretch, stretch.first, end), stage, progress)


def _piece_together(
    repository: Repository, moment: Moment | None, stage: str, progress: Progress | None
) -> tuple[Boundary, int]:
    """Salvage a directory made of all intact pieces, and return its end and size if it ends at the moment.

    Unlike ``_salvage``, this reaches a checkpoint in a damaged segment, and the last commit before the damage.
    """
    catalog, scratch, reached = repository.catalog, f"{stage}/{_SCRATCH}", 0
    wanted = moment or Moment(catalog.newest.end.position)
    if wanted.is_time and wanted.includes(catalog.newest.end):
        wanted = Moment(catalog.newest.end.position)
    for stretch in sorted(catalog.stretches.values(), key=lambda stretch: -stretch.end.position):
        if reached and not (wanted.includes(stretch.first) and wanted.value <= wanted.of(stretch.end)):
            continue
        _download(repository, {}, stage, None)  # removes what earlier attempts have fetched
        log = catalog.names(stretch.number, "log")
        names = [*log, *catalog.names(stretch.number, "metadata"), *(n for n in catalog.files if n == path_of(n))]
        names += catalog.names(stretch.number, "keys")
        size = _download(repository, {name: catalog.files[name] for name in names}, f"{scratch}/in", progress, True)
        for name, mark in catalog.marks(stretch.number, "log").items():
            if not repository.has_piece(name, first := catalog.files[name].pieces[0]):
                # The records after a checkpoint need only the segment's name from its header.
                header = SegmentHeader(mark.segment, catalog.database, 0, 0, catalog.files[name].size)
                with closing(_vfs.open(f"{scratch}/in/{path_of(name)}")) as file:
                    file.write_at(0, encode_header(header)[: first.size])
        position = 0
        with suppress(CorruptionError, ForeignDirectory):
            position = salvage_directory(f"{scratch}/in", f"{scratch}/out", whole_only=True).position
        unmap_unused(scratch)
        if position and Moment(position) == wanted:
            for path in Path(scratch, "out").iterdir():
                shutil.rmtree(Path(stage, path.name), ignore_errors=True)
                path.replace(Path(stage, path.name))
            shutil.rmtree(scratch)
            last = segments(_vfs, f"{stage}/log")[-1][1]
            return [*boundaries(uncompressed(memoryview(_vfs.read(last)), last), last)][-1], size
        shutil.rmtree(scratch)
        reached = max(reached, position)
    damaged = f"The backup at {repository.target.location} is damaged"
    if not reached:
        raise Damaged(f"{damaged}, and has no intact state.", hint="Only a backup of the database can replace it.")
    raise Damaged(
        f"{damaged}, and cannot give {'that moment' if wanted.is_time else f'position {wanted.value}'}. The latest "
        f"position that it can give is {reached}.",
        hint=f"Restore with `--salvage --to {reached}`.",
    )


def _download(
    repository: Repository,
    files: dict[str, File],
    stage: str,
    progress: Progress | None,
    zeroes_damage: bool = False,
    vfs: Vfs = _vfs,
) -> int:
    """Durably write the files and return their size, keeping the intact pieces that an earlier attempt has left."""
    meter = Meter(progress, sum(file.size for file in files.values()))
    paths = {name: Path(stage, path_of(name)) for name in files}
    sizes = {paths[name]: file.size for name, file in files.items()}
    left = {path for path in Path(stage).glob("*/**/*") if path.is_file()}
    for path in left:
        if path.stat().st_size > sizes.get(path, -1):
            path.unlink()
    for folder in (folders := {path.parent for path in sizes}):
        vfs.make_directory(str(folder))

    def fetch(job: tuple[str, Piece]) -> int:
        name, piece = job
        with closing(vfs.open(path := str(paths[name]), create=True)) as file:
            if paths[name] not in left or crc32c(vfs.map(path)[piece.offset :][: piece.size]) != piece.crc:
                try:
                    file.write_at(piece.offset, repository.read_piece(name, piece))
                except Damaged as error:
                    if is_derived(name):
                        report_damage(error)
                    elif not zeroes_damage:
                        raise
                    file.write_at(piece.offset, bytes(piece.size))
            file.sync()
        return piece.size

    jobs = [(name, piece) for name, file in files.items() for piece in file.pieces]
    with closing(in_threads(fetch, jobs, repository.threads)) as done:
        for size in done:
            meter.add(size)
    for folder in folders | {path.parent for path in left}:
        vfs.sync_directory(str(folder))
    return meter.total


def _drop_questions_after(stage: str, time_us: int) -> None:
    for path in sorted(Path(stage).glob("questions/*")):
        if kept := b"".join(line[0] for line in _QUESTION.finditer(path.read_bytes()) if int(line[1]) <= time_us):
            _vfs.write_atomically(str(path), kept)
        else:
            path.unlink()
