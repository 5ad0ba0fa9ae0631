"""Dropped databases in their days of grace.

grace/ID/     an ordinary backup
dropped/ID    an empty object, written first and deleted last, so that no crash leaves unlisted data
"""

from __future__ import annotations

from contextlib import closing, suppress

from msgspec.structs import replace

from memoradb.backup.catalog import Catalog, File, Piece
from memoradb.backup.encryption import unlock
from memoradb.backup.repository import Repository
from memoradb.backup.target import Target
from memoradb.backup.work import in_threads
from memoradb.core.errors import MemoraDBError

from .places import below


class DroppedCopies:
    """One server's access to them. Each method blocks, and may raise as a target."""

    def __init__(self, root: Target, key: bytes | None) -> None:
        self._root, self._key = root, key

    def ids(self) -> list[str]:
        """List the copies."""
        return [name.removeprefix("dropped/") for name in self._root.list("dropped")]

    def keep(self, id: str, database: Repository) -> None:
        """Copy a claimed database."""
        self._root.write(f"dropped/{id}", b"", durable=True)
        try:
            _copy(database, Repository(unlock(self._place(id), self._key, create=True)))
        except MemoraDBError:
            with suppress(MemoraDBError):  # otherwise it expires
                self.destroy(id)
            raise

    def restore(self, id: str, database: Repository) -> None:
        """Write a copy into a repository with an empty catalog, or raise ``Overtaken``."""
        _copy(Repository.open(unlock(self._place(id), self._key, create=False)), database)

    def destroy(self, id: str) -> None:
        """Delete a copy, if it exists."""
        place = self._place(id)
        for folder in ("manifests", "objects", "keys"):
            if names := place.list(folder):
                place.delete(names)
        self._root.delete([f"dropped/{id}"])

    def _place(self, id: str) -> Target:
        return below(self._root, f"grace/{id}")


def _copy(source: Repository, destination: Repository) -> None:
    """Send all pieces, and publish them with one manifest."""

    def send(job: tuple[str, Piece]) -> tuple[str, Piece]:
        name, piece = job
        return name, destination.send(name, piece.offset, source.read_piece(name, piece))

    catalog = source.catalog
    files = {name: File([], file.mark) for name, file in catalog.files.items()}
    jobs = [(name, piece) for name, file in catalog.files.items() for piece in file.pieces]
    with closing(in_threads(send, jobs, source.threads)) as sent:
        for name, piece in sent:
            files[name].pieces.append(piece)
    destination.require(source.storage_format)
    destination.replace(replace(catalog, files=files))
    destination.commit(Catalog())
