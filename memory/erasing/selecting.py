"""The conditions of an erasure other than its text and source. Each narrows a list of nodes."""

from __future__ import annotations

from typing import NamedTuple

from memoradb.core.temporal import DateTime

from ..call import Call
from ..graph.names import key_of
from ..graph.projects import present_name
from ..graph.separating import log_id
from ..model.visibility import no_memory
from ..selection import session_in
from .past import Node, Past


class Conditions(NamedTuple):
    """The options of ``erase`` with these names. ``space`` is None for all spaces."""

    ids: list[str] | None
    about: str | None
    session: str | None
    space: str | None
    project: str | None
    until: DateTime | None


def selected(call: Call, past: Past, conditions: Conditions) -> list[Node]:
    """Return the nodes that satisfy all conditions."""
    space = conditions.space
    nodes = [node for node in past.of() if space in (None, node.space)]
    if conditions.ids:
        memories = [node for node in nodes if node.kind == "Memory"]
        wanted = set(conditions.ids)
        if unknown := wanted.difference(*(node.texts("id") for node in memories)):
            raise no_memory(call, min(unknown))
        nodes = [node for node in memories if not wanted.isdisjoint(node.texts("id"))]
    else:  # other programs give their `Memory` no key
        nodes = [node for node in nodes if node.kind != "Memory" or "key" in node.values]
    if conditions.about:
        nodes = _about(nodes, names_of(past, conditions.about, space), past)
    if conditions.session:
        nodes = _in_session(nodes, conditions.session, space or "")
    if conditions.project:
        project = present_name(call, conditions.project, [space or ""])
        nodes = [node for node in nodes if node.kind == "Memory" and node.last("project") == project]
    if conditions.until:
        memories = [node for node in nodes if node.kind == "Memory"]
        times = [node.last("at") for node in memories]
        rows = call.rows("UNWIND $times AS at RETURN at < $until", times=times, until=conditions.until)
        nodes = [node for node, (is_older,) in zip(memories, rows, strict=True) if is_older]
    return nodes


def names_of(past: Past, name: str, space: str | None) -> set[str]:
    """Return a name with its aliases."""
    names, key = {name}, key_of(name)
    for node in past.of("Entity", "Concept"):
        if node.last("key") == key and space in (None, node.space):
            names.update(node.last("aliases") or ())
    return names


def _about(nodes: list[Node], names: set[str], past: Past) -> list[Node]:
    """Return the entities and concepts with one of these whole names, the memories about them, and what they said."""
    keys = set(map(key_of, names))
    named = {node for node in past.of("Entity", "Concept") if node.last("key") in keys}
    return [
        node
        for node in nodes
        if not named.isdisjoint(node.ends("ABOUT", outgoing=True))
        or (node.last("speaker") and key_of(str(node.last("speaker"))) in keys)
        or (node in named and all(end.space == node.space for *_, end in node.links))
    ]


def _in_session(nodes: list[Node], session: str, space: str) -> list[Node]:
    """Return the memories of a session, its repetitions of other memories, and its log of messages."""
    names = {session, session_in(session, space)}
    logs = {log_id(name.removesuffix(session_in("", space)), space or None) for name in names}
    return [
        node
        for node in nodes
        if any(one.last("id") in names for one in node.ends("IN_SESSION", outgoing=True))
        or not names.isdisjoint(node.texts("session"))
        or (node.kind == "MessageLog" and node.last("id") in logs)
    ]
