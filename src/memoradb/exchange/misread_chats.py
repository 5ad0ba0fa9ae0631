"""Let a chat replace the note that an earlier release made of it, without what a person withdrew from that note.

The note is found by the messages that it shares with the chat, or else by the file. In doubt, a message stays out.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import cache, cached_property
from itertools import accumulate
from typing import Any, Final, TypeAlias

from memoradb.memory.attribute import HasMemory
from memoradb.memory.graph.facts import KEY_PREFIX
from memoradb.memory.graph.membership import IS_UNTOUCHED, is_removed
from memoradb.memory.operations.transfer import Beside, Document, end_documents, erased_beside
from memoradb.memory.schema import FORGOTTEN

from .capturing import find_erased, run_if_known
from .formats.documents import Reading
from .formats.outlines import TEXT_MAX
from .noted_chats import Note, NoteIndex, Passages

AsNote: TypeAlias = Callable[[str | None], Document | None]
"""Reads a chat's file as a note, under its own name or another."""

HELD_CHARACTERS_MAX: Final = 4 << 20
"""A longer chat is compared with the notes in parts."""
_KEPT_OUT: Final = "messages left out, as they may be in passages that you forgot, corrected or erased in a note"
_STATE: Final = f"""\
WHERE coalesce(m.space, '') = $space AND m.key STARTS WITH '{KEY_PREFIX}' AND m.content >= ''
RETURN m {{.key, .content, .status, .removed, .ended_by, .revision, .checked_at, .sources, at: toStringOrNull(m.at),
  is_untouched: {IS_UNTOUCHED}}} ORDER BY m.id"""
_BY_KEY: Final = f"UNWIND $keys AS key MATCH (m:Memory {{key: key}}) {_STATE}"
_BY_SESSION: Final = f"MATCH (:Session {{id: $session}})<-[:IN_SESSION]-(m:Memory) {_STATE}"
_WITH_TIMES: Final = """\
MATCH (s:Session)<-[:IN_SESSION]-(m:Memory) WHERE s.id STARTS WITH $prefix
  AND m.content =~ '(?s).*[0-9][:.][0-5][0-9].*'
RETURN DISTINCT s.id"""
_ANY_NOTE: Final = "MATCH (s:Session) WHERE s.id STARTS WITH $prefix RETURN 1 LIMIT 1"


class MisreadChats:
    """Compares the chats of an import with what the store has of them as notes."""

    def __init__(self, db: HasMemory, reading: Reading) -> None:
        self._db, self._reading = db, reading
        self._prefix = f"{reading.space}/notes/" if reading.space else "notes/"
        self._replaced: set[str] = set()

    def may_concern(self, document: Document, as_note: AsNote | None) -> bool:
        """Return whether a document has messages that a note may have had."""
        if not any(item.get("role") for item in document["items"]):
            return False
        return (self._has_notes or self._heeds_erased) if as_note else bool(self._notes)

    def withdrawn(self, messages: list[Any], as_note: AsNote | None) -> set[int]:
        """Return the places of the messages of one chat that stay out."""
        places: set[int] = set()
        sessions: set[str] = set()
        for note, covered in self._notes.of(messages):
            sessions.add(note.session)
            reread = as_note(note.session.removeprefix(self._prefix)) if as_note else None
            places |= self._replace(note, covered, reread, messages) - note.later(messages)
        own: Any = as_note and as_note(None)
        if own and own["items"] and own["items"][0]["session"] not in sessions:
            changed, erased = self._withdrawn_from(own, by_time=not sessions)
            places |= Passages(changed + erased).overlapping(messages)
        return places

    def _replace(self, note: Note, covered: list[Any], reread: Document | None, messages: list[Any]) -> set[int]:
        """Record the passages that some messages replace, and return the places of those that may be withdrawn."""
        keys: set[str] = set()
        erased: list[str] = []
        texts = [passage["content"] for passage in note.passages if _is_withdrawn(passage)]
        if reread:
            keys.update(_texts(reread), reread.get("former", ()))
            changed, erased = self._withdrawn_from(reread)
            texts += changed + erased
        same = [passage for passage in note.passages if passage["key"] in keys]
        self._replaced.update(passage["key"] for passage in (*same, *covered) if passage["sources"] is None)
        places = Passages(texts).overlapping(messages)
        # Only a file that is cut as it was then can tell exactly which passages are gone.
        is_cut_alike = same and all(passage["key"] in keys for passage in covered[:-1])
        lost = self._lost_characters(note, keys, erased if is_cut_alike else [])
        if lost:
            places |= note.lacking(messages, lost)
        return places

    def finish(self) -> None:
        """End the untouched passages that chats have replaced. Store the chats first."""
        if self._replaced:
            given = {"ids": [], "keys": sorted(self._replaced), "missing": [], "space": self._reading.space}
            self._reading.report.memories["ended"] += self._db.memory.run(end_documents, given).ended

    @cached_property
    def _has_notes(self) -> bool:
        return bool(self._column(_ANY_NOTE, prefix=self._prefix))

    @cached_property
    def _notes(self) -> NoteIndex:
        sessions = self._column(_WITH_TIMES, prefix=self._prefix) if self._has_notes else []
        return NoteIndex(Note(session, self._column(_BY_SESSION, session=session)) for session in sessions)

    @cached_property
    def _heeds_erased(self) -> bool:
        return not self._reading.erased and find_erased(self._db, []).has_erased

    def _column(self, query: str, **given: Any) -> list[Any]:
        return [value for (value,) in self._db.execute(query, {"space": self._reading.space or "", **given}).rows]

    def _lost_characters(self, note: Note, found_keys: set[str], found_erased: list[str]) -> int:
        """Estimate generously how much of a note's text was overwritten or erased, and was not found in the file."""
        corrected = (passage for passage in note.passages if passage["revision"] or passage["checked_at"])
        lost = sum(max(TEXT_MAX, len(passage["content"])) for passage in corrected if passage["key"] not in found_keys)
        if self._heeds_erased:
            item = {"content": note.passages[0]["content"], "session": note.session, "space": self._reading.space}
            erased = run_if_known(self._db, erased_beside, {"items": [item]}, Beside(TEXT_MAX)).characters
            if erased > sum(set(map(len, found_erased))):
                lost += erased + TEXT_MAX  # passages of equal length count once
        return lost

    def _withdrawn_from(self, note: Any, by_time: bool = False) -> tuple[list[str], list[str]]:
        """Return the forgotten or corrected passages of a file that is read as a note, and the erased ones."""
        texts, former = _texts(note), note.get("former", {})
        if not texts:
            return [], []
        first = note["items"][0]
        memories = self._column(_BY_KEY, keys=[*texts, *former])
        memories += self._column(_BY_SESSION, session=first["session"])  # a longer export is cut differently
        withdrawn: list[str] = []
        for memory in filter(_is_withdrawn, memories):
            withdrawn.append(texts.get(memory["key"]) or memory["content"])
            withdrawn += [texts[key] for key in former.get(memory["key"], ()) if key in texts]
        if not self._heeds_erased:
            return withdrawn, []
        places = [{"session": note["id"]}, {"session": first["session"]}]
        if by_time and not memories:  # of a renamed note that was erased whole, only the file's time is left
            places.append({"at": first.get("at")})
        return withdrawn, list(self._erased(texts, {memory["key"] for memory in memories}, places))

    def _erased(self, texts: dict[str, str], held: set[str], places: Iterable[dict[str, Any]]) -> Iterator[str]:
        """Yield the passages that the store lacks, and that are as long as one that it erased from the note."""
        lacking: list[str] = []
        follows_held = True
        for key, text in texts.items():
            if key not in held:  # the passage at the former end of the chat may have grown since
                lacking += accumulate(text.split("\n"), "{}\n{}".format) if follows_held else [text]
            follows_held = key in held
        for place in places:
            items = [{"content": text, "space": self._reading.space, **place} for text in lacking]
            yield from (lacking[number] for number in find_erased(self._db, items).places)


class HeldChat:
    """Holds the documents of a chat that may have been a note, and delivers them without its withdrawn messages."""

    def __init__(
        self,
        misread: MisreadChats,
        as_note: AsNote | None,
        reading: Reading,
        deliver: Callable[[Document, str, list[Any]], None],
    ) -> None:
        self._misread, self._report, self._deliver = misread, reading.report, deliver
        self._as_note = cache(as_note) if as_note else None
        self._held: list[tuple[Any, str, list[Any]]] = []
        self._characters = 0

    def add(self, document: Document, place: str, left_out: list[Any]) -> None:
        """Take the next document."""
        if not self._held and not self._misread.may_concern(document, self._as_note):
            self._deliver(document, place, left_out)
            return
        self._held.append((document, place, left_out))
        self._characters += sum(len(item["content"]) for item in document["items"])
        if self._characters >= HELD_CHARACTERS_MAX:
            self.flush()

    def flush(self) -> None:
        """Deliver the documents that are held."""
        held, self._held, self._characters = self._held, [], 0
        messages = [item for document, _, _ in held for item in document["items"]]
        places = self._misread.withdrawn(messages, self._as_note) if messages else ()
        withdrawn = {id(messages[place]) for place in places}
        for document, place, left_out in held:
            kept = [item for item in document["items"] if id(item) not in withdrawn]
            self._report.warnings.add(_KEPT_OUT, place, len(document["items"]) - len(kept))
            document["items"] = kept
            self._deliver(document, place, left_out)


def _texts(note: Any) -> dict[str, str]:
    return {item["key"]: item["content"] for item in note["items"]}


def _is_withdrawn(memory: Any) -> bool:
    if memory["status"] == "archived" and memory["ended_by"]:  # a duplicate
        return False
    is_forgotten = memory["status"] in FORGOTTEN and not is_removed(memory)
    return bool(is_forgotten or memory["ended_by"] or not memory["is_untouched"])
