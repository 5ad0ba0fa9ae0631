"""The notes, documents and assistants' memory files of one import: which files they are, and how each is read."""

from __future__ import annotations

import io
import json
import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache, cached_property
from pathlib import Path, PurePosixPath
from typing import Any, Final

from msgspec.structs import replace

from memoradb.clients.declaration import Kept
from memoradb.core.extras import extra_hint
from memoradb.core.host.repository import place_of
from memoradb.core.text.text_files import Undecodable
from memoradb.documents import pages
from memoradb.documents.markup import NOTION_ID, PLACEHOLDER, with_code_marked
from memoradb.documents.outlines import parts, pieces
from memoradb.memory.model.conversation import Kind
from memoradb.memory.transfer.assistant_homes import Homes
from memoradb.memory.transfer.declarations import Document

from . import history
from .decoding import NAME_ENCODING, NOT_TEXT, decode
from .deleted_folders import DeletedFolders
from .deleted_notes import ENTRY, Listing
from .files import READ_ERRORS, File
from .formats import notes
from .formats.chats import is_chat
from .formats.documents import Reading
from .markdown import is_export
from .rule_files import RuleFile

FORMAT_NAMES: Final = (
    "Markdown, Obsidian, Logseq and Notion notes",
    "Evernote, Bear, Google Keep, Simplenote and Standard Notes",
    "plain text",
    "PDF",
    "Word (.docx)",
    "HTML",
)
TEXT_SUFFIXES: Final = notes.SUFFIXES
"""Files that are notes even if they start like JSON."""
BINARY_SUFFIXES: Final = (".pdf", ".docx", ".html", ".htm")
"""Files for ``read_binary``. A Word file is a zip archive, and an HTML file names its own encoding."""
ELSEWHERE: Final = "turns and memory files in folders that are left out"

_TEMPLATES: Final = re.compile(r"[\W\d_]*(?:[xz]+[\W_]+)?templat(?:es?|er)[\W_]*", re.IGNORECASE)
_TEMPLATE_SETTINGS: Final = {
    "templates.json": "folder",
    "daily-notes.json": "template",
    "plugins/templater-obsidian/data.json": "templates_folder",
}
_OVERVIEWS: Final = {"chat.html": re.compile(r"^conversations.*\.json$"), "index.html": NOTION_ID}
"""Pages that only repeat the exports of ChatGPT and Notion, each with the names of the files beside it."""
_ENTRY_BREAK: Final = re.compile(r"^§\r?$", re.MULTILINE)
"""The line between the entries of Hermes's memory files."""
_SCANNED: Final = "without text, such as scans; run text recognition (OCR) on them first"


def without_extra() -> str:
    """Return the report's heading for the files that need the extra ``documents``."""
    return f"calendars, exports with HTML in them, and PDF, Word and HTML files ({extra_hint('documents')})"


class Notes:
    """Reads the notes among the ``files`` at a path."""

    def __init__(self, path: Path, files: Sequence[File], reading: Reading, folders: DeletedFolders) -> None:
        self._reading, self._report, self._folders = reading, reading.report, folders
        self._vault = notes.Vault(files, reading)
        self._root, self._templates_at = path.resolve(), cache(_templates_at)
        self._origins = {file.origin for file in files}
        self._overviews = {
            file.name.with_name(name)
            for file in files
            for name, mark in _OVERVIEWS.items()
            if mark.search(file.name.name)
        }
        self._emptied: set[str] = set()
        self._templates: set[str] = set()
        self.former: set[str] = set()
        """The keys that earlier releases gave to the text of notes that have no items."""

    @cached_property
    def _kept(self) -> dict[str, Kept]:
        return (self._reading.homes or Homes.here()).by_real_path()

    def wants(self, file: File) -> bool:
        """Return whether a file that was found in a folder or archive is a note or a document."""
        is_copy = file.name in self._overviews
        is_lock = file.name.name.startswith("~$")  # Word keeps one beside an open file
        return file.name.suffix.lower() in (*TEXT_SUFFIXES, *BINARY_SUFFIXES, ".txt") and not (is_copy or is_lock)

    def read(self, file: File, text: str, bundle: File | None = None) -> Iterator[Document]:
        """Convert a whole Markdown or plain text file. ``bundle`` is the same file under its note's name."""
        if is_export(text):
            self._report.failed.add("Markdown exports, which `memoradb memory edit PATH` reads", str(file.name))
            return
        if (kept := self._kept.get(file.origin)) is None:
            folder = history.folder_of(Path(file.origin), self._folders.worked_in, not self._reading.uploaded_as)
        elif kept.use == "notes":
            folder, text = None, _ENTRY_BREAK.sub("* * *", text)
        else:
            folder = kept.about
        is_template = folder is None and self._is_template(file, text)
        self._report.read["notes" if folder is None and not kept else "memory files"] += 1
        if folder is None:
            document = self._vault.read(file, text, is_template)
            if bundle:
                document = self._reading.replacing(self._vault.read(bundle, text, is_template), document)
            self._warn_of_chat(file, document)
            if not document["items"]:
                self._report.skipped.add("templates and backups" if is_template else "empty notes", str(file.name))
                self.former.update(document.get("former", ()))
                if is_template:
                    self._templates.add(file.origin)
                elif re.fullmatch(r"[\s#>*_+-]*", text) or re.search(r"\w", text):  # a crash can leave zeros or noise
                    self._emptied.add(file.origin)
            yield document
        elif (checkout := folder and self._folders.locate(folder)) is None:
            self._report.skipped.add(ELSEWHERE)
        else:  # like a session, it keeps the name of a folder that is gone
            project = place_of(checkout or folder).project if checkout or os.path.isdir(folder) else folder
            type = "preference" if kept and not folder else None
            yield RuleFile(self._vault, self._reading, self._origins, project=project, type=type).read(file, text)

    def read_binary(self, file: File, as_formerly: bool = False) -> Iterator[Document]:
        """Convert a file with one of ``BINARY_SUFFIXES``, or report why that is impossible."""
        name = str(file.name)
        try:
            document = self._convert(file, as_formerly)
        except ImportError:
            (self._report.failed if file.is_named else self._report.skipped).add(without_extra(), name)
        except pages.Unreadable as error:
            self._report.failed.add(str(error), name)
        except Undecodable as error:
            self._report.failed.add(NOT_TEXT, error.explanation, advice=NAME_ENCODING)
        except Exception as error:  # the parsers raise errors of all kinds for a damaged file
            what = (
                "unreadable files"
                if isinstance(error, OSError)
                else "documents that are damaged or not what their names say"
            )
            self._report.failed.add(what, f"{name}: {error!s:.100}")
        else:
            self._report.read["documents"] += 1
            yield document

    def instead_of(self, page: File, documents: Iterator[Document]) -> Iterator[Document]:
        """Let documents replace what earlier releases made of a web page with the same text."""
        for document in documents:
            with suppress(ImportError, RecursionError, pages.Unreadable, *READ_ERRORS):  # then they made nothing
                earlier = self._convert(page)
                document["id"], document["path"] = earlier["id"], notes.path_of(page.origin)
                self._reading.replacing(document, earlier)
            yield document

    def listing(self, origins: set[str], is_whole: bool) -> Listing:
        """Return what tells which notes are gone, given all files that were found."""
        root = self._reading.uploaded_as or str(self._root)
        return Listing(root, self._reading, origins, self._emptied, self._templates, is_whole)

    def _is_template(self, file: File, text: str) -> bool:
        if file.is_named:
            return False
        if notes.is_backup(file) or any(map(_TEMPLATES.fullmatch, file.name.parent.parts)):
            return True
        if re.search(r"(?i:template)(?![a-z])", file.name.stem) and re.search(
            PLACEHOLDER, re.sub(r"`[^`\n]*`", "", text)
        ):
            return True
        if self._reading.uploaded_as:
            return False
        path = Path(file.origin)
        named = (one for folder in path.parents for one in self._templates_at(folder))
        return any(path.with_suffix("").is_relative_to(one) and not self._root.is_relative_to(one) for one in named)

    def _convert(self, file: File, as_formerly: bool = False) -> Document:
        """Convert a document. With ``as_formerly``, a page has the text that earlier releases gave it."""
        suffix, name, vault = file.name.suffix.lower(), notes.name_of(file), self._vault
        content = _content(file, pages.PDF_BYTES_MAX if suffix in (".pdf", ".docx") else pages.MARKUP_BYTES_MAX)
        source, items, scanned = {"file": NOTION_ID.sub("", file.name.name)}, list[dict[str, Any]](), list[int]()
        earlier, kind = None, Kind.NOTES
        if suffix == ".pdf":
            for number, page in enumerate(pages.pdf_pages(content), 1):
                scanned += [number] * (page is None)
                for text in (part for one in page or () for part in parts(one) if re.search(r"[^\W\d]", part)):
                    options = {"metadata": source | {"page": number}, "location": {"page": number}}
                    item = vault.item(file, f"{name}, page {number}\n{text}", None, [name], **options)
                    # A text that moves to another page stays the same memory.
                    items.append(item | {"key": self._reading.item("note", f"{name}\n{text}")["key"]})
        else:
            if suffix == ".docx":
                read = pages.word_text(content)
            else:
                encoding = self._reading.encoding or pages.declared_encoding(content)
                markup = "".join(decode(iter([content]), encoding, str(file.name)))
                read = pages.web_page_text(self._reading.valid(markup))
            source |= {"url": read.url} if read.url else {}
            *former_texts, text = read.former_texts[:1] if as_formerly else (*read.former_texts, read.text)
            items = self._page_items(file, read.title or name, text, source)
            for former_text in dict.fromkeys(one for one in former_texts if one != text):
                former = self._reading.document(self._page_items(file, read.title or name, former_text, source))
                earlier = self._reading.replacing(former, earlier)
            for what in read.left_out:
                self._report.skipped.add(what, str(file.name))
            if is_chat(re.sub(r"[*#]", "", read.text), needs_times=True):
                kind = Kind.GROUP
            elif suffix != ".docx" and not read.is_from_notes_app:
                kind = Kind.CLIPPING
        if not items:
            raise pages.Unreadable(f"documents {_SCANNED}")
        for number in scanned:
            self._report.warnings.add(f"pages {_SCANNED}", f"{file.name}, page {number}")
        document = self._reading.document(items, id=file.origin, kind=kind)
        document["path"] = notes.path_of(file.origin)
        document["is_dated"] = False
        self._warn_of_chat(file, document)
        return self._reading.replacing(document, earlier)

    def _page_items(self, file: File, title: str, markdown: str, source: dict[str, str]) -> list[dict[str, Any]]:
        items: list[dict[str, Any]] = []
        for piece in pieces(title, with_code_marked(markdown)):
            for text in parts(piece.text) if piece.text else [""]:
                items.append(self._vault.item(file, f"{piece.path}\n{text}".strip(), None, [title], metadata=source))
        return items

    def _warn_of_chat(self, file: File, document: Document) -> None:
        if document.get("kind") == Kind.GROUP:
            self._report.warnings.add("notes that look like chats, read without speakers and times", str(file.name))


def entry_path(origin: str) -> str:
    """Return the path to record for a note or an event that is one of many in its file."""
    return notes.path_of(origin) + ENTRY


def as_note(file: File, text: str | None, reading: Reading, name: str | None) -> Document | None:
    """Read a text, or else a web page, as a note without reporting on it. Return None if that is impossible.

    ``name`` is one that the file had before, on which the keys of its items depend.
    """
    if name:
        file = replace(file, name=PurePosixPath(name))
    quiet = Reading(space=reading.space, project=reading.project, encoding=reading.encoding, may_hold=lambda _: True)
    if text is not None:
        return notes.Vault([file], quiet).read(file, text)
    reader = Notes(Path(file.origin), [file], quiet, DeletedFolders(quiet))
    return next(reader.read_binary(file, as_formerly=True), None)


def _content(file: File, bytes_max: int) -> bytes:
    content = io.BytesIO()
    for chunk in file.chunks():
        if max(file.size_bytes, content.tell() + content.write(chunk)) > bytes_max:
            raise pages.Unreadable(f"{file.name.suffix.lower()} files of over {bytes_max >> 20} MB; split them")
    return content.getvalue()


def _templates_at(folder: Path) -> list[Path]:
    """Return the templates and their folders that an Obsidian vault in this folder names in its settings."""
    found: list[Path] = []
    for name, member in _TEMPLATE_SETTINGS.items():
        with suppress(OSError, ValueError, LookupError, TypeError, AttributeError):
            if relative := json.loads((folder / ".obsidian" / name).read_bytes())[member].strip("/"):
                found.append(folder / relative.removesuffix(".md"))
    return found
