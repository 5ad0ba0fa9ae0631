"""List, read and remove sources.

A source is known by the entries of its memories (``graph.membership``). Captured sessions and what earlier releases
imported have none, and are grouped by their folders and sessions. So a store needs no migration.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import PurePath
from typing import Any, Final
from urllib.parse import unquote

from msgspec import Struct

from memoradb.core.errors import ArgumentError, EntityNotFound
from memoradb.core.pieces import checked

from ..call import Call
from ..graph.facts import GRAPH_PREFIX, KEY_PREFIX
from ..graph.membership import IS_UNTOUCHED, LABEL, entries_of, is_removed, removal, short_id, source_in
from ..local_time import local
from ..model.changing import Edit
from ..model.headings import listed_heading
from ..model.status import has_lapsed, status_of
from ..operations.sources import ImportedSource, RemovedSource, SourceItem
from ..schema import CAPTURED, CURRENT, IS_MEMORY, RESTS_ON

PAGE: Final = 2_000
"""Number of memories that are read at once."""

_RECORDS: Final = f"MATCH (s:{LABEL}) WHERE s.id >= '' AND s.options >= '' RETURN s {{.*, node: id(s)}} ORDER BY id(s)"
_GROUPS: Final = f"""\
MATCH (m:Memory) WHERE {IS_MEMORY} OPTIONAL MATCH (m)-[:IN_SESSION]->(s:Session)
WITH m, toStringOrNull(s.id) AS session
WHERE m.sources IS NOT NULL OR session STARTS WITH '{CAPTURED}:' OR m.imported_from IS NOT NULL
  OR (m.key STARTS WITH '{KEY_PREFIX}' AND (m.source = 'memory_transfer' OR NOT m.key STARTS WITH '{GRAPH_PREFIX}')
    AND NOT EXISTS {{ (m)-[:SUPERSEDES]->(old) WHERE old.sources IS NOT NULL }})
RETURN m.sources, coalesce(session, ''), toStringOrNull(m.space), m.imported_from, m.status, m.removed"""
_FILES: Final = """\
MATCH (d:ImportedDocument) WHERE d.path >= '' UNWIND d.keys AS key MATCH (m:Memory {key: key})
WHERE m.sources IS NULL AND coalesce(m.space, '') = coalesce(d.space, '') RETURN id(m), d.path"""
_EACH: Final = "UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node"
_ITEMS: Final = f"""\
{_EACH} RETURN m {{node: node, .id, .key, .content, .status, .removed, .at, .speaker, .heading, .sources}}
ORDER BY m.position, m.id SKIP $skip LIMIT $limit"""
_STATES: Final = f"""\
{_EACH} RETURN m {{node: node, .key, .space, .at, .sources, .status, .valid_to, .own_valid_to, .ended_by,
  is_untouched: {IS_UNTOUCHED}}}"""
_RESTING: Final = f"""\
{_EACH} MATCH (m)<-[:{"|".join(RESTS_ON)}]-(other:Memory) WHERE other.status IN {list(CURRENT)}
RETURN DISTINCT id(other)"""
_COUNT_REMOVAL: Final = f"MATCH (s:{LABEL} {{id: $id}}) SET s.removals = coalesce(s.removals, 0) + 1"
_FILE_PER_CHAT: Final = ("whatsapp", "messages")
"""The formats whose sessions name their file after the first slash."""


class _Source(Struct):
    """A source, with the node ids of its memories."""

    shown: ImportedSource
    sessions: dict[str, list[int]] = {}
    spaces: set[str] = set()

    def add(self, nodes: list[int], session: str, space: str | None, state: dict[str, Any]) -> None:
        """Add memories that have the same session, space and status."""
        self.sessions.setdefault(session, []).extend(nodes)
        self.spaces.add(space or "")
        self.shown.space = space if len(self.spaces) == 1 else None
        if state["status"] in CURRENT:
            self.shown.memories += len(nodes)
        elif is_removed(state):
            self.shown.removed += len(nodes)
        else:
            self.shown.others += len(nodes)


def records(call: Call) -> dict[str, Any]:
    """Return the properties of the sources' nodes, by id."""
    rows: list[Any] = call.rows(_RECORDS) if LABEL in call.context.view.labels() else []
    return {record["id"]: record for (record,) in rows}


def states(call: Call, nodes: Sequence[int]) -> Iterator[list[Any]]:
    """Yield, page by page, what decides whether memories go with their source."""
    for start in range(0, len(nodes), PAGE):
        yield [memory for (memory,) in call.rows(_STATES, nodes=list(nodes[start : start + PAGE]))]


def _all(call: Call) -> list[_Source]:
    """Return the sources that have memories, newest first."""
    recorded = records(call)
    groups: list[Any] = call.rows(f"{_GROUPS}, {has_lapsed(call)} AS lapsed, collect(id(m))")
    files: list[Any] = call.rows(_FILES) if any(entries is None for entries, *_ in groups) else []
    file_of = dict(files)
    found: dict[str, _Source] = {}
    groups = sorted(groups, key=lambda row: min(row[-1]))
    for entries, session, space, file, status, removed, lapsed, nodes in checked(groups):
        own_session = session.removeprefix(f"{space}/") if space else session
        name = _name_of(own_session)
        shares = [(id, None, nodes) for id in sorted(set(map(source_in, entries_of({"sources": entries}))))]
        if entries is None:
            by_folder = _by_folder(nodes, file_of, own_session)
            shares = [(short_id(path or name, space, file), path, part) for path, part in by_folder.items()]
        for id, path, part in shares:
            if id not in found:
                guessed = {"name": PurePath(path).name if path else name, "options": "{}"}
                found[id] = _Source(_shown(call, id, recorded.get(id, guessed)))
            found[id].add(part, session, space, {"status": "ended" if lapsed else status, "removed": removed})
    return list(reversed(found.values()))


def _shown(call: Call, id: str, record: dict[str, Any]) -> ImportedSource:
    at = local(record["at"], call.zone) if "at" in record else None
    return ImportedSource(
        id, record.get("name", id), record.get("path"), None, json.loads(record["options"]), at, 0, 0, 0
    )


def _name_of(session: str) -> str:
    """Name a source by one of its sessions.

    >>> _name_of("whatsapp/Ada/2024-05-01T10:00:00"), _name_of("chatgpt/7f3"), _name_of("")
    ('whatsapp/Ada', 'chatgpt', 'imported memories')
    """
    if session.startswith(f"{CAPTURED}:"):
        return session
    names = session.split("/")
    return "/".join(names[: 2 if names[0] in _FILE_PER_CHAT else 1]) or "imported memories"


def _by_folder(nodes: list[int], file_of: dict[int, str], session: str) -> dict[str, list[int]]:
    """Group the memories of a session by the folder from which an earlier release read them, if it recorded that."""
    by_file: dict[str, list[int]] = {}
    for node in nodes:
        by_file.setdefault(file_of.get(node, ""), []).append(node)
    by_folder: dict[str, list[int]] = {}
    for file, part in by_file.items():
        names = PurePath(unquote(file)).parts
        folder = "/".join(names[: len(names) - session.count("/")])
        by_folder.setdefault(folder, []).extend(part)
    return by_folder


def choose(listed: Sequence[ImportedSource], wanted: str) -> ImportedSource:
    """Return the source with an id, name or path. Raise an error unless there is exactly one."""
    found = [source for source in listed if source.id == wanted]
    found = found or [source for source in listed if wanted.rstrip("/\\") in (source.name, source.path)]
    if not found:
        raise EntityNotFound(f"There is no source `{wanted}`.", hint="`memoradb memory sources` lists them.")
    if len(found) > 1:
        ids = ", ".join(f"{source.id} ({source.path or source.name})" for source in found[:10])
        raise ArgumentError(f"{len(found)} sources are called `{wanted}`.", hint=f"Give an id: {ids}.")
    return found[0]


def _find(call: Call, wanted: str) -> _Source:
    by_id = {source.shown.id: source for source in _all(call)}
    return by_id[choose([source.shown for source in by_id.values()], wanted).id]


def list_sources(call: Call, space: str | None) -> list[ImportedSource]:
    """List all sources, or those of a space."""
    return [source.shown for source in _all(call) if space is None or space in source.spaces]


def items_of(call: Call, id: str, skip: int, limit: int) -> list[SourceItem]:
    """Return a page of a source's memories, session by session."""
    items: list[SourceItem] = []
    for session, nodes in _find(call, id).sessions.items():
        wanted = limit - len(items)
        rows: list[Any] = (
            call.rows(_ITEMS, nodes=nodes, skip=skip, limit=wanted) if wanted and skip < len(nodes) else []
        )
        skip = max(0, skip - len(nodes))
        for (memory,) in rows:
            content = str(memory["content"])
            status = "removed" if is_removed(memory) else status_of(call, memory["node"])
            at = local(memory["at"], call.zone)
            heading = listed_heading(content, session, memory["key"], memory["heading"], memory["sources"])
            items.append(SourceItem(memory["id"], content, status, at, memory["speaker"], session or None, heading))
    return items


def remove(call: Call, wanted: str, is_dry_run: bool) -> RemovedSource:
    """Take back the memories that only this source has, and that nobody has touched."""
    source = _find(call.guarded, wanted)
    id, result = source.shown.id, RemovedSource(source.shown.name)
    going: list[int] = []
    with Edit(call) as edit:
        for page in states(call, sorted(set[int]().union(*source.sessions.values()))):
            changes: dict[int, dict[str, Any]] = {}
            for memory in page:
                values = removal(memory)
                if others := [entry for entry in entries_of(memory) if source_in(entry) != id]:
                    changes[memory["node"]] = {"sources": others}
                    result.shared += bool(values)
                elif not memory["is_untouched"]:
                    result.kept += bool(values)
                elif values:
                    changes[memory["node"]] = values
                    going.append(memory["node"])
            if not is_dry_run:  # a locked memory only loses its entry
                edit.set(changes, overrides_lock=True, keeps_version=True)
    result.removed = len(going)
    result.resting = len({node for (node,) in call.guarded.rows(_RESTING, nodes=going)}.difference(going))
    if not is_dry_run and (result.removed or result.shared):
        call.rows(_COUNT_REMOVAL, id=id)
    return result
