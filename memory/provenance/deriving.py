"""Derive all that follows from what was said (``graph.said``): statuses, ends, capped trust and the order of sessions.

The result depends on the cells, the relationships and the present time, but not on node numbers or earlier results.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import pairwise
from typing import Any, Final, NamedTuple

from ..call import Call
from ..graph.predicates import spellings
from ..graph.validity import Affected
from ..schema import RESTS_ON
from .derivation import settle_trust, slots_of

_EACH: Final = "UNWIND $nodes AS node MATCH (n) WHERE id(n) = node"
_KINDS: Final = f"""\
{_EACH} RETURN node, n:Memory, n:Session, CASE WHEN n:Predicate THEN n.name END, n.id,
  [(n)-[:IN_SESSION]->(s:Session) | id(s)], [(n:Entity)<-[:ABOUT]-(m:Memory) WHERE m.predicate IS NOT NULL | m.id]"""
_WITH_PREDICATE: Final = "MATCH (m:Memory) WHERE m.predicate IN $names RETURN m.id"
_RESTING: Final = f"{_EACH} MATCH (n)<-[:{'|'.join(RESTS_ON)}]-(m:Memory) RETURN DISTINCT id(m)"
_MEMBERS: Final = f"""\
{_EACH} OPTIONAL MATCH (n)<-[:IN_SESSION]-(m:Memory)
RETURN node, n.last, m.id, m.follows, id(m), [(m)-[r:NEXT]-(:Memory) | [id(r), id(startNode(r)), id(endNode(r))]]"""
_UNCHAIN: Final = "UNWIND $links AS link MATCH ()-[r]->() WHERE id(r) = link DELETE r"
_CHAIN: Final = """\
UNWIND $rows AS row MATCH (a) WHERE id(a) = row[0] MATCH (b) WHERE id(b) = row[1] CREATE (a)-[:NEXT]->(b)"""
_LAST: Final = "UNWIND $rows AS row MATCH (s) WHERE id(s) = row[0] SET s.last = row[1]"


class _Member(NamedTuple):
    """A memory of a session. These sort in the order of the conversation."""

    anchor: str
    id: str
    node: int


def surroundings(call: Call, node_ids: Iterable[int]) -> set[int]:
    """Return the other nodes whose derived state rests on these. Call it before they are rewritten or deleted."""
    nodes = sorted(set(node_ids))
    memories, facts, sessions = _sorted_out(call, nodes)
    found: set[Any] = {memory["node"] for memory in Affected(call, memories | facts).memories.values()}
    return (found | sessions | {node for (node,) in call.rows(_RESTING, nodes=nodes)}).difference(nodes)


def derive(call: Call, node_ids: Iterable[int]) -> set[int]:
    """Derive these nodes and all that rests on them. Return the nodes for which that changed what counts as said."""
    memories, facts, sessions = _sorted_out(call, sorted(set(node_ids)))
    call.state.ids.continue_after(memories)
    retold = Affected(call, memories | facts).settle()
    settle_trust(call, slots_of(call, sorted(memories)))
    chain(call, sessions)
    return retold


def _sorted_out(call: Call, nodes: list[int]) -> tuple[set[str], set[str], set[int]]:
    """Return the memories among some nodes, the facts of the predicates and entities, and the sessions of all."""
    memories, facts, sessions, predicates = set[str](), set[Any](), set[int](), list[str]()
    rows: list[Any] = call.rows(_KINDS, nodes=nodes)
    for node, is_memory, is_session, predicate, id, within, about in rows:
        if is_memory and isinstance(id, str):
            memories.add(id)
        sessions.update([node] if is_session else within)
        facts.update(about)
        predicates += spellings(predicate) if isinstance(predicate, str) else ()
    if predicates:
        facts.update(id for (id,) in call.rows(_WITH_PREDICATE, names=predicates))
    return memories, facts, sessions


def chain(call: Call, sessions: Iterable[int]) -> None:
    """Link the memories of each session by ``NEXT`` in the order of their ids, and set its ``last``.

    A message that was stored late stands after the one that it ``follows``.
    """
    members: dict[tuple[int, str | None], set[_Member]] = {}
    there: dict[int, tuple[int, int]] = {}
    rows: list[Any] = call.rows(_MEMBERS, nodes=sorted(sessions))
    for session, last, id, follows, node, links in rows:
        own = members.setdefault((session, last if last is None else str(last)), set())
        if isinstance(id, str):
            own.add(_Member(follows if isinstance(follows, str) else id, id, node))
            there.update((link, (start, end)) for link, start, end in links)
    missing = {(a.node, b.node) for own in members.values() for a, b in pairwise(sorted(own))}
    wrong: list[int] = []
    for link, ends in there.items():
        if ends not in missing:
            wrong.append(link)
        missing.discard(ends)
    lasts = [[node, new] for (node, last), own in members.items() if (new := max(own).id if own else None) != last]
    if wrong:
        call.rows(_UNCHAIN, links=wrong)
    for statement, changes in ((_CHAIN, [list(ends) for ends in sorted(missing)]), (_LAST, lasts)):
        if changes:
            call.rows(statement, rows=changes)
