"""Where a data directory's log begins, and how far the earlier history of ``opening.past`` reaches."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ..disk.vfs import Vfs
from ..log.superblock import read_superblocks
from .manifest import Manifest

PAST: Final = "past"
UNPURGED: Final = "unpurged"
"""An empty file in ``past/``: it has received something since it was last purged of erased data."""


def past_end(vfs: Vfs, path: str) -> int:
    """Return the position up to which a data directory's ``past/`` is verified, or 0."""
    blocks = read_superblocks(vfs, f"{path}/{PAST}")[0] if vfs.exists(f"{path}/{PAST}") else ()
    return max((state.index for block in blocks for state in block.groups), default=0)


def beginning(manifests: Sequence[Manifest], first: int) -> Manifest | None:
    """Return the checkpoint at which a log with the oldest segment ``first`` begins, or None if it is whole."""
    oldest = min((m for m in manifests if m.place.segment >= first), key=lambda m: m.position, default=None)
    return oldest if oldest and (first > 1 or oldest.is_foreign) else None
