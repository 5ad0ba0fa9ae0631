"""Turns a backup into a data directory, as of any moment that it holds."""

from __future__ import annotations

import re
import uuid
from contextlib import closing, suppress
from datetime import datetime
from pathlib import Path
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.codec import crc32c
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.log.boundaries import Boundary, uncompressed
from memoradb.storage.log.segment import decode_header, segment_name
from memoradb.storage.log.superblock import Superblock, write_superblock
from memoradb.storage.opening.directory import write_identity

from .catalog import TIMELINE, Catalog, File, Piece, Stretch, path_of, timeline_prefix
from .moments import Moment, locate
from .repository import Damaged, Repository
from .staging import staged
from .target import Target
from .work import Meter, Progress, in_threads

_QUESTION: Final = re.compile(rb'\n{"time_us":(\d+).*')
_vfs: Final = RealVfs()


class Restored(Struct, frozen=True):
    """A restored directory and its last entry."""

    directory: str
    position: int
    transaction: int
    time_us: int
    total_bytes: int


def restore(
    target: Target,
    directory: str,
    *,
    to: int | datetime | str | None = None,
    salvage: bool = False,
    progress: Progress | None = None,
) -> Restored:
    """Create a single database with the state and the history at a position or time, by default the latest.

    With ``salvage``, fetch only an intact checkpoint and the log after it, and stop before a damaged manifest.

    Raises:
        BackupError: there is no backup, or it is damaged or of a newer version.
        HistoryUnavailable: the backup does not hold that moment.
        ForeignDirectory: the directory is not empty.
    """
    moment = None if to is None else Moment.parse(to)
    repository = Repository.open(target, salvage)
    catalog = repository.catalog
    stretch, end = locate(repository, catalog, moment)
    if end != stretch.end:
        catalog = _without_later_pieces(repository, catalog, stretch, end)
    with staged(directory) as stage:
        if salvage:
            size = _salvage(repository, catalog, stretch, end, stage, progress)
        else:
            size = _download(
                repository, repository.needed(catalog, stretch.number, stretch.first, end), stage, progress
            )
        if end != stretch.end:
            last = f"{stage}/log/{segment_name(end.segment)}"
            _vfs.write_parts(last, [uncompressed(memoryview(_vfs.read(last)), last)[: end.offset]])
        if moment is not None:
            _drop_questions_after(stage, moment.value if moment.is_time else end.time_us)
        for generation in (1, 2):
            write_superblock(_vfs, stage, Superblock(generation, end.sequence))
        _vfs.make_directory(f"{stage}/metadata")
        _vfs.write_atomically(f"{stage}/{TIMELINE}", f"{timeline_prefix(end)}{uuid.uuid4().hex}".encode())
        write_identity(_vfs, stage, catalog.database)
    return Restored(directory, end.position, end.transaction, end.time_us, size)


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
    marks = {stretch.first, *catalog.marks(stretch.number, "metadata").values()}
    for mark in sorted(marks, key=lambda mark: -mark.checkpoint):
        if mark.position <= end.position:
            # Only the first checkpoint shows whether a log with segment 1 is whole.
            bases = {mark, stretch.first} if mark.segment == 1 else {mark}
            with suppress(Damaged):
                return _download(repository, repository.parts(catalog, stretch.number, bases, end), stage, progress)
    raise Damaged(
        f"The backup at {repository.target.location} is damaged, and cannot give position {end.position}.",
        hint="Try an earlier moment.",
    )


def _download(repository: Repository, files: dict[str, File], stage: str, progress: Progress | None) -> int:
    """Durably write the files and return their size, keeping the intact pieces that an earlier attempt has left."""
    meter = Meter(progress, sum(file.size for file in files.values()))
    paths = {name: Path(stage, path_of(name)) for name in files}
    sizes = {paths[name]: file.size for name, file in files.items()}
    left = {path for path in Path(stage).glob("*/**/*") if path.is_file()}
    for path in left:
        if path.stat().st_size > sizes.get(path, -1):
            path.unlink()
    for folder in (folders := {path.parent for path in sizes}):
        folder.mkdir(parents=True, exist_ok=True)

    def fetch(job: tuple[str, Piece]) -> int:
        name, piece = job
        with closing(_vfs.open(path := str(paths[name]), create=True)) as file:
            if paths[name] not in left or crc32c(_vfs.map(path)[piece.offset :][: piece.size]) != piece.crc:
                file.write_at(piece.offset, repository.read_piece(name, piece))
            file.sync()
        return piece.size

    with closing(in_threads(fetch, [(name, piece) for name, file in files.items() for piece in file.pieces])) as done:
        for size in done:
            meter.add(size)
    for folder in folders | {path.parent for path in left}:
        _vfs.sync_directory(str(folder))
    return meter.total


def _drop_questions_after(stage: str, time_us: int) -> None:
    for path in sorted(Path(stage).glob("questions/*")):
        if kept := b"".join(line[0] for line in _QUESTION.finditer(path.read_bytes()) if int(line[1]) <= time_us):
            _vfs.write_atomically(str(path), kept)
        else:
            path.unlink()
