"""Keep out of a chat what a person forgot, corrected or erased while an earlier release had it as a note.

The note's passages ignore the bounds of messages, so the two are matched by their words. In doubt, a message stays out.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property
from itertools import accumulate
from typing import Any, Final
from unicodedata import normalize

from memoradb.memory.attribute import HasMemory
from memoradb.memory.graph.membership import IS_UNTOUCHED, is_removed
from memoradb.memory.operations.transfer import Document
from memoradb.memory.schema import FORGOTTEN

from .capturing import find_erased
from .formats.documents import Reading

KEPT_OUT: Final = "messages left out, as they may be in passages that you forgot, corrected or erased in a note"
_RUN_WORDS: Final = 6
"""A message matches a passage if they share this many words in a row, or a whole shorter line."""
_WORD: Final = re.compile(r"[^\W_\u0e00-\U0010ffff]+|[^\s\x00-\x7f]")
"""In scripts without spaces, each character counts as a word. So does an emoji."""
_STATE: Final = f"""\
WHERE coalesce(m.space, '') = $space
RETURN m {{.key, .content, .status, .removed, .ended_by, is_untouched: {IS_UNTOUCHED}}}"""
_BY_KEY: Final = f"UNWIND $keys AS key MATCH (m:Memory {{key: key}}) {_STATE}"
_BY_SESSION: Final = f"MATCH (:Session {{id: $session}})<-[:IN_SESSION]-(m:Memory) {_STATE}"
_ANY_NOTE: Final = "MATCH (:ImportedDocument) RETURN 1 LIMIT 1"


class MisreadChats:
    """Compares the chats of an import with what the store has of them as notes."""

    def __init__(self, db: HasMemory, reading: Reading) -> None:
        self._db, self._reading = db, reading

    def test_for(self, as_note: Callable[[], Document | None]) -> Callable[[str], bool]:
        """Return the test of whether a message stays out. The note is read only if the store may have had it."""
        note = as_note() if self._heeds_erased or self._db.execute(_ANY_NOTE).rows else None
        return _Passages(self._withdrawn(note) if note and note["items"] else []).overlap

    @cached_property
    def _heeds_erased(self) -> bool:
        return not self._reading.erased and find_erased(self._db, []).has_erased

    def _withdrawn(self, note: Any) -> list[str]:
        texts = {item["key"]: item["content"] for item in note["items"]}
        former, space = note.get("former", {}), self._reading.space or ""
        session = note["items"][0]["session"]  # finds the passages that a longer export cuts differently
        rows: list[Any] = [
            *self._db.execute(_BY_KEY, {"keys": [*texts, *former], "space": space}).rows,
            *self._db.execute(_BY_SESSION, {"session": session, "space": space}).rows,
        ]
        withdrawn: list[str] = []
        for (memory,) in rows:
            is_forgotten = memory["status"] in FORGOTTEN and not is_removed(memory)
            is_duplicate = memory["status"] == "archived" and memory["ended_by"]
            if (is_forgotten or memory["ended_by"] or not memory["is_untouched"]) and not is_duplicate:
                withdrawn.append(texts.get(memory["key"], memory["content"]))
                withdrawn += [texts[key] for key in former.get(memory["key"], ()) if key in texts]
        if self._heeds_erased:
            withdrawn += self._erased(texts, {memory["key"] for (memory,) in rows}, (note["id"], session))
        return withdrawn

    def _erased(self, texts: dict[str, str], held: set[str], places: Iterable[str]) -> Iterator[str]:
        """Yield the passages that the store lacks, and that are as long as one that it erased from the note."""
        lacking: list[str] = []
        follows_held = True
        for key, text in texts.items():
            if key not in held:  # the passage at the former end of the chat may have grown since
                lacking += accumulate(text.split("\n"), "{}\n{}".format) if follows_held else [text]
            follows_held = key in held
        for place in places:
            items: list[Any] = [{"content": text, "session": place, "space": self._reading.space} for text in lacking]
            yield from (lacking[number] for number in find_erased(self._db, items).places)


class _Passages:
    def __init__(self, texts: Iterable[str]) -> None:
        self._runs: set[tuple[str, ...]] = set()
        self._edges: set[tuple[str, ...]] = set()
        """Their first and last lines, which may have been cut from longer ones."""
        for text in set(texts):
            path, _, body = text.partition("\n")
            lines = _lines(body or path.rpartition(" > ")[2])
            self._edges.update(lines[:1], lines[-1:])
            self._runs.update(*map(_runs, lines))

    def overlap(self, message: str) -> bool:
        """Return whether a part of a message may be in one of the passages."""
        for line in _lines(message) if self._runs else ():
            for run in _runs(line):
                if run in self._edges or (len(run) == min(len(line), _RUN_WORDS) and run in self._runs):
                    return True
        return False


def _lines(text: str) -> list[tuple[str, ...]]:
    """Return the words of each line, without the targets of links, which notes from web pages lack."""
    plain = re.sub(r"\]\([^\s()]*\)", "", normalize("NFKC", text))
    return [words for line in plain.splitlines() if (words := tuple(_WORD.findall(line)))]


def _runs(words: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    for length in range(1, _RUN_WORDS + 1):
        for start in range(len(words) - length + 1):
            yield words[start : start + length]
