"""Record where a memory comes from: the memories it rests on, its raw text, and the steps that led to it."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import partial
from hashlib import blake2b
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..fields import to_value
from ..graph.writes import Node, Writes
from ..inputs import Item
from ..schema import MEDIUM, RESTS_ON, TRUST, level_of
from ..text.normalising import fold

_SOURCES: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id, m.space, m.trust, m.revision"
_MEMORY: Final = "MATCH (m:Memory {id: $id})"
_INHERIT: Final = """\
UNWIND $others AS other MATCH (m:Memory {{id: $id}}), (:Memory {{id: other}}){0}[:{1}]{2}(n:Memory)
WHERE n <> m AND NOT n.id IN $others AND ('{2}' = '->' OR coalesce(n.space, '') = coalesce(m.space, ''))
CREATE (m){0}[:{1} {{inherited_from: other}}]{2}(n) RETURN DISTINCT n.id"""
_DISINHERIT: Final = f"{_MEMORY}-[r]-(n:Memory) WHERE r.inherited_from IN $others DELETE r RETURN n.id"


class Mark(NamedTuple):
    """The state of a source. A memory's ``checked`` holds the three fields of each, joined by spaces."""

    id: str
    lapse: str
    """Ended, expired or retracted; empty if the source holds."""
    revision: str
    """Empty if the source was never corrected."""


def marks_in(checked: Any) -> dict[str, Mark]:
    """Parse a memory's ``checked`` into marks by source id."""
    if not isinstance(checked, list):
        return {}
    return {fields[0]: Mark(*fields) for text in checked if len(fields := str(text).rsplit(" ", 2)) == 3}


def add_marks(call: Call, id: str, marks: Iterable[Mark]) -> None:
    """Record that a memory has taken these states of its sources into account."""
    if new := {mark.id: mark for mark in marks}:
        known = marks_in(call.rows(f"{_MEMORY} RETURN m.checked", id=id)[0][0]) | new
        call.rows(f"{_MEMORY} SET m.checked = $marks", id=id, marks=list(map(" ".join, known.values())))


def revision_of(memory: Mapping[str, Any]) -> str:
    """Hash what a memory says, ignoring case and punctuation."""
    said = fold(memory["content"]), memory.get("object")
    return blake2b(ascii(said).encode(), digest_size=6).hexdigest()


def basis_of(call: Call, item: Item) -> dict[str, Any]:
    """Return the properties that a new memory gets from its sources: its trust, and their present revisions."""
    own = int(item.get("trust") or TRUST.get(item.get("source") or "", MEDIUM))
    named, links = item.get("based_on") or (), item.get("relates")
    ids = [*named, *(link["id"] for link in links if link["relation"] == "derives_from")] if links else named
    if not ids:
        return {"trust": own}
    sources = {id: values for id, *values in call.rows(_SOURCES, ids=ids)}
    least = min([own, *(level_of(trust) for _, trust, _ in sources.values())])
    marks = [" ".join(Mark(id, "", str(revision))) for id, (*_, revision) in sources.items() if revision]
    return {"trust": least, "own_trust": own if least < own else None, "checked": marks or None}


def record_origin(call: Call, writes: Writes, memory: Node, item: Item, trust: int) -> None:
    """Plan the nodes for an item's raw text and trace, if it has them."""
    at, create = item.get("at") or call.now, partial(writes.create, space=item.get("space"))
    if text := item.get("episode"):
        said = {"text": text, "speaker": item.get("speaker"), "source": to_value(item.get("source")), "trust": trust}
        writes.link("FROM", memory, create("Episode", {"id": call.new_id(), "at": at, "raw": True, **said}))
    if item.get("task") or item.get("steps"):
        trace = create("Trace", {"id": call.new_id(), "task": item.get("task"), "at": at})
        steps: list[Any] = item.get("steps") or [{}]
        for number, given in enumerate(steps, 1):
            step = create("Step", {"id": call.new_id(), "number": number, "thought": given.get("thought")})
            writes.link("STEP", trace, step)
            if used := {name: value for name, value in given.items() if name != "thought" and value is not None}:
                if "tool" not in used:
                    raise ArgumentError(f"Step {number} has `{min(used)}`, but no `tool`.")
                if "arguments" in used:  # properties cannot hold maps
                    used["arguments"] = json.dumps(used["arguments"], ensure_ascii=False, default=str)
                writes.link("CALL", step, create("ToolCall", {"id": call.new_id(), **used}))
            if number == len(steps):
                writes.link("DECIDED", step, memory)


def accept_sources(call: Call, gained: Mapping[str, list[str]]) -> None:
    """Update existing memories that were just linked to further sources. Raise ``ArgumentError`` for a cycle."""
    from .derivation import SOURCES, slots_of, walk  # loads NumPy

    for id, sources in gained.items():
        if slots_of(call, [id])[0] in walk(call, slots_of(call, sources), SOURCES)[0]:
            raise ArgumentError(
                f"This text is memory `{id}`, which would then rest on itself.",
                hint="Leave out that memory and those that `impact` lists for it.",
            )
        add_marks(call, id, _revisions(call, sources))


def inherit_links(call: Call, id: str, others: list[str]) -> None:
    """Give a memory the sources and dependants of those that were merged into it."""
    from memoradb.storage.view import Direction

    from .derivation import slots_of  # loads NumPy

    if not call.context.view.degrees(slots_of(call, others), RESTS_ON, Direction.BOTH).any():
        return
    for type in RESTS_ON:
        gained = {source for (source,) in call.rows(_INHERIT.format("-", type, "->"), id=id, others=others)}
        for other in others if gained else ():
            marks = marks_in(call.rows(f"{_MEMORY} RETURN m.checked", id=other)[0][0])
            add_marks(call, id, (mark for mark in marks.values() if mark.id in gained))
        for (dependant,) in call.rows(_INHERIT.format("<-", type, "-"), id=id, others=others):
            add_marks(call, dependant, _revisions(call, [id]))


def drop_inherited_links(call: Call, id: str, others: list[str]) -> list[str]:
    """Reverse ``inherit_links`` for memories that are split off again. Return the memories that lost a link."""
    ends = [str(end) for (end,) in call.rows(_DISINHERIT, id=id, others=others)]
    return [id, *ends] if ends else []


def _revisions(call: Call, ids: list[str]) -> list[Mark]:
    return [Mark(id, "", str(revision)) for id, *_, revision in call.rows(_SOURCES, ids=ids) if revision]
