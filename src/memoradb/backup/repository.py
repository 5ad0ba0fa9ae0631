"""A catalog and its pieces, kept in a target as numbered manifests and objects.

Creating the next manifest is the only commit, and there are no locks. Most manifests hold a change. A full one starts
an *epoch*, after which the objects of earlier epochs that it does not list can never be listed again, and are removed.
"""

from __future__ import annotations

import re
import threading
from collections.abc import Collection
from contextlib import suppress
from typing import Final

import msgspec
import zstandard

from memoradb.core.codec import crc32c, digest
from memoradb.core.errors import BackupError
from memoradb.storage.checkpoint.beginning import PAST
from memoradb.storage.checkpoint.manifest import decode_manifest
from memoradb.storage.log.boundaries import Boundary
from memoradb.storage.opening import directory
from memoradb.storage.opening.copies import checkpoint_parts

from .catalog import Catalog, File, Mark, Piece
from .target import Target
from .work import in_threads

FORMAT: Final = 1
PIECE_BYTES: Final = 4 << 20
SMALL_BYTES: Final = 256 << 10
"""Size below which a piece is compressed, and merged with small neighbours at the end of an epoch."""
EPOCH_MANIFESTS: Final = 128
"""Manifests after which a full one is due."""

_MANIFEST: Final = re.compile(r"manifests/(\d{12})")
_OBJECT: Final = re.compile(r"objects/(\d+)-\w{16,}")


class Overtaken(Exception):
    """Another backup has changed the target. Refresh, and try again."""


class Damaged(BackupError):
    """A manifest or an object is missing or fails its checksum."""


DAMAGE_HINT: Final = (
    "`memoradb backup repair` replaces objects from the database. Without the database, try `restore --salvage`."
)


class _Formats(msgspec.Struct):
    format: int
    storage: int = 0
    """The format of the data directory."""


class _Manifest(_Formats, kw_only=True):
    epoch: int
    previous: int
    """Checksum of the previous manifest."""
    catalog: Catalog


class Repository:
    """One backup. Pieces may be read and sent from several threads."""

    def __init__(self, target: Target, is_reader: bool = False) -> None:
        self.target = target
        self._is_reader = is_reader
        self.catalog = Catalog()
        self.sent_bytes = self.sent_objects = self.removed_objects = 0
        self._number = self._epoch = self._crc = 0
        self._lock = threading.Lock()

    @staticmethod
    def open(target: Target, salvage: bool = False) -> Repository:
        """Open an existing backup for reading; with ``salvage``, as it was before its first damaged manifest."""
        found = Repository(target, is_reader=True)
        try:
            found.refresh()
        except Damaged:
            if not (salvage and (last := found._last_intact())):
                raise
            found._load(last)
        if not found.catalog.stretches:
            raise BackupError(
                f"There is no backup at {target.location}.",
                hint="Check the location. If the first backup was interrupted, run it again.",
            )
        return found

    # --- manifests

    def refresh(self) -> bool:
        """Read the catalog again if the target has changed, and return whether it has."""
        with self._lock:
            while (number := self._newest()) != self._number:
                if number < self._number:
                    raise BackupError(f"The backup at {self.target.location} has been removed or replaced.")
                try:
                    self._load(number)
                    return True
                except Damaged:
                    if self._newest() == number:  # otherwise the epoch ended while it was read
                        raise
            return False

    def _numbers(self) -> list[int]:
        return [int(match[1]) for match in map(_MANIFEST.fullmatch, self.target.list("manifests")) if match]

    def _newest(self) -> int:
        return max(self._numbers(), default=0)

    def _last_intact(self) -> int:
        last = 0
        with suppress(Damaged):
            for number in range(min(self._numbers(), default=1), self._newest()):
                self._manifest(number)
                last = number
        return last

    def _load(self, newest: int) -> None:
        last = self._manifest(newest)
        catalog, epoch, previous = Catalog(), last[0].epoch, 0
        for number, (manifest, crc) in enumerate([*in_threads(self._manifest, range(epoch, newest)), last], epoch):
            if manifest.epoch != epoch or (number > epoch and manifest.previous != previous):
                raise self._damaged(_manifest_name(number), "does not continue the manifest before it")
            catalog.apply(manifest.catalog)
            previous = crc
        self.catalog, self._number, self._epoch, self._crc = catalog, newest, epoch, previous

    def _manifest(self, number: int) -> tuple[_Manifest, int]:
        raw = self.target.read(name := _manifest_name(number))
        if raw is None:
            raise self._damaged(name, "is missing")
        try:
            text = _decompress(raw)
            found = msgspec.json.decode(text, type=_Formats)
            if found.format > FORMAT or found.storage > directory.FORMAT:
                raise BackupError(
                    f"The backup at {self.target.location} was written by a newer version of MemoraDB.",
                    hint="Upgrade MemoraDB to use it.",
                )
            return msgspec.json.decode(text, type=_Manifest), crc32c(raw)
        except (zstandard.ZstdError, msgspec.MsgspecError, UnicodeError) as error:
            raise self._damaged(name, f"cannot be read ({error})") from error

    def commit(self, change: Catalog) -> None:
        """Publish a change whose pieces have been sent, or raise ``Overtaken``."""
        self._create(change, self._epoch or 1)
        self.catalog.apply(change)

    def _create(self, catalog: Catalog, epoch: int) -> None:
        manifest = _Manifest(FORMAT, directory.FORMAT, epoch=epoch, previous=self._crc, catalog=catalog)
        raw, number = _compress(msgspec.json.encode(manifest)), self._number + 1
        # The number may have been free only because a later epoch has removed its manifest.
        if not self.target.create(_manifest_name(number), raw) or self._newest() != number:
            raise Overtaken
        self._count(len(raw))
        self._number, self._epoch, self._crc = number, epoch, crc32c(raw)

    # --- epochs

    @property
    def is_epoch_over(self) -> bool:
        """Whether a full manifest is due."""
        return self._number - self._epoch >= EPOCH_MANIFESTS

    def begin_epoch(self, catalog: Catalog) -> None:
        """Replace the catalog with all or part of it, merging small pieces, or raise ``Overtaken``."""
        files = {name: self._merged(name, file) for name, file in catalog.files.items()}
        catalog = msgspec.structs.replace(catalog, files=files)
        self._create(catalog, self._number + 1)
        self.catalog = catalog

    def _merged(self, name: str, file: File) -> File:
        groups: list[list[Piece]] = []
        for piece in file.pieces:
            is_small = groups and max(piece.size, groups[-1][-1].size) < SMALL_BYTES
            if is_small and piece.offset + piece.size - groups[-1][0].offset <= PIECE_BYTES:
                groups[-1].append(piece)
            else:
                groups.append([piece])

        def merge(group: list[Piece]) -> Piece:
            return self.send(name, group[0].offset, b"".join(in_threads(lambda p: self._fetch(name, p), group)))

        return File([merge(group) if len(group) > 1 else group[0] for group in groups], file.mark)

    def objects(self) -> dict[str, tuple[str, Piece]]:
        """Return the file and the piece of each object that the catalog needs."""
        return {self._object(name, p): (name, p) for name, file in self.catalog.files.items() for p in file.pieces}

    def collect(self) -> None:
        """Remove what earlier epochs have left behind."""
        unlisted = map(_OBJECT.fullmatch, sorted(self.target.list("objects") - self.objects().keys()))
        names = [match[0] for match in unlisted if match and int(match[1]) < self._epoch]
        names += (_manifest_name(number) for number in self._numbers() if number < self._epoch)
        if names:
            self.target.delete(names)
            self.removed_objects += len(names)

    # --- pieces

    def _object(self, name: str, piece: Piece) -> str:
        content = digest(f"{name} {piece.offset} {piece.size} {piece.crc}".encode())
        return f"objects/{piece.epoch}-{self.target.conceal(content.hex())}"

    def send(self, name: str, offset: int, data: bytes | memoryview, present: Collection[str] = ()) -> Piece:
        """Store a piece of a file, unless its object is among those ``present``."""
        piece = Piece(offset, len(data), crc32c(data), self._epoch)
        if (stored := self._object(name, piece)) not in present:
            self.write(stored, data)
        return piece

    def write(self, stored: str, data: bytes | memoryview) -> None:
        """Store the contents of a piece as the object ``stored``."""
        if len(data) < SMALL_BYTES:
            data = min(data, _compress(data), key=len)
        self.target.write(stored, data)
        self._count(len(data))

    def _count(self, size: int) -> None:
        with self._lock:
            self.sent_bytes += size
            self.sent_objects += 1

    def _fetch(self, name: str, piece: Piece) -> bytes:
        data = self.target.read(stored := self._object(name, piece))
        if data is None:
            raise self._damaged(stored, f"(part of {name}) is missing")
        try:
            data = data if len(data) == piece.size else _decompress(data)
        except zstandard.ZstdError:
            data = b""
        if (len(data), crc32c(data)) != (piece.size, piece.crc):
            raise self._damaged(stored, f"(part of {name}) fails its checksum")
        return data

    def read_piece(self, name: str, piece: Piece) -> bytes:
        """Return a piece's contents; to a reader even if a concurrent backup has merged it into another."""
        try:
            return self._fetch(name, piece)
        except Damaged:
            if not self._is_reader:
                raise  # a writer must commit against the catalog that it has planned with
            self.refresh()
            now = self.catalog.files.get(name, File([])).pieces
            if piece in now:
                raise
        for merged in now:
            if 0 <= (start := piece.offset - merged.offset) < merged.size:
                data = self.read_piece(name, merged)[start : start + piece.size]
                if crc32c(data) == piece.crc:
                    return data
        raise BackupError(f"A backup dropped {name} from {self.target.location} while it was read.", hint="Try again.")

    def read(self, name: str, file: File) -> bytes:
        """Return a file's contents."""
        return b"".join(in_threads(lambda piece: self.read_piece(name, piece), file.pieces))

    def needed(self, catalog: Catalog, stretch: int, first: Mark, end: Boundary) -> dict[str, File]:
        """Return the files for every moment from ``first`` to ``end``. Questions come first: they expire soonest."""
        past = catalog.names(stretch, PAST) if first == catalog.stretches[stretch].first else ()
        marks = catalog.marks(stretch, "metadata").values()
        bases = {mark for mark in marks if first.checkpoint <= mark.checkpoint and mark.position <= end.position}
        others = {name: catalog.files[name] for name in (*catalog.names(stretch, "questions"), *past)}
        return others | self.parts(catalog, stretch, {first, *bases}, end)

    def parts(self, catalog: Catalog, stretch: int, bases: Collection[Mark], end: Boundary) -> dict[str, File]:
        """Return the files of some of a stretch's checkpoints, and its log from the first of them to ``end``."""
        checkpoints = {name: mark for name, mark in catalog.marks(stretch, "metadata").items() if mark in bases}
        first = min(mark.segment for mark in bases)
        log = [name for name, mark in catalog.marks(stretch, "log").items() if first <= mark.segment <= end.segment]

        def paths(name: str) -> list[str]:
            raw = self.read(name, catalog.files[name])
            return checkpoint_parts(decode_manifest(raw, name, checkpoints[name].checkpoint))

        names = (catalog.name_of(stretch, path) for found in in_threads(paths, checkpoints) for path in found)
        return {name: catalog.files[name] for name in (*log, *names)}

    def _damaged(self, name: str, what: str) -> Damaged:
        return Damaged(f"The backup at {self.target.location} is damaged: {name} {what}.", hint=DAMAGE_HINT)


def _manifest_name(number: int) -> str:
    return f"manifests/{number:012d}"


def _compress(data: bytes | memoryview) -> bytes:
    return zstandard.ZstdCompressor(1, write_checksum=True).compress(data)


def _decompress(data: bytes) -> bytes:
    return zstandard.ZstdDecompressor().decompressobj().decompress(data)  # does not trust the size in the header
