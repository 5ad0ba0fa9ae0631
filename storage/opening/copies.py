"""Reading a consistent copy of a data directory while its database keeps writing, from any process."""

from __future__ import annotations

from memoradb.core.errors import HistoryUnavailable

from ..checkpoint.manifest import Manifest, encode_manifest, manifest_name, map_data, newest_manifests
from ..checkpoint.packed import cold_cache
from ..disk.holds import Hold, first_safe_segment
from ..disk.vfs import Vfs
from ..log.boundaries import boundaries, uncompressed
from ..log.place import START, place_of, segments
from ..log.segment import segment_name
from .directory import IDENTITY


def checkpoint_parts(manifest: Manifest) -> list[str]:
    """List a checkpoint's files, relative to the data directory, with the manifest last."""
    return [*(file.path for file in manifest.files), f"metadata/{manifest_name(manifest.number)}"]


class HeldCheckpoint(Hold):
    """A checkpoint and the log from its place. Create one with ``hold_checkpoint``."""

    def __init__(self, vfs: Vfs, path: str, manifest: Manifest) -> None:
        self.manifest = manifest
        self._path = path
        *self._files, self._manifest_name = checkpoint_parts(manifest)
        self._segment = ("", b"")
        """The name and contents of the segment that is being read."""
        super().__init__(vfs, path, self._files, manifest.place.segment)

    def parts(self) -> list[str]:
        """List what a copy needs, relative to the data directory: identity, data files, log, and last the manifest."""
        log = segments(self._vfs, f"{self._path}/log", self.manifest.place.segment)
        names = (f"log/{segment_name(header.number)}" for header, _ in log)
        return [IDENTITY, *self._files, *names, self._manifest_name]

    def read(self, name: str, offset: int, size: int) -> tuple[bytes, int]:
        """Return up to ``size`` bytes of a part, and its total size. Parts read as if uncompressed.

        A segment ends after the last record that it had when reading it began. Reading from there finds later ones.

        Raises:
            HistoryUnavailable: ``name`` is not among the ``parts``.
            StorageError: the part cannot be read.
        """
        if name in self._files:
            whole = map_data(self._vfs, f"{self._path}/{name}", cold_cache(0))
        elif name == self._manifest_name:
            whole = encode_manifest(self.manifest)  # its file is not held
        elif name == IDENTITY:
            whole = self._vfs.read(f"{self._path}/{name}")
        elif name in self.parts():
            whole = self._log(name, offset)
        else:
            raise HistoryUnavailable(f"`{name}` is not part of checkpoint {self.manifest.number}.", horizon=0)
        return bytes(whole[offset : offset + size]), len(whole)

    def _log(self, name: str, offset: int) -> bytes:
        known, whole = self._segment
        if known != name or offset >= len(whole):
            data = uncompressed(self._vfs.map(path := f"{self._path}/{name}"), path)
            whole = bytes(data[: max(boundary.offset for boundary in boundaries(data, path))])
            self._segment = name, whole
        return whole


def hold_checkpoint(vfs: Vfs, path: str, manifest: Manifest | None = None) -> HeldCheckpoint:
    """Hold a checkpoint, by default the newest, and the log from its place.

    Raises:
        HistoryUnavailable: there is no such checkpoint.
    """
    while (wanted := manifest or next(newest_manifests(vfs, path), None)) is not None:
        held = HeldCheckpoint(vfs, path, wanted)
        # Garbage collection removes a manifest before it looks for holds, so it will see this one.
        if vfs.exists(f"{path}/metadata/{manifest_name(wanted.number)}"):
            return held
        held.release()
        if manifest is not None:
            break
    raise HistoryUnavailable(f"{path} does not have the checkpoint to hold.", horizon=0)


def hold_log(vfs: Vfs, path: str, after: int) -> Hold:
    """Hold the log entries after a position.

    Raises:
        HistoryUnavailable: they are no longer kept.
    """
    with Hold(vfs, path, segment=1):
        log = segments(vfs, f"{path}/log", first_safe_segment(vfs, path))
        places = [place_of(header) for header, _ in log] or [START]
        first = max((place.segment for place in places if place.index <= after), default=None)
        if first is None:
            raise HistoryUnavailable(f"The log after position {after} is no longer kept.", horizon=places[0].index)
        return Hold(vfs, path, segment=first)
