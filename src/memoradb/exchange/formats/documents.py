"""Build the items and documents that ``adopt`` takes."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from datetime import UTC, datetime, timedelta
from typing import Any, Final, TypeVar

from msgspec import Struct, ValidationError, convert, field

from memoradb.core.errors import Cancelled
from memoradb.core.text.text_files import check_encoding
from memoradb.documents.paragraphs import paragraphs
from memoradb.memory.model.conversation import Kind
from memoradb.memory.model.keys import digest, import_key
from memoradb.memory.transfer.assistant_homes import Homes
from memoradb.memory.transfer.declarations import Document

from ..report import Report
from .mem0_users import Users

T = TypeVar("T")

_SURROGATE: Final = re.compile("[\ud800-\udfff]")
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_SECONDS_MAX: Final = 1e11
"""Larger timestamps are in milliseconds."""


class Reading(Struct):
    """The options and the report of an import, as readers need them."""

    space: str | None = None
    encoding: str | None = None
    branches: bool = False
    keep_secrets: bool = False
    end_deleted: bool | None = None
    """Whether to end the notes that are gone. By default they end, unless they are most of their source."""
    me: tuple[str, ...] = ()
    """The user's names and addresses in chats and mail."""
    dates: str | None = None
    """The order of day, month and year in files that do not show it."""
    project: str | None = None
    """The project of whatever does not tell its own."""
    has_folder: Callable[..., bool] = lambda *_: True
    """Whether to import the sessions and memory files of a folder. It is called like ``Scope.has``."""
    homes: Homes | None = None
    """The assistants' folders, if they are not those of this process."""
    heads: tuple[str, ...] = ("HEAD",)
    """The revisions whose commits are read from a repository."""
    unplaced: set[str] = set()
    """The projects that are named after the deleted folders of sessions."""
    has_file: Callable[[str], bool] = lambda _: True
    """Whether to read the file with this absolute path."""
    report: Report = field(default_factory=Report)
    place: str = ""
    """The file and record being read."""
    origin: str = ""
    """The absolute path of that file."""
    file: str = ""
    """Its path in the source."""
    collections: set[str] = set()
    """The files that were read as all of a calendar's or an app's entries, so that one they lack was deleted."""
    names: dict[str, str] = {}
    """The names of Slack's users and channels, by id."""
    speakers: dict[str, bool] = {}
    """Whether each speaker in chats and mail has been the user."""
    met: set[str] = set()
    """The names of ``me`` that a speaker has had."""
    mem0_users: Users = field(default_factory=Users)
    uploaded_as: str = ""
    """The path to record for an upload. The folders that it names are not this machine's, and are never read."""
    again: str | None = None
    """The source that this reading replaces, even in another space or project."""
    erased: bool = False
    """Whether to import the items that were erased."""
    has_erased: bool = False
    """Whether the store has erased items that this import must leave out."""
    is_cancelled: Callable[[], bool] = lambda: False
    """Whether the import should stop. It asks between its transactions, so that its report stays exact."""
    may_hold: Callable[[list[str]], bool] = lambda _: False
    """Whether the store has, or may have erased, a memory with one of some keys."""

    def __post_init__(self) -> None:
        if self.encoding:
            check_encoding(self.encoding)

    def check_cancelled(self) -> None:
        """Raise ``Cancelled`` if the import should stop."""
        if self.is_cancelled():
            raise Cancelled("The import was cancelled.")

    def is_me(self, *names: str | None) -> bool:
        """Return whether one of a speaker's names is the user's."""
        same = {own for own in self.me for name in names if name and name.casefold() == own.casefold()}
        self.met |= same
        return bool(same)

    def part(self, value: Any, kind: type[T]) -> T | None:
        """Convert a part of a record. If it is invalid, report it and return None, so that the rest is kept."""
        try:
            return convert(value, kind)
        except (ValidationError, UnicodeError) as error:
            self.report.failed.add("invalid parts of records", f"{self.place}: {error}")
            return None

    def item(
        self, scope: object, content: str, at: Any = None, keyed: str | None = None, **options: Any
    ) -> dict[str, Any]:
        """Build an item. Equal texts are one memory if their ``scope`` and project are equal too.

        If given, ``keyed`` is compared instead of the text. The option ``location`` has what the file tells of
        ``lines``, ``page``, ``message_id`` and ``model``. The import moves it to the document.
        """
        if project := options.get("project") or self.project:
            scope, options["project"] = (scope, project), project
        if self.space and options.get("session"):  # spaces share the names of sessions
            options["session"] = f"{self.space}/{options['session']}"
        item = {"source": "memory_transfer", "space": self.space, "at": self.time(at), **options}
        item = {name: self.valid(value) for name, value in item.items() if value}
        key = import_key(scope, content if keyed is None else keyed)
        return {"content": self.valid(content), "key": key} | item

    def document(
        self,
        items: Iterable[dict[str, Any]],
        *,
        title: str | None = None,
        id: object = None,
        revised: Any = None,
        kind: Kind | None = None,
    ) -> Document:
        """Build a document. Give ``id`` if a later revision replaces this one, and ``kind`` unless it is a chat."""
        given = list(items)
        kept = [item for item in given if item["content"].strip()]
        self.report.skipped.add("empty texts", count=len(given) - len(kept))
        name = digest(id, self.space) if id else None
        document = Document(items=kept, title=self.valid(title), id=name, revised=self.time(revised))
        if kind is not None:
            document["kind"] = kind.value
        if kind in (Kind.CLIPPING, Kind.GROUP, Kind.COMMIT):  # a machine of 0.3.0 knows no kinds, but respects this
            for item in kept:
                item["source"] = "external_tool"
        return document

    def replacing(self, document: Document, earlier: Document | None) -> Document:
        """Let a document replace what an ``earlier`` reading of its file stored, if the store may have that."""
        if earlier is None:
            return document
        document.setdefault("former", {})  # the store then applies the pairs that it has recorded
        misread = _keys(earlier).union(earlier.get("former", ())) - _keys(document)
        if earlier.get("former_lengths") or (misread and self.may_hold(sorted(misread))):
            from memoradb.memory.upgrades.misreadings import name_former

            name_former(document, earlier)
        return document

    def text(self, session: str, title: str, text: str | None, kind: Kind, **options: Any) -> Document:
        """Build a document that can change, with an item for each paragraph of a Markdown text."""
        tool = session.partition("/")[0]
        items = (self.item(tool, one, session=session, **options) for one in paragraphs(title, text or ""))
        return self.document(items, id=session, kind=kind)

    def time(self, value: Any) -> datetime | None:
        """Convert a service's Unix or ISO 8601 timestamp, which is in UTC unless it says otherwise.

        A person's local time must come as a ``datetime``, which the store reads in its own zone.
        """
        if not value or isinstance(value, datetime):
            return value or None
        try:
            if isinstance(value, str) and not re.fullmatch(r"\d{9,}(\.\d*)?", value):
                found = datetime.fromisoformat(value.strip())
                return found if found.tzinfo else found.replace(tzinfo=UTC)
            number = float(value)
            return _EPOCH + timedelta(seconds=number / 1000 if number > _SECONDS_MAX else number)
        except ValueError, TypeError, OverflowError:
            self.report.warnings.add("times ignored because they are not ISO 8601", f"{self.place}: {value!s:.40}")
            return None

    def valid(self, value: Any) -> Any:
        """Replace and report the invalid characters of a text, or of a list of names."""
        if isinstance(value, list):
            return [self.valid(name) for name in value if name and name.strip()]
        if isinstance(value, str) and not value.isascii():
            value, count = _SURROGATE.subn("\ufffd", value)
            self.report.warnings.add("invalid characters replaced", self.place, count)
        return value


def _keys(document: Any) -> set[str]:
    return {item["key"] for item in document["items"]}
