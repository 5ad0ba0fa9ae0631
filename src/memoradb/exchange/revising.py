"""Compare the documents of an import with what the store has of their source, and let the store follow.

An unchanged document is passed on at once. A changed one waits until everything is read, because a paragraph that it
has lost may turn up in the last file, and one that was hidden must not be stored openly under another heading.
"""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Iterable
from functools import cached_property
from typing import Any, Final

from msgspec import Struct

from memoradb.memory.attribute import HasMemory
from memoradb.memory.graph.erased import PLACEHOLDER
from memoradb.memory.model.headings import SEPARATOR
from memoradb.memory.model.paragraphs import DOCUMENT_KINDS
from memoradb.memory.operations.transfer import adopted, end_documents, finish_source, source_parts
from memoradb.memory.text.secrets import stored_forms
from memoradb.memory.transfer.declarations import Adopted, Document

from .advice import Advice, NeedsChoice, Step
from .deleted_notes import Listing, file_of, is_entry
from .formats.documents import Reading
from .origin import SourceOfImport
from .pairing import Lost, Pairs, Paragraph, pair, renamed_notes
from .stored_paragraphs import lost_paragraphs, paragraph_of

UNASKED_MAX: Final = 10
"""An import may always end this many notes, even if they are all."""

_DELETED: Final = "notes that are gone or empty; their memories have ended, and return if the notes do"


class _Earlier(Struct):
    """What the store has of one document of the source."""

    keys: set[str] = set()
    """Those of its memories that have not ended. A hidden or corrected one outlasts its text."""
    ended: set[str] = set()
    recent: set[str] = set()
    """Those of ``keys`` that its last import had."""
    record: Adopted | None = None
    """That import, if it was at this path."""
    is_in_use: bool = False
    is_member: bool = False
    """Whether the source has it. A file below its folder may have been imported on its own."""
    is_own_note: bool = False
    """Whether it is a note that this machine has read. Another machine may have files that have not arrived here."""

    def add(self, record: Adopted) -> None:
        """Take in the record of its last import. The first releases gave their memories no entries."""
        self.record = record
        self.recent = set(record.keys) - self.ended - {PLACEHOLDER}
        self.is_in_use |= bool(self.recent) and not (self.keys or self.ended)
        self.keys |= self.recent


class Revision:
    """The documents that can change, each known by its ``part``: its place in the source."""

    def __init__(self, db: HasMemory, reading: Reading, source: SourceOfImport) -> None:
        self._db, self._reading, self._source = db, reading, source
        self._now: dict[str, set[str]] = {}
        """The keys of each document that was read."""
        self._ids: set[str] = set()
        self._changed: dict[str, Any] = {}
        self._waiting: list[tuple[Document, str]] = []
        self._gone: set[str] = set()
        self._deleted_notes = 0
        """The number of those that were in use, and were not renamed."""
        self._stored: set[str] = set()
        self._has_lost = False
        self._unread = 0
        """The number of earlier documents that have not been read."""

    @cached_property
    def _records(self) -> dict[str, Adopted]:
        return {record.id: record for record in self._db.memory.run(adopted, {"space": self._reading.space})}

    @cached_property
    def _earlier(self) -> defaultdict[str, _Earlier]:
        earlier = defaultdict[str, _Earlier](_Earlier)
        known = self._source.known_id
        for part in self._db.memory.run(source_parts, {"ids": [known]}) if known else ():
            is_own_note = part.is_note and (part.is_own or bool(self._reading.again))
            keys = set(part.keys)
            ended = set(part.ended) - keys
            earlier[part.part] = _Earlier(
                keys, ended, keys, None, part.is_in_use, is_member=True, is_own_note=is_own_note
            )
        for record in self._records.values():
            if record.keys and (part := self._source.part_of(record)):
                earlier[part].add(record)
        self._unread = len(earlier)
        return earlier

    def holds_back(self, document: Any, place: str) -> bool:
        """Take note of a document, and return whether it must wait for ``plan``."""
        if not (part := document.get("part")):
            return False
        all_earlier = self._earlier
        self._unread -= part in all_earlier and part not in self._now
        earlier = all_earlier[part]
        if earlier.record is None and (record := self._records.get(document["id"])):
            earlier.add(record)  # it was read as a part of another source
        self._ids.add(document["id"])
        if _is_older(document, earlier.record):  # the store ignores it
            self._now[part] = earlier.keys
            return False
        keys = self._now[part] = self._now.get(part, set()) | {item["key"] for item in document["items"]}
        if keys == earlier.keys:
            return False
        self._has_lost |= not earlier.keys <= keys
        if not (self._has_lost or self._unread or earlier.ended):  # as in a first import, which so keeps its work
            return False
        self._changed[part] = document
        self._waiting.append((document, place))
        return True

    def plan(self, listing: Listing) -> list[tuple[Document, str]]:
        """Pair what was lost with what is new, and return the documents that have waited, with their places.

        Raise ``NeedsChoice`` if most notes are gone, unless the caller has said what to do.
        """
        missing = self._missing(listing)
        lost, new = self._candidates(missing)
        stayed = self._stayed(missing)
        sizes = {part: len(self._earlier[part].recent) for part in (*self._changed, *missing)}
        renamed = renamed_notes(lost, new, stayed, sizes)
        deleted = missing - set(renamed.values())
        continued = {file_of(self._records[id], "") for id in self._ids & self._records.keys()}
        kept = {part for part in deleted if not self._ends(self._earlier[part], listing, continued)}
        self._deleted_notes = sum(self._earlier[part].is_in_use for part in deleted - kept)
        self._check_most_stay()
        self._gone = missing - kept

        present = self._present()
        pairs = pair([one for one in lost if one.key not in present], new, renamed)
        staying = present | {paragraph.key for paragraph in pairs.moved.values()}
        staying.update(paragraph.key for paragraphs in pairs.replaced.values() for paragraph in paragraphs)
        for part, document in self._changed.items():
            keys = [item["key"] for item in document["items"]]
            document["moved"] = {key: pairs.moved[key].key for key in keys if key in pairs.moved}
            document["replaces"] = {
                key: [old.key for old in pairs.replaced[key]] for key in keys if key in pairs.replaced
            }
            document["kept"] = sorted((self._earlier[part].keys - self._now[part]) & staying)
            if self._reading.has_erased and document.get("kind") in DOCUMENT_KINDS:
                _add_former_lengths(document, pairs)
        return self._waiting

    def _ends(self, earlier: _Earlier, listing: Listing, continued: set[str]) -> bool:
        """Return whether to end a document that is gone. ``continued`` has the files that have kept some entries."""
        path = file_of(earlier.record, listing.root) if earlier.record else ""
        if path in listing.templates:
            return True
        if self._reading.end_deleted is not None:
            return self._reading.end_deleted
        if earlier.record and is_entry(earlier.record) and path in listing.origins:
            return path in continued  # or else another export was saved under the same name
        return earlier.is_member

    def _missing(self, listing: Listing) -> set[str]:
        """Return the earlier documents that are certainly gone, or have nothing in them now."""
        missing: set[str] = set()
        parts = {self._source.part_at(origin) for origin in listing.origins - listing.emptied}
        for part, earlier in self._earlier.items():
            if part in self._now:
                continue
            if earlier.record:
                is_missing = listing.lacks(earlier.record)
            else:  # the source has moved
                is_missing = earlier.is_own_note and part not in parts and listing.is_whole and self._source.is_replaced
            if is_missing:
                missing.add(part)
        return missing

    def _candidates(self, missing: set[str]) -> tuple[list[Lost], list[Paragraph]]:
        """Return the paragraphs whose keys were lost, and those whose keys are new."""
        notes = {part: one for part, one in self._changed.items() if one.get("kind") in DOCUMENT_KINDS}
        if not notes or self._source.is_moving:
            return [], []
        known = set[str]().union(*(earlier.keys for earlier in self._earlier.values()))
        items = {item["key"]: (part, item) for part in reversed(notes) for item in notes[part]["items"]}
        new = [paragraph_of(item, part, notes[part]) for part, item in items.values() if item["key"] not in known]
        ended = set[str]().union(*(earlier.ended for earlier in self._earlier.values()))
        for paragraph in new:
            paragraph.is_returning = paragraph.key in ended
        # What an earlier release has cut differently is replaced as the document's ``former`` says.
        present = set[str]().union(*self._now.values(), *(one.get("former") or () for one in notes.values()))
        keys: dict[str, str] = {}
        for part, earlier in self._earlier.items() if new else ():
            lost = earlier.keys | earlier.ended if part in notes or part in missing else earlier.ended
            for key in sorted(lost - present):
                if key not in keys or key in earlier.recent:
                    keys[key] = part
        lost = lost_paragraphs(self._db, keys, self._reading.space)
        for paragraph in lost:
            paragraph.is_recent = paragraph.key in self._earlier[paragraph.note].recent
        # The same file in another project is another source, whose paragraphs must not come along.
        projects = {item.get("project") for _, item in items.values()}
        return [one for one in lost if self._earlier[one.note].is_member or one.project in projects], new

    def _stayed(self, missing: set[str]) -> Counter[tuple[str, str]]:
        """Count the keys that each changed document shares with an earlier one. A template's tell nothing."""
        holders = defaultdict[str, list[str]](list)
        for part in (*self._changed, *missing):
            for key in self._earlier[part].recent:
                holders[key].append(part)
        stayed = Counter[tuple[str, str]]()
        for part in self._changed:
            stayed.update((part, holders[key][0]) for key in sorted(self._now[part]) if len(holders[key]) == 1)
        return stayed

    def _check_most_stay(self) -> None:
        going = self._deleted_notes
        total = sum(earlier.is_in_use for earlier in self._earlier.values())
        if self._reading.end_deleted is None and going > UNASKED_MAX and 2 * going > total:
            raise NeedsChoice(
                f"{going:,} of the {total:,} notes of `{self._source.name}` are gone, so no note was changed.",
                Advice(Step.DECIDE_ON_DELETED),
            )

    def _present(self) -> set[str]:
        """Return the keys that some document still has: one that was read, one that was not, or another source's."""
        present = set[str]().union(*self._now.values())
        own = set(self._ids)
        for part, earlier in self._earlier.items():
            id = earlier.record.id if earlier.record else ""
            own.add(id)
            if part not in self._now and part not in self._gone and id not in self._ids:
                present |= earlier.recent
        lost = set[str]().union(*(self._earlier[part].keys for part in (*self._changed, *self._gone))) - present
        for record in self._records.values() if lost else ():
            is_shared = record.path and record.id not in own and not lost.isdisjoint(record.keys)
            if is_shared and os.path.exists(file_of(record, "")):
                present.update(record.keys)
        return present

    def stored(self, documents: list[Any]) -> None:
        """Note that the store has accepted some documents."""
        self._stored.update(document["part"] for document in documents if document.get("part"))

    def finish(self, former: Iterable[str]) -> int:
        """End what the source has lost, and the ``former`` keys of notes without items. Return how many ended."""
        if not self._changed.keys() <= self._stored:  # a refused document may have what another has lost
            self._gone.clear()
            self._changed = {part: document for part, document in self._changed.items() if not document["kept"]}
        changed = {part: document for part, document in self._changed.items() if part in self._stored}
        present = set[str]().union(*self._now.values())
        ids = sorted(record.id for part in self._gone if (record := self._earlier[part].record))
        keys, ended = sorted(set(former) - present), 0
        # An ended memory that has come back in another document is no longer one of its first document's.
        back = present.union(*(document["moved"].values() for document in changed.values()))
        left = {part for part, own in self._now.items() if not back.isdisjoint(self._earlier[part].ended - own)}
        left -= self._changed.keys()
        if (source := self._source.known_id) and (changed or left or self._gone):
            parts = dict.fromkeys(left | self._gone) | {part: one["revised"] for part, one in changed.items()}
            now = {part: sorted(self._now[part]) for part in (*changed, *left)}
            given = {"id": source, "aliases": [], "parts": parts, "keys": [], "keys_by_part": now}
            finished = self._db.memory.run(finish_source, given)
            ended += finished.ended
            if finished.ended:
                committed = (str(finished.transaction),) if finished.transaction else ()
                advice = Advice(Step.KEEP_DELETED, committed)
                self._reading.report.hints.add(_DELETED, count=self._deleted_notes, advice=advice)
        if ids or keys:
            ended += self._db.memory.run(end_documents, {"ids": ids, "keys": keys, "space": self._reading.space}).ended
        return ended


def _is_older(document: Any, record: Adopted | None) -> bool:
    if record is None or record.revised_ns is None or document["revised"] is None:
        return False
    return document["revised"].timestamp() < record.revised_ns / 1e9 - 1e-6


def _add_former_lengths(document: Any, pairs: Pairs) -> None:
    """Tell how long the new items were under their former headings, since an erased text is known by its length."""
    headings: dict[str, str] = {}
    titles: dict[str, str] = {}
    unpaired: list[tuple[str, str, str]] = []
    for item in document["items"]:
        heading = paragraph_of(item, document["part"], document).heading
        if old := pairs.moved.get(item["key"]):
            headings[heading] = old.heading
            titles[heading.partition(SEPARATOR)[0]] = old.heading.partition(SEPARATOR)[0]
        elif heading:
            unpaired.append((item["key"], heading, item["content"].removeprefix(heading)))
    for key, heading, rest in unpaired:
        title = heading.partition(SEPARATOR)[0]
        before = headings.get(heading) or titles.get(title, title) + heading.removeprefix(title)
        if before != heading:
            document.setdefault("former_lengths", {})[key] = list(map(len, stored_forms(before + rest)))
