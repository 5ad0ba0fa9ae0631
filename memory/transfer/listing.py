"""Record the lists of an instruction file in its memories, as ``lists`` and ``heading``.

Texts, keys and versions stay. So this also repairs what earlier releases stored, and undoes nothing that a person did.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any, Final

from ..call import Call
from ..graph.erased import PLACEHOLDER
from ..graph.membership import entry_of, short_id
from ..model.lists import ListId, positions_in
from ..text.secrets import without_secrets
from .declarations import ItemList, Origin

_MEMORIES: Final = """\
UNWIND $keys AS key MATCH (m:Memory {key: key}) WHERE coalesce(m.space, '') = $space
RETURN id(m), key, m.lists, m.heading"""
_EARLIER: Final = """\
MATCH (m:Memory) WHERE m.lists IS NOT NULL AND m.key IS NOT NULL AND coalesce(m.space, '') = $space
  AND any(entry IN m.lists WHERE entry STARTS WITH $document)
RETURN m.key"""
_SET: Final = "UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m.lists = row[1], m.heading = row[2]"


def record_lists(call: Call, document: Any, source: Origin | None) -> None:
    """Give the memories of a stored document their places, also the corrected and forgotten ones."""
    if not (document.get("lists") and document["items"]):
        return
    name = entry_of(source["id"], document.get("part")) if source else short_id(document["id"])
    space, former = document["items"][0]["space"] or "", document.get("former") or {}
    keys = {*former, *(item["key"] for item in document["items"])}
    keys.update(key for (key,) in call.rows(_EARLIER, space=space, document=name))
    memories: list[Any] = call.rows(_MEMORIES, keys=sorted(keys), space=space)
    places = _Places(name, _erased_lines(document, [heading for *_, heading in memories]))
    for listed in document["lists"]:
        places.add(listed)
    stored = {key for _, key, *_ in memories}
    for old, new in former.items():
        if missing := [key for key in new if key not in stored]:
            places.substitute(old, missing[0])
    places.keep_dropped({key: positions_in(entries) for _, key, entries, _ in memories})
    rows: list[Any] = []
    for node, key, entries, heading in memories:
        others = [(id, position) for id, position in positions_in(entries) if id.document != name]
        now = sorted({id.entry(position) for id, position in (*others, *places.positions[key])}) or None
        row = [node, now, places.headings.get(key, heading)]
        if row != [node, entries, heading]:
            rows.append(row)
    if rows:
        call.rows(_SET, rows=rows)


def _erased_lines(document: Any, headings: list[object]) -> set[str]:
    """Return the lines that only the erased items of a document have, and none of the stored ``headings``."""
    erased, kept = set[str](), set[str]()
    for item in document["items"]:
        (erased if item["key"] == PLACEHOLDER else kept).update(item["content"].split("\n"))
    return erased.difference(kept, *(str(heading).split("\n") for heading in headings))


class _Places:
    """The positions and the heading of each key in one document."""

    def __init__(self, document: str, erased_lines: set[str]) -> None:
        self._document, self._erased_lines = document, erased_lines
        self._count = 0
        self.positions = defaultdict[str, list[tuple[ListId, int]]](list)
        self.headings: dict[str, str | None] = {}

    def add(self, listed: ItemList) -> None:
        """Place the members of a list."""
        heading, introduction = without_secrets(listed["heading"])[0], listed["introduction"]
        if heading and not self._erased_lines.isdisjoint(heading.split("\n")):
            heading, introduction = "", [*introduction, PLACEHOLDER]
        id = ListId(self._document, self._count, len(introduction), listed["is_whole"])
        for position, key in enumerate((*listed["context"], *introduction, *listed["items"]), -len(listed["context"])):
            self.positions[key].append((id, position))
        self.headings |= dict.fromkeys(listed["items"], heading or None)
        self._count += 1

    def substitute(self, old: str, new: str) -> None:
        """Let a former memory, which a person has changed, stand in the place of an item that stays out."""
        self.positions[old], self.headings[old] = self.positions[new], self.headings.get(new)

    def keep_dropped(self, before: dict[str, list[tuple[ListId, int]]]) -> None:
        """Keep the items that the file has lost with the rest of their lists, since a corrected one stays in use."""
        successors: dict[ListId, ListId] = {}
        dropped: list[tuple[str, ListId, int]] = []
        for key, positions in sorted(before.items()):
            present = [id for id, position in self.positions[key] if position >= 0]
            for id, position in positions:
                if id.document != self._document or position < 0:
                    continue
                if present:
                    successors.setdefault(id, present[0])
                elif position >= id.first_item:
                    dropped.append((key, id, position - id.first_item))
        for key, old, offset in dropped:
            if old not in successors:
                successors[old] = old._replace(number=self._count)
                self._count += 1
            self.positions[key].append((successors[old], successors[old].first_item + offset))
