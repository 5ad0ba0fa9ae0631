"""``db.history`` and ``db.changes``: the versions of one element, and the changes in a range of transactions.

Neither reports anything later than the calling statement's snapshot or AS OF point.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.errors import ArgumentError, ProcedureError, TypeMismatch
from memoradb.core.scalars.stored_equality import is_same
from memoradb.core.semantics import type_name
from memoradb.core.values import INTEGER_MAX, NodeRef, RelationshipRef, Value
from memoradb.storage.view import Element

from ..changes import Change, States, seen_changes, who_and_why
from ..past import Past, time_of, utc_ns
from .registry import Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


WHO_AND_WHY: Final = [("principal", "STRING?"), ("tool", "STRING?"), ("reason", "STRING?")]
"""The output columns that describe a transaction's origin; see ``core.origin``."""

_ELEMENT_ID: Final = re.compile(r"([nr]):(.+):(\d{1,19})")


def past_of(context: Context) -> Past:
    """Return the history of the statement's database."""
    if context.past is None:
        raise ProcedureError("There is no history here.", phase="runtime")
    return context.past


# --- one element


@procedure(
    "db.history",
    inputs=[("element", "ANY")],
    outputs=[
        ("transaction", "INTEGER?"),
        ("time", "DATETIME?"),
        ("position", "INTEGER"),
        ("change", "STRING"),
        ("labels", "LIST?"),
        ("type", "STRING?"),
        ("properties", "MAP"),
        ("before", "MAP"),
        ("after", "MAP"),
        *WHO_AND_WHY,
    ],
)
def history(context: Context, element: Value) -> Rows:
    """List the retained versions of a node or relationship, oldest first.

    Pass the element or its element id; the id also works for a deleted element. Each row gives the transaction and its
    time, the element's state, and the properties that changed. `change` is `created`, `changed` or `deleted`, or `kept`
    for the state at the start of the retained history.
    """
    past = past_of(context)
    kind, identity = named_element(element, context, past, "db.history")
    held: dict[str, Value] = {}
    versions = past.history.element_changes(kind, identity, context.position, context.check)
    if (spaces := context.view.spaces) is not None:
        from ..visible_changes import visible_versions

        versions = visible_versions(past, spaces, versions, identity)
    for version in versions:
        now = dict(version.properties)
        changed = sorted(key for key in held.keys() | now.keys() if not is_same(held.get(key), now.get(key)))
        kept = version.kind == "kept"
        yield {
            "transaction": None if kept else version.transaction,
            "time": None if kept else time_of(version.time_us),
            "position": version.position,
            "change": version.kind,
            "labels": list(version.labels) if kind is Element.NODE else None,
            "type": version.type,
            "properties": now,
            "before": {key: held[key] for key in changed if key in held},
            "after": {key: now[key] for key in changed if key in now},
            **who_and_why(version.origin),
        }
        held = now


def named_element(element: Value, context: Context, past: Past, name: str) -> tuple[Element, int]:
    """Resolve a node, relationship or element id to (kind, id). An element id may name a deleted element."""
    if isinstance(element, (NodeRef, RelationshipRef)):
        kind = Element.NODE if isinstance(element, NodeRef) else Element.RELATIONSHIP
        return kind, int(context.view.ids(kind, np.array([element.slot], np.int64))[0])
    if not isinstance(element, str):
        raise TypeMismatch(f"{name} takes a node, a relationship or an element id, not {type_name(element)}.")
    found = _ELEMENT_ID.fullmatch(element)
    if found is None or int(found[3]) > INTEGER_MAX:
        raise ArgumentError(f"`{element}` is no element id.", hint="elementId(n) gives that of a node or relationship.")
    if found[2] != past.uuid:
        raise ArgumentError(f"`{element}` is an element of another graph.")
    return Element.NODE if found[1] == "n" else Element.RELATIONSHIP, int(found[3])


# --- a range of transactions


@procedure(
    "db.changes",
    inputs=[("from", "ANY"), ("to", "ANY")],
    outputs=[
        ("transaction", "INTEGER"),
        ("time", "DATETIME"),
        ("position", "INTEGER"),
        ("element", "STRING"),
        ("kind", "STRING"),
        ("change", "STRING"),
        ("labels", "LIST?"),
        ("type", "STRING?"),
        ("before", "MAP?"),
        ("after", "MAP?"),
        *WHO_AND_WHY,
    ],
    optional=1,
)
def changes(context: Context, start: Value, end: Value = None) -> Rows:
    """List the changes that a range of transactions made to each element.

    `from` and `to` are inclusive transaction numbers or times; null means the oldest retained or the latest
    transaction, respectively. `before` and `after` hold all properties of a created or deleted element, and otherwise
    only the changed ones.
    """
    past = past_of(context)
    after = _before(start, past, context.position)
    upto = context.position if end is None else min(_upto(end, past, context.position), context.position)
    if after >= upto:
        return
    states = States(past.history.at(after, context.view.spaces))
    for commit, seen in seen_changes(past, after, upto, context.view.spaces):
        context.check()
        who = who_and_why(commit.changeset.origin)
        for change in filter(None, map(states.effective, seen)):
            if change.change == "deleted" and change.kind != "index" and states.before(change) is None:
                continue  # it was erased
            yield {
                "transaction": commit.transaction,
                "time": time_of(commit.time_us),
                "position": commit.position,
                "element": change.element,
                "kind": change.kind,
                "change": change.change,
                **_sides(change, states),
                **who,
            }


def _sides(change: Change, states: States) -> dict[str, Value]:
    """Return the ``labels``, ``type``, ``before`` and ``after`` columns, and apply the change to ``states``."""
    if change.kind == "index":
        return {"labels": None, "type": None, "before": None, "after": None}
    before, after = states.before(change), states.apply(change)
    shown = after or before
    old = {} if before is None else before.properties
    if change.change == "changed":
        earlier: Value = {key: old[key] for key in change.properties if key in old}
        later: Value = {key: value for key, value in change.properties.items() if value is not None}
    else:
        earlier = None if before is None else old
        later = None if after is None else after.properties
    return {
        "labels": list(shown.labels) if shown is not None and change.kind == "node" else None,
        "type": None if shown is None else shown.type,
        "before": earlier,
        "after": later,
    }


def _before(start: Value, past: Past, newest: int) -> int:
    """Return the log position just before a transaction or time; null means the oldest retained position."""
    history = past.history
    if start is None:
        return history.horizon
    if type(start) is int:
        return newest if start > history.transaction_at(newest) else history.position_of_transaction(max(0, start - 1))
    return history.position_at(utc_ns(start, "db.changes", past) // 1_000 - 1)


def _upto(end: Value, past: Past, newest: int) -> int:
    """Return the log position of a transaction or time; future values resolve to the latest position."""
    if type(end) is int:
        if end < 0:
            raise ArgumentError(f"A transaction has a number of 0 or more, not {end}.")
        return newest if end > past.history.transaction_at(newest) else past.history.position_of_transaction(end)
    return past.history.position_at(utc_ns(end, "db.changes", past) // 1_000)
