"""Derived files: the stored indexes, string orders and hashes, and chunks of full-text rows.

A checkpoint is complete without them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from memoradb.core.errors import CorruptionError, MemoraDBError

if TYPE_CHECKING:  # a voter reads manifests, and must not load numpy
    from numpy.typing import NDArray

    from .section import Section


def is_derived(name: str) -> bool:
    """Return whether a section, or the file at a path, can be rebuilt from the columns.

    >>> is_derived("nodes/index-segment-3"), is_derived("nodes/indexes")
    (True, False)
    """
    return "/".join(name.split("/")[-2:]).startswith(("nodes/index-", "edges/index-"))


def report_damage(error: MemoraDBError) -> None:
    """Log that a derived file cannot be used."""
    import logging  # slow to load

    logging.getLogger("memoradb.storage").warning("%s This part of an index is rebuilt from the data.", error.message)


def verified(section: Section) -> dict[str, NDArray[Any]] | None:
    """Return all arrays of a derived section. If one fails its checksum, report that and return None."""
    try:
        return dict(section.arrays)
    except CorruptionError as error:
        report_damage(error)
        return None
