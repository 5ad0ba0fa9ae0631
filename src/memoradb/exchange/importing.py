"""Import a file, folder or archive: store what ``recognising`` reads, in batches.

Each batch is a transaction, so an interrupted import keeps its work and the next one skips it.
"""

from __future__ import annotations

import os
import re
import shlex
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from copy import deepcopy
from functools import cached_property
from pathlib import Path
from typing import Any, Final, NamedTuple

from msgspec import json
from msgspec.structs import asdict

from memoradb.core.errors import (
    ArgumentError,
    ArithmeticOverflow,
    ConfigurationError,
    ConstraintError,
    LimitError,
    MemoraDBError,
    TypeMismatch,
)
from memoradb.core.host.repository import place_of
from memoradb.core.ram.heap import give_back_freed_memory
from memoradb.core.version import OLDEST_FOR_IMPORTS, VERSION_QUERY, peer_problem
from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.conversation import Kind
from memoradb.memory.model.masking import mask_inputs
from memoradb.memory.operations.transfer import adopt, enlist, restore, restore_marks
from memoradb.memory.transfer.declarations import IDENTITY, Document, Imported, Links, Node, identity
from memoradb.memql.time_zone import read_zone

from . import json_lines
from .advice import Advice, Step
from .capturing import Capture, Captured, find_erased, hide_stored, write_news
from .commits import end_rewritten
from .files import File
from .formats.documents import Reading
from .formats.written_times import ORDERS
from .missing_folders import MISSING_FOLDERS, repairs
from .note_files import entry_path
from .old_notes import OldNotes
from .origin import SourceOfImport, read_again
from .previewing import Summary
from .recognising import OFF_RECORD, PathReader
from .report import Remark, Report
from .revising import Revision
from .transcripts import Turn
from .unwritten import Unwritten

BATCH_MEMORIES: Final = 1_000
BATCH_CHARACTERS: Final = 1 << 20
"""A batch is stored when it reaches either size, so that other writers wait only briefly."""
_MASKED: Final = "secrets replaced by [secret]"
_MASKED_SESSIONS: Final = "secrets replaced by [secret] in assistants' sessions"
_ERASED: Final = "things that were erased from this store"
_TOO_OLD: Final = "messages that are older than a rule of retention allows"
_DIFFERING: Final = "memories that differ from the source, as after a correction, and stay as they are here"
_UNPLACED: Final = (
    "chats, mail and notes without a project reach an assistant in a git repository only if it searches for them"
)
_DELETED: Final = "deleted folders whose repository is unknown; the sessions of each are a project of their own"
_MERGE: Final = "To assign them to a repository, run in it: memoradb memory merge-projects {} --project ."
_IN_PROJECTS: Final = """\
UNWIND $keys AS key MATCH (m:Memory {key: key}) WHERE m.project IN $projects AND m.status = 'active'
RETURN m.project, collect(m.id)"""
_REFUSED: Final = "records that the store refused"
_REFUSALS: Final = (ArgumentError, ArithmeticOverflow, TypeMismatch, ConstraintError, LimitError)


def import_source(
    db: HasMemory, path: str | os.PathLike[str] | None = None, *, dry_run: bool = False, **options: Any
) -> Report:
    """Import a file, folder or archive, with the options of ``memoradb memory import``.

    With ``again``, the id or name of a source, the path and options default to those of its last import.
    With ``dry_run``, nothing is stored, and the report says what would be.
    """
    if isinstance(options.get("me"), str):
        options["me"] = (options["me"],)
    reading = Reading(**options)
    if reading.dates not in (None, *ORDERS):
        raise ArgumentError(f"`dates` is one of {', '.join(ORDERS)}.")
    found = None if path is None else Path(os.path.expanduser(path))
    if reading.again:
        found = read_again(db, reading, found)
    if found is None or not found.exists():
        raise ArgumentError(f"There is nothing at {found}." if found else "Give a `path`, or a source in `again`.")
    with destination(db, reading.report, is_dry_run=dry_run) as target:
        Import(target, reading, lambda *_: None).run(found)
    return reading.report


@contextmanager
def destination(db: HasMemory, report: Report, *, is_dry_run: bool) -> Iterator[HasMemory]:
    """Yield what to import into: the database, or for a dry run a transaction of it that is then rolled back.

    A dry run thus runs the same code as the import, and cannot come to other counts.
    """
    if not is_dry_run:
        yield db
        return
    begin: Callable[[], Any] | None = getattr(db, "begin", None)
    if begin is None:
        raise ArgumentError("A dry run needs a transaction of its own.", hint="Pass the database.")
    report.preview = Summary()
    with suppress(MemoraDBError):  # a caller who may not read the settings gets the times as the file has them
        report.preview.zone = read_zone(db.execute)
    transaction = begin()
    try:
        yield transaction
    finally:
        transaction.rollback()
        report.sources.clear()


class Import:
    """One import into a database or client. Its outcome is in ``reading.report``."""

    def __init__(self, db: HasMemory, reading: Reading, progress: Callable[[str, float], None]) -> None:
        if problem := peer_problem(db.execute(VERSION_QUERY).value(), OLDEST_FOR_IMPORTS):
            raise ConfigurationError(
                f"The program that has the store open cannot take this import: {problem}.",
                hint="Upgrade that program or server, and start it again. Nothing was imported.",
            )
        self._reading, self._report, self._progress = reading, reading.report, progress
        self._db = db
        self._projects: set[str] = set()
        """The projects of an export's memories."""
        self._names: dict[bytes, tuple[Node, bool]] = {}
        """The sessions, entities and concepts of an export that are held back, and whether links lead to each."""

    def run(self, path: Path, original: Path | None = None) -> None:
        """Import everything at a path, which may be a decrypted copy of ``original``."""
        self._unplaced = 0
        """The number of messages and items of notes that have no project."""
        self._source = SourceOfImport(self._db, self._reading, path, original or path)
        revision = Revision(self._db, self._reading, self._source)
        self._batch = _Records(self._db, self._reading, self._source, revision, self._ends_of)
        self._sessions = _Sessions(self._db, self._reading, self._source)
        old_notes, misread = OldNotes(self._db, self._reading), None
        self._reading.may_hold = old_notes.may_hold
        self._reading.has_erased = old_notes.heeds_erased
        failures = self._report.failed.total()  # of the import's other paths
        if old_notes.may_hold_chats():
            from memoradb.memory.upgrades.misread_chats import MisreadChats

            misread = MisreadChats(old_notes)
        with ExitStack() as stack:
            reader = PathReader(path, stack, self._reading, self, self._progress, misread)
            try:
                reader.run()
            finally:  # an interrupted import keeps the sessions that it has read
                self._sessions.flush()
        for node, is_linked in self._names.values():
            if not is_linked:
                self._batch.add("nodes", node, str(path), 1, 0)
        self._batch.flush()
        is_whole = self._report.failed.total() == failures + (not reader.origins)  # an empty folder is reported too
        self._batch.add_planned(revision.plan(reader.notes.listing(reader.origins, is_whole)))
        self._report.memories["ended"] += revision.finish(reader.notes.former)
        if misread:
            misread.finish()
        if reader.commits and self._source.id:
            end_rewritten(self._db, path, self._source.id, reader.commits, self._reading)
        if self._unplaced and self._source.id and self._source.id in self._report.sources:
            stored_as = () if self._report.preview else (self._source.id,)
            self._report.hints.add(_UNPLACED, count=self._unplaced, advice=Advice(Step.CHOOSE_PROJECT, stored_as))
        if self._report.preview:  # the other hints are commands for what was stored
            return
        if deleted := sorted(self._reading.unplaced):
            self._report.hints[_DELETED] = Remark(len(deleted), [_MERGE.format(shlex.join(deleted))])
        if self._projects and (commands := repairs(self._db, self._projects)):
            earlier = self._report.hints.get(MISSING_FOLDERS, Remark()).examples  # of the import's other paths
            commands = list(dict.fromkeys((*earlier, *commands)))
            self._report.hints[MISSING_FOLDERS] = Remark(len(commands), commands)

    def add_session(self, name: str, turns: Iterator[Turn], file: File) -> None:
        """Store the turns of an assistant's session."""
        self._reading.check_cancelled()
        self._sessions.add_session(name, list(turns), str(file.name))

    def end_note(self, file: File) -> None:
        """End the note that an earlier release made of a file that is none."""
        self._sessions.flush()
        self._batch.add("documents", self._reading.document([], id=file.origin), str(file.name), 0, 0)

    def restore(self, line: dict[str, Any]) -> None:
        """Store a line of MemoraDB's own export."""
        self._sessions.flush()
        if line["memoradb"] == "node":
            node = json_lines.read_node(line)
            if isinstance(project := node["properties"].get("project"), str):
                self._projects.add(project)
            if "content" in node["properties"]:
                _summarise(self._report, [node["properties"]], self._reading.place, self._reading.keep_secrets)
            if json_lines.lacks_errata(node):
                self._report.warnings.add(json_lines.WITHOUT_ERRATA, json_lines.EXPORT_AGAIN)
            if not self._holds_back(node):
                self._batch.add("nodes", node, self._reading.place, 1, len(str(line)))
        elif line["memoradb"] == "marks":
            self._batch.add("marks", json_lines.read_marks(line), self._reading.place, 1, len(str(line)))
        elif line["memoradb"] == "links":
            links = json_lines.read_links(line)
            for name in map(_spelled, (links["start"], *(link[1:3] for link in links["links"]))) if self._names else ():
                if name in self._names:
                    self._names[name] = self._names[name][0], True
            self._batch.add("links", links, self._reading.place, 1, len(str(line)))

    def _holds_back(self, node: Node) -> bool:
        """Keep a name until its links come, since only they tell whether it belongs to left-out memories alone."""
        label = next((one for one in IDENTITY if one in node["labels"]), None)
        if label not in ("Session", "Entity", "Concept") or not self._may_leave_out:
            return False
        values = node["properties"]
        self._names[_spelled((label, identity(label, values.get(IDENTITY[label]), values.get("space"))))] = node, False
        return True

    @cached_property
    def _may_leave_out(self) -> bool:
        return find_erased(self._db, []).has_erased or bool(self._db.memory.retention())

    def _ends_of(self, all_links: list[Links]) -> list[Node]:
        """Return the nodes that were held back for these links."""
        ends = (end for one in all_links for end in (one["start"], *(link[1:3] for link in one["links"])))
        names = dict.fromkeys(map(_spelled, ends)) if self._names else ()
        return [self._names[name][0] for name in names if name in self._names]

    def add_document(self, document: Document, place: str, left_out: list[Any]) -> None:
        """Store a document, and hide what earlier imports stored of the items that are ``left_out``."""
        self._sessions.flush()
        self._report.skipped.add(OFF_RECORD, count=len(left_out))
        for space in {item.get("space") for item in left_out}:
            with suppress(*_REFUSALS):  # such a record was never stored
                hide_stored(self._db, [item["key"] for item in left_out], space)
        if items := document["items"]:  # an emptied document, like a missing one, ends nothing
            _summarise(self._report, items, place, self._reading.keep_secrets)
            self._source.place(document)
            is_note = document.get("kind") not in (None, Kind.INSTRUCTIONS)
            self._unplaced += sum(not item.get("project") for item in items if is_note or _is_message(item))
            if not document["id"]:
                document.setdefault("path", self._reading.origin)
            elif self._reading.origin in self._reading.collections:
                document.setdefault("path", entry_path(self._reading.origin))
            self._batch.add("documents", document, place, len(items), _characters(document))


def _summarise(report: Report, items: Iterable[Any], place: str, keep_secrets: bool) -> None:
    """Add items to the preview, if this is a dry run."""
    if preview := report.preview:
        for item in items:
            preview.add(item, place, keep_secrets=keep_secrets)


def _characters(document: Any) -> int:
    return sum(len(item["content"]) for item in document["items"])


def _is_message(item: Any) -> bool:
    return bool(item.get("session") and (item.get("role") or item.get("speaker")))


def _is_keyed_memory(node: Node) -> bool:
    values = node["properties"]
    return all(isinstance(value, str) for value in (values.get("key"), values.get("content"), values.get("space", "")))


def _spelled(name: Any) -> bytes:
    """Return a node's label and identity in one form, whether they are in lists or tuples."""
    return json.encode(name)


class _Batch[T](ABC):
    """Collects values, each with its place in the input, and stores them together."""

    def __init__(self, db: HasMemory, reading: Reading, source: SourceOfImport) -> None:
        self._db = db
        self._reading = reading
        self._report = reading.report
        self._source = source
        self._waiting: list[tuple[T, str]] = []
        self._memories = self._characters = 0

    def _append(self, value: T, place: str, memories: int, characters: int) -> None:
        """Add a value, first storing the batch if it is full."""
        if self._memories >= BATCH_MEMORIES or self._characters >= BATCH_CHARACTERS:
            self.flush()
        self._waiting.append((value, place))
        self._memories += memories
        self._characters += characters

    def flush(self) -> None:
        """Store the waiting values."""
        waiting, self._waiting = self._waiting, []
        self._memories = self._characters = 0
        if waiting:
            self._store_or_bisect(waiting)
            give_back_freed_memory()  # the checkpoints of a long import leave gaps in the heap

    def _store_or_bisect(self, some: list[tuple[T, str]]) -> None:
        """Store values. If that is refused, bisect to find the values at fault."""
        try:
            self._store(some)
        except _REFUSALS as error:
            if len(some) == 1:
                self._refuse(some[0][1], error)
            else:
                self._store_or_bisect(some[: len(some) // 2])
                self._store_or_bisect(some[len(some) // 2 :])

    def _refuse(self, place: str, error: MemoraDBError) -> None:
        cause = re.sub(r"^`documents` of .*?: In item 1: `items`: (?:In item 1: )?", "", error.message)
        self._report.failed.add(_REFUSED, f"{place}: {cause}")

    @abstractmethod
    def _store(self, some: list[tuple[T, str]]) -> None:
        """Store values, and report them unless that fails."""


class _Session(NamedTuple):
    """A session that was read."""

    capture: Capture
    captured: Captured
    checkouts: dict[str, str]
    """By each of its folders that is deleted, a checkout of its repository or nothing."""


class _Sessions(_Batch[_Session]):
    """Collects assistants' sessions; see ``unwritten``."""

    def __init__(self, db: HasMemory, reading: Reading, source: SourceOfImport) -> None:
        super().__init__(db, reading, source)
        self._unwritten = Unwritten(db, reading.space, self.flush)

    def add_session(self, name: str, turns: list[Turn], place: str) -> None:
        """Compare a session with the store, and add what remains to be written."""
        is_here = not self._reading.uploaded_as
        try:
            capture = Capture(self._db, name, space=self._reading.space, is_here=is_here, batch=self._unwritten)
            capture.with_erased = self._reading.erased
            turns = capture.not_captured(turns)
            captured = capture.store(turns)
            self._source.inputs([{"items": capture.items}])  # the first session tells which source this is
        except _REFUSALS as error:
            self._refuse(place, error)
            return
        checkouts = {turn.folder: turn.checkout for turn in turns if turn.folder and is_here}
        deleted = {folder: checkout for folder, checkout in checkouts.items() if not os.path.isdir(folder)}
        characters = _characters({"items": capture.items})
        self._append(_Session(capture, captured, deleted), place, len(capture.items) or 1, characters)
        capture.join_batch()

    def flush(self) -> None:
        self._unwritten.clear()
        super().flush()

    def _store(self, some: list[tuple[_Session, str]]) -> None:
        all_news = [session.capture.news for session, _ in some if session.capture.news]
        added = write_news(self._db, all_news) if all_news else 0
        added += self._enlist(some)
        report = self._report
        report.memories.update(added=added, known=-added)
        for (capture, captured, checkouts), place in some:
            report.memories.update(captured._asdict())
            _summarise(report, capture.items, place, keep_secrets=False)
            report.warnings.add(_MASKED_SESSIONS, place, capture.masked)
            report.skipped.add(OFF_RECORD, count=capture.left_out)
            report.skipped.add(_TOO_OLD, count=capture.too_old)
            try:
                self._place_deleted(checkouts, [item["key"] for item in capture.items])
            except _REFUSALS as error:
                self._refuse(place, error)

    def _enlist(self, some: list[tuple[_Session, str]]) -> int:
        """Make the sessions' messages those of the source, and return the number of removed ones that this revives."""
        paths: dict[str, str] = {}
        models: dict[str, str] = {}
        for session, place in some:
            paths |= dict.fromkeys((item["key"] for item in session.capture.items), self._reading.valid(place))
            models |= session.capture.models
        if not paths:
            return 0
        given = {"keys": list(paths), "space": self._reading.space, "paths": paths, "models": models}
        revived = self._db.memory.run(enlist, given | self._source.inputs([])).added
        self._source.stored(has_memories=True)
        return revived

    def _place_deleted(self, checkouts: dict[str, str], keys: list[str]) -> None:
        """Move the messages whose project is a deleted folder to its repository, or note it for the report."""
        if not checkouts:
            return
        for folder, ids in self._db.execute(_IN_PROJECTS, {"keys": keys, "projects": list(checkouts)}).rows:
            if project := place_of(checkouts[folder]).project:
                moved = self._db.memory.move(ids, project=project).moved
                self._report.memories.update(moved=moved, known=-moved)
            else:
                self._reading.unplaced.add(folder)


class _Records(_Batch[Any]):
    """Collects values for one argument of ``adopt``, ``restore`` or ``restore_marks``."""

    def __init__(
        self,
        db: HasMemory,
        reading: Reading,
        source: SourceOfImport,
        revision: Revision,
        ends_of: Callable[[list[Links]], list[Node]],
    ) -> None:
        super().__init__(db, reading, source)
        self._ends_of = ends_of
        self._revision: Revision = revision
        self._is_planned = False
        self._argument = ""

    def add(self, argument: str, value: Any, place: str, memories: int, characters: int) -> None:
        """Add a value, first storing the batch if it is full or of another kind."""
        if argument != self._argument:
            self.flush()
        self._argument = argument
        self._append(value, place, memories, characters)

    def add_planned(self, documents: list[tuple[Document, str]]) -> None:
        """Store the documents that the revision has held back."""
        self._is_planned = True
        for document, place in documents:
            self.add("documents", document, place, len(document["items"]), _characters(document))
        self.flush()

    def flush(self) -> None:
        """Store the waiting values, except the documents that the revision holds back."""
        self._reading.check_cancelled()
        if self._argument == "documents" and not self._is_planned:
            documents = [document for document, _ in self._waiting]
            self._source.inputs(documents)  # the first batch tells which source this is
            self._waiting = [waiting for waiting in self._waiting if not self._revision.holds_back(*waiting)]
        super().flush()

    def _run(self, values: list[Any]) -> Imported:
        if self._argument == "documents":
            given = {"documents": values, "keep_secrets": self._reading.keep_secrets}
            return self._db.memory.run(adopt, given | self._source.inputs(values))
        if self._argument == "marks":
            return self._db.memory.run(restore_marks, {"marks": values})
        if self._argument == "links":
            given = {"nodes": self._ends_of(values), "links": values}
        else:
            memories = [node["properties"] for node in values if _is_keyed_memory(node)]
            given = {"nodes": values, "links": [], **self._source.inputs([{"items": memories}])}
        return self._db.memory.run(restore, given)

    def _store(self, some: list[tuple[Any, str]]) -> None:
        values = [value for value, _ in some]
        documents = values if self._argument == "documents" else []
        counts = asdict(self._run(values))
        self._revision.stored(documents)
        self._source.stored(bool(counts["added"] or counts["moved"] or (documents and counts["known"])))
        self._report.warnings.add(_DIFFERING, count=counts.pop("differing"))
        for value, place in some if counts.pop("masked") else ():  # the store gives only the sum
            masked = sum(mask_inputs({"documents": [deepcopy(value)]}))
            self._report.warnings.add(_MASKED, place, masked, Advice(Step.KEEP_SECRETS))
        self._report.skipped.add(_ERASED, count=counts.pop("erased"), advice=Advice(Step.INCLUDE_ERASED))
        self._report.skipped.add(_TOO_OLD, count=counts.pop("too_old"))
        self._report.memories.update({outcome: count for outcome, count in counts.items() if count})
