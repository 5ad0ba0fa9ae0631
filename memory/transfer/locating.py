"""Renew the locations of a document's memories, also of corrected and forgotten ones. Their versions stay.

A note's items also get their ``position``, since a later import stores a new item after all the others.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..graph.membership import entries_of, source_in
from ..local_time import refers_to
from ..model.headings import is_note
from ..schema import CURRENT, EDITED_TO, LOCATION
from .declarations import Origin
from .held import Held, Key, key_of
from .rereading import reread

_OF_ITEM: Final = (*LOCATION, "model", "undated")
_PLACE: Final = (*LOCATION, "position", "sources")
_STAYING: Final = f"""\
MATCH (m:Memory) WHERE m.{EDITED_TO} IS NOT NULL AND m.status IN {list(CURRENT)}
OPTIONAL MATCH (:Memory {{id: m.{EDITED_TO}[0]}})<-[:SUPERSEDES*0..]-(edited:Memory)
WHERE edited.status IN {list(CURRENT)} AND edited.source_id IS NOT NULL
WITH m, edited ORDER BY edited.id WITH m, collect(edited)[0] AS edited
RETURN m {{node: id(m), .id, .key, .space, .status, .ended_by, is_untouched: false, .{", .".join(_PLACE)}}},
  edited {{.{", .".join(_PLACE)}, session: [(edited)-[:IN_SESSION]->(s) | s.id][0]}}"""
_SET: Final = "UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m += row[1]"


def locations_of(documents: Sequence[Any], source: Origin | None) -> dict[Key, dict[str, Any]]:
    """Return the properties that say where each item stands. Of several documents with one item, one locates it."""
    found: dict[Key, dict[str, Any]] = {}
    for document in documents:
        located = document.get("locations")
        for position, item in enumerate(document["items"]):
            values: dict[str, Any] = {"position": position} if is_note(item.get("session")) else {}
            if source and located is not None:
                if item["key"] not in located:
                    continue
                given = {"path": document.get("file"), **located[item["key"]], "source_id": source["id"]}
                given["undated"] = document.get("is_dated") is False or None
                values |= {name: given.get(name) for name in _OF_ITEM}
            found.setdefault(key_of(item), values)
    return found


def renew_locations(call: Call, documents: Sequence[Any], locations: dict[Key, Any], held: Held) -> set[Key]:
    """Write the locations of the memories that were stored before. Return the keys of those in another file now."""
    items = {key_of(item): (document, item) for document in reversed(documents) for item in document["items"]}
    rows: list[Any] = []
    sessions: list[tuple[Any, Any]] = []
    moved: set[Key] = set()
    for key in checked([key for key in locations if key in held]):
        document, item = items[key]
        for memory in held[key]:
            if memory["sources"] is None and memory is not held[key][0]:  # a person has put it in the item's place
                continue
            if _is_located_elsewhere(memory, locations[key].get("source_id")):
                continue
            values = {name: value for name, value in locations[key].items() if memory[name] != value}
            if "path" in values and is_note(item.get("session")):
                sessions.append((memory, {name: item[name] for name in ("key", "space", "session")}))
                if memory["path"] is not None:
                    moved.add(key)
            if document.get("is_dated"):
                values |= _new_day(call, memory, item)
            if values:
                rows.append([memory["node"], values])
    if rows:
        call.rows(_SET, rows=rows)
    reread(call, sessions)
    return moved


def follow_edits(call: Call) -> None:
    """Locate each corrected paragraph that has stayed in use beside the edited text which it corrects."""
    if EDITED_TO not in call.context.view.property_keys():
        return
    staying: list[Any] = call.rows(_STAYING)
    rows: list[Any] = []
    sessions: list[tuple[Any, Any]] = []
    for memory, edited in staying:
        if edited is None:  # the note has lost that text too
            edited = memory | {"lines": None}
        if values := {name: edited[name] for name in _PLACE if edited[name] != memory[name]}:
            rows.append([memory["node"], values])
        if "path" in values and edited["session"]:
            sessions.append((memory, {"key": memory["key"], "space": memory["space"], "session": edited["session"]}))
    if rows:
        call.rows(_SET, rows=rows)
    reread(call, sessions)


def needs_location(memory: Any, location: dict[str, Any]) -> bool:
    """Return whether a memory is to get a location that it does not have."""
    differs = any(memory[name] != value for name, value in location.items())
    return differs and not _is_located_elsewhere(memory, location["source_id"])


def _is_located_elsewhere(memory: Any, source: str | None) -> bool:
    """Return whether a memory has its location in another source, which still has it."""
    other = memory["source_id"]
    return other is not None and other != source and other in map(source_in, entries_of(memory))


def _new_day(call: Call, memory: Any, item: Any) -> dict[str, Any]:
    """Return the properties that make a memory follow the day that its note states."""
    at = item.get("at")
    if at is None or at == memory["at"] or not memory["is_untouched"] or memory["ended_by"]:
        return {}
    return {"at": at, "refers_to": refers_to(str(memory["content"]), at, call.zone), "own_refers_to": None}
