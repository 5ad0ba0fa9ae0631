"""The files that this process has mapped. Windows can neither remove nor replace them, nor move their folders.

A mapping ends when the last array on it is freed. It is never closed by force, which would crash a thread that still
reads it. A graph refers to itself through its snapshots, so only the garbage collector can free its arrays.
"""

from __future__ import annotations

import os
import weakref
from typing import TYPE_CHECKING

from .garbage import collect_all

if TYPE_CHECKING:
    from mmap import mmap

BLOCK_FILES = os.name == "nt"
"""Whether a file that is open or mapped cannot be removed. Elsewhere, mappings are not recorded."""

_paths: dict[weakref.ref[mmap], str] = {}


def record(mapping: mmap, path: str) -> None:
    """Remember the file of a mapping for as long as that exists."""
    if BLOCK_FILES:
        _paths[weakref.ref(mapping, _paths.pop)] = _comparable(path)


def is_blocked(path: str) -> bool:
    """Return whether this process's mappings keep a file, or any file in a folder, from being removed."""
    if not _paths:
        return False
    start = _comparable(path)
    return any(mapped.startswith(start) for mapped in _paths.copy().values())


def unmap_unused(path: str) -> None:
    """End the mappings that block a file or folder, unless a reader still uses them."""
    if is_blocked(path):
        collect_all()


def _comparable(path: str) -> str:
    return os.path.join(os.path.normcase(os.path.abspath(path)), "")
