"""A store from a checkpoint."""

from __future__ import annotations

from ..disk.vfs import Vfs
from ..store.graph_store import GraphStore
from .contents import load
from .manifest import Manifest, open_checkpoint
from .packed import ColdCache


def open_store(vfs: Vfs, directory: str, manifest: Manifest, cold: ColdCache | None = None) -> GraphStore:
    """The store as of a checkpoint's position. Most of it is read when it is first used.

    Raises:
        CorruptionError: a file is missing, cut off, or holds something else.
    """
    store = load(open_checkpoint(vfs, directory, manifest, cold))
    # After the newest changeset others may follow that change nothing: the log has come past them.
    store.position = max(store.position, manifest.position)
    return store
