"""Give each note a session of its own, although notes of different folders may have one name.

A note's session is named by its path below the imported folder. If that session has memories of another note, the name
also gets the id of the note's place in its source. Earlier releases shared the session, so a note takes its memories
along. A paragraph that both notes have is one memory, and stays where it is.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import Any, Final

from ..call import Call
from ..graph.membership import entries_of, entry_of, is_removed, short_id
from ..model.headings import is_note
from .held import held_under
from .rereading import reread

_MEMBERS: Final = """\
UNWIND $ids AS id MATCH (:Session {id: id})<-[:IN_SESSION]-(m:Memory) WHERE m.key STARTS WITH 'import:'
RETURN id, coalesce(m.space, ''), m {.key, .sources, .status, .removed, .ended_by}"""


def separate_notes(call: Call, documents: Sequence[Any], source: str, last_keys: Callable[[str], list[str]]) -> None:
    """Rename the sessions of a source's notes where needed. ``last_keys`` gives those of a document's last import."""
    notes: list[tuple[Any, str, str, str]] = []
    for document in documents:
        session: Any = document["items"][0].get("session") if document["items"] else None
        if document.get("part") and is_note(session):
            entry = entry_of(source, document["part"])
            notes.append((document, entry, session, session.replace("notes/", f"notes/{short_id(entry)}/", 1)))
    if not notes:
        return
    members = defaultdict[tuple[str, str], list[Any]](list)
    rows: list[Any] = call.rows(_MEMBERS, ids=sorted({name for note in notes for name in note[2:]}))
    for session, space, memory in rows:
        members[session, space].append(memory)
    owners: dict[tuple[str, str], str] = {}
    for document, entry, usual, own in notes:
        space = document["items"][0]["space"] or ""
        last = set(last_keys(document["id"]))
        keys = {*last, *(item["key"] for item in document["items"]), *(document.get("former") or ())}
        foreign = [memory for memory in members[usual, space] if _is_foreign(memory, entry, last, keys)]
        if not foreign and not members[own, space] and owners.setdefault((usual, space), entry) == entry:
            continue
        for item in document["items"]:
            item["session"] = own
        shared = {part for memory in foreign for part in entries_of(memory)}
        moving: set[str] = set()
        for memory in members[usual, space]:
            entries = entries_of(memory)
            if (memory["key"] in keys or entry in entries) and shared.isdisjoint(entries):
                moving.add(memory["key"])
        _move(call, moving, space or None, own)


def _is_foreign(memory: Any, entry: str, last: set[str], keys: set[str]) -> bool:
    """Return whether a memory is only another note's. Those of the first releases do not name their source."""
    if is_removed(memory) and memory["key"] in keys:  # it returns with this note, whichever source had it
        return False
    if memory["status"] == "archived" and memory["ended_by"]:  # a duplicate, whose entries went to the one that stayed
        return False
    if entries := entries_of(memory):
        return entry not in entries and memory["key"] not in last
    return memory["key"] not in keys and memory["status"] != "ended"


def _move(call: Call, keys: set[str], space: str | None, session: str) -> None:
    pairs: list[tuple[Any, Any]] = []
    for (key, _), memories in held_under(call, ((key, space) for key in keys)).items():
        pairs += ((memory, {"key": key, "space": space, "session": session}) for memory in memories)
    reread(call, pairs)
