"""``review``, ``decide`` and ``keep_all``: memories that wait for a person's decision. Models get no tools for them.

The queue is not stored but computed on each read, so no case outlives the memories or texts that it is about.

A memory's ``reviewed`` is true after a decision, and false after a model changed it. Without that property, it counts
as reviewed if it or a later memory has ``reviewed_earlier``, so that keeping any number of memories is one small write.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.caller import Action
from memoradb.core.concurrency.pieces import checked, paced
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import at_instant
from memoradb.core.values import Element

from ..call import Call
from ..editing.forgetting import forget_all
from ..editing.reviving import admit, supersede
from ..editing.stored_memory import StoredMemory
from ..fields import Choice
from ..graph.facts import KEY_PREFIX, believed, contradict
from ..ids import first_id_at
from ..local_time import has_passed
from ..model.changing import Edit
from ..model.conversation import FOREIGN_SOURCES
from ..model.status import has_lapsed, has_status
from ..model.visibility import hidden_of_others, no_memory
from ..operation import Limit, Repeats, Written, joined_notes, operation
from ..operation_result import OperationResult
from ..reminding import CAPTURED
from ..schema import CURRENT, IS_MEMORY
from ..search.similar import TEXT_MAX
from ..storing.withholding import policy_of
from ..sync import undecided
from ..text.secrets import Masked
from .curate import Expected, Reason, merge, read_current
from .listing import LISTED, Listed, listed, with_values

COMPARED_MIN: Final = 200
"""The newest waiting memories that are compared with the store, unless the limit is higher."""
FADED_MAX: Final = 5
"""The most proposals to archive a faded memory."""

_SEEN: Final = "MATCH (m:Memory) WHERE m.reviewed_earlier = true RETURN coalesce(max(id(m)), -1)"
_DISPUTED: Final = f"""\
MATCH (m:Memory)-[:CONTRADICTS]-(other:Memory)
WHERE m.status IN {list(CURRENT)} AND other.status IN {list(CURRENT)} AND m <> other
  AND coalesce(m.space, '') = coalesce(other.space, '')
  AND NOT coalesce(m.reviewed AND other.reviewed, false)
  AND NOT coalesce(m.predicate = other.predicate AND m.object = other.object, false)"""
_EDITED_APART: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id}) WHERE m.copy_of IN $ids AND m.edited_on IS NOT NULL
RETURN 'One memory was changed on ' + m.edited_on[1] + ' and on ' + m.edited_on[0] + ' while they were apart. "'
  + left(m.content, 60) + '" is from ' + m.edited_on[0] + '.'"""
_LASTING: Final = "m.status = 'conflict' OR m.review_by <= datetime() OR id(m) IN $disputed"
_URGENT: Final = "m.status <> 'active' OR m.review_by <= datetime() OR id(m) IN $disputed"
_IS_TALK: Final = f"""\
(m.speaker IS NOT NULL OR m.role IS NOT NULL) AND EXISTS {{ (m)-[:IN_SESSION]->() }}
      AND NOT EXISTS {{ (m)-[:ABOUT]->(topic) WHERE topic.name <> '{CAPTURED}' }}
    OR coalesce(m.key STARTS WITH '{KEY_PREFIX}', false)"""
"""Imported texts and untagged lines of a conversation are a record. Being new is no reason to ask about them."""
_IS_NEW: Final = "m.reviewed IS NULL AND id(m) > $seen AND (m.source IS NULL OR m.source <> 'human_curation')"
_NEW_TALK: Final = f"""\
MATCH (m:Memory) WHERE m.status = 'active' AND {IS_MEMORY} AND {_IS_NEW} AND id(m) >= $oldest AND ({_IS_TALK})
WITH m ORDER BY id(m) DESC LIMIT $limit RETURN 'talk', {LISTED}"""
_UNDECIDED: Final = f"""\
MATCH (m:Memory) WHERE m.status IN {[*CURRENT, "pending"]}
  AND ({_URGENT} OR m.reviewed = false
    OR {_IS_NEW} AND NOT ({_IS_TALK}))"""
_IS_FRESH: Final = f"id(m) >= $oldest OR m.checked_at >= datetime($since) OR {_LASTING}"
_EXPIRED: Final = f"""\
MATCH (m:Memory) WHERE m.status IN ['proposed', 'pending'] AND NOT coalesce({_IS_FRESH}, false)"""
# As a condition, the planner would test this first, and so read every text for the few memories that wait.
_IF_MEMORY: Final = f"CASE WHEN {IS_MEMORY} THEN id(m) END"
_COUNTED: Final = f"RETURN count({_IF_MEMORY}), max({_IF_MEMORY})"
_SHOWN: Final = f"""\
RETURN CASE WHEN m.status = 'conflict' OR id(m) IN $disputed THEN 'conflict' WHEN m.status = 'proposed' THEN 'proposal'
  WHEN m.status = 'pending' THEN 'pending' WHEN m.review_by <= datetime() THEN 'due'
  WHEN m.reviewed = false THEN 'changed' ELSE 'new' END AS kind,
  {LISTED}"""
_FIRST: Final = f"WITH m ORDER BY coalesce({_URGENT}, false) DESC, id(m) DESC LIMIT $limit\n{_SHOWN}"
_HIDDEN: Final = f"""\
MATCH (m:Memory) WHERE m.hidden = true AND m.{undecided.PROPERTY} IS NULL AND NOT id(m) IN $others AND {IS_MEMORY}"""
_FIRST_HIDDEN: Final = (
    f"{_HIDDEN}\nWITH m ORDER BY coalesce(m.id = $id, false) DESC, id(m) DESC LIMIT $limit RETURN {LISTED}"
)
_ID: Final = "MATCH (m:Memory) WHERE id(m) = $node RETURN m.id"
_EACH: Final = "UNWIND $ids AS one MATCH (m:Memory {id: one})"
_SHORT: Final = f"{_EACH} WHERE size(m.content) <= {TEXT_MAX}"
_COMPARED: Final = """\
RETURN m.id, m {.id, .content, .at, .space, .project, .speaker, .predicate, .valid_from, .valid_to, .message,
  cited: [(m)-[:BASED_ON]->(source) | source.id]}"""
_REPLACED: Final = f"""\
{_EACH} UNWIND m.replaces AS id MATCH (old:Memory {{id: id}}) WHERE old.status IN {list(CURRENT)}
  AND old.content <> m.content
RETURN m.id, collect(left(old.content, 200))"""
_PROMOTED: Final = f"""\
{_EACH} WHERE m.status = 'pending'
WITH m, COLLECT {{ UNWIND m.replaces AS id MATCH (old:Memory {{id: id}}) RETURN old.source }} AS before
WHERE m.pinned = true OR any(source IN before WHERE source <> m.source) RETURN m.id, m.pinned, m.source, before[0]"""
_KEEP_EARLIER: Final = "MATCH (m:Memory {id: $id}) SET m.reviewed_earlier = true RETURN id(m)"
_KEEP_CHANGED: Final = """\
MATCH (m:Memory {reviewed: false}) WHERE id(m) <= $node AND m.status = 'active' REMOVE m.reviewed"""
_KINDS: Final = ("conflict", "pending", "contradiction", "outdated", "proposal", "due", "duplicate", "changed", "new")


class Case(OperationResult, Struct):
    """One decision to make."""

    kind: Annotated[
        str,
        "deleted, hidden, conflict, pending, contradiction, outdated, proposal, due, duplicate, changed, new or faded.",
    ]
    memories: Annotated[list[Listed], "The memory, or both of a pair, older first. For `deleted`, an example."]
    why: Annotated[str | None, "The evidence, or what keeping it would do."] = None


class Review(OperationResult, Struct):
    """The result of ``review``."""

    cases: Annotated[list[Case], "The next decisions, most urgent first."]
    total: Annotated[int, "Number of all waiting memories."]
    newest: Annotated[str | None, "Id of the newest of them, for `keep_all`."]
    memql: Annotated[str, "The statement that reads the waiting memories."]
    expired: Annotated[int, "Number of proposed and pending memories that left the queue undecided."] = 0


@operation()
def review(
    call: Call,
    *,
    limit: Limit = 30,
    including: Annotated[str | None, "Id of a memory to list even beyond `limit`."] = None,
    expired: Annotated[bool, "List the expired proposals instead."] = False,
) -> Review:
    """List conflicts, proposals, near-duplicates and new memories of all spaces that no person has decided on.

    Memories that are not to be kept come first, and wait until they are erased or revived.
    """
    since_ns = max(0, call.context.now_ns - policy_of(call.context.view).days * 86_400 * 10**9)
    disputed = [node for (node,) in call.rows(f"{_DISPUTED}\nRETURN DISTINCT id(m)")]
    parameters: dict[str, Any] = {
        "seen": call.rows(_SEEN)[0][0],
        "disputed": disputed,
        "limit": max(limit, COMPARED_MIN),
    }
    parameters |= {"oldest": _first_node_since(call, since_ns), "since": str(at_instant(since_ns, 0))}
    is_open = f"(m.status <> 'active' OR NOT coalesce({has_lapsed(call)}, false))"
    match = _EXPIRED if expired else f"{_UNDECIDED}\n  AND {is_open}\n  AND ({_IS_FRESH})"
    ((total, last),) = call.rows(f"{match}\n{_COUNTED}", **parameters)
    match += f" AND {IS_MEMORY}"
    rows = call.rows(f"{match}\n{_FIRST}", **parameters) if total and limit else []
    if including:
        rows += call.rows(f"{_UNDECIDED} AND m.id = $id AND {IS_MEMORY}\n{_SHOWN}", id=including, **parameters)
    if limit and not expired:
        rows += call.rows(_NEW_TALK, **parameters)
    cases = sorted(
        _cases(call, [(kind, listed(call, row)) for kind, *row in rows]), key=lambda case: _KINDS.index(case.kind)
    )
    hidden = 0
    if not expired and "hidden" in call.context.view.property_keys():
        others = hidden_of_others(call)
        ((hidden,),) = call.rows(f"{_HIDDEN}\nRETURN count(*)", others=others)
        first = call.rows(_FIRST_HIDDEN, id=including, limit=limit, others=others)
        cases[:0] = (Case("hidden", [listed(call, row)]) for row in first)
        if removed := undecided.memories(call):
            hidden += len(removed)
            cases.insert(0, _removed_elsewhere(call, removed))
    taken = {memory.id for case in cases for memory in case.memories}
    if limit and not expired and (len(cases) < limit or (including and including not in taken)):
        cases += _faded(call, taken)
    cases[limit:] = [case for case in cases[limit:] if any(memory.id == including for memory in case.memories)]
    if proposed := {case.memories[0].id: case for case in cases if case.kind in ("pending", "proposal")}:
        _add_consequences(call, proposed)
    return Review(
        cases,
        total + hidden,
        call.rows(_ID, node=last)[0][0] if total else None,
        with_values(call, f"{match}\n{_FIRST}", parameters),
        call.rows(f"{_EXPIRED}\n{_COUNTED}", **parameters)[0][0],
    )


def _removed_elsewhere(call: Call, removed: list[undecided.Waiting]) -> Case:
    is_erased = any(memory.before.is_erased for memory in removed)
    why = (
        f"Another machine has {'erased' if is_erased else 'deleted'} {len(removed):,} memories, such as this one. "
        "They are hidden here. Keeping them brings all back, on every machine. "
        f"Removing them {'cannot be undone' if is_erased else 'keeps their history'}."
    )
    return Case("deleted", [_read(call, removed[-1].values["id"])], why)


def _first_node_since(call: Call, time_ns: int) -> int:
    """Return the least node id of the memories stored since a time. A statement would decode all ids each time."""
    import numpy as np  # imported lazily: code that only reads the declarations does not need it

    from ..cache import Arrays, Cache

    view, first = call.context.view, first_id_at(time_ns).encode()

    def read(slots: Any) -> Any:
        ids = paced(view.property(Element.NODE, slots, "id").values())
        return np.array([id.encode(errors="replace") if type(id) is str else b"" for id in ids], f"S{len(first)}")

    slots = np.array(view.nodes_with_label("Memory").to_array(), np.int64)
    ids = call.state.cache(Arrays).setdefault("ids", Cache(("id",))).get(view, slots, read)
    return int(view.ids(Element.NODE, slots[ids >= first]).min(initial=2**63 - 1))


def _read(call: Call, id: str) -> Listed:
    return listed(call, call.rows(f"{_EACH}\nRETURN {LISTED}", ids=[id])[0])


def _cases(call: Call, waiting: list[tuple[str, Listed]]) -> Iterator[Case]:
    """Pair waiting memories with their rivals and duplicates. No memory is in two cases."""
    compared = [memory.id for kind, memory in waiting if kind in ("new", "changed", "talk")]
    guesses = _guesses(call, compared) if compared else {}
    taken: set[str] = set()
    for kind, memory in waiting:
        if memory.id in taken or (kind == "talk" and guesses.get(memory.id, ("",))[0] != "contradiction"):
            continue
        memories, why = [memory], None
        if kind == "conflict":
            memories += [_read(call, id) for id in _rivals(call, memory.id)[:1]]
            if memories[-1].id in taken:
                continue
            why = next((why for (why,) in call.rows(_EDITED_APART, ids=[one.id for one in memories])), None)
        elif guess := guesses.get(memory.id):
            kind, other, why = guess
            if other in taken:
                continue
            memories.append(_read(call, other))
        taken.update(one.id for one in memories)
        yield Case(kind, sorted(memories, key=lambda one: one.id), why)


def _faded(call: Call, taken: set[str]) -> list[Case]:
    from ..ranking.fading import unused  # loads NumPy

    return [Case("faded", [_read(call, id)]) for id in islice(unused(call), FADED_MAX) if id not in taken]


def _add_consequences(call: Call, cases: dict[str, Case]) -> None:
    """Say what each proposed memory would replace, and whether its sources still hold."""
    from ..provenance.derivation import read, slots_of  # loads NumPy
    from ..provenance.staleness import Staleness

    for id, texts in call.rows(_REPLACED, ids=list(cases)):
        cases[id].why = "It replaces " + ", ".join(f'"{text}"' for text in texts)
    for id, is_pinned, source, before in call.rows(_PROMOTED, ids=list(cases)):
        effects = [cases[id].why]
        if before not in (None, source) and source not in FOREIGN_SOURCES:
            effects.append(f"Keeping it changes its source from {before} to {source}.")
        if is_pinned:
            effects.append("Keeping it pins it, so that every session is given it.")
        cases[id].why = joined_notes(*effects)
    slots = slots_of(call, cases)
    staleness = Staleness(call, slots)
    for slot, id in read(call, slots, "id"):
        if slot in staleness.stale:
            cases[id].why = f"A memory that it rests on has changed since. {cases[id].why or ''}".strip()


def _rivals(call: Call, id: str) -> list[str]:
    """Return the ids of the memories in an undecided contradiction with one, by relationship or as facts."""
    found = [other for (other,) in call.rows(f"{_DISPUTED} AND m.id = $id\nRETURN other.id", id=id)]
    stored = StoredMemory(call, id)
    if stored.topic and stored.values.get("status") == "conflict":
        facts = {fact.id: fact for fact in believed(call, stored.topic) if fact.status in CURRENT}
        found += [other.id for other in facts.values() if id in facts and contradict(facts[id], other)]
    return found


def _guesses(call: Call, ids: list[str]) -> dict[str, tuple[str, str, str | None]]:
    """Return the kind, the other id and the reason for each short memory that competes with or repeats another."""
    from ..conflicts.contradictions import guess  # compiles many patterns
    from ..ranking.later import sure_pairs  # loads NumPy
    from ..search.similar_pairs import resembling  # loads NumPy

    reading = f"{_SHORT} AND {has_status(call)}\n{_COMPARED}"
    memories: dict[str, Any] = {row[0]: row[1] for row in call.rows(reading, ids=ids)}
    similar = resembling(call, memories)
    pairs = [(id, other) for id, others in similar.items() for other in others]
    memories |= {row[0]: row[1] for row in call.rows(reading, ids=sorted({id for _, id in pairs} - memories.keys()))}
    guesses: dict[str, tuple[str, str, str | None]] = {}
    for id, other in checked(pairs):
        if (
            id not in guesses
            and other in memories
            and _may_compete(memories[id], memories[other])
            and (found := guess(*map(memories.__getitem__, sorted((id, other))), zone=call.zone))
        ):
            kind, why = found
            if kind == "contradiction" and (verdict := _judged(call, {one: memories[one] for one in (id, other)})):
                if not verdict[0]:
                    continue
                why = f"{why} The model agrees: {verdict[1]}".removesuffix(": ")
            guesses[id] = kind, other, why
    spaces = {id: memory["space"] for id, memory in memories.items() if isinstance(memory["space"], str | None)}
    for id, other in sure_pairs(call, [(id, spaces[id], others) for id, others in similar.items() if id in spaces]):
        if guesses.get(id, ("duplicate",))[0] == "duplicate":
            guesses[id] = "outdated", other, None
    return guesses


def _may_compete(first: dict[str, Any], second: dict[str, Any]) -> bool:
    """Return whether a person could have to choose between two similar memories."""
    for memory, other in ((first, second), (second, first)):
        if other["message"] and other["id"] in memory["cited"]:  # a rule repeats its evidence
            return False
    return first["project"] == second["project"]


def _judged(call: Call, pair: dict[str, Any]) -> tuple[Any, Any] | None:
    if "Distillation" not in call.context.view.labels():
        return None
    from ..distilling.reviewing import judged

    return judged(call, pair)


class Verdict(Choice):
    """What ``decide`` does."""

    NAMES = ("keep", "retract", "archive", "prefer", "merge", "supersede")


class Decided(Written):
    """The result of ``decide``."""

    ids: Annotated[list[str], "The given ids."]
    masked: Masked = None
    note: Annotated[str | None, "What else the decision has led to."] = None
    repeats: Repeats = None


@operation(writes=True)
def decide(
    call: Call,
    ids: Annotated[list[str] | str, "Ids of the memories of a case."],
    verdict: Annotated[
        Verdict | str,
        "`keep`, `retract` or `archive` all; or keep the first, and retract (`prefer`), `supersede` or `merge` others.",
    ],
    *,
    expected: Expected = None,
    reason: Reason = None,
) -> Decided:
    """Decide a case of `review`. Proposed and pending memories that are kept become active, as do conflicting facts.

    Of two memories that are kept together, neither is taken to outdate the other again.
    In a case of the kind `deleted`, `keep` restores all that another machine has removed, and `retract` removes it.
    """
    if not ids or len(set(ids)) < len(ids):
        raise ArgumentError("`memory.decide` needs one or more different `ids`.")
    if {memory.values["id"] for memory in undecided.memories(call)}.issuperset(ids):
        _decide_removal(call, verdict)
        return Decided(list(ids))
    memories = read_current(call, list(ids), expected, pending=True)
    if verdict in ("supersede", "prefer") and len({stored.values.get("space") for stored in memories}) > 1:
        raise ArgumentError("A memory cannot supersede one of another space, or be preferred to it.")
    kept = memories[: {"keep": len(ids), "retract": 0, "archive": 0}.get(verdict, 1)]
    with Edit(call) as edit:
        edit.set({stored.node: {} for stored in memories}, overrides_lock=True)  # a second decision then fails
        if verdict == "merge":
            merge.function(call, list(ids))
        elif verdict == "supersede":
            supersede(call, {ids[0]: ids[1:]})
            edit.unsettle(successions=ids)  # the successor may begin later
        else:
            forget_all(call, ids[len(kept) :], "archived" if verdict == "archive" else "retracted")
        for stored in sorted(kept, key=lambda stored: stored.id):
            admit(call, edit, [stored])
            if verdict == "keep" or not _rivals(call, stored.id):  # else two winners would count as both true
                edit.set({stored.node: _kept(call, stored.id)}, overrides_lock=True, keeps_version=True)
        if verdict == "keep" and len(ids) == 2:
            _let_both_hold(edit, *sorted(memories, key=lambda stored: stored.id))
    return Decided(list(ids))


def _decide_removal(call: Call, verdict: Verdict | str) -> None:
    if call.is_by_model or verdict not in ("keep", "retract"):
        raise ArgumentError(
            "Another machine has removed this memory with many more. A person can `keep` or `retract` all."
        )
    if undecided.holds_erased(call) and (refusal := call.context.refusal(Action.ERASE)):
        raise refusal
    if verdict == "keep":
        undecided.restore(call, undecided.waiting(call))
    else:
        undecided.follow(call)


def _let_both_hold(edit: Edit, earlier: StoredMemory, later: StoredMemory) -> None:
    """Record that neither of two memories replaces the other."""
    known = later.values.get("holds_with")
    ids = {*map(str, known if isinstance(known, list) else ()), earlier.id}
    edit.set({later.node: {"holds_with": sorted(ids)}}, overrides_lock=True, keeps_version=True)


def _kept(call: Call, id: str) -> dict[str, Any]:
    """Return the properties that record a person's decision to keep a memory."""
    old = StoredMemory(call, id).values
    values: dict[str, Any] = {"reviewed": True, "checked_at": call.now}
    if has_passed(old.get("review_by"), call.context.now_ns):
        values["review_by"] = None
    if old.get("status") in ("proposed", "pending"):
        values["status"] = "active"
    return values


class KeptAll(Decided):
    """The result of ``keep_all``."""

    kept: Annotated[int, "Number of memories that no longer wait."] = 0


@operation(writes=True)
def keep_all(call: Call, newest: Annotated[str, "The `newest` of a review."], reason: Reason = None) -> KeptAll:
    """Keep all memories that were new at a review. Conflicts, and proposed, pending and due ones go on waiting."""
    waiting = review.function(call, limit=0).total
    found = call.rows(_KEEP_EARLIER, id=newest)
    if not found:
        raise no_memory(call, newest)
    call.rows(_KEEP_CHANGED, node=found[0][0])
    return KeptAll([newest], kept=waiting - review.function(call, limit=0).total)
