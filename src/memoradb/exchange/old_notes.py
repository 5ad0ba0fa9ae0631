"""Tell whether a store has notes of earlier releases, and lend their upgrade the store and the readers of files."""

from __future__ import annotations

from typing import Any, Final

from memoradb.documents.outlines import TEXT_MAX
from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.conversation import Kind
from memoradb.memory.model.headings import HAS_TIME
from memoradb.memory.model.keys import IN_NOTE
from memoradb.memory.operations.transfer import end_documents, erased_beside
from memoradb.memory.schema import FORGOTTEN

from .capturing import find_erased
from .formats.documents import Reading

_HELD: Final = "UNWIND $keys AS key MATCH (:Memory {key: key}) RETURN 1 LIMIT 1"
_OLD: Final = f"""\
MATCH (s:Session) WHERE {IN_NOTE} AND (s.kind IS NULL OR s.inferred IS NOT NULL OR s.kind = '{Kind.GROUP}')
RETURN 1 LIMIT 1"""
_WITHDRAWN_NEAR_TIMES: Final = f"""\
MATCH (m:Memory)-[:IN_SESSION]->(s:Session)
WHERE (m.status IN {list(FORGOTTEN)} OR m.revision IS NOT NULL) AND {IN_NOTE}
WITH DISTINCT s MATCH (s)<-[:IN_SESSION]-(m:Memory) WHERE {HAS_TIME} RETURN 1 LIMIT 1"""
"""Today's readers may also take an unknown form of chat for a note, and what was withdrawn from it must stay out."""


class OldNotes:
    """What a store has of earlier readings. It is the ``Store`` of ``upgrades.misread_chats``.

    An erased text leaves no sign of how it was read, so a store that has erased any may have had them all.
    """

    passage_characters_max = TEXT_MAX

    def __init__(self, db: HasMemory, reading: Reading) -> None:
        self._db, self._reading = db, reading
        self.space = reading.space
        self.heeds_erased = not reading.erased and find_erased(db, []).has_erased

    def may_hold(self, keys: list[str]) -> bool:
        """Return whether a memory has, or may have had, one of some keys."""
        return self.heeds_erased or bool(self.column(_HELD, keys=keys))

    def may_hold_chats(self) -> bool:
        """Return whether a chat may have been stored as a note."""
        return self.heeds_erased or bool(self.column(_OLD) or self.column(_WITHDRAWN_NEAR_TIMES))

    def column(self, query: str, **given: Any) -> list[Any]:
        return [value for (value,) in self._db.execute(query, {"space": self.space or "", **given}).rows]

    def erased_among(self, items: list[Any]) -> list[int]:
        return find_erased(self._db, items).places

    def erased_beside(self, item: Any) -> int:
        return self._db.memory.run(erased_beside, {"items": [item]}).characters

    def end(self, keys: list[str]) -> None:
        given = {"ids": [], "keys": keys, "missing": [], "space": self.space}
        self._reading.report.memories["ended"] += self._db.memory.run(end_documents, given).ended

    def warn(self, what: str, place: str, count: int) -> None:
        self._reading.report.warnings.add(what, place, count)
