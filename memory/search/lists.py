"""Put a memory from an instruction file back into its list, below the heading and the text that introduce it.

"Drop the staging database" may be an order or a ban. So an item is not given if its introduction cannot be.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from functools import cached_property
from typing import Any, Final, NamedTuple

import numpy as np
from msgspec import Struct
from msgspec.structs import asdict, force_setattr, replace

from memoradb.storage.view import Direction, Element

from ..call import Call
from ..model.headings import own_text
from ..model.lists import ListId, has_lists, positions_in
from ..model.status import status_then
from ..model.visibility import are_admitted
from ..provenance.derivation import read, slots_of
from ..recall.corpus import Corpus, Passage
from ..recall.later import outdated
from ..recall.outline import with_replacements
from ..recall.ranking import Hit
from ..schema import CURRENT
from .hits import Found, Section, shown
from .lines import PARTIAL, Excerpt, Line

_UNINTRODUCED: Final = "(A list item that is left out, because the text that introduces it was removed.)"
_MEMBERS: Final = "MATCH (m:Memory) WHERE m.lists IS NOT NULL RETURN id(m), m.lists ORDER BY m.id"
_READ: Final = ("id", "content", "status", "valid_to", "personal")


class _Member(NamedTuple):
    position: int
    memory: Found
    heading: str
    is_current: bool
    is_offered: bool
    """False for one that holds, but may not be given here. It leaves a gap."""


class Lists:
    """The lists for one text. They lack the ``stale`` nodes, and with ``is_discreet`` unasked personal items."""

    def __init__(self, call: Call, *, is_discreet: bool = False, stale: Collection[int] = ()) -> None:
        self._call, self._view = call, call.context.view
        self._is_discreet, self._stale = is_discreet, set(stale)
        self._members: dict[ListId, list[_Member]] = {}

    def around(self, lines: Iterable[Line]) -> list[Line | Excerpt]:
        """Replace each line from an instruction file with all that must be given with it. That may be nothing."""
        entries: list[Line | Excerpt] = []
        for line in lines:
            excerpts = self.of(line.memory)
            if excerpts is None:
                entries.append(line)
            marks = tuple(mark for mark in line.marks if mark != PARTIAL)
            for excerpt in excerpts or ():
                entries += (Line(outer, outer.content) for outer in excerpt.context)
                if not excerpt.is_single:
                    entries.append(excerpt._replace(marks={line.memory.id: marks}))
                elif excerpt.list_id and excerpt.list_id.is_whole:
                    (item,) = excerpt.items.values()
                    entries.append(replace(line, text=f"{excerpt.heading}\n{item.content}".lstrip("\n"), marks=marks))
                else:
                    entries.append(replace(line, memory=replace(line.memory, heading=excerpt.heading or None)))
        return entries

    def of(self, memory: Found) -> list[Excerpt] | None:
        """Return the lists of a memory that have their introductions, or None if it can stand alone."""
        excerpts: list[Excerpt] = []
        positions = self._positions(memory.id)
        for id, _ in positions:
            excerpts += filter(None, [self._excerpt(id, memory)])
        if not excerpts and all(position < id.first_item for id, position in positions):
            return None
        distinct: list[Excerpt] = []  # several files may have the same list
        for excerpt in sorted(excerpts, key=lambda excerpt: -len(excerpt.memories)):
            if not any(_ids(excerpt) <= _ids(longer) for longer in distinct):
                distinct.append(excerpt)
        return distinct

    def introduced(self, id: str, text: str) -> str:
        """Put what introduces an item before its text, for a result that has no room for the list."""
        texts: list[str] = []
        for list_id, position in self._positions(id):
            members = self._read(list_id)
            own = next((member for member in members if member.memory.id == id), None)
            if own is None or position < list_id.first_item:
                continue
            if (introduction := _introduction(list_id, members)) is None:
                texts.append(_UNINTRODUCED)
                continue
            heading = _heading(own.heading, introduction)
            outer = (memory.content for memory in _context(members))
            texts.append("\n".join(filter(None, (*outer, heading, own_text(text, heading)))))
        return "\n".join(dict.fromkeys(texts)) or text

    def introduce_all(self, results: Iterable[Any]) -> None:
        """Apply ``introduced`` to each memory in the results of any operation. A section has its own heading."""
        for result in results:
            if isinstance(result, list):
                self.introduce_all(result)
            elif isinstance(result, Struct) and not isinstance(result, Section):
                values = asdict(result)
                if isinstance(values.get("id"), str) and isinstance(values.get("content"), str) and values["content"]:
                    force_setattr(result, "content", self.introduced(values["id"], values["content"]))
                self.introduce_all(values.values())

    def _positions(self, id: str) -> list[tuple[ListId, int]]:
        """Return the positions of a memory, or of those that it has replaced."""
        if not has_lists(self._view):
            return []
        _, slots = with_replacements(self._view, slots_of(self._call, [id]), Direction.OUT)
        for _, entries in read(self._call, slots, "lists"):
            if positions := positions_in(entries):
                return [(list_id, position) for list_id, position in positions if position >= 0]
        return []

    def _excerpt(self, id: ListId, match: Found) -> Excerpt | None:
        members: list[_Member] = []
        for member in self._read(id):
            if member.memory.id == match.id:
                later = match.outdated_by or member.memory.outdated_by
                whole = replace(match, content=member.memory.content, passage=[], outdated_by=later)
                members.append(member._replace(memory=whole, is_current=True, is_offered=True))
            elif member.is_current and member.memory.space == match.space:
                members.append(member)
        introduction = _introduction(id, members)
        listed = [member for member in members if member.position >= id.first_item]
        if introduction is None or not listed:
            return None
        heading, items = _heading(listed[0].heading, introduction), dict[int, Found]()
        for number, member in enumerate(listed, 1):
            memory = member.memory
            if member.is_offered and (id.is_whole or memory.id == match.id):
                items[number] = replace(memory, content=own_text(memory.content, heading), heading=heading)
        return Excerpt(heading, items, len(listed), [match], id, introduction, _context(members)) if items else None

    @cached_property
    def _nodes(self) -> dict[ListId, list[tuple[int, int]]]:
        """The position and the node of the members of each list."""
        nodes = defaultdict[ListId, list[tuple[int, int]]](list)
        rows: list[Any] = self._call.rows(_MEMBERS)
        for node, entries in rows:
            for id, position in positions_in(entries):
                nodes[id].append((position, node))
        return nodes

    def _read(self, id: ListId) -> list[_Member]:
        """Return the members of a list that are not withheld, in order. A replacement follows what it replaces."""
        if id in self._members:
            return self._members[id]
        call, view, placed = self._call, self._view, sorted(self._nodes[id])
        originals = view.slots_of_ids(Element.NODE, np.array([node for _, node in placed], np.int64))
        places, slots = with_replacements(view, originals)
        is_admitted = are_admitted(view, slots)
        places, slots = places.compress(is_admitted).tolist(), slots.compress(is_admitted)
        rows, nodes = list(read(call, slots, *_READ)), view.ids(Element.NODE, slots).tolist()
        hits = [Hit(slot, -1, Passage(name, str(content), []), 0.0, {}, "") for slot, name, content, *_ in rows]
        memories = shown(call, 0.0, hits)
        later = self._later(memories) if id.is_whole and len(memories) > 1 else {}
        origins = list(read(call, originals, "heading", "project"))
        members = self._members[id] = []
        for place, node, memory, row in zip(places, nodes, memories, rows, strict=True):
            *_, status, valid_to, personal = row
            _, heading, project = origins[place]
            holds_here = memory.project in (None, project)
            is_current = holds_here and status_then(status, valid_to, call.context.now_ns) in CURRENT
            is_offered = node not in self._stale and not (self._is_discreet and personal)
            memory.outdated_by = later.get(memory.id)
            members.append(_Member(placed[place][0], memory, str(heading or ""), is_current, is_offered))
        return members

    def _later(self, memories: Sequence[Found]) -> dict[str, str]:
        corpus = Corpus(self._call, memories[0].space, CURRENT)
        return outdated(self._call, corpus, [memory.id for memory in memories if memory.status in CURRENT])


def _introduction(id: ListId, members: Sequence[_Member]) -> list[Found] | None:
    """Return the paragraphs that introduce a list, or None if one is missing."""
    given = [member for member in members if member.is_current and member.is_offered]
    paragraphs = [member for member in given if 0 <= member.position < id.first_item]
    if len({member.position for member in paragraphs}) < id.first_item:
        return None
    return [member.memory for member in paragraphs]


def _context(members: Sequence[_Member]) -> list[Found]:
    return [member.memory for member in members if member.position < 0 and member.is_current and member.is_offered]


def _heading(stored: str, introduction: Sequence[Found]) -> str:
    """Join a list's path, its introduction, and the text with a colon that follows the path in ``stored``."""
    path, _, lead = stored.partition("\n")
    if not lead and path.rstrip("*_").endswith(":") and not any(one.content.startswith(path) for one in introduction):
        path, lead = "", path  # the file has no headings
    return "\n".join(filter(None, (path, *(own_text(memory.content, path) for memory in introduction), lead)))


def _ids(excerpt: Excerpt) -> set[str]:
    return {memory.id for memory in excerpt.memories}
