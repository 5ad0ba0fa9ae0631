"""Turns a backup into a data directory, as of any moment that it holds."""

from __future__ import annotations

import re
import uuid
from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Final

from msgspec import Struct

from memoradb.core.codec import crc32c
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.log.boundaries import Boundary, uncompressed
from memoradb.storage.log.segment import segment_name
from memoradb.storage.log.superblock import Superblock, write_superblock
from memoradb.storage.opening.directory import write_identity

from .catalog import TIMELINE, Catalog, File, Piece, path_of, timeline_prefix
from .moments import Moment, locate
from .repository import Repository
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
    target: Target, directory: str, *, to: int | datetime | str | None = None, progress: Progress | None = None
) -> Restored:
    """Create a single database with the state and the history at a position or time, by default the latest.

    Raises:
        BackupError: there is no backup, or it is damaged or of a newer version.
        HistoryUnavailable: the backup does not hold that moment.
        ForeignDirectory: the directory is not empty.
    """
    moment = None if to is None else Moment.parse(to)
    repository = Repository.open(target)
    catalog = repository.catalog
    stretch, end = locate(repository, catalog, moment)
    files = files_up_to(repository, catalog, stretch.number, end)
    with staged(directory) as stage:
        meter = Meter(progress, sum(file.size for file in files.values()))
        _download(repository, files, stage, meter)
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
    return Restored(directory, end.position, end.transaction, end.time_us, meter.total)


def files_up_to(repository: Repository, catalog: Catalog, stretch: int, end: Boundary) -> dict[str, File]:
    """Return the files of a directory whose log ends at ``end``. Questions come first, since they expire soonest."""
    log = [name for name, mark in catalog.marks(stretch, "log").items() if mark.segment <= end.segment]
    files = {name: catalog.files[name] for name in (*catalog.names(stretch, "questions"), *log)}
    marks = catalog.marks(stretch, "metadata").items()
    return files | repository.parts(catalog, stretch, {name: m for name, m in marks if m.position <= end.position})


def _download(repository: Repository, files: dict[str, File], stage: str, meter: Meter) -> None:
    """Durably write the files, keeping the intact pieces that an interrupted restore has left."""
    paths = {name: Path(stage, path_of(name)) for name in files}
    sizes = {paths[name]: file.size for name, file in files.items()}
    left = set(Path(stage).glob("*/*"))
    for path in left:
        if path.stat().st_size > sizes.get(path, -1):
            path.unlink()
    for folder in (folders := {path.parent for path in sizes}):
        folder.mkdir(exist_ok=True)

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
    for folder in folders:
        _vfs.sync_directory(str(folder))


def _drop_questions_after(stage: str, time_us: int) -> None:
    for path in sorted(Path(stage).glob("questions/*")):
        if kept := b"".join(line[0] for line in _QUESTION.finditer(path.read_bytes()) if int(line[1]) <= time_us):
            _vfs.write_atomically(str(path), kept)
        else:
            path.unlink()
