"""``review``, ``decide`` and ``keepAll``: memories that wait for a person's decision. Models get no tools for them.

A memory's ``reviewed`` is true after a decision, and false after a model changed it. Without that property, it counts
as reviewed if it or a later memory has ``reviewed_earlier``, so that keeping any number of memories is one small write.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Annotated, Final

from msgspec import Struct

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..changing import Known, forget_one
from ..facts import believed, contradict, settle_again
from ..fields import Choice
from ..operation import Limit, Written, operation
from ..schema import CURRENT
from ..similar import TEXT_MAX, similar_to_each
from ..writes import no_memory
from .curate import Reason, merge, read_current
from .listing import IS_MEMORY, LISTED, Listed, listed, with_values

DUPLICATE_MIN: Final = 0.4
"""The similarity, from 0 to 1, from which two memories are offered for merging."""

_SEEN: Final = "MATCH (m:Memory) WHERE m.reviewed_earlier = true RETURN coalesce(max(id(m)), -1)"
_DISPUTED: Final = f"""\
MATCH (m:Memory)-[:CONTRADICTS]-(other:Memory)
WHERE m.status IN {list(CURRENT)} AND other.status IN {list(CURRENT)} AND m <> other
  AND NOT coalesce(m.reviewed AND other.reviewed, false)
  AND NOT coalesce(m.predicate = other.predicate AND m.object = other.object, false)"""
_URGENT: Final = "m.status <> 'active' OR m.review_by <= datetime() OR id(m) IN $disputed"
_WAITING: Final = f"""\
MATCH (m:Memory) WHERE m.status IN {list(CURRENT)} AND {IS_MEMORY}
  AND ({_URGENT} OR m.reviewed = false
    OR m.reviewed IS NULL AND id(m) > $seen AND (m.source IS NULL OR m.source <> 'human_curation'))"""
_SHOWN: Final = f"""\
RETURN CASE WHEN m.status = 'conflict' OR id(m) IN $disputed THEN 'conflict' WHEN m.status = 'proposed' THEN 'proposal'
  WHEN m.review_by <= datetime() THEN 'due' WHEN m.reviewed = false THEN 'changed' ELSE 'new' END AS kind,
  {LISTED}"""
_FIRST: Final = f"{_WAITING}\nWITH m ORDER BY coalesce({_URGENT}, false) DESC, id(m) DESC LIMIT $limit\n{_SHOWN}"
_ID: Final = "MATCH (m:Memory) WHERE id(m) = $node RETURN m.id"
_EACH: Final = "UNWIND $ids AS one MATCH (m:Memory {id: one})"
_SHORT: Final = f"{_EACH} WHERE size(m.content) <= {TEXT_MAX}"
_KEEP: Final = """\
MATCH (m:Memory {id: $id})
SET m.reviewed = true, m.checked_at = datetime(), m.review_by = CASE WHEN m.review_by > datetime() THEN m.review_by END,
  m.status = CASE m.status WHEN 'proposed' THEN 'active' ELSE m.status END"""
_KEEP_EARLIER: Final = "MATCH (m:Memory {id: $id}) SET m.reviewed_earlier = true RETURN id(m)"
_KEEP_CHANGED: Final = """\
MATCH (m:Memory {reviewed: false}) WHERE id(m) <= $node AND m.status = 'active' REMOVE m.reviewed"""
_KINDS: Final = ("conflict", "proposal", "due", "duplicate", "changed", "new")


class Case(Struct):
    """One decision to make."""

    kind: Annotated[str, "conflict, proposal, due (by `review_by`), duplicate, changed (by a model) or new."]
    memories: Annotated[list[Listed], "The memory, or both of a conflict or duplicate, older first."]


class Review(Struct):
    """The result of ``review``."""

    cases: Annotated[list[Case], "The next decisions, most urgent first."]
    total: Annotated[int, "Number of all waiting memories."]
    newest: Annotated[str | None, "Id of the newest of them, for `keepAll`."]
    memql: Annotated[str, "The statement that reads the waiting memories."]


@operation()
def review(
    call: Call,
    *,
    limit: Limit = 30,
    including: Annotated[str | None, "Id of a memory to list even beyond `limit`."] = None,
) -> Review:
    """List conflicts, proposals, near-duplicates and new memories of all spaces that no person has decided on."""
    disputed = [node for (node,) in call.rows(f"{_DISPUTED}\nRETURN DISTINCT id(m)")]
    parameters = {"seen": call.rows(_SEEN)[0][0], "disputed": disputed, "limit": limit}
    ((total, last),) = call.rows(f"{_WAITING}\nRETURN count(*), max(id(m))", **parameters)
    rows = call.rows(_FIRST, **parameters) if total and limit else []
    if including:
        rows += call.rows(f"{_WAITING} AND m.id = $id\n{_SHOWN}", id=including, **parameters)
    waiting = [(kind, listed(row)) for kind, *row in rows]
    cases = sorted(_cases(call, waiting), key=lambda case: _KINDS.index(case.kind))
    return Review(cases, total, call.rows(_ID, node=last)[0][0] if total else None, with_values(_FIRST, parameters))


def _cases(call: Call, waiting: list[tuple[str, Listed]]) -> Iterator[Case]:
    """Pair waiting memories with their rivals and duplicates. No memory is in two cases."""
    duplicates = _duplicates(call, [memory.id for kind, memory in waiting if kind in ("new", "changed")])
    taken: set[str] = set()
    for kind, memory in waiting:
        if memory.id in taken:
            continue
        memories = [memory]
        if kind == "conflict":
            memories += [
                listed(row) for row in call.rows(f"{_EACH}\nRETURN {LISTED}", ids=_rivals(call, memory.id)[:1])
            ]
            if memories[-1].id in taken:
                continue
        elif (other := duplicates.get(memory.id)) and other.id not in taken:
            kind, memories = "duplicate", [memory, other]
        taken.update(one.id for one in memories)
        yield Case(kind, sorted(memories, key=lambda one: one.id))


def _rivals(call: Call, id: str) -> list[str]:
    """Return the ids of the memories in an undecided contradiction with one, by relationship or as facts."""
    found = [other for (other,) in call.rows(f"{_DISPUTED} AND m.id = $id\nRETURN other.id", id=id)]
    known = Known(call, id)
    if known.topic and known.values.get("status") == "conflict":
        facts = {fact.id: fact for fact in believed(call, known.topic) if fact.status in CURRENT}
        found += [other.id for other in facts.values() if id in facts and contradict(facts[id], other)]
    return found


def _duplicates(call: Call, ids: list[str]) -> dict[str, Listed]:
    """Find a near-duplicate for each memory that has one. Long texts have none, since only passages are compared."""
    spaces: dict[str | None, dict[str, str]] = {}
    for space, id, text in call.rows(f"{_SHORT} RETURN m.space, m.id, m.content", ids=ids):
        spaces.setdefault(space, {})[id] = text
    nearest: dict[str, str] = {}
    for space, texts in spaces.items():
        for id, found in zip(texts, similar_to_each(call, [(text, 2) for text in texts.values()], space), strict=True):
            if alike := [other.id for other in found if other.id != id and other.score >= DUPLICATE_MIN]:
                nearest[id] = alike[0]
    others = {row[0]: listed(row) for row in call.rows(f"{_SHORT}\nRETURN {LISTED}", ids=list(nearest.values()))}
    return {id: others[other] for id, other in nearest.items() if other in others}


class Verdict(Choice):
    """What ``decide`` does."""

    NAMES = ("keep", "retract", "archive", "prefer", "merge")


class Decided(Written):
    """The result of ``decide`` and ``keepAll``."""

    ids: Annotated[list[str], "The given ids."]


@operation(writes=True)
def decide(
    call: Call,
    ids: Annotated[list[str] | str, "Ids of the memories of a case."],
    verdict: Annotated[
        Verdict | str,
        "`keep`, `retract` or `archive` all; `prefer` the first and retract the rest; or `merge` into it.",
    ],
    *,
    expected: Annotated[list[int] | None, "Fail unless the memories are at these versions."] = None,
    reason: Reason = None,
) -> Decided:
    """Decide a case of `review`. Proposals that are kept become active, as do conflicting facts that are both kept."""
    if not ids or len(set(ids)) < len(ids):
        raise ArgumentError("`memory.decide` needs one or more different `ids`.")
    memories = read_current(call, list(ids), expected)
    kept = memories[: {"keep": len(ids), "prefer": 1, "merge": 1}.get(verdict, 0)]
    if verdict == "merge":
        merge.function(call, list(ids))
    else:
        for known in memories[len(kept) :]:
            forget_one(call, known.id, "archived" if verdict == "archive" else "retracted")
    for known in kept:
        if verdict == "keep" or not _rivals(call, known.id):  # else two winners would count as both true
            call.rows(_KEEP, id=known.id)
    settle_again(call, [known.topic for known in memories if known.topic])
    return Decided(list(ids))


@operation(writes=True)
def keepAll(call: Call, newest: Annotated[str, "The `newest` of a review."], reason: Reason = None) -> Decided:
    """Keep all memories that were new at a review. Conflicts, proposals and due memories go on waiting."""
    found = call.rows(_KEEP_EARLIER, id=newest)
    if not found:
        raise no_memory(newest)
    call.rows(_KEEP_CHANGED, node=found[0][0])
    return Decided([newest])
