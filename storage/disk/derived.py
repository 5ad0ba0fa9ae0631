"""Derived files: all stored indexes, and the orders and hashes of strings. They can be rebuilt from the columns.

A checkpoint is complete without them, so damage to one is never an error:

- The first use of a file verifies it (``try_loading``). If that fails, the caller builds from the columns. The parts
  that nothing reads are left to the next checkpoint, so that no search waits for them.
- Whatever finds the damage calls ``report_damage``. That logs one line, and makes the open database write a checkpoint.
- Checkpoints and their copies leave a damaged file out (``without_lost``). An older manifest may go on naming it.

Backups, object stores and cluster members copy them with their checkpoint, and they are encrypted like all others. The
files of a full-text or vector index refer to each other, so they are left out together. A past state builds its own
index, and ``check`` only mentions the file.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, Final
from weakref import WeakValueDictionary

from memoradb.core.errors import CorruptionError, MemoraDBError

from .data_file import DataFile

if TYPE_CHECKING:  # a voter reads manifests, and must not load numpy
    from numpy.typing import NDArray

    from .section import Section

_SEARCH_INDEX: Final = re.compile(r"(?:text|vectors)/index-\d+")


def split_path(path: str) -> tuple[str, str]:
    """Return the data directory of a checkpoint's file, and the file's name in a manifest.

    >>> split_path("/db/text/index-2-0123456789abcdef.bin.zst")
    ('/db', 'text/index-2-0123456789abcdef.bin')
    """
    parts = path.removesuffix(".zst").split("/")
    return "/".join(parts[:-2]), "/".join(parts[-2:])


def is_derived(name: str) -> bool:
    """Return whether a section, or the file at a path, can be rebuilt from the columns.

    >>> is_derived("nodes/index-segment-3"), is_derived("/db/vectors/index-0-1"), is_derived("nodes/indexes")
    (True, True, False)
    """
    return split_path(name)[1].startswith(("nodes/index-", "edges/index-", "text/index-", "vectors/index-"))


def search_index_of(name: str) -> str | None:
    """Return the head section of the full-text or vector index that a section or file belongs to, if any.

    >>> search_index_of("text/index-2-written-0-3"), search_index_of("nodes/index-2")
    ('text/index-2', None)
    """
    found = _SEARCH_INDEX.match(name)
    return found and found[0]


def without_lost(files: Iterable[DataFile], lost: Iterable[str]) -> list[DataFile]:
    """Leave out the files of some derived sections, and the others of the same full-text or vector index.

    The sections of such an index refer to each other, and earlier releases refuse a checkpoint that has only some.
    """
    gone = {search_index_of(section) or section for section in lost}
    return [file for file in files if (search_index_of(file.section) or file.section) not in gone]


class DamagedFiles:
    """The derived files of an open database that were reported. Thread-safe.

    Searches, past states, purges and backups map the files separately, and know only the directory. So the reports
    find this object by that.
    """

    def __init__(self, directory: str) -> None:
        """Receive the reports about a data directory from now on, for as long as this object is referenced."""
        self.names: set[str] = set()
        self.is_checkpoint_due = False
        """Whether a file was reported since the latest checkpoint began."""
        _by_directory[directory] = self

    @staticmethod
    def of(directory: str) -> DamagedFiles:
        """Return the object that receives the reports about a data directory, or else a new one."""
        return _by_directory.get(directory) or DamagedFiles(directory)


_by_directory: Final[WeakValueDictionary[str, DamagedFiles]] = WeakValueDictionary()


def report_damage(error: MemoraDBError) -> None:
    """Log that a derived file cannot be used, unless its open database knows that already."""
    import logging  # slow to load

    if isinstance(error, CorruptionError):
        directory, name = split_path(error.file)
        damaged = DamagedFiles.of(directory)
        if name in damaged.names:
            return
        damaged.names.add(name)
        damaged.is_checkpoint_due = True
    logging.getLogger("memoradb.storage").warning("%s This part of an index is rebuilt from the data.", error.message)


def try_loading(sections: Iterable[Section], load: Callable[[], object] = lambda: None) -> bool:
    """Call ``load``, which reads only derived ``sections``, and verify their padding too.

    Return False if there is damage, which is then reported.
    """
    try:
        load()
        for section in sections:
            section.verify_padding()
    except CorruptionError as error:
        report_damage(error)
        return False
    return True


def verified(section: Section) -> dict[str, NDArray[Any]] | None:
    """Return all arrays of a derived section. If its file is damaged, report that and return None."""
    arrays: dict[str, NDArray[Any]] = {}
    return arrays if try_loading([section], lambda: arrays.update(section.arrays)) else None
