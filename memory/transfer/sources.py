"""List, read and remove sources.

A source is known by the entries of its memories (``graph.membership``). Captured sessions and what earlier releases
imported have none, and are grouped by their folders and sessions. So a store needs no migration.

Each conversation or note of a source is a *document*, which is read and removed like a source of its own.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import PurePath
from typing import Any, Final, NamedTuple
from urllib.parse import unquote

from msgspec import Struct

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError, EntityNotFound
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..graph.facts import GRAPH_PREFIX, KEY_PREFIX
from ..graph.membership import (
    IS_UNTOUCHED,
    LABEL,
    document_id,
    entries_of,
    is_removed,
    located_in,
    removal,
    short_id,
    source_in,
)
from ..graph.titles import document_titles, session_titles, source_title
from ..local_time import local
from ..model.changing import Edit
from ..model.headings import listed_heading
from ..model.status import has_lapsed, status_of
from ..outputs import ImportedSource, RemovedSource, SourceItem
from ..schema import CAPTURED, CURRENT, EDITED_TO, IS_MEMORY, RESTS_ON, TEXT_INDEX
from ..search.chat_titles import titles_of_parts
from ..search.typed_words import searches_for

PAGE: Final = 2_000
"""Number of memories that are read at once."""

_EVERY: Final = slice(None)
_RECORDS: Final = f"MATCH (s:{LABEL}) WHERE s.id >= '' AND s.options >= '' RETURN s {{.*, node: id(s)}} ORDER BY id(s)"
_GROUPS: Final = f"""\
MATCH (m:Memory) WHERE {IS_MEMORY} OPTIONAL MATCH (m)-[:IN_SESSION]->(s:Session)
WITH m, s, toStringOrNull(s.id) AS session
WHERE m.sources IS NOT NULL OR session STARTS WITH '{CAPTURED}:' OR m.imported_from IS NOT NULL
  OR (m.key STARTS WITH '{KEY_PREFIX}' AND (m.source = 'memory_transfer' OR NOT m.key STARTS WITH '{GRAPH_PREFIX}')
    AND NOT EXISTS {{ (m)-[:SUPERSEDES]->(old) WHERE old.sources IS NOT NULL }})
RETURN m.sources, coalesce(session, ''), id(s), toStringOrNull(m.space), m.imported_from, m.status, m.removed"""
_FILES: Final = """\
MATCH (d:ImportedDocument) WHERE d.path >= '' UNWIND d.keys AS key MATCH (m:Memory {key: key})
WHERE m.sources IS NULL AND coalesce(m.space, '') = coalesce(d.space, '') RETURN id(m), d.path"""
_EACH: Final = "UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node"
_ITEMS: Final = f"""\
{_EACH} RETURN m {{node: node, .id, .key, .content, .status, .removed, .at, .speaker, .heading, .sources,
  .source}}
ORDER BY m.position, m.id SKIP $skip LIMIT $limit"""
_STATES: Final = f"""\
{_EACH} RETURN m {{node: node, .id, .key, .space, .at, .sources, .status, .valid_to, .own_valid_to, .ended_by,
  .source_id, .lines, .{EDITED_TO}, is_untouched: {IS_UNTOUCHED}}}"""
_RESTING: Final = f"""\
{_EACH} MATCH (m)<-[:{"|".join(RESTS_ON)}]-(other:Memory) WHERE other.status IN {list(CURRENT)}
RETURN DISTINCT id(other)"""
_TIMES: Final = f"{_EACH} RETURN node, m.at"
_MATCHING: Final = (
    f"MATCH (m:Memory) SEARCH m IN (FULLTEXT INDEX {TEXT_INDEX} FOR $search SYNTAX) RETURN collect(id(m))"
)
_WITH_IDS: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id(m)"
_COUNT_REMOVAL: Final = f"MATCH (s:{LABEL} {{id: $id}}) SET s.removals = coalesce(s.removals, 0) + 1"
_FILE_PER_CHAT: Final = ("whatsapp", "messages")
"""The formats whose sessions name their file after the first slash."""


class _Group(NamedTuple):
    """Memories of a source that have the same entries, session, space and status."""

    nodes: list[int]
    entries: list[str]
    """Their entries for this source. The source's id stands in if they have none."""
    session: str
    session_node: int | None
    space: str | None
    state: dict[str, Any]


class _Source(Struct):
    """A source or one of its documents, with the node ids of its memories."""

    shown: ImportedSource
    entry: str | None = None
    """Of a document without a session: the entry that its memories have."""
    groups: list[_Group] = []
    sessions: dict[str, list[int]] = {}
    spaces: set[str] = set()

    def add(self, group: _Group) -> None:
        """Add memories, and count them."""
        self.groups.append(group)
        self.sessions.setdefault(group.session, []).extend(group.nodes)
        self.spaces.add(group.space or "")
        self.shown.space = group.space if len(self.spaces) == 1 else None
        if group.state["status"] in CURRENT:
            self.shown.memories += len(group.nodes)
        elif is_removed(group.state):
            self.shown.removed += len(group.nodes)
        else:
            self.shown.others += len(group.nodes)

    @property
    def first(self) -> int:
        """The node id of the memory that was stored first."""
        return min(self.groups[0].nodes)

    @property
    def is_document(self) -> bool:
        """Whether it is one conversation or note of a source."""
        return source_in(self.shown.id) != self.shown.id

    def has_entry(self, entry: str) -> bool:
        """Return whether an entry of one of its memories is its own."""
        return entry == self.entry if self.entry else source_in(entry) == source_in(self.shown.id)

    def documents(self) -> list[_Source]:
        """Return its conversations and notes, which have no titles or times yet."""
        if self.is_document:
            return [self]
        found: dict[str, _Source] = {}
        for group in self.groups:
            for entry in group.entries[:1] if group.session else group.entries:
                id = document_id(entry, group.session)
                if id not in found:
                    shown = ImportedSource(id, group.session or self.shown.name, None, None, {}, None, 0, 0, 0)
                    found[id] = _Source(shown, None if group.session else entry)
                found[id].add(group)
        return list(found.values())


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
    for entries, session, session_node, space, file, status, removed, lapsed, nodes in checked(groups):
        own_session = session.removeprefix(f"{space}/") if space else session
        name = _name_of(own_session)
        valid = entries_of({"sources": entries})
        state = {"status": "ended" if lapsed else status, "removed": removed}
        shares = [(id, None, nodes) for id in sorted(set(map(source_in, valid)))]
        if entries is None:
            by_folder = _by_folder(nodes, file_of, own_session)
            shares = [(short_id(path or name, space, file), path, part) for path, part in by_folder.items()]
        for id, path, part in shares:
            if id not in found:
                guessed = {"name": PurePath(path).name if path else name, "options": "{}"}
                found[id] = _Source(_shown(call, id, recorded.get(id, guessed)))
            own = [entry for entry in valid if source_in(entry) == id] or [id]
            found[id].add(_Group(part, own, session, session_node, space, state))
    return list(reversed(found.values()))


def _shown(call: Call, id: str, record: dict[str, Any]) -> ImportedSource:
    at = local(record["at"], call.zone) if "at" in record else None
    name, path = record.get("name", id), record.get("path")
    return ImportedSource(id, name, path, None, json.loads(record["options"]), at, 0, 0, 0, source_title(name, path))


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
    if wanted not in by_id and (whole := by_id.get(source_in(wanted))):
        for document in whole.documents():
            if document.shown.id == wanted:
                _add_titles(call, [document])
                return document
    return by_id[choose([source.shown for source in by_id.values()], wanted).id]


def list_sources(
    call: Call, space: str | None, within: str | None = None, search: str | None = None, page: slice = _EVERY
) -> list[ImportedSource]:
    """List the sources, or the documents of one, newest first."""
    found = _all(call) if within is None else _by_time(call, _find(call, within).documents())
    found = [source for source in found if space is None or space in source.spaces]
    if search and search.strip():
        _add_titles(call, found)
        found = _matching(call, found, search)[page]
    else:
        found = found[page]
        _add_titles(call, found)
    sessions = [source.groups[0].session_node if source.is_document else None for source in found]
    for source, title in zip(found, titles_of_parts(call, sessions), strict=True):
        source.shown.title = title or source.shown.title
    return [source.shown for source in found]


def _by_time(call: Call, documents: list[_Source]) -> list[_Source]:
    """Give documents the times of their first memories, and return them newest first."""
    rows: list[Any] = call.rows(_TIMES, nodes=[document.first for document in documents])
    times = {node: at for node, at in rows if isinstance(at, DateTime)}
    for document in documents:
        if at := times.get(document.first):
            document.shown.at = local(at, call.zone)
    return sorted(documents, key=lambda document: -document.shown.at.utc_ns() if document.shown.at else 0)


def _add_titles(call: Call, sources: list[_Source]) -> None:
    """Name documents by their titles. A captured session gets one too, but keeps the name that commands take."""
    by_session: list[tuple[_Source, int]] = []
    single: list[_Source] = []
    for source in sources:
        if source.is_document or source.shown.name.startswith(f"{CAPTURED}:"):
            if (node := source.groups[0].session_node) is not None:
                by_session.append((source, node))
            elif source.entry and source.entry != source_in(source.entry):
                single.append(source)
    titles = session_titles(call.rows, [node for _, node in by_session]) if by_session else {}
    titles |= document_titles(call.rows, [source.first for source in single]) if single else {}
    for source, node in (*by_session, *((source, source.first) for source in single)):
        source.shown.title = titles.get(node, "")
    for source in sources:
        source.shown.title = source.shown.title or source.shown.name
        if source.is_document:
            source.shown.name = source.shown.title


def _matching(call: Call, sources: list[_Source], search: str) -> list[_Source]:
    """Return those whose title has all the words, and then those with a memory that has them."""
    words = search.casefold().split()
    hits = _nodes_matching(call, search)
    by_title: list[_Source] = []
    by_text: list[_Source] = []
    for source in sources:
        if all(word in source.shown.title.casefold() for word in words):
            by_title.append(source)
        elif not all(map(hits.isdisjoint, source.sessions.values())):
            by_text.append(source)
    return by_title + by_text


def _nodes_matching(call: Call, search: str) -> set[int]:
    """Return the node ids of the memories that have all the words."""
    searches = searches_for(call, search)
    if not searches:
        return set()
    rows: list[Any] = call.rows(_MATCHING, search=searches[0])
    return set(rows[0][0])


def items_of(
    call: Call, id: str, skip: int, limit: int, *, search: str | None = None, ids: list[str] | None = None
) -> list[SourceItem]:
    """Return a page of a source's memories, session by session."""
    filters: list[set[Any]] = []
    if search and search.strip():
        filters.append(_nodes_matching(call, search))
    if ids is not None:
        filters.append({node for (node,) in call.rows(_WITH_IDS, ids=ids)})
    items: list[SourceItem] = []
    for session, nodes in _find(call, id).sessions.items():
        for chosen in filters:
            nodes = [node for node in nodes if node in chosen]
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
            place = session or None, heading
            items.append(SourceItem(memory["id"], content, status, at, memory["speaker"], *place, memory["source"]))
    return items


def remove(call: Call, wanted: str, is_dry_run: bool, expected: Sequence[str] | None) -> RemovedSource:
    """Take back the memories that only this source has, and that nobody has touched."""
    source = _find(call.guarded, wanted)
    result = RemovedSource(source.shown.name)
    going: dict[int, str] = {}  # ids by node
    with Edit(call) as edit:
        for page in states(call, sorted(set[int]().union(*source.sessions.values()))):
            changes: dict[int, dict[str, Any]] = {}
            for memory in page:
                values = removal(memory)
                if others := [entry for entry in entries_of(memory) if not source.has_entry(entry)]:
                    changes[memory["node"]] = {"sources": others} | located_in(others, memory["source_id"])
                    result.shared += bool(values)
                elif not memory["is_untouched"]:
                    result.kept += bool(values)
                elif values:
                    changes[memory["node"]] = values
                    going[memory["node"]] = memory["id"]
            if not is_dry_run:  # a locked memory only loses its entry
                edit.set(changes, overrides_lock=True, keeps_version=True)
    if expected is not None and not set(expected).issuperset(going.values()):  # the error rolls the edit back
        raise ArgumentError("The source has gained memories since they were listed, so nothing was removed.")
    result.removed = len(going)
    if is_dry_run:
        result.ids = list(going.values())
    result.resting = len({node for (node,) in call.guarded.rows(_RESTING, nodes=list(going))}.difference(going))
    if not is_dry_run and not source.is_document and (result.removed or result.shared):
        call.rows(_COUNT_REMOVAL, id=source.shown.id)
    return result
