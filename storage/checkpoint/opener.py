"""Opening a checkpoint as a graph store."""

from __future__ import annotations

from ..disk.vfs import Vfs
from ..store.graph_store import GraphStore
from .contents import load
from .files import open_checkpoint
from .manifest import Manifest
from .packed import ColdCache


def open_store(
    vfs: Vfs, directory: str, manifest: Manifest, cold: ColdCache | None = None, postpones: bool = False
) -> GraphStore:
    """Open the store at a checkpoint's position. Most data is loaded on first use.

    Raises:
        CorruptionError: a file is missing, truncated or malformed.
    """
    store = load(open_checkpoint(vfs, directory, manifest, cold), postpones)
    # The checkpoint may also cover entries after its last changeset that do not change the graph.
    store.position = max(store.position, manifest.position)
    return store
