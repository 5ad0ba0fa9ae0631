"""Tie the memories of an import to its source, bring back those that were removed, and end those that it has lost."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from memoradb.core.errors import Cancelled
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..graph.membership import LABEL, entries_of, entry_of, is_removed, located_in, source_in
from ..graph.spaces import written
from ..model.changing import Edit
from ..schema import CURRENT, EDITED_TO
from .declarations import Finished, Imported, Match, Origin
from .held import held_under, key_in
from .locating import follow_edits, needs_location
from .sources import records, states

_SIZES: Final = f"""\
MATCH (m:Memory) WHERE m.sources IS NOT NULL
RETURN m.sources, count(CASE WHEN m.status IN {list(CURRENT)} OR m.removed IS NOT NULL THEN 1 END)"""
_MEMBERS: Final = "MATCH (m:Memory) WHERE m.sources IS NOT NULL RETURN m.sources, collect(id(m))"
_CREATE: Final = f"CREATE (s:{LABEL}) SET s = $values"
_SET: Final = "UNWIND $rows AS row MATCH (n) WHERE id(n) = row[0] SET n += row[1]"
_DELETE: Final = f"MATCH (s:{LABEL}) WHERE s.id IN $ids DETACH DELETE s"


def matches(call: Call, items: Sequence[Any]) -> list[Match]:
    """Return the sources, each with the number of these items that it has in the same place."""
    sizes, shared = Counter[str](), Counter[str]()
    rows: list[Any] = call.rows(_SIZES) if items else []
    for entries, count in rows:
        sizes.update(dict.fromkeys(map(source_in, entries_of({"sources": entries})), count))
    parts = {key_in(call, key, space): part for key, space, part in items}
    for key, memories in held_under(call, parts).items():
        entries = set[str]().union(*map(entries_of, memories))
        shared.update(source_in(entry) for entry in entries if entry == entry_of(source_in(entry), parts[key]))
    recorded, rights = records(call), call.context.caller.spaces
    found: list[Match] = []
    for id in {**recorded, **sizes, **shared}:
        record = recorded.get(id, {})
        if rights and record.get("space", "") not in rights.write:
            record = {}
        options = json.loads(record["options"]) if record else None
        found.append(
            Match(id, record.get("path"), options, record.get("removals", 0), sizes[id], shared[id], record.get("name"))
        )
    return found


def record_source(call: Call, source: Origin, space: str | None) -> None:
    """Write a source's node. Raise ``Cancelled`` if the source was removed since its import began."""
    record = records(call).get(source["id"])
    values = {"name": source["name"], "path": source["path"], "options": json.dumps(source["options"], sort_keys=True)}
    if record and source["options"].get("space"):  # it follows its memories
        values["space"] = written(call, space)
    if record is None:
        call.rows(_CREATE, values=values | {"id": source["id"], "at": call.now, "space": written(call, space)})
    elif record.get("removals", 0) > source["removals"]:
        raise Cancelled(f"`{source['name']}` was removed while it was being imported, so the import has stopped.")
    elif changed := {name: value for name, value in values.items() if value and value != record.get(name)}:
        call.rows(_SET, rows=[[record["node"], changed]])


def bring_back(call: Call, memories: Sequence[Any]) -> list[Any]:
    """Give those of the memories that were removed their status again, and return them."""
    removed = [memory for memory in memories if is_removed(memory) and not memory["locked"]]
    changes = {memory["node"]: {"status": memory["removed"], "removed": None, "sources": []} for memory in removed}
    with Edit(call) as edit:
        edit.set(changes, keeps_version=True)
    for memory in removed:
        memory.update(changes[memory["node"]])
    return removed


def add_entries(call: Call, members: Sequence[tuple[Any, set[str]]]) -> None:
    """Give memories the entries that they lack. This changes nothing that they say, so their versions stay."""
    rows: list[Any] = []
    for memory, entries in members:
        if not entries.issubset(present := entries_of(memory)):
            rows.append([memory["node"], {"sources": sorted(entries.union(present))}])
    if rows:
        call.rows(_SET, rows=rows)


def enlist_keys(
    call: Call,
    source: Origin,
    keys: Sequence[str],
    space: str | None,
    paths: Mapping[str, Any],
    models: Mapping[str, Any],
) -> Imported:
    """Make stored memories those of a source. Count as added the ones that return."""
    memories: list[Any] = []
    for same in held_under(call, (key_in(call, key, space) for key in keys)).values():
        memories += same
    if memories:
        record_source(call, source, space)
    returned = bring_back(call, memories)
    add_entries(call, [(memory, {source["id"]}) for memory in memories])
    rows: list[Any] = []
    for memory in memories:
        location = {"source_id": source["id"], "path": paths.get(memory["key"]), "model": models.get(memory["key"])}
        if needs_location(memory, location):
            rows.append([memory["node"], location])
    if rows:
        call.rows(_SET, rows=rows)
    return Imported(added=len(returned))


def finish(
    call: Call,
    id: str,
    aliases: Sequence[str],
    parts: Mapping[str, Any],
    keys: set[str],
    keys_by_part: Mapping[str, Any],
) -> Finished:
    """Give one id to a source that had several, and end the memories that its documents no longer have."""
    ids = {id, *aliases}
    revised = {entry_of(id, part): time for part, time in parts.items()}
    staying = {entry_of(id, part): set(own) for part, own in keys_by_part.items()}
    nodes: list[int] = []
    rows: list[Any] = call.rows(_MEMBERS)
    for entries, members in rows:
        if any(entry in revised or source_in(entry) in aliases for entry in entries_of({"sources": entries})):
            nodes += members
    changes: dict[int, dict[str, Any]] = {}
    for page in states(call, nodes):
        for memory in page:
            before = entries_of(memory)
            entries = {entry_of(id, entry.partition("/")[2]) if source_in(entry) in ids else entry for entry in before}
            values: dict[str, Any] = {}
            lost = {entry for entry in entries & revised.keys() if memory["key"] not in staying.get(entry, ())}
            lost = {
                entry for entry in lost if memory["key"] not in keys and not _is_later(memory["at"], revised[entry])
            }
            if lost != entries:
                entries -= lost
            elif lost:  # it keeps its entries, by which it is known if its text returns
                is_beside_edit = memory[EDITED_TO] and memory["status"] in CURRENT and not memory["is_untouched"]
                if memory["lines"] is not None and not is_beside_edit:
                    values["lines"] = None
                if memory["is_untouched"] and memory["status"] in CURRENT:
                    values |= {"status": "ended", "valid_to": call.now}
            if sorted(entries) != before:
                source = id if memory["source_id"] in aliases else memory["source_id"]
                values |= {"sources": sorted(entries), "source_id": source} | located_in(sorted(entries), source)
            if values:
                changes[memory["node"]] = values
    with Edit(call) as edit:  # a locked memory only gets other entries
        edit.set(changes, overrides_lock=True, keeps_version=True)
    follow_edits(call)
    if aliases:
        call.rows(_DELETE, ids=list(aliases))
    return Finished(ended=sum("status" in values for values in changes.values()))


def _is_later(said: object, revised: object) -> bool:
    """Return whether a memory may be of a later revision than the one that was read."""
    if isinstance(said, DateTime) and isinstance(revised, DateTime):
        return said.utc_ns() > revised.utc_ns()
    return revised is not None
