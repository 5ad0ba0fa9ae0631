"""Correct, replace, mark and merge memories."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final, cast

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Element

from ..call import Call
from ..fields import to_value
from ..graph import spaces
from ..graph.metadata import fields_of, members_of
from ..graph.names import names_by_space
from ..graph.writes import Writes
from ..inputs import Item
from ..local_time import local, referred, refers_to
from ..model import fields
from ..model.access import MODEL_PIN
from ..model.changing import Edit, topic_of
from ..model.conversation import credit_for
from ..model.cues import OF_CUES, inherited_cues, is_reworded, with_stale_vectors, without_old_cues
from ..model.fields import Use
from ..model.former import FORMER, former_in
from ..model.headings import kept_heading
from ..model.reach import REACH
from ..provenance.sources import inherit_links, revision_of
from ..schema import MEDIUM, RESTS_ON, TRUST
from ..storing.items import Stored, check, check_not_hidden, store_items
from ..storing.keys import TIMES
from ..storing.rejection import KEYS, claims
from ..storing.withholding import policy_of
from .foreign import check_not_promoted, foreign_source
from .forgetting import ENDED, IS_DERIVED, forgettable
from .stored_memory import StoredMemory

_NAMES: Final = """\
UNWIND $ids AS id MATCH (:Memory {id: id})-[r:ABOUT]->(n:Entity|Concept) RETURN id, id(r), n:Entity, n.key"""
_UNLINK: Final = "UNWIND $links AS link MATCH ()-[r]->() WHERE id(r) = link DELETE r"
_MOVE_END: Final = f"WITH $id AS id {ENDED} AND {IS_DERIVED} SET old.valid_to = $start"
_ABSORB: Final = """\
UNWIND $others AS other MATCH (m:Memory {id: $id}), (old:Memory {id: other})
CREATE (m)-[:SUPERSEDES]->(old)"""
_KEEP_WORDING: Final = """\
MATCH (m:Memory {id: $id})
CREATE (m)-[:FROM]->(:Episode {id: $episode, text: m.content, merged_as: $merged, speaker: m.speaker, space: $space,
  at: m.at, source: m.source, trust: coalesce(m.own_trust, m.trust)})"""
_BASIS: Final = f"""\
MATCH (m:Memory {{id: $id}})-[:{"|".join(RESTS_ON)}]->(n:Memory) WHERE coalesce(m.space, '') = coalesce(n.space, '')
RETURN DISTINCT n.id"""
_SESSIONS: Final = "MATCH (:Memory {id: $id})-[:IN_SESSION]->(s:Session) RETURN s.id"
_TELLING: Final = (*fields.named(Use.TELL), "about", "concepts")
"""The inputs of ``update`` that tell something new."""


def correct(
    call: Call, memory: StoredMemory, given: dict[str, Any], *, overrides_lock: bool = False, disputes: bool = True
) -> None:
    """Update a memory in place, keeping its id. ``disputes`` is whether a new text takes the old one back."""
    check_not_promoted(call, memory, given)
    if call.is_by_model and is_reworded(memory.values, given):
        check_not_hidden(call, [Item(content=given["content"], space=memory.values.get("space"))])
    named = {name: given.pop(name) for name in memory.names if name in given}
    type = given.pop("type", None)
    values = _corrected(call, memory, given, disputes)
    changed = {name: value for name, value in values.items() if value != memory.values.get(name)}
    if "revision" in changed and call.may_have_others():
        changed |= call.authors.signature(call.context.view, call.context.view.slot_of_id(Element.NODE, memory.node))
    if "content" in changed:  # also cues that stay must be named
        changed |= {name: values[name] for name in OF_CUES if values.get(name)}
    with Edit(call) as edit:
        if changed.keys() & {"at", "valid_from"}:
            call.rows(_MOVE_END, id=memory.id, start=values.get("valid_from") or values.get("at"))
        edit.set({memory.node: with_stale_vectors(changed)}, overrides_lock=overrides_lock)
        if type is not None:
            call.rows(_type_statement((*memory.types, "Memory"), type.capitalize()), id=memory.id)
        if named:
            link_names(call, memory, named)


def _corrected(call: Call, memory: StoredMemory, given: dict[str, Any], disputes: bool) -> dict[str, Any]:
    """Return all properties of a memory after a correction."""
    old = memory.values
    values = old | without_old_cues(old, to_value(given))
    has_derived_end = "ended_by" in values and "valid_to" not in given
    check(cast("Item", values | {"valid_to": None} if has_derived_end else values))
    if values.get("status") == "retracted":
        values |= claims(values)
    values["key"] = memory.key_for(values, given.keys() & TIMES)
    if values["content"] != old["content"]:
        for (session,) in call.rows(_SESSIONS, id=memory.id):
            values |= kept_heading(old, values, session)
    if "cues" in given and (given["cues"] != old.get("cues") or is_reworded(old, given)):
        values["cued"] = None if values["cues"] else False  # they are no distilling model's, and it adds none again
    if "refers_to" not in given and any(values.get(name) != old.get(name) for name in ("content", "at")):
        values["refers_to"] = _days_named(call, old, values, is_said_now=disputes and "at" not in given)
        values["own_refers_to"] = None
    if given.keys() & {"content", "object"} and revision_of(values) != revision_of(old):
        values["revision"] = revision_of(values)
    if any(values.get(name) != old.get(name) for name in ("content", "revision")):
        former = former_in(old.get(FORMER))
        if disputes:
            former = former.corrected(old, values["content"], call.context.now_ns)
        values[FORMER] = former.stored(revision=values.get("revision"))
    if "trust" in given:
        values["own_trust"] = None
    if call.is_by_model:
        values["reviewed"] = False
    if "valid_to" in given:
        values |= {"ended_by": None, "own_valid_to": None}
    values["checked_at"] = call.now
    return values


def _days_named(call: Call, old: dict[str, Any], new: dict[str, Any], is_said_now: bool) -> list[str] | None:
    """Return ``refers_to`` after a correction. An edited message still speaks from the day of its conversation."""
    from ..text.dates import referred_after_edit

    at = new.get("at") or call.now
    if not is_said_now or "message" in old or not isinstance(at, DateTime):
        return refers_to(new["content"], at, call.zone)
    first_day, today = (local(time, call.zone).days for time in (at, call.now))
    return referred_after_edit(str(old["content"]), referred(old.get("refers_to")), first_day, new["content"], today)


def rejected_claims(memory: StoredMemory, given: dict[str, Any]) -> dict[str, str]:
    """Return the properties that keep what a person corrects from being learned again.

    They name what was stored or what a model made of it, not the person's own earlier corrections.
    """
    old = memory.values
    if KEYS[0] in old and old.get("reviewed") is not False:
        return {}
    return claims(old) if revision_of(old | given) != revision_of(old) else {}


def credit(call: Call, memory: StoredMemory, given: dict[str, Any]) -> dict[str, Any]:
    """Return the source and trust of a text that a person rewrites in the window. What it rests on still caps it."""
    old = memory.values
    is_rewritten = call.is_by_window and revision_of(old | given) != revision_of(old)
    is_typed = old.get("source") == "user_input" and not credit_for(old.get("speaker"))
    is_persons = is_typed or old.get("source") == "human_curation"
    if not is_rewritten or "source" in given or is_persons:
        return {}
    return {"source": "human_curation", "trust": given.get("trust", TRUST["human_curation"])}


def _type_statement(old: Iterable[str], new: str) -> str:
    return f"MATCH (m:Memory {{id: $id}}) REMOVE m:{':'.join(old)} SET m:Memory:{new}"


def link_names(call: Call, memory: StoredMemory, named: dict[str, list[str]]) -> None:
    """Replace the memory's ``ABOUT`` relationships to entities or concepts."""
    link_all_names(call, {memory.id: (memory.values, named)})


def link_all_names(call: Call, memories: Mapping[str, tuple[Mapping[str, Any], dict[str, list[str]]]]) -> None:
    """Apply ``link_names`` to memories, given the properties and the names of each id."""
    if not memories:
        return
    writes, names = Writes(call), names_by_space(call)
    wanted: dict[tuple[str, str, str], tuple[str, str | None]] = {}
    for id, (values, named) in checked(list(memories.items())):
        space = values.get("space")
        for kind, given in named.items():
            label = "Entity" if kind == "about" else "Concept"
            if kind == "about":
                subject = [values["subject"]] if topic_of(values) else []
                given = [*names(space).resolved({**values, "about": given})["about"], *subject]
            for name in given:
                wanted.setdefault((id, label, writes.node_named(label, name, space)[1]), (name, space))
    unwanted: list[int] = []
    there: set[tuple[str, str, str]] = set()
    rows: list[Any] = call.rows(_NAMES, ids=list(memories))
    for id, link, is_entity, key in rows:
        there.add(name := (id, "Entity" if is_entity else "Concept", key))
        if name not in wanted and ("about" if is_entity else "concepts") in memories[id][1]:
            unwanted.append(link)
    missing = {link: name for link, name in wanted.items() if link not in there}
    writes.look_up(("Memory", id) for id, _, _ in missing)
    writes.look_up(writes.node_named(label, *name) for (_, label, _), name in missing.items())
    for (id, label, _), name in checked(list(missing.items())):
        writes.link("ABOUT", ("Memory", id), writes.named(label, *name))
    if unwanted:
        call.rows(_UNLINK, links=unwanted)
    writes.write()


def needs_approval(call: Call, memory: StoredMemory, given: dict[str, Any]) -> bool:
    """Return whether the policy withholds a correction: a model's change to what a memory says."""
    if not call.is_by_model or all(given[name] == memory.values.get(name) for name in given.keys() & _TELLING):
        return False
    policy = policy_of(call.context.view)
    old = memory.values | {"type": memory.type}
    new = old | ({"trust": None} if "source" in given else {}) | given
    return any(policy.withholds(call, cast("Item", item)) for item in (old, new))


def restated(call: Call, memory: StoredMemory) -> dict[str, Any]:
    """Return the inputs that a corrected copy of a memory needs beyond those that ``replace`` carries over."""
    kept = {name: memory.values.get(name) for name in ("content", "object", "valid_from", "source", "trust")}
    kept |= {"valid_to": memory.expiry, "based_on": [id for (id,) in call.rows(_BASIS, id=memory.id)]}
    return {name: value for name, value in kept.items() if value} | foreign_source(call, memory)


def replace(call: Call, memory: StoredMemory, given: dict[str, Any], withhold: bool) -> Stored:
    """Store a new memory that supersedes another. The caller has checked or overridden its lock."""
    old = memory.values
    if "content" not in given:
        raise ArgumentError("What has changed? Give the new `content`.")
    if memory.topic is not None and "object" not in given:
        raise ArgumentError(f"This is a fact, {old['object']!r} until now: give its new `object`, too.")
    item = fields.taken(old, Use.REPLACE | Use.STORE) | memory.names | inherited_cues(old, given["content"])
    if call.is_by_model:
        item |= foreign_source(call, memory)
    item |= {"type": memory.type, "supersedes": [memory.id], REACH: old.get(REACH)} | given
    if memory.named_times() is None:
        item["key"] = old["key"]
    settings = fields.taken(old | given, Use.REPLACE, without=Use.STORE)
    if item.get("pinned"):  # also if the new text repeats another memory
        settings["pinned"] = True
    with Edit(call) as edit:
        if old.get("locked"):
            edit.set({memory.node: {"locked": None}}, overrides_lock=True, keeps_version=True)
        (stored,) = store_items(call, [cast("Item", item)], with_similar=False, deliberate=True, withhold=withhold)
        if settings.get("pinned") and stored.status == "reinforced":
            check_not_promoted(call, StoredMemory(call, stored.id), settings)
        if settings:
            edit.set(
                {forgettable(call, [stored.id])[stored.id]["node"]: settings}, overrides_lock=True, keeps_version=True
            )
    return stored


def set_flag(call: Call, ids: Iterable[str], name: str, is_set: bool) -> list[str]:
    """Set or remove ``pinned`` or ``locked``, and return the ids of the memories that changed."""
    memories = StoredMemory.all(call, dict.fromkeys(ids))
    changed = [memory for memory in memories if bool(memory.values.get(name)) != is_set]
    if name == "pinned" and is_set and not call.is_by_model:  # a person's pin lifts more
        changed += [memory for memory in memories if memory.values.get(MODEL_PIN) and memory.values.get(name)]
    for memory in changed:
        check_not_promoted(call, memory, {name: is_set})
    with Edit(call) as edit:
        edit.set({memory.node: {name: is_set or None} for memory in changed}, overrides_lock=True)
    return [memory.id for memory in changed]


def set_end(call: Call, changes: list[tuple[StoredMemory, dict[str, Any]]], *, overrides_lock: bool = False) -> None:
    """Write each memory's new ``valid_to`` or hold."""
    by_node: dict[int, dict[str, Any]] = {}
    for memory, given in changes:
        values = memory.values | given
        if "valid_to" in given:
            check(cast("Item", values))
        by_node[memory.node] = given | {"key": memory.key_for(values)}
    with Edit(call) as edit:
        edit.set(by_node, overrides_lock=overrides_lock)


def merge_into(call: Call, kept: StoredMemory, others: list[StoredMemory], content: str | None) -> None:
    """Fold ``others`` into ``kept``. They are archived, since ended ones would return if it were retracted."""
    memories = [kept, *others]
    other_ids = [memory.id for memory in others]
    given = _gained(kept, others)
    if content not in (None, kept.values["content"]):
        given |= {"content": content, "trust": min(memory.values.get("trust", MEDIUM) for memory in memories)}
        given.pop("cues", None)  # they were written for one of the old texts
        space = spaces.stored(call, kept.values.get("space"))
        call.rows(_KEEP_WORDING, id=kept.id, space=space, episode=call.new_id(), merged=content)
    with Edit(call) as edit:
        edit.set({memory.node: {"status": "archived", "ended_by": kept.id} for memory in others}, keeps_version=True)
        call.rows(_ABSORB, id=kept.id, others=other_ids)
        edit.settle([])
        correct(call, kept, given, overrides_lock=content is None, disputes=False)
        inherit_links(call, kept.id, other_ids)
        edit.unsettle(trusts=[kept.id])


def _gained(kept: StoredMemory, others: list[StoredMemory]) -> dict[str, Any]:
    """Return the correction that lets one memory stand for others, wherever and as long as they would be found."""
    memories = [kept, *others]
    given: dict[str, Any] = {}
    for kind in kept.names:
        given[kind] = [name for memory in memories for name in memory.names[kind]]
    for name in fields.named(Use.MERGE):
        values = [memory.values[name] for memory in memories if memory.values.get(name)]
        if values:
            given[name] = values[0]
    given["importance"] = max(memory.values.get("importance", MEDIUM) for memory in memories)
    for other in others:  # the first memory that has a member decides its value
        if members := fields_of(other.values.get("metadata")):
            present = given.get("metadata", kept.values.get("metadata"))
            given["metadata"], _ = members_of(members | fields_of(present), present)
    if kept.own_expiry is not None:
        ends = [memory.own_expiry for memory in memories]
        latest = None if None in ends else max(filter(None, ends), key=DateTime.utc_ns)
        if latest != kept.own_expiry:
            given["held_expiry" if kept.values.get("held") else "valid_to"] = latest
    return given
