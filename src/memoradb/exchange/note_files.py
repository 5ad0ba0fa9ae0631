"""The notes, documents and assistants' memory files of one import: which files they are, and how each is read."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Final

from memoradb.core.repository import place_of
from memoradb.memory.attribute import HasMemory
from memoradb.memory.operations.transfer import Document

from . import history
from .files import File
from .formats import notes
from .formats.documents import Reading
from .markdown import is_export

FORMAT_NAMES: Final = ("Markdown, Obsidian, Logseq and Notion notes", "plain text", "PDF", "Word (.docx)", "HTML")
TEXT_SUFFIXES: Final = notes.SUFFIXES
"""Files that are notes even if they start like JSON."""
BINARY_SUFFIXES: Final = (".pdf", ".docx", ".html", ".htm")
"""Files for ``read_binary``. A Word file is a zip archive, and an HTML file names its own encoding."""
ELSEWHERE: Final = "turns and memory files in folders that are left out"


class Notes:
    """Reads the notes among the ``files`` at a path. ``worked_in`` has the folders of the sessions read so far."""

    def __init__(self, path: Path, files: Sequence[File], reading: Reading, worked_in: Collection[str]) -> None:
        self._reading, self._report, self._worked_in = reading, reading.report, worked_in
        self._vault = notes.Vault(files, reading)
        self._personal = {str(path.resolve()) for path in history.personal_files()}

    def wants(self, file: File) -> bool:
        """Return whether a file that was found in a folder or archive is a note or a document."""
        return file.name.suffix.lower() in TEXT_SUFFIXES

    def read(self, file: File, text: str) -> Iterator[Document]:
        """Convert a whole Markdown or plain text file."""
        if is_export(text):
            self._report.failed.add("Markdown exports, which `memoradb memory edit PATH` reads", str(file.name))
            return
        is_personal = file.origin in self._personal
        folder = "" if is_personal else history.folder_of(Path(file.origin), self._worked_in)
        self._report.read["notes" if folder is None else "memory files"] += 1
        if folder is None:
            yield self._vault.read(file, text)
        elif folder and not self._reading.has_folder(folder):
            self._report.skipped.add(ELSEWHERE)
        else:  # like a session, it keeps the name of a folder that is gone
            project = place_of(folder).project if os.path.isdir(folder) else folder
            yield self._vault.read_rules(file, text, project=project, type="preference" if is_personal else None)

    def read_binary(self, file: File) -> Iterator[Document]:
        """Convert a file with one of ``BINARY_SUFFIXES``, or report why that is impossible."""
        self._report.failed.add("files in no known format", str(file.name))
        yield from ()

    def finish(self, db: HasMemory) -> None:
        """End the notes that were deleted, if that was asked for. The documents read so far must be stored."""
