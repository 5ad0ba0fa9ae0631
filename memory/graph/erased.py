"""Remember where erased memories came from, so that they are not captured or imported again.

A graph note for each source lists positions in it: ids, times, or lengths where the source has neither. Nothing here is
computed from the words of a text, so it cannot confirm a guess. The notes' names are hashes of the sources' names.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from hashlib import blake2b
from typing import Any, Final, TypeAlias

from memoradb.core.calendar import SECOND_NS
from memoradb.core.temporal import DateTime

from ..call import Call
from ..text.secrets import stored_forms

Mark: TypeAlias = tuple[str, str]
"""The name of a source's note, and a position in the source."""

PLACEHOLDER: Final = "erased"
"""Stands for an erased item among the keys of an ``ImportedDocument``."""
_PREFIX: Final = "memory.erased."
_ANY: Final = f"{_PREFIX}ids"


def source_of(*names: object) -> str:
    """Return the name of a source's note."""
    return _PREFIX + blake2b(ascii(names).encode(), digest_size=12).hexdigest()


def by_id(id: object) -> Mark:
    """Return the mark of a node that an export would bring back."""
    return _ANY, str(id)


def ids_in(space: str) -> str:
    """Return the source that repeats the marks of ``by_id`` for one space, which a team may learn."""
    return source_of("ids", space)


def by_time(item: Mapping[str, Any], at: DateTime) -> Mark:
    """Return the mark of what was said at a time. Forks of a session have the same times, so the session is omitted."""
    is_exact = at.utc_ns() % SECOND_NS
    detail = item.get("speaker") == "user" if is_exact else len(str(item["content"]))
    return source_of("times", item.get("space") or ""), f"{at.utc_ns()}/{detail}"


def by_length(item: Mapping[str, Any], source: object) -> Mark:
    """Return the mark of a text in a session, file or document that gives no times."""
    return source_of(source, item.get("space") or "", item.get("speaker")), str(len(str(item["content"])))


def marks_of(item: Mapping[str, Any], places: Iterable[object]) -> list[Mark]:
    """Return the marks of an item at its time, and in some sessions, files or documents."""
    marks = [by_length(item, place) for place in places]
    if isinstance(at := item.get("at"), DateTime):
        marks.append(by_time(item, at))
    return marks


def in_log(log: str, position: str) -> Mark:
    """Return the mark of a message of ``add``, for the machines that have its chat but not its ``MessageLog``."""
    return source_of("messages", log), position


def _forms(item: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [{**item, "content": content} for content in stored_forms(str(item["content"]))]


class Erased:
    """The marks of a store."""

    def __init__(self, call: Call) -> None:
        self._call, self._notes = call, call.layer.engine.storage.store.notes
        self._positions: dict[str, dict[str, None]] = {}

    def __bool__(self) -> bool:
        return _ANY in self._notes or bool(self._positions.get(_ANY))

    def __contains__(self, mark: Mark) -> bool:
        return mark[1] in self.positions(mark[0])

    def positions(self, source: str) -> dict[str, None]:
        """Return the erased positions of a source, in the order in which they were added."""
        if source not in self._positions:
            self._positions[source] = dict.fromkeys(str(self._notes.get(source, "")).split())
        return self._positions[source]

    def has(self, item: Mapping[str, Any], file: str | None = None) -> bool:
        """Return whether a captured or imported item was erased: by its time, or else in its session or file."""
        if not self:
            return False
        if not isinstance(at := item.get("at"), DateTime):
            return self.has_in(item, [item.get("session") or file])
        return any(by_time(form, at) in self for form in _forms(item))

    def has_in(self, item: Mapping[str, Any], places: Iterable[str | None]) -> bool:
        """Return whether an item was erased from a session, file or document that has one of these names."""
        marked = [place for place in places if place and self.positions(by_length(item, place)[0])]
        return any(by_length(form, place) in self for place in marked for form in _forms(item))

    def has_length(self, item: Mapping[str, Any], places: Iterable[str | None], length: object) -> bool:
        """Return whether an item was erased from one of these places while its text had another length."""
        return any(str(length) in self.positions(by_length(item, place)[0]) for place in places if place)

    def has_said(self, space: str, after_ns: int, before_ns: int) -> bool:
        """Return whether a message of a space that was said between two times was erased."""
        times = (int(position.partition("/")[0]) for position in self.positions(source_of("times", space)))
        return any(after_ns < time < before_ns for time in times)

    def of_spaces(self, spaces: Iterable[str] | None) -> dict[str, list[str]]:
        """Return the marks that a sync sends, by source: the ids of some spaces, or else all."""
        every = (name for name in sorted({*self._notes, *self._positions}) if name.startswith(_PREFIX))
        sources = every if spaces is None else map(ids_in, spaces)
        return {source: list(found) for source in sources if (found := self.positions(source))}

    def new(self, sent: Mapping[str, list[str]], spaces: Iterable[str] | None) -> list[Mark]:
        """Return the marks that another store's ``of_spaces`` has, and this store lacks."""
        if spaces is None:
            marks = [(source, one) for source, some in sent.items() if source.startswith(_PREFIX) for one in some]
        else:
            marks = [(source, id) for source in map(ids_in, spaces) for id in sent.get(source, ())]
            marks += [by_id(id) for _, id in marks]
        return [mark for mark in marks if mark not in self]

    def add(self, marks: Iterable[Mark]) -> None:
        """Store marks in the caller's transaction."""
        sources: set[str] = set()
        for source, position in marks:
            self.positions(source)[position] = None
            sources.add(source)
        for source in sources:
            self._call.context.writer.put_note(source, " ".join(self._positions[source]))
