"""Make memories follow a new reading of their source: other dates, another encoding, space or project.

They change in place, and so keep their ids, their links and whatever a person has done to them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from memoradb.core.temporal.datetimes import LocalDateTime, at_zone

from ..call import Call
from ..editing.changes import link_names
from ..editing.stored_memory import StoredMemory
from ..fields import to_value
from ..graph.metadata import fields_of, members_of
from ..graph.projects import placed
from ..graph.separating import make_schema_of_spaces, separate
from ..graph.writes import Writes
from ..local_time import refers_to
from ..model.changing import Edit
from ..model.cues import with_stale_vectors
from ..model.keys import KEY_PREFIX
from ..provenance.deriving import chain
from ..provenance.sources import basis_of
from ..schema import CURRENT
from ..text.secrets import stored_forms
from .held import Held, Key, held_under, key_in, key_of

_EACH: Final = "UNWIND $nodes AS node MATCH (m) WHERE id(m) = node"
_READ: Final = f"""\
{_EACH} RETURN node, m {{.id, .key, .space, .project, .at, .content, .speaker, .source, .role, .metadata,
  session: [(m)-[:IN_SESSION]->(s) | s.id][0],
  of_session: [(m)-[:IN_SESSION]->(s) | s {{.title, .kind, .inferred}}][0]}}"""
_SESSIONS: Final = f"{_EACH} MATCH (m)-[:IN_SESSION]->(s) RETURN DISTINCT id(s)"
_LEAVE: Final = f"{_EACH} MATCH (m)-[r:IN_SESSION|NEXT]-() WITH DISTINCT r DELETE r"
_RECORDS: Final = """\
UNWIND $rows AS row MATCH (d:ImportedDocument {id: row.id}) WHERE coalesce(d.space, '') = row.old
  AND NOT EXISTS { MATCH (new:ImportedDocument {id: row.id}) WHERE coalesce(new.space, '') = coalesce(row.new, '') }
SET d.space = row.new RETURN d.keys, row.old, row.new"""


def earlier_form(call: Call, document: Any, item: Any) -> Any:
    """Return an item as an earlier reading gave it, if that differs and the caller may change it."""
    earlier = (document.get("earlier") or {}).get(item["key"])
    if earlier is None and document.get("moved_from") is not None:
        earlier = {"space": document["moved_from"] or None}
    if not isinstance(earlier, dict):
        return None
    form = item | earlier
    _, form["space"] = key_in(call, form["key"], form["space"])
    if isinstance(form.get("at"), LocalDateTime):
        form["at"] = at_zone(form["at"], call.zone or 0)
    rights = call.context.caller.spaces
    may_write = rights is None or (form["space"] or "") in rights.write
    return form if may_write and key_of(form) != key_of(item) else None


def move_earlier(call: Call, documents: Sequence[Any]) -> set[Key]:
    """Move the memories of an earlier reading to where this one puts them, and return their new keys."""
    moves: dict[Key, Any] = {}
    records: list[Any] = []
    for document in documents:
        for item in document["items"]:
            if earlier := earlier_form(call, document, item):
                moves[key_of(earlier)] = item
                if document["id"] and document.get("moved_from") is not None:
                    records.append({"id": document["id"], "old": earlier["space"] or "", "new": item["space"]})
    if not moves:
        return set()
    # A document's earlier texts move too, so that they end there and do not stay behind.
    has_records = records and "ImportedDocument" in call.context.view.labels()
    rows: list[Any] = call.rows(_RECORDS, rows=records) if has_records else []
    for keys, old, new in rows:
        for key in keys:
            moves.setdefault((key, old or None), {"key": key, "space": new})
    held = held_under(call, [*moves, *map(key_of, moves.values())])
    pairs: list[tuple[Any, Any]] = []
    for old, item in moves.items():
        if key_of(item) not in held:
            pairs += ((memory, item) for memory in held.get(old, ()))
    reread(call, pairs)
    return {key_of(item) for _, item in pairs}


def refresh(call: Call, items: dict[Key, Any], held: Held, has_new_options: bool) -> set[Key]:
    """Apply options that leave keys alone, and add what earlier releases dropped or masked. Return the changed."""
    pairs: list[tuple[Any, Any]] = []
    for key, (memory, *others) in held.items():
        if key not in items or others or not memory["is_untouched"] or memory["status"] not in CURRENT:
            continue
        item = items[key]
        if has_new_options or _was_masked_wrongly(memory["content"], item["content"]):
            pairs.append((memory, item))
        elif _metadata_of(item, memory) != memory["metadata"]:
            pairs.append((memory, {name: item[name] for name in ("key", "space", "metadata")}))
    return reread(call, pairs)


def _metadata_of(item: Any, memory: Any) -> Any:
    """Return a memory's metadata with the fields that earlier readings left out. A record with a key sets them all."""
    given, present = item.get("metadata") or {}, fields_of(memory["metadata"])
    if item["key"].startswith(KEY_PREFIX):
        is_first_reading = not present or item["key"] != memory["key"]
        given = {name: value for name, value in given.items() if is_first_reading and name not in present}
    return members_of(given, memory["metadata"])[0] if given else memory["metadata"]


def _was_masked_wrongly(stored: object, text: str) -> bool:
    return stored != text and stored in stored_forms(text)


def reread(call: Call, pairs: Sequence[tuple[Any, Any]]) -> set[Key]:
    """Make held memories what their items say, and return the keys of those that change. An item may lack its text."""
    if not pairs:
        return set()
    if any(item["space"] for _, item in pairs):
        make_schema_of_spaces(call)
    rows: list[Any] = call.rows(_READ, nodes=[memory["node"] for memory, _ in pairs])
    stored = dict(rows)
    successors = {memory["ended_by"] for memory, _ in pairs}
    changes: dict[int, dict[str, Any]] = {}
    leaving: dict[int, Any] = {}
    for memory, item in pairs:
        node = memory["node"]
        is_original = not (memory["ended_by"] or memory["id"] in successors)
        is_untouched = memory["is_untouched"] and memory["status"] != "retracted"
        if values := _differences(call, stored[node], item, is_original, is_untouched):
            changes[node] = values
        if item.get("session") not in (None, stored[node]["session"]):
            leaving[node] = item
    with Edit(call) as edit:  # a locked memory keeps what it says
        edit.set(changes, overrides_lock=True)
    if leaving:
        _change_sessions(call, leaving, stored)
    if not call.shares_nodes and any("space" in values for values in changes.values()):
        separate(call)
    for memory, item in pairs:
        if "content" in changes.get(memory["node"], ()):
            names: dict[str, list[str]] = {kind: list(item.get(kind) or ()) for kind in ("about", "concepts")}
            link_names(call, StoredMemory(call, memory["id"]), names)
    return {key_of(item) for memory, item in pairs if memory["node"] in changes}


def _differences(call: Call, old: Any, item: Any, is_original: bool, is_untouched: bool) -> dict[str, Any]:
    values = {"key": item["key"], "space": item["space"] or None, "metadata": _metadata_of(item, old)}
    if "content" in item:
        if item["key"] != old["key"] and item.get("project"):
            values["project"] = placed(call, item).get("project")
        if is_original and item.get("at") and (is_untouched or item["key"] != old["key"]):
            values["at"] = item["at"]
        if is_original and is_untouched:
            values |= {name: to_value(item.get(name)) for name in ("content", "speaker", "source", "role")}
    values = {name: value for name, value in values.items() if value != old[name]}
    if "source" in values:
        values |= basis_of(call, item)
    if values.keys() & {"at", "content"}:
        new = old | values
        values["refers_to"] = refers_to(new["content"], new["at"], call.zone)
        values["own_refers_to"] = None
    return with_stale_vectors(values)


def _change_sessions(call: Call, items: dict[int, Any], stored: dict[int, Any]) -> None:
    nodes = list(items)
    sessions: list[Any] = call.rows(_SESSIONS, nodes=nodes)
    call.rows(_LEAVE, nodes=nodes)
    writes = Writes(call)
    for node, item in items.items():
        session = writes.node("Session", item["session"], item["space"])
        if not writes.find(session):
            writes.create("Session", {"id": item["session"], **(stored[node]["of_session"] or {})}, item["space"])
    writes.write()
    writes = Writes(call)
    for node, item in items.items():
        writes.link(
            "IN_SESSION", ("Memory", stored[node]["id"]), writes.node("Session", item["session"], item["space"])
        )
    writes.write()
    sessions += call.rows(_SESSIONS, nodes=nodes)
    chain(call, {session for (session,) in sessions})
