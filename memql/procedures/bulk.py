"""``bulk.*``: what an import in a client needs of the server besides statements. These are not for users.

A caller that is restricted to some spaces has records of its own, so it learns nothing of other people's sources.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

import msgspec

from memoradb.core.caller import Action
from memoradb.core.encoding.codec import digest
from memoradb.core.errors import HistoryUnavailable
from memoradb.storage.history.edits import edits_since
from memoradb.storage.source_notes import IMPORT_NOTES, SOURCE_NOTE, another_import

from .history import past_of
from .registry import Procedure, Rows, make_procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


def procedures() -> Iterable[Procedure]:
    """Return the procedures of the namespace ``bulk``. Only a caller that may write can use them."""
    declared = (
        ("notes", [], [("name", "STRING"), ("note", "ANY")], _notes, "READ"),
        ("position", [], [("position", "INTEGER")], _position, "READ"),
        ("edits", [("since", "INTEGER"), ("source", "STRING")], [("edits", "LIST?")], _edits, "READ"),
        ("swapNote", [("name", "STRING"), ("before", "ANY"), ("after", "STRING?")], [], _swap_note, "WRITE"),
    )
    return [
        make_procedure(f"bulk.{name}", inputs, outputs, function, mode, "", True, action=Action.WRITE, is_internal=True)
        for name, inputs, outputs, function, mode in declared
    ]


def _prefix(context: Context) -> str:
    """Return what stands before the names of the caller's notes."""
    if (spaces := context.caller.spaces) is None or not spaces.is_partial:
        return ""
    return f"{SOURCE_NOTE}{digest(msgspec.json.encode(spaces, order='sorted')).hex()}/"


def _notes(context: Context) -> Rows:
    prefix = _prefix(context)
    for name, note in past_of(context).snapshot().notes.items():
        if name.startswith(prefix) and name.removeprefix(prefix).startswith(IMPORT_NOTES):
            yield {"name": name.removeprefix(prefix), "note": note}


def _position(context: Context) -> Rows:
    yield {"position": context.position}


def _edits(context: Context, since: int, source: str) -> Rows:
    try:
        edits = edits_since(past_of(context).history, since, context.position, source)
    except HistoryUnavailable:
        yield {"edits": None}
        return
    visible = ((element, key, ids[context.view.slots_of_ids(element, ids) >= 0]) for element, key, ids in edits)
    yield {"edits": [[element.value, key, ids.tolist()] for element, key, ids in visible if len(ids)]}


def _swap_note(context: Context, name: str, before: object, after: str | None) -> Rows:
    """Replace a note that still has a value. The commit checks that nobody has replaced it since."""
    stored = _prefix(context) + name
    if not name.startswith(IMPORT_NOTES) or past_of(context).snapshot().notes.get(stored) != before:
        raise another_import()
    context.writer.put_note(stored, after)
    yield from ()
