"""The conditions of an erasure other than its text and source. Each narrows a set of node ids."""

from __future__ import annotations

from itertools import compress
from typing import NamedTuple

from pyroaring import BitMap64

from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..graph.names import key_of
from ..graph.projects import names_under_other_homes, present_name
from ..graph.separating import log_id
from ..model.conversation import session_in
from ..model.visibility import no_memory
from ..schema import ITEM
from .items import items_about
from .past import Node, Past
from .versions import KINDS


class Conditions(NamedTuple):
    """The options of ``erase`` with these names. ``space`` is None for all spaces."""

    ids: list[str] | None
    about: str | None
    session: str | None
    space: str | None
    project: str | None
    until: DateTime | None


def selected(call: Call, past: Past, conditions: Conditions) -> BitMap64:
    """Return the ids of the nodes that satisfy all conditions."""
    space = conditions.space
    spaces = None if space is None else {space}
    nodes = past.ids(spaces=spaces)
    memories = nodes & past.ids("Memory")
    nodes |= past.ids(ITEM, spaces=spaces)
    if conditions.ids:
        wanted = set(conditions.ids)
        nodes = past.search(memories, wanted.__contains__, "id")
        if unknown := wanted.difference(past.strings(nodes, "id")):
            raise no_memory(call, min(unknown))
    else:  # other programs give their `Memory` no key
        nodes -= memories - past.having(memories, "key")
    if conditions.about:
        nodes &= _about(past, conditions.about) | items_about(past, conditions.about)
    if conditions.session:
        nodes &= _in_session(past, conditions.session, space or "")
    if conditions.project:
        project = present_name(call, conditions.project, [space or ""])
        names = {project, *names_under_other_homes(call, project)}
        nodes = past.where(nodes & memories, "project", names.__contains__)
    if conditions.until:
        older = BitMap64()
        for ids, times in past.latest(nodes & memories, "at"):
            rows = call.rows("UNWIND $times AS at RETURN at < $until", times=times, until=conditions.until)
            older.update(compress(ids, (is_older for (is_older,) in rows)))
        nodes = older
    return nodes


def names_of(past: Past, name: str, space: str | None) -> set[str]:
    """Return a name with its aliases."""
    names = {name}
    for node in _named(past, {key_of(name)}):
        if space in (None, node.space):
            names.update(node.last("aliases") or ())
    return names


def _named(past: Past, keys: set[str]) -> list[Node]:
    """Return the entities and concepts that have one of some keys."""
    found = past.in_order(past.search(past.ids("Entity", "Concept"), keys.__contains__, "key"))
    return [node for node in found if node.last("key") in keys]


def _about(past: Past, name: str) -> BitMap64:
    """Return the entities and concepts with a whole name, the memories about them, and what they said."""
    key = key_of(name)
    # An alias holds only in its own space. In another, it may be another person's name.
    aliases = {(key_of(alias), node.space) for node in _named(past, {key}) for alias in node.last("aliases") or ()}
    keys = {key, *(alias for alias, _ in aliases)}

    def said_by(speaker_key: str) -> BitMap64:
        return past.where(past.ids(*KINDS), "speaker", lambda speaker: speaker and key_of(str(speaker)) == speaker_key)

    found = said_by(key)
    for alias, space in aliases:
        found |= past.in_spaces(said_by(alias), {space})
    for node in _named(past, keys):
        if node.last("key") == key or (node.last("key"), node.space) in aliases:
            found.update(node.end_ids("ABOUT", outgoing=False))
            ends = BitMap64(link.end for link in node.links)
            if past.in_spaces(ends, {node.space}) == ends:
                found.add(node.id)
    return found


def _in_session(past: Past, session: str, space: str) -> BitMap64:
    """Return the memories of a session, its repetitions of other memories, and its log of messages."""
    names = {session, session_in(session, space)}
    logs = {log_id(name.removesuffix(session_in("", space)), space or None) for name in names}
    found = past.search(past.ids(), names.__contains__, "session")
    found |= past.search(past.ids("MessageLog"), logs.__contains__, "id")
    for node in past.nodes(past.search(past.ids(), names.__contains__, "id")):
        found.update(node.end_ids("IN_SESSION", outgoing=False))
    return found
