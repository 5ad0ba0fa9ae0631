"""Reading a consistent copy of a data directory while its database keeps writing, from any process."""

from __future__ import annotations

from memoradb.core.errors import HistoryUnavailable

from ..checkpoint.manifest import Manifest, current_manifest, manifest_name, map_data
from ..checkpoint.packed import cold_cache
from ..disk.holds import Hold
from ..disk.vfs import Vfs


def checkpoint_parts(manifest: Manifest) -> list[str]:
    """List a checkpoint's files, relative to the data directory, with the manifest last."""
    return [*(file.path for file in manifest.files), f"metadata/{manifest_name(manifest.number)}"]


class HeldCheckpoint(Hold):
    """A checkpoint and the log from its place. Create one with ``hold_checkpoint``."""

    def __init__(self, vfs: Vfs, path: str, manifest: Manifest) -> None:
        self.manifest = manifest
        self._path = path
        self.files = checkpoint_parts(manifest)[:-1]
        super().__init__(vfs, path, self.files, manifest.place.segment)

    def read(self, name: str, offset: int, size: int) -> tuple[bytes, int]:
        """Return up to ``size`` uncompressed bytes of one of the ``files`` and its size, or raise ``StorageError``."""
        whole = map_data(self._vfs, f"{self._path}/{name}", cold_cache(0))
        return bytes(whole[offset : offset + size]), len(whole)


def hold_checkpoint(vfs: Vfs, path: str, manifest: Manifest) -> HeldCheckpoint:
    """Hold a checkpoint and the log from its place.

    Raises:
        HistoryUnavailable: the checkpoint has been removed.
    """
    held = HeldCheckpoint(vfs, path, manifest)
    # Garbage collection removes or rewrites a manifest before it looks for holds, so it will see this one.
    current = current_manifest(vfs, path, manifest)
    if current is not None and set(held.files) <= {file.path for file in current.files}:
        return held
    held.release()
    raise HistoryUnavailable(f"{path} does not have the checkpoint to hold.", horizon=0)
