"""The checkpoints in the directory of an open database, and the removal and compression of their files."""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import suppress

from msgspec.structs import replace

from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import CorruptionError, DiskFull, StorageError

from ..disk.holds import held_files
from ..disk.reserve import check_room
from ..disk.vfs import Vfs, unless_in_use
from .manifest import KEPT, PACKED, collect, decode_manifest, manifest_name, manifest_numbers
from .packed import pack
from .thinning import Summary


class Inventory:
    """Parses each manifest once. Only ``read`` may run while a checkpoint is written or received."""

    def __init__(self, vfs: Vfs, path: str) -> None:
        self._vfs, self._path = vfs, path
        self._parsed: dict[tuple[int, int], Summary] = {}
        """By number and checksum, because a purge rewrites a manifest, and a repaired member reuses numbers."""
        self._cold: set[str] = set()
        """The files that the last ``pack_cold`` left compressed."""

    def count_unread(self) -> int:
        """Return about how many manifests ``read`` would have to parse."""
        return len(manifest_numbers(self._vfs, self._path)) - len(self._parsed)

    def read(self, rest: Callable[[], None] = lambda: None) -> list[Summary]:
        """Return the intact checkpoints, oldest first. ``rest`` is called after each that had to be parsed."""
        found: dict[tuple[int, int], Summary] = {}
        shared: dict[str, str] = {}  # most paths are in many manifests
        for number in manifest_numbers(self._vfs, self._path):
            file = f"{self._path}/metadata/{manifest_name(number)}"
            try:
                raw = self._vfs.read(file)
                key = number, crc32c(raw)
                if (summary := self._parsed.get(key)) is None:
                    summary = Summary.of(decode_manifest(raw, file, number))
                    summary = replace(summary, paths=tuple(shared.setdefault(path, path) for path in summary.paths))
                    rest()
                found[key] = summary
            except CorruptionError:
                continue  # recovery skips it, and ``check`` reports it
            except StorageError:
                if self._vfs.exists(file):  # otherwise removed since the listing
                    raise
        self._parsed = found
        return list(found.values())

    def collect(self, checkpoints: list[Summary], keep: Collection[int] | None = None) -> None:
        """Remove orphaned files and, with ``keep``, all other checkpoints. Pass a fresh result of ``read``."""
        numbers = manifest_numbers(self._vfs, self._path)
        keep = numbers if keep is None else [*keep, *numbers[-KEPT:]]  # damaged ones too, for diagnosis
        collect(self._vfs, self._path, set(keep), {checkpoint.number: checkpoint.paths for checkpoint in checkpoints})

    def pack_cold(self, checkpoints: list[Summary], rest: Callable[[], None]) -> None:
        """Compress the files that only checkpoints before the newest ``KEPT`` use, as far as there is room.

        Each compressed file is durable before the original is removed.
        """
        vfs = self._vfs
        cold = set[str]().union(*(checkpoint.paths for checkpoint in checkpoints[:-KEPT]))
        cold.difference_update(*(checkpoint.paths for checkpoint in checkpoints[-KEPT:]))
        self._cold &= cold
        if not (due := cold - self._cold):
            return
        with suppress(DiskFull):  # the files are as useful uncompressed, and the next call tries again
            for path in sorted(due - held_files(vfs, self._path)):
                whole = f"{self._path}/{path}"
                with unless_in_use():
                    if vfs.exists(whole):
                        packed = pack(vfs.map(whole), rest)
                        check_room(vfs, self._path, len(packed))
                        vfs.write_atomically(whole + PACKED, packed)
                        vfs.remove(whole)
                    self._cold.add(path)
                rest()
