"""Read a folder of documents as two tables: ``documents`` and ``passages``.

A list, table or code block is one passage together with the paragraph that introduces it. A table that is cut repeats
its header. A text that a document repeats is hashed with its heading, so that the ids differ.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import PurePath
from typing import Any, Final
from unicodedata import normalize

from memoradb.core.columnar.columns import lift
from memoradb.core.encoding.codec import digest
from memoradb.core.errors import MemoraDBError, MissingExtra
from memoradb.core.extras import extra_hint
from memoradb.core.text.text_files import Decoder
from memoradb.documents import pages
from memoradb.documents.passages import Passage, Split, split_markdown, split_page, split_pdf

from ..files import text_blocks
from ..files.document_files import TABLES, documents_in
from ..hints import Use, counted, did_you_mean
from ..values.bad_row import BadRow
from ..values.choices import choice_of, names_in_cell
from ..values.ids import Keys
from ..values.options import ValueOptions
from .table import WHOLE, Batch, Expectation, Form, NoSuchTable, Reader, Scan, Selection, Table

_COLUMNS: Final = {"documents": ("path", "title"), "passages": ("id", "document", *Passage._fields)}
_HASH_DIGITS: Final = 12
"""Of a passage's id. Two of a document's million passages share them with a chance of 0.2 %, and are then numbered."""


class DocumentReader(Reader):
    """Opens ``FOLDER/documents`` and ``FOLDER/passages``. Each file is split once, and its passages are kept."""

    def __init__(self, options: ValueOptions) -> None:
        super().__init__(options)
        self._names: dict[str, list[str]] = {}
        self._splits: dict[str, Split | str] = {}

    def open(self, files: Sequence[Any], expectation: Expectation) -> list[Table]:
        tables: list[Table] = []
        for folder, table in map(os.path.split, files):
            if table not in TABLES:
                raise NoSuchTable(f"documents have no table `{table}`.", hint=did_you_mean(table, TABLES, "tables"))
            tables.append(DocumentTable(self, folder, table))
        return tables

    def names_in(self, folder: str) -> list[str]:
        """Return the documents that a folder had when it was first asked for."""
        if folder not in self._names:
            self._names[folder], others = documents_in(folder or ".")
            if others:
                self.note(f"{folder}: left out {counted(len(others), 'file')} of other formats, such as {others[0]}")
        return self._names[folder]

    def files_behind(self, given: Sequence[Any]) -> list[str]:
        folders = dict.fromkeys(map(os.path.dirname, given))
        return [os.path.join(folder, name) for folder in folders for name in self.names_in(folder)]

    def split(self, path: str) -> Split | str:
        """Return a file's title and passages, or why it cannot be read."""
        if path not in self._splits:
            try:
                self._splits[path] = self._split(path)
            except ImportError:
                raise MissingExtra(f"Reading {path} needs another package.", hint=extra_hint("documents")) from None
            except pages.Unreadable as error:
                self._splits[path] = f"it is one of the {error}"
            except MemoraDBError as error:
                self._splits[path] = f"{error.message} {error.hint or ''}".rstrip(". ")
            except Exception as error:  # the parsers raise errors of all kinds for a damaged file
                self._splits[path] = f"it is damaged, or not what its name says ({error!s:.100})"
        return self._splits[path]

    def _split(self, path: str) -> Split:
        name, ending = os.path.splitext(os.path.basename(path))
        ending, is_page = ending.lower(), ending.lower() in (".html", ".htm")
        bytes_max = pages.MARKUP_BYTES_MAX if is_page else pages.PDF_BYTES_MAX
        if text_blocks.size_of(path) > bytes_max:
            raise pages.Unreadable(f"{ending} files of over {bytes_max >> 20} MB; split them")
        with text_blocks.open_file(path) as file:
            content = file.read()
        if ending == ".pdf":
            texts = pages.pdf_pages(content)
            if scanned := texts.count(None):
                self.note(f"{path}: {scanned:,} of its pages have no text; run text recognition (OCR) on it first")
            return split_pdf(name, texts)
        if ending == ".docx":
            page = pages.word_text(content)
            return split_page(page.title or name, page.text)
        encoding = self.options.encoding or (pages.declared_encoding(content) if is_page else None)
        text = "".join(Decoder(path, encoding, naming=f"pass {Use('encoding')}").pieces([content]))
        if not is_page:
            return split_markdown(name, text)
        page = pages.web_page_text(text)
        return split_page(page.title or name, page.text)


class DocumentTable(Table):
    """One of the two tables of a folder. A file that cannot be read is a bad row of ``documents``."""

    def __init__(self, reader: DocumentReader, folder: str, table: str) -> None:
        self._reader, self._folder, self._table = reader, folder, table
        self.where = self.at = os.path.join(folder, table)
        self.columns = _COLUMNS[table]
        self.size = len(reader.names_in(folder))
        self.note = reader.note

    def read(self, selection: Selection, scan: Scan = WHOLE) -> Iterator[Batch]:
        rows: list[tuple[Any, ...]] = []
        bad: list[BadRow] = []
        files = size = 0
        for name in self._reader.names_in(self._folder):
            path = os.path.join(self._folder, name)
            if not isinstance(split := self._reader.split(path), str):
                rows += self._rows(normalize("NFC", PurePath(name).as_posix()), split)  # macOS decomposes accents
                size += sum(len(passage.text) for passage in split.passages)
            elif self._table == "documents":
                bad.append(BadRow(path, 1, split))
            files += 1
            if size >= text_blocks.BLOCK_BYTES:
                yield self._batch(rows, bad, files, selection)
                rows, bad, files, size = [], [], 0, 0
        if files:
            yield self._batch(rows, bad, files, selection)

    def _rows(self, path: str, split: Split) -> Iterator[tuple[Any, ...]]:
        if self._table == "documents":
            yield path, split.title
            return
        seen, texts = Counter[str](), Counter(passage.text for passage in split.passages)
        for passage in split.passages:
            # A number alone would pass from one section to another when a further copy comes before it.
            hashed = passage.text if texts[passage.text] == 1 else f"{passage.heading}\n{passage.text}"
            id = f"{path}#{digest(hashed.encode()).hex()[:_HASH_DIGITS]}"
            seen[id] += 1
            yield id if seen[id] == 1 else f"{id}-{seen[id]}", path, *passage

    def _batch(self, rows: list[tuple[Any, ...]], bad: list[BadRow], files: int, selection: Selection) -> Batch:
        batch = Batch(len(rows), partial(self._describe, rows), files, malformed=bad)
        for place, wanted in selection.items():
            values = [row[place] for row in rows]
            if wanted.form is Form.IDS:
                batch.ids[place] = Keys.of_column(lift(values))
            elif wanted.form is Form.NAMES:
                batch.names[place] = choice_of([names_in_cell(value, wanted.separator) for value in values])
            else:
                batch.values[place] = lift(values)
        return batch

    def _describe(self, rows: list[tuple[Any, ...]], row: int, reason: str) -> BadRow:
        cells = dict(zip(self.columns, rows[row], strict=True))
        file = os.path.join(self._folder, cells.get("document") or cells["path"])
        return BadRow(file, cells.get("first_line") or 1, reason, cells.get("text", ""))
