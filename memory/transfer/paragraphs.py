"""Let the paragraphs of a document keep their identity: move them, and link each new text to the one that it replaces.

The importing program pairs them, since only it sees the whole source. It reads them with ``parts_of`` and
``read_paragraphs``, and names the pairs in a document's ``moved`` and ``replaces``. Each document is applied in one
transaction, and the pairs follow from the store and the files alone. So an interrupted import needs no repair.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Final

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..editing.changes import link_all_names
from ..editing.hidden_paragraphs import HIDDEN_WITH, PARAGRAPH, HiddenParagraphs, texts_of, withhold
from ..graph.membership import IS_UNTOUCHED, entries_of
from ..graph.metadata import fields_of, members_of
from ..local_time import local, referred
from ..model.access import MODEL_PIN
from ..model.changing import Edit
from ..model.cues import OF_CUES
from ..model.headings import is_note
from ..model.paragraphs import DOCUMENT_KINDS, split_item, wording, words_of
from ..model.reach import REACH
from ..schema import CURRENT, EDITED_TO, possible_values
from .declarations import Origin, Paragraph, SourcePart
from .held import Held, Key, key_of, without_duplicates

_INHERITED: Final = ("pinned", MODEL_PIN, "personal", "importance", "confidence", "review_by", "project", REACH)
"""What a person or a model has said about a paragraph, and still holds when its text is edited."""
_MEMBERS: Final = """\
MATCH (m:Memory) WHERE m.sources IS NOT NULL AND m.message IS NULL
RETURN m.sources, m.status, m.received_from IS NULL, m.position IS NOT NULL, collect(m.key)"""
_READ: Final = f"""\
UNWIND $keys AS key MATCH (m:Memory {{key: key}})
RETURN m {{{PARAGRAPH}, .key, .space, .status, .hidden, .removed, .ended_by, .{EDITED_TO}, .revision, .locked, .held,
  .at, .refers_to, .metadata, .{", .".join((*_INHERITED, *sorted(OF_CUES)))}, is_untouched: {IS_UNTOUCHED},
  roots: {HIDDEN_WITH}}} ORDER BY m.id"""
_PAIRS: Final = "UNWIND $rows AS row MATCH (m:Memory {id: row[0]}) MATCH (other:Memory {id: row[1]})"
_SUPERSEDE: Final = f"{_PAIRS} CREATE (m)-[:SUPERSEDES]->(other)"
_BESIDE: Final = f"""\
MATCH (m:Memory) WHERE m.{EDITED_TO} IS NOT NULL AND m.status IN {list(CURRENT)}
MATCH (:Memory {{id: m.{EDITED_TO}[0]}})<-[:SUPERSEDES*0..]-(edited:Memory) WHERE edited.id IN $ids
RETURN edited.id, m.key, m.space"""
_REOPEN: Final = f"""\
UNWIND $nodes AS node MATCH (m:Memory)<-[link:SUPERSEDES]-(next) WHERE id(m) = node AND next.id IN m.{EDITED_TO}
DELETE link"""


def parts_of(call: Call, sources: Collection[str]) -> list[SourcePart]:
    """List the documents of some sources by the entries of their memories, which other machines have too."""
    parts: dict[str, SourcePart] = {}
    rows: list[Any] = call.rows(_MEMBERS)
    for entries, status, is_own, has_position, keys in checked(rows):
        for entry in entries_of({"sources": entries}):
            source, _, name = entry.partition("/")
            if not name or source not in sources:
                continue
            part = parts.get(entry) or parts.setdefault(entry, SourcePart(source, name))
            (part.ended if status == "ended" else part.keys).extend(keys)
            part.is_in_use |= status in CURRENT
            part.is_own |= is_own
            part.is_note |= has_position
    return list(parts.values())


def _read(call: Call, keys: Iterable[Key]) -> Held:
    return without_duplicates(_read_all(call, keys))


def _read_all(call: Call, keys: Iterable[Key]) -> Held:
    """Return the memories of some keys, oldest first."""
    wanted, found = set(keys), defaultdict[Key, list[Any]](list)
    possible = possible_values(call, "key", sorted(key for key, _ in wanted))
    rows: list[Any] = call.rows(_READ, keys=possible) if possible else []
    for (memory,) in rows:
        if key_of(memory) in wanted:
            found[key_of(memory)].append(memory)
    return dict(found)


def read_paragraphs(call: Call, keys: Iterable[Key]) -> list[Paragraph]:
    """Return what pairing needs to know of some stored paragraphs."""
    paragraphs: list[Paragraph] = []
    for (key, _), memories in _read(call, keys).items():
        texts = [text for memory in memories for text in texts_of(memory)]
        is_touched = len(memories) > 1 or not memories[0]["is_untouched"] or memories[0]["status"] not in CURRENT
        is_hidden = any(map(_hidden_with, memories))
        bodies = [body for _, body in texts]
        paragraphs.append(Paragraph(key, texts[0][0], bodies, is_hidden, is_touched, memories[0]["project"]))
    return paragraphs


def _hidden_with(memory: Any) -> list[str]:
    """Return the ids of the hidden memories that keep one from models, which may be its own."""
    return memory["roots"] or ([memory["id"]] if memory["hidden"] else [])


def move_paragraphs(call: Call, documents: Sequence[Any]) -> set[Key]:
    """Give the paragraphs that have moved the keys of their items, and return those keys."""
    moves: dict[Key, Any] = {}
    for document in documents:
        for item in document["items"] if document.get("moved") else ():
            if old := document["moved"].get(item["key"]):
                moves[str(old), item["space"] or None] = item
    if not moves:
        return set()
    every = _read_all(call, (*moves, *map(key_of, moves.values())))
    stored = without_duplicates(every)
    changes: dict[int, dict[str, Any]] = {}
    following: list[tuple[Any, Any]] = []
    moved: set[Key] = set()
    for old, item in checked(list(moves.items())):
        holders = stored.get(key_of(item), [])
        if old not in stored or not all(memory["status"] == "ended" for memory in holders):
            continue
        changes |= {memory["node"]: {"key": old[0]} for memory in every.get(key_of(item), ())}  # these make way
        changes |= {memory["node"]: {"key": item["key"]} for memory in every[old]}
        following.append((stored[old][0], item))
        moved.add(key_of(item))
    with Edit(call) as edit:
        edit.set(changes, overrides_lock=True, keeps_version=True)
    _take_texts(call, following)
    return moved


def follow_texts(call: Call, items: Mapping[Key, Any]) -> None:
    """Give stored paragraphs the heading or page that their items have under the same key."""
    _take_texts(call, [(memories[0], items[key]) for key, memories in _read(call, items).items()])


def _take_texts(call: Call, pairs: Sequence[tuple[Any, Any]]) -> None:
    """Give paragraphs the headings, formatting and topics of their items. A person's own wording stays.

    So do their vectors and cues, since the words are the same.
    """
    changes: dict[int, dict[str, Any]] = {}
    names: dict[str, tuple[Any, dict[str, list[str]]]] = {}
    for memory, item in checked(pairs):
        heading, body = split_item(item["content"], item.get("session"), memory["kind"])
        old_heading, old_body = texts_of(memory)[-1]
        content = item["content"]
        if memory["locked"] or memory["status"] == "retracted":
            continue
        if memory["revision"] and wording(body) != wording(old_body):
            if memory["heading"] and is_note(memory["session"]):
                changes[memory["node"]] = {"heading": heading}
            if not (old_heading and heading and memory["content"].startswith(old_heading)):
                continue
            content = heading + memory["content"].removeprefix(old_heading)
        if content != memory["content"]:
            values = {"content": content, **{name: memory[name] for name in OF_CUES}}
            if is_note(memory["session"]):
                values["heading"] = None
            if item.get("metadata"):
                values["metadata"], _ = members_of(fields_of(memory["metadata"]) | item["metadata"])
            changes[memory["node"]] = values
        if memory["is_untouched"]:
            names[memory["id"]] = item, {kind: list(item.get(kind) or ()) for kind in ("about", "concepts")}
    with Edit(call) as edit:
        edit.set(changes)
    link_all_names(call, names)


def reopen(call: Call, memories: Sequence[Any]) -> list[Any]:
    """Make those memories current again that an edit of their source had replaced, and return them.

    A corrected one that has stayed beside the edit stands for itself again.
    """
    if stayed := [memory["node"] for memory in memories if memory["has_stayed"]]:
        with Edit(call) as edit:
            edit.set({node: {EDITED_TO: None} for node in stayed}, overrides_lock=True, keeps_version=True)
    returning = [memory for memory in memories if memory["is_edited"] and not memory["locked"]]
    if returning:
        call.rows(_REOPEN, nodes=[memory["node"] for memory in returning])
        values = {"status": "active", "ended_by": None, "valid_to": None, "own_valid_to": None, EDITED_TO: None}
        with Edit(call) as edit:
            edit.set({memory["node"]: values for memory in returning}, keeps_version=True)
    return returning


class Successions:
    """Links the paragraphs that one call has stored, resumed or moved to those that they come of."""

    def __init__(self, call: Call, documents: Sequence[Any], source: Origin | None) -> None:
        self._call = call
        self._source = source["id"] if source else ""
        self._documents: dict[Key, Any] = {}
        for document in documents:
            for item in document["items"] if document.get("kind") in DOCUMENT_KINDS else ():
                self._documents.setdefault(key_of(item), document)
        self.hidden: set[Key] = set()
        """After ``run``: the paragraphs that were withheld."""
        self.ended: set[Key] = set()
        """After ``run``: the paragraphs that were replaced."""

    def run(self, new: set[Key], resumed: set[Key], moved: set[Key]) -> None:
        """Withhold the paragraphs that come of hidden ones, and let the others replace their predecessors."""
        keys = [key for key in self._documents if key in new or key in resumed or key in moved]
        hidden = self._hidden_of(keys)
        before = {key: self._predecessors(key) for key in keys}
        keys = [key for key in keys if before[key] or hidden[key[1]]]
        stored = _read(self._call, (*keys, *(old for key in keys for old in before[key])))
        memories = {key: stored[key][0] for key in keys if key in stored and stored[key][0]["status"] in CURRENT}
        earlier = {key: [stored[old] for old in before[key] if old in stored] for key in memories}
        arrived = [key for key in memories if key in new or key in resumed]
        self._withhold(
            memories, {key: self._roots(memories[key], earlier[key], hidden[key[1]], key in new) for key in arrived}
        )
        if self.hidden:  # their children have the new texts in their headings
            hidden = self._hidden_of(keys)
        shown = [key for key in memories if key not in self.hidden]
        self._withhold(memories, {key: hidden[key[1]].above(texts_of(memories[key])[-1][0]) for key in shown})
        self._replace([(key, memories[key], earlier[key]) for key in arrived if key not in self.hidden])

    def _hidden_of(self, keys: list[Key]) -> dict[str | None, HiddenParagraphs]:
        return {space: HiddenParagraphs.of_space(self._call, space) for space in {space for _, space in keys}}

    def _predecessors(self, key: Key) -> list[Key]:
        return [(str(old), key[1]) for old in (self._documents[key].get("replaces") or {}).get(key[0], ())]

    def _roots(self, memory: Any, earlier: list[list[Any]], hidden: HiddenParagraphs, is_new: bool) -> set[str]:
        """Return the ids of the hidden memories of which a paragraph is a copy or, if it is new, an edit or a part."""
        heading, body = texts_of(memory)[-1]
        known = [texts_of(old)[-1] for old, *_ in earlier if not _hidden_with(old)]  # these have given their words
        roots = hidden.copied_in(heading, body, only_originals=not is_new)
        roots.difference_update(*(hidden.copied_in(*text) for text in known))
        if is_new:
            roots.update(root for memories in earlier for old in memories for root in _hidden_with(old))
            roots |= hidden.parts_in(heading, body, self._source, [text for _, text in known]) if hidden else set()
        return roots

    def _withhold(self, memories: dict[Key, Any], roots: dict[Key, set[str]]) -> None:
        """Hide paragraphs with the memories that have some ids. A person's lock or hold keeps one in use."""
        hiding = {
            key: ids for key, ids in roots.items() if ids and not (memories[key]["locked"] or memories[key]["held"])
        }
        withhold(self._call, {memories[key]["node"]: ids - {memories[key]["id"]} for key, ids in hiding.items()})
        self.hidden.update(hiding)

    def _replace(self, arrivals: list[tuple[Key, Any, list[list[Any]]]]) -> None:
        """End paragraphs, given the key, the memory and the predecessors of each that has arrived."""
        changes = defaultdict[int, dict[str, Any]](dict)
        rows: list[list[str]] = []
        beside = self._corrections_beside([old["id"] for *_, earlier in arrivals for old, *_ in earlier])
        for key, memory, earlier in checked(arrivals):
            for corrected in (one for old, *_ in earlier for one in beside.pop(old["id"], ())):
                if _gives_way(corrected, memory) and not (corrected["locked"] or corrected["held"]):
                    changes[corrected["node"]][EDITED_TO] = [memory["id"]]
                    rows.append([memory["id"], corrected["id"]])
                    self.ended.add(key_of(corrected))
            for old, *others in earlier:
                has_stayed = old[EDITED_TO] and old["revision"]  # beside an earlier edit
                if others or has_stayed or old["status"] not in CURRENT or old["locked"] or old["held"]:
                    continue
                changes[old["node"]].setdefault(EDITED_TO, []).append(memory["id"])
                changes[memory["node"]] = self._inherited(old, memory, self._documents[key]) | changes[memory["node"]]
                if _gives_way(old, memory):
                    rows.append([memory["id"], old["id"]])
                    self.ended.add(key_of(old))
        with Edit(self._call) as edit:
            if rows:
                self._call.rows(_SUPERSEDE, rows=rows)
            edit.set({node: values for node, values in changes.items() if values}, keeps_version=True)
            edit.unsettle(successions=[old for _, old in rows])

    def _corrections_beside(self, ids: list[str]) -> dict[str, list[Any]]:
        """Return the corrected paragraphs that have stayed beside some edited ones, by the ids of those."""
        if not ids or EDITED_TO not in self._call.context.view.property_keys():
            return {}
        rows: list[Any] = self._call.rows(_BESIDE, ids=ids)
        stored = _read(self._call, ((key, space) for _, key, space in rows))
        beside = defaultdict[str, list[Any]](list)
        for id, key, space in rows:
            beside[id].append(stored[key, space][0])
        return beside

    def _inherited(self, old: Any, new: Any, document: Any) -> dict[str, Any]:
        from ..text.dates import referred_after_edit

        values = {name: old[name] for name in _INHERITED if old[name] not in (None, new[name])}
        if old["refers_to"] and not document.get("is_dated"):  # its "tomorrow" was written when the old text was
            then, now = (local(memory["at"], self._call.zone).days for memory in (old, new))
            values["refers_to"] = referred_after_edit(
                old["content"], referred(old["refers_to"]), then, new["content"], now
            )
        return values


def _gives_way(old: Any, new: Any) -> bool:
    """Return whether a paragraph ends. A corrected one stays while its note still has the words that were wrong.

    If the correction has only added words, it stays until the note takes any back.
    """
    if not old["revision"]:
        return True
    texts = texts_of(old)
    imported, corrected = (set(words_of(wording(body))) for _, body in (texts[0], texts[-1]))
    words = set(words_of(wording(texts_of(new)[-1][1])))
    return corrected <= words or not (imported - corrected or imported) <= words
