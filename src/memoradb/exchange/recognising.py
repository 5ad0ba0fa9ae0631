"""Recognise the files at a path, and pass what their readers make of them to a sink. Nothing here stores."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from itertools import chain, groupby
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Protocol

from msgspec import ValidationError
from msgspec.structs import replace

from memoradb.clients.reading.past import Past
from memoradb.clients.reading.records import json_object
from memoradb.core.errors import ArgumentError
from memoradb.core.host.repository import is_git_directory
from memoradb.core.text.text_files import Undecodable, decode_leniently
from memoradb.documents.pages import Unreadable
from memoradb.memory.transfer.declarations import Document

from . import history, json_lines, past_sessions
from .advice import Advice, NeedsChoice, Step
from .commits import read_commits
from .decoding import NAME_ENCODING, NOT_TEXT, decode
from .deleted_folders import DeletedFolders
from .files import READ_ERRORS, File, files_of, on_disk, start_of
from .formats import (
    Format,
    calendars,
    chats,
    claude,
    discord,
    evernote,
    gemini,
    mail,
    plain,
    recognise,
    slack,
    text_chats,
    whatsapp,
)
from .formats.documents import Reading
from .json_records import Partial, is_json, records
from .layouts import SPARE, Layout
from .note_files import BINARY_SUFFIXES, ELSEWHERE, TEXT_SUFFIXES, Notes, as_note, without_extra
from .off_record import Screen
from .transcripts import Turn, turns

if TYPE_CHECKING:
    from memoradb.memory.upgrades.misread_chats import AsNote, MisreadChats

_PROGRESS_BYTES_MIN: Final = 1 << 20
TEXT_CHARACTERS_MAX: Final = 100_000_000
"""The limit for a note, a WhatsApp chat or a CSV file, which are held whole."""

UNKNOWN: Final = "files in no known format"
UNKNOWN_RECORDS: Final = "records in no known format"
UNKNOWN_TABLES: Final = "tables that hold no memories; to make a graph of them, run memoradb import"
UNKNOWN_CHATS: Final = "chats in no known format; to import one as a note, rename it to .md"
OFF_RECORD: Final = "messages of turns that are private, or that forget something"
NOTHING: Final = "paths with nothing to import"

_JSON_SUFFIXES: Final = (".json", ".jsonl", ".ndjson", ".af", ".json.gz", ".jsonl.gz", ".jsonl.zst")
_TABLE_SUFFIXES: Final = (".csv", ".tsv", ".csv.gz", ".tsv.gz")
_DATA_SUFFIXES: Final = (*_TABLE_SUFFIXES, ".parquet", ".xlsx", ".db", ".sqlite", ".sqlite3")
_HISTORY_SUFFIXES: Final = (*_JSON_SUFFIXES, *_TABLE_SUFFIXES, ".txt", ".txt.gz", ".enex", ".ics", ".ical")
_CHAT_PAGE: Final = re.compile(
    r'(class="(?:page_wrap|chatlog|pam [^"]*uiBoxWhite noborder|[^"<>]{0,40}_a6-g)"|class="page" id="pg0")'
    r"|var jsonData ?=|<title>ChatGPT Data Export"
)
"""Marks a page of Telegram, Discord, Meta or Signal, or that in which ChatGPT's export repeats its conversations."""
_TAKEOUT_INDEX: Final = re.compile(r'\.service_tile_list\b|class="(?:service_tile_list|job-id hidden)"')
_START_BYTES: Final = 1 << 19
"""What is read to recognise a file. Google's pages begin with some hundred KB of styles."""
_UNCLEAR_DATES: Final = "files whose order of day and month is unclear"
_DAMAGED: Final = "damaged places; the whole records before them were read"
_PAGES: Final = "chats as web pages; import the export in JSON instead, or Signal's chat.md"
_UNREAD: Final = "turns that were not understood; upgrade MemoraDB, and import them again"
_LINKED: Final = "archives that Claude's manifest links to; download them into one folder, and import that"
_WORKING: Final = "transcripts of sub-agents, and other working files of assistants"


class Sink(Protocol):
    """Takes what is read."""

    def add_document(self, document: Document, place: str, left_out: list[Any]) -> None:
        """Take a document, with its place in the input and its items that are off the record."""

    def add_session(self, name: str, turns: Iterator[Turn], file: File) -> None:
        """Take the turns of an assistant's session."""

    def restore(self, line: dict[str, Any]) -> None:
        """Take a line of MemoraDB's own export."""

    def end_note(self, file: File) -> None:
        """End the note that an earlier release made of a file that is none."""


class PathReader:
    """Reads the ``files`` at a path, which last until ``stack`` closes."""

    def __init__(
        self,
        path: Path,
        stack: ExitStack,
        reading: Reading,
        sink: Sink,
        progress: Callable[[str, float], None],
        misread: MisreadChats | None = None,
    ) -> None:
        self._misread = misread
        self._path, self._sink, self._progress = path, sink, progress
        self._reading, self._report = reading, reading.report
        self._read_bytes, self._total_bytes = 0, 1
        reading.mem0_users.paths.append(path)
        self._folders = DeletedFolders(reading)
        # The folders of an upload are not this machine's, and git would follow the paths in their files.
        self._is_repository = not reading.uploaded_as and is_git_directory(str(path))
        self._past = None if reading.uploaded_as else history.past_sources().get(path.resolve())
        found = [] if self._is_repository or self._past else files_of(path, stack, reading.report)
        if shown := reading.uploaded_as:
            root = str(path.resolve())
            found = [replace(file, origin=shown + file.origin.removeprefix(root)) for file in found]
        self.origins = {file.origin for file in found}
        """The files that are there, even if they are not to be read."""
        self.files = [file for file in found if reading.has_file(file.origin)]
        self.commits: Document | None = None
        """What was read of a repository."""
        self.notes = Notes(path, self.files, reading, self._folders)
        self._layout = Layout(self.files)
        reading.names |= self._layout.channels

    def run(self) -> None:
        """Read every file into the sink."""
        report, speakers = self._report, self._reading.speakers
        if self._is_repository:
            return self._read_commits()
        if self._past:
            return self._read_past(*self._past)
        wanted = list(self._wanted_files())
        self._total_bytes += sum(file.size_bytes for file in wanted)
        first = {name: place - len(slack.LISTS) for place, name in enumerate(slack.LISTS)}
        for file in sorted(wanted, key=lambda file: first.get(file.name.name, 0)):
            errors: list[Exception] = []
            self._reading.place, self._reading.origin = str(file.name), file.origin
            self._reading.file = str(file.name)
            try:
                self._file(file, errors)
            except Undecodable as error:
                report.failed.add(NOT_TEXT, error.explanation, advice=NAME_ENCODING)
            except NeedsChoice as error:
                if error.advice.step is not Step.CHOOSE_DATES:  # the others concern the whole import
                    raise
                report.failed.add(_UNCLEAR_DATES, f"{file.name}: {error.message}", advice=error.advice)
            except ArgumentError as error:
                report.failed.add("files that were not read", f"{file.name}: {error.message}")
            except ImportError:
                report.failed.add(without_extra(), str(file.name))
            except Unreadable as error:
                report.failed.add(str(error), self._reading.place)
            for error in errors:
                report.failed.add("unreadable files", f"{file.name}: {error}")
        for speaker in () if any(speakers.values()) else speakers:
            report.warnings.add("speakers who all have low trust", speaker, advice=Advice(Step.NAME_YOURSELF))
        speakers.clear()
        if not (report.read or report.failed):
            report.failed.add(NOTHING, self._path.name if self._reading.uploaded_as else str(self._path))

    def _read_commits(self) -> None:
        self._reading.place, self._reading.origin = str(self._path), str(self._path.resolve())
        try:
            self.commits = read_commits(self._path, self._reading)
        except ArgumentError as error:
            self._report.failed.add("repositories that were not read", f"{self._path}: {error.message}")
            return
        if not self._report.read["commits"]:
            self._report.failed.add("repositories without a commit", str(self._path))
        self._sink.add_document(self.commits, self._reading.place, [])

    def _read_past(self, client: str, past: Past) -> None:
        for session in past_sessions.listed(past, self._path.resolve(), self._report):
            self._report.read["sessions"] += 1
            if wanted := list(self._wanted(past_sessions.turns_of(session, client, self._report))):
                self._sink.add_session(session.id, iter(wanted), on_disk(session.path, session.id))

    def _wanted_files(self) -> Iterator[File]:
        names = {file.name for file in self.files}
        for file in self.files:
            if not file.is_named and history.is_working_file(file.origin):
                self._report.skipped.add(_WORKING)
            elif reason := self._layout.reason_to_skip(file):
                self._report.skipped.add(reason, str(file.name))
                if reason != SPARE:
                    self._sink.end_note(file)
            elif not (file.is_named or self.notes.wants(file) or _may_be_history(file)):
                self._report.skipped.add(UNKNOWN, str(file.name))
            elif file.name.name != "memories.json" or file.name.with_suffix(".jsonl.gz") not in names:
                yield file  # OpenMemory's archive has its memories twice

    def _file(self, file: File, errors: list[Exception]) -> None:
        reading, report, name, suffix = self._reading, self._report, str(file.name), file.name.suffix.lower()
        chunks = self._chunks(file, errors)
        start = start_of(chunks, _START_BYTES)
        chunks = chain([start], chunks)
        page = decode_leniently(start) if suffix in (".html", ".htm") else ""
        if chat := _CHAT_PAGE.search(page):
            is_spare = not chat[1] and len(self.files) > 1
            (report.skipped if is_spare else report.failed).add(_PAGES, name)
        elif _TAKEOUT_INDEX.search(page):
            report.skipped.add(SPARE, name)
            self._sink.end_note(file)
        elif page and (product := gemini.product_of(page)):
            if gemini.is_own(product):
                self._add_chat(file, None, gemini.page(decode(chunks, reading.encoding, name), reading))
                self._sink.end_note(file)
            else:
                (report.failed if file.is_named else report.skipped).add(gemini.OTHER_PRODUCTS, name)
        elif suffix in BINARY_SUFFIXES:
            self._read_bytes += file.size_bytes - len(start)
            self._add(self.notes.read_binary(file))
        elif suffix not in TEXT_SUFFIXES and mail.is_mail(start):
            self._add(mail.mailbox(chunks, reading))
        elif not (file.is_named or self.notes.wants(file) or name.lower().endswith(_HISTORY_SUFFIXES)):
            report.skipped.add(UNKNOWN, name)
        else:
            pieces = decode(chunks, reading.encoding, name, _is_transcript(name, start))
            try:
                head = next(pieces)
            except Undecodable as error:
                is_binary = b"\0" in start
                if is_binary and not name.lower().endswith((*TEXT_SUFFIXES, *_HISTORY_SUFFIXES)):
                    report.failed.add(_unknown(name), name)
                elif is_binary and suffix == ".txt" and not file.is_named:
                    report.skipped.add(NOT_TEXT, error.explanation, advice=NAME_ENCODING)
                else:
                    report.failed.add(NOT_TEXT, error.explanation, advice=NAME_ENCODING)
                return
            self._text(file, head, pieces, errors)

    def _text(self, file: File, head: str, pieces: Iterator[str], errors: list[Exception]) -> None:
        reading, report, name, suffix = self._reading, self._report, str(file.name), file.name.suffix.lower()
        is_note = suffix in TEXT_SUFFIXES
        if not is_note and (is_json(head) or name.lower().endswith(_JSON_SUFFIXES)):
            self._records(file, records(head, pieces, lambda where: report.failed.add(_DAMAGED, f"{name}, {where}")))
        elif not is_note and whatsapp.is_export(head):
            text = _whole(head, pieces)
            self._add_chat(file, text, whatsapp.chat(text, reading))
            report.read["WhatsApp chats"] += 1
            if file.is_named:
                self._sink.end_note(file)
        elif is_note and whatsapp.is_of_signal(head):
            text = _whole(head, pieces)
            self._add_chat(file, text, whatsapp.chat(text, reading, is_signal=True))
            report.read["chats in Markdown"] += 1
            self._sink.end_note(file)
        elif not is_note and (app := text_chats.app_of(head)):
            text = _whole(head, pieces)
            self._add_chat(file, text, text_chats.chat(app, text, reading))
            report.read[f"{app} chats"] += 1
            self._sink.end_note(file)
        elif not is_note and evernote.is_export(head):
            reading.collections.add(file.origin)
            self._add(evernote.notebook(chain([head], pieces), reading))
        elif not is_note and calendars.is_calendar(head):
            reading.collections.add(file.origin)
            self._add(calendars.entries(_whole(head, pieces), reading))
        elif not is_note and discord.is_table(head):
            self._add(discord.table(_whole(head, pieces), reading))
            report.read["Discord channels"] += 1
        elif name.lower().endswith(_TABLE_SUFFIXES) and plain.is_table(head):
            self._add(plain.table(_whole(head, pieces), reading))
            report.read["tables"] += 1
        elif suffix in (".txt", "") and chats.is_chat(head):
            report.failed.add(UNKNOWN_CHATS, name)
        elif self.notes.wants(file) or (file.is_named and suffix in (".txt", "")):
            text = _whole(head, pieces)
            if not errors:  # the missing part of a note must not be ended
                self._add(self.notes.read(file, text, self._layout.as_bundle(file)))
        else:
            (report.failed if file.is_named or suffix in (".enex", ".ics") else report.skipped).add(
                _unknown(name), name
            )

    def _session(self, file: File, first: Any, rest: Iterator[Any]) -> None:
        report = self._report
        report.read["sessions"] += 1
        if history.is_of_subagent(first):
            report.skipped.add(_WORKING)
            return
        found = self._wanted(turns((0, record) for record in chain([first], rest)))
        if turn := next(found, None):
            name = history.session_in(file.name.name) or turn.session or file.origin
            self._sink.add_session(name, chain([turn], found), file)

    def _wanted(self, found: Iterator[Turn]) -> Iterator[Turn]:
        for turn in found:
            self._folders.worked_in.add(turn.folder)
            if (checkout := self._folders.locate(turn.folder, turn.branch, turn.remote)) is not None:
                turn.checkout = checkout
                if turn.is_unread:
                    self._report.skipped.add(_UNREAD)
                yield turn
            else:
                self._report.skipped.add(ELSEWHERE)

    def _chunks(self, file: File, errors: list[Exception]) -> Iterator[bytes]:
        try:
            for chunk in file.chunks():
                self._reading.check_cancelled()
                self._read_bytes += len(chunk)
                if self._total_bytes > _PROGRESS_BYTES_MIN:
                    self._progress(file.name.name, min(self._read_bytes / self._total_bytes, 1))
                yield chunk
        except READ_ERRORS as error:
            errors.append(error)

    def _records(self, file: File, found: Iterator[Any]) -> None:
        reading, report, name = self._reading, self._report, str(file.name)
        number = unknown = first_unknown = 0
        lacks_end = False

        def placed() -> Iterator[Any]:
            nonlocal number
            for number, record in enumerate(found, 1):
                reading.place = f"{name}, record {number}"
                yield record

        for format, run in groupby(placed(), lambda record: _format_of(record, file.is_named)):
            if format and format.reads_runs:
                self._add(format.read(self._counted(run, format.name), reading))
                continue
            for record in run:
                is_own = type(record) is dict and "memoradb" in record
                if is_own and (refusal := self._refusal(record)):
                    report.failed.add(refusal, name)
                    return
                if history.is_of_session(record):
                    self._session(file, record, found)
                    return
                try:
                    if is_own:
                        lacks_end = record != json_lines.END
                        self._sink.restore(record)
                        report.read["MemoraDB lines"] += 1
                    elif format:
                        documents, page = format.read(record, reading), self._layout.keep_page(file)
                        self._add(self.notes.instead_of(page, documents) if page else documents)
                        if page and record.get("isTrashed"):
                            self._sink.end_note(page)
                        report.read[format.name] += 1
                    elif type(record) is dict and "data_files" in record:
                        self._manifest(claude.downloads(record))
                    elif not isinstance(record, Partial):
                        unknown, first_unknown = unknown + 1, first_unknown or number
                except NeedsChoice:
                    raise
                except (ValidationError, UnicodeError, ArgumentError) as error:
                    report.failed.add("invalid records", f"{reading.place}: {error}")
        if lacks_end:
            report.failed.add("exports that lack their last line", name)
        if unknown and unknown == number:
            (report.failed if file.is_named else report.skipped).add(UNKNOWN, name)
        else:
            report.failed.add(UNKNOWN_RECORDS, f"{name}, record {first_unknown}", unknown)

    def _manifest(self, archives: list[str]) -> None:
        """Report the parts of Claude's export that are here neither as archives nor unpacked."""
        here = {part.partition(".")[0] for file in self.files for part in file.name.parts}
        for name in archives:
            if here.isdisjoint((name.partition(".")[0], name.partition("-")[0])):
                self._report.failed.add(_LINKED, name)

    def _counted(self, found: Iterator[Any], name: str) -> Iterator[Any]:
        for record in found:
            self._report.read[name] += 1
            yield record

    def _refusal(self, line: dict[str, Any]) -> str | None:
        if (
            line["memoradb"] not in ("marks", "node", "links", "end")
            and line.get("version") != json_lines.HEADER["version"]
        ):
            return "exports that were altered, or written by a newer MemoraDB"
        option = "space" if self._reading.space else self._reading.project and "project"
        return option and f"MemoraDB exports, which keep their {option}s; import them without a {option}"

    def _add_chat(self, file: File, text: str | None, messages: Iterable[Document]) -> None:
        """Add a chat that earlier releases may have stored as a note. A web page has no ``text``."""
        self._add(messages, lambda name: as_note(file, text, self._reading, name))

    def _add(self, documents: Iterable[Document], reread: AsNote | None = None) -> None:
        chat = self._misread and self._misread.holding(reread, self._sink.add_document)
        # The screen comes first, since it needs a private prompt to leave out its answer.
        screen = Screen(chat.add if chat else self._sink.add_document)
        try:
            for document in documents:
                screen.add(document, self._reading.place)
        finally:  # what was read before an error is kept
            screen.flush()
            if chat:
                chat.flush()


def _unknown(name: str) -> str:
    """Return the remark for a file that was read and has no known format."""
    return UNKNOWN_TABLES if name.lower().endswith(_DATA_SUFFIXES) else UNKNOWN


def _is_transcript(name: str, start: bytes) -> bool:
    """Return whether a file is an assistant's session. Its second line tells if the first is damaged."""
    if ".jsonl" not in name:
        return False
    lines = decode_leniently(start).split("\n", 2)[:2]
    return any(history.is_of_session(json_object(line)) for line in lines)


def _may_be_history(file: File) -> bool:
    """Return whether to look into a file of a folder. Mail programs also write files without a suffix."""
    is_mail = file.name.suffix.lower() in ("", ".mbox", ".mbx", ".eml") or file.name.parent.name in ("cur", "new")
    return is_mail or file.name.name.lower().endswith((*_HISTORY_SUFFIXES, ".mbox.gz"))


def _format_of(record: Any, is_named: bool) -> Format | None:
    is_special = history.is_of_session(record) or (type(record) is dict and "memoradb" in record)
    return None if is_special else recognise(record, is_named)


def _whole(head: str, pieces: Iterator[str]) -> str:
    text, length = [head], len(head)
    for piece in pieces:
        if (length := length + len(piece)) > TEXT_CHARACTERS_MAX:
            raise ArgumentError(f"it has over {TEXT_CHARACTERS_MAX:,} characters; split it")
        text.append(piece)
    return "".join(text)
