"""The notes in which imports record their sources. ``bulk.loading.ledger`` reads and writes them."""

from __future__ import annotations

from typing import Final

from memoradb.core.errors import WriteConflict

SOURCE_NOTE: Final = "source:"
"""The start of the name of each source's record. Unlike other notes, these conflict if two transactions write one."""
OLD_PROGRESS_NOTE: Final = "import:"
OLD_FILE_NOTE: Final = "imported:"
OLD_PATHS_NOTE: Final = "importing:"
"""Up to 0.9.0, imports recorded their progress, the content of each file, and while unfinished their paths."""
IMPORT_NOTES: Final = (SOURCE_NOTE, OLD_PROGRESS_NOTE, OLD_FILE_NOTE, OLD_PATHS_NOTE)


def another_import() -> WriteConflict:
    """Return the error for an import whose record has changed under it."""
    return WriteConflict("Another import of this source is running, or has just run.", hint="Run it again later.")
