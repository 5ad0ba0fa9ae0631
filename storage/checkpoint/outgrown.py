"""Takes the indexes out of old checkpoints once they are much larger than the present ones.

A history that is a size begins at a checkpoint, and a deletion adds too little to the log to move it on. So that
checkpoint would keep the index of all deleted data. It needs only the values, from which a past state builds an index.
"""

from __future__ import annotations

from collections import Counter

from msgspec.structs import replace

from ..disk.derived import is_derived, search_index_of
from ..disk.vfs import Vfs, unless_in_use
from ..merge_policy import ENTRIES
from .manifest import read_manifest, write_manifest
from .thinning import Summary


def _index_of(path: str) -> str | None:
    """Return what the files of one index have in common. All but full-text and vector indexes count as one."""
    if not is_derived(path):
        return None
    return search_index_of(path) or "others"


def _index_sizes(checkpoint: Summary) -> Counter[str]:
    sizes = Counter[str]()
    for path, size in zip(checkpoint.paths, checkpoint.sizes, strict=True):
        if (index := _index_of(path)) is not None:
            sizes[index] += size
    return sizes


def outgrown_indexes(old: Summary, newest: Summary) -> set[str]:
    """Return the indexes of a checkpoint that are mostly gone in the newest one."""
    present = _index_sizes(newest)
    sizes = _index_sizes(old).items()
    return {index for index, size in sizes if ENTRIES.is_wasteful(present[index], size - present[index])}


def drop_outgrown_indexes(vfs: Vfs, directory: str, old: Summary, newest: Summary) -> bool:
    """Rewrite a manifest without its ``outgrown_indexes``, whose files become orphans. Return whether it had any."""
    if not (outgrown := outgrown_indexes(old, newest)):
        return False
    manifest = read_manifest(vfs, directory, old.number)
    files = [file for file in manifest.files if _index_of(file.path) not in outgrown]
    with unless_in_use():
        write_manifest(vfs, directory, replace(manifest, files=files))
    return True
