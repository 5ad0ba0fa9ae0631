"""Hide the memories that a person does not want kept, and find the others that say the same.

A hidden memory is ``retracted``, so that it is not learned again, and ``withheld``, so that no model is given it. Its
``hidden`` tells it from one that was rejected in the review. What it had ended stays ended.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

import numpy as np

from ..call import Call
from ..graph.facts import settle_again
from ..graph.writes import check_hold, check_lock
from ..model.visibility import HIDDEN, IS_ADMITTED, is_visible, no_memory
from ..recall.space import Space
from ..schema import CURRENT, FORGOTTEN
from ..search.hits import find
from ..search.similar import TEXT_MAX, Similar
from ..storing.rejection import retraction
from ..text.contact_details import details_in, pattern_of

SAME_MAX: Final = 10
SHARE_MIN: Final = 0.35
"""The part of a text's terms, weighted by rarity, that another must contain. A model then judges the candidates."""

_STATUSES: Final = (*CURRENT, "ended", *FORGOTTEN)
_READ: Final = """\
MATCH (m:Memory {id: $id})
RETURN m {node: id(m), .id, .locked, .held, .content, .subject, .predicate, .object, .space, .project}"""
_WITH_DETAIL: Final = f"""\
MATCH (m:Memory) WHERE m.content =~ $pattern AND {IS_ADMITTED} AND coalesce(m.space, '') = coalesce($space, '')
RETURN m.id, m.content, m.source, m.trust ORDER BY id(m) DESC LIMIT 1000"""
_DISTILLED: Final = f"""\
MATCH (:Memory {{id: $id}})-[r:BASED_ON]-(m:Memory) WHERE startNode(r).distilled IS NOT NULL AND {IS_ADMITTED}
RETURN m.id, m.content, m.source, m.trust, m = startNode(r)"""
_HIDE: Final = "MATCH (m:Memory {id: $id}) SET m += $values"
_UNLINK_RETURNED: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id})-[r:SUPERSEDES]->(old:Memory)
WHERE m.status = 'retracted' AND m.hidden IS NULL AND coalesce(old.ended_by, '') <> id
DELETE r WITH m, collect(old.id) AS returned SET m.replaces = coalesce(m.replaces, []) + returned"""
"""What returned when a memory was retracted must not end when that is hidden too, but only if it is restored."""
_FIX_ENDS: Final = """\
MATCH (old:Memory) WHERE old.ended_by IN $ids AND old.status <> 'archived' AND old.predicate IS NOT NULL
SET old.ended_by = null, old.own_valid_to = null"""
"""A fact's end that derives from a hidden one would be removed when its topic is settled."""


def hide_all(call: Call, ids: Iterable[str]) -> dict[str, list[Similar]]:
    """Hide memories. Return for each the others that may say the same; none is listed twice."""
    memories: dict[str, Any] = {}
    for id in ids:
        if not (found := call.rows(_READ, id=id)):
            raise no_memory(call, id)
        memory = memories[id] = found[0][0]
        check_lock(id, memory["locked"])
        check_hold(id, memory["held"])
    named, same = set(memories), dict[str, list[Similar]]()
    for id, memory in memories.items():  # search before writing, which is faster
        same[id] = _saying_the_same(call.guarded, memory, named) if is_visible(call, memory["node"]) else []
        named.update(other.id for other in same[id])
    call.rows(_UNLINK_RETURNED, ids=list(memories))
    for id, memory in memories.items():
        call.rows(_HIDE, id=id, values=retraction(memory) | HIDDEN)
    call.rows(_FIX_ENDS, ids=list(memories))
    facts = (memory for memory in memories.values() if memory["predicate"])
    settle_again(call, [(one["subject"], one["predicate"], one["space"], one["project"]) for one in facts])
    return same


def _saying_the_same(call: Call, memory: Any, named: set[str]) -> list[Similar]:
    """Search all projects and statuses. Unlike ``similar``, this finds a short text within a long one."""
    text, space = str(memory["content"])[:TEXT_MAX], Space(call, memory["space"], _STATUSES)
    analyze = space.reader.settings.analyze
    postings = space.corpus.postings(list(dict.fromkeys(analyze(text))))
    rarities = dict(
        zip((one.name for one in postings), space.rarity(np.array([one.documents for one in postings])), strict=True)
    )
    same: list[Similar] = []
    for id, content, source, trust, is_fact in call.rows(_DISTILLED, id=memory["id"]):
        why = "was distilled from it" if is_fact else "it was distilled from this"
        same += [Similar(id, str(content)[:TEXT_MAX], 1.0, why, source, trust)] * (id not in named)
    named = named | {other.id for other in same}
    if details := details_in(text):
        for id, content, source, trust in call.rows(_WITH_DETAIL, pattern=pattern_of(details), space=memory["space"]):
            if id not in named and (shared := [line for line in content.splitlines() if details & details_in(line)]):
                same.append(Similar(id, shared[0][:TEXT_MAX], 1.0, "has the same number or address", source, trust))
        named = named | {other.id for other in same}
    for other in find(call, text, 3 * SAME_MAX + len(named), {"space": memory["space"] or "", "statuses": _STATUSES}):
        share = float(sum(rarities.get(term, 0) for term in {*analyze(other.content)}) / (sum(rarities.values()) or 1))
        if other.id not in named and share >= SHARE_MIN:
            same.append(Similar(other.id, other.content, round(share, 3), other.why, other.source, other.trust))
    return sorted(same, key=lambda other: -other.score)[:SAME_MAX]
