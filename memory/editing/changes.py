"""Correct, replace, merge, forget and revive memories."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import product
from typing import Any, Final, cast

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import DateTime
from memoradb.core.values import Value

from ..call import Call
from ..fields import to_value
from ..graph import spaces
from ..graph.facts import Topic, settle_again
from ..graph.names import Names
from ..graph.predicates import Predicate
from ..graph.validity import Affected, settle_successions
from ..graph.writes import Writes, check_hold, check_lock
from ..inputs import Item
from ..local_time import has_passed, refers_to
from ..model.visibility import ADMITTED, check_visible, is_admitted, no_memory
from ..provenance.sources import inherit_links, revision_of
from ..schema import CURRENT, MEDIUM, RESTS_ON, STALE_VECTORS, TRUST, MemoryType
from ..storing.items import TIMES, Stored, check, keys_of, store_items
from ..storing.rejection import KEYS, claims, retraction
from ..storing.withholding import policy_of

_MEMORY: Final = """\
MATCH (m:Memory {id: $id})
RETURN id(m), m {.*}, labels(m), [(m)-[:ABOUT]->(e:Entity) | e.name], [(m)-[:ABOUT]->(c:Concept) | c.name]"""
_SET: Final = "MATCH (m:Memory {id: $id}) SET m += $values"
_UNLINK: Final = "MATCH (:Memory {{id: $id}})-[r:ABOUT]->(n:{}) WHERE NOT n.key IN $keys DELETE r"
_HELD: Final = """\
MATCH (m:Memory {id: $id})
RETURN m {.status, .locked, .held, .ended_by, .content, .subject, .predicate, .object, .space, .project}"""
_ENDED: Final = """\
MATCH (m:Memory {id: $id})-[:SUPERSEDES]->(old:Memory {ended_by: $id, status: 'ended'})
WHERE NOT coalesce(old.locked, false)"""
_IS_DERIVED: Final = "old.own_valid_to IS NULL AND old.valid_to = coalesce(m.valid_from, m.at)"
"""Earlier releases did not set ``own_valid_to``, so the times are compared too."""
_MOVE_END: Final = f"{_ENDED} AND {_IS_DERIVED} SET old.valid_to = $start"
_HAND_OVER: Final = f"""\
{_ENDED}
MATCH (next:Memory {{id: $next}}) WHERE next <> old
SET old.ended_by = $next, old.valid_to =
  CASE WHEN {_IS_DERIVED} THEN coalesce(next.valid_from, next.at) ELSE old.valid_to END
CREATE (next)-[:SUPERSEDES]->(old)"""
_RESTORE: Final = f"""\
{_ENDED}
SET old.valid_to = CASE WHEN {_IS_DERIVED} THEN null ELSE old.valid_to END
SET old.status = 'active', old.ended_by = null, old.own_valid_to = null
RETURN old.id, old.subject, old.predicate, old.space, old.project"""
_SAME_SPACE: Final = "coalesce(m.space, '') = coalesce(old.space, '')"
"""Stores of version 0.1.0 can have ``SUPERSEDES`` and ``replaces`` that cross spaces."""
_END_AGAIN: Final = f"""\
MATCH (m:Memory {{id: $id}})-[:SUPERSEDES]->(old:Memory)
WHERE old.status IN $current AND NOT coalesce(old.locked, false) AND {_SAME_SPACE}
SET old.own_valid_to = old.valid_to
SET old.status = 'ended', old.ended_by = $id, old.valid_to = coalesce(old.valid_to, m.valid_from, m.at)"""
_DETACH_SUCCESSORS: Final = "MATCH (:Memory {id: $id})<-[r:SUPERSEDES]-() DELETE r"
_SUPERSEDE: Final = f"""\
UNWIND $others AS other MATCH (m:Memory {{id: $id}}), (old:Memory {{id: other}}) WHERE {_SAME_SPACE}
MERGE (m)-[:SUPERSEDES]->(old)
SET old.status = CASE old.status WHEN 'pending' THEN 'archived' ELSE old.status END
RETURN old.id, old.locked"""
_SAME_KEY: Final = """\
MATCH (m:Memory {key: $key}) WHERE m.status IN $current AND coalesce(m.space, '') = coalesce($space, '')
  AND coalesce(m.project, '') = coalesce($project, '')
RETURN m.id"""
_ABSORB: Final = """\
UNWIND $others AS other MATCH (m:Memory {id: $id}), (old:Memory {id: other})
SET old.status = 'archived', old.ended_by = $id
CREATE (m)-[:SUPERSEDES]->(old)"""
_KEEP_WORDING: Final = """\
MATCH (m:Memory {id: $id})
CREATE (m)-[:FROM]->(:Episode {id: $episode, text: m.content, merged_as: $merged, speaker: m.speaker, space: $space,
  at: m.at, source: m.source, trust: coalesce(m.own_trust, m.trust)})"""
_BASIS: Final = f"""\
MATCH (m:Memory {{id: $id}})-[:{"|".join(RESTS_ON)}]->(n:Memory) WHERE coalesce(m.space, '') = coalesce(n.space, '')
RETURN DISTINCT n.id"""
_CARRIED: Final = (
    *("speaker", "role", "space", "project", "importance", "confidence", "subject", "predicate", "object"),
    "metadata",
)
"""Properties that a replacement inherits from the old memory unless the caller overrides them."""
_SAID: Final = ("content", "object", "speaker", "about", "concepts", "valid_from")
"""The inputs of ``update`` that tell something new."""
_SETTINGS: Final = ("pinned", "locked", "review_by")
"""Inherited properties that only ``update`` can set."""


class Known:
    """The current state of a memory that is about to be updated."""

    def __init__(self, call: Call, id: str) -> None:
        rows = call.rows(_MEMORY, id=id)
        if not rows:
            raise no_memory(call, id)
        self.id = id
        self.values: dict[str, Any]
        self.node, self.values, labels, about, concepts = rows[0]
        check_visible(call, id, self.node)
        self.types = [label for label in labels if label.lower() in MemoryType.NAMES]
        self.names = {"about": about, "concepts": concepts}
        self.version: int = self.values.get("version", 1)

    @property
    def topic(self) -> Topic | None:
        """The subject, predicate, space and project, or None if the memory is not a fact."""
        subject, predicate, space, project = map(self.values.get, ("subject", "predicate", "space", "project"))
        return None if subject is None or predicate is None else (subject, predicate, space, project)

    @property
    def is_current(self) -> bool:
        """Whether the memory is neither ended nor forgotten."""
        return self.values.get("status", "active") in CURRENT

    @property
    def expiry(self) -> DateTime | None:
        """Its ``valid_to``, unless another memory ends it."""
        end = self.values.get("valid_to")
        return end if isinstance(end, DateTime) and "ended_by" not in self.values else None

    def check(self, expected: int | None, overrides_lock: bool) -> None:
        """Raise ``ArgumentError`` if the memory is not current at the ``expected`` version, or is locked."""
        if expected is not None and expected != self.version:
            raise ArgumentError(
                f"Memory `{self.id}` is no longer at version {expected} but at {self.version}.",
                hint=f"It says now: {self.values['content'][:200]}",
            )
        if expected is not None and (status := self.values.get("status", "active")) not in (*CURRENT, "pending"):
            raise ArgumentError(f"Memory `{self.id}` is now {status}.", hint="Omit `expected` to change it anyway.")
        check_lock(self.id, self.values.get("locked") and not overrides_lock)

    def named_times(self) -> tuple[str, ...] | None:
        """Return the names of the time properties hashed into the key, or None for a caller-supplied key."""
        values = self.values
        for names in product(*((name, None) for name in TIMES)):
            item = {name: values.get(name) for name in ("speaker", "space", "metadata", *filter(None, names))}
            if values.get("key") in keys_of(cast("Item", item), values["content"]):
                return tuple(filter(None, names))
        return None

    def key_for(self, values: dict[str, Any], further_times: Iterable[str] = ()) -> Value:
        """Return the key that the memory has with these properties."""
        if (times := self.named_times()) is None:
            return self.values.get("key")
        said = ("speaker", "space", "metadata", *times, *further_times)
        return keys_of(cast("Item", {name: values.get(name) for name in said}), values["content"])[0]


def correct(call: Call, known: Known, given: dict[str, Any]) -> None:
    """Update a memory in place, keeping its id."""
    named = {name: given.pop(name) for name in known.names if name in given}
    type = given.pop("type", None)
    values = known.values | to_value(given)
    has_derived_end = "ended_by" in values and "valid_to" not in given
    check(cast("Item", values | {"valid_to": None} if has_derived_end else values))
    if values.get("status") == "retracted":
        values |= claims(values)
    values["key"] = known.key_for(values, given.keys() & TIMES)
    if values["content"] != known.values["content"]:
        values |= STALE_VECTORS
    if any(values.get(name) != known.values.get(name) for name in ("content", "at")):
        values["refers_to"] = refers_to(values["content"], values.get("at") or call.now, call.zone)
    if given.keys() & {"content", "object"} and (revision := revision_of(values)) != revision_of(known.values):
        values["revision"] = revision
    if "trust" in given:
        values["own_trust"] = None
    if call.is_by_model:
        values["reviewed"] = False
    if "valid_to" in given:
        check_hold(known.id, values.get("held"))
        values |= {"ended_by": None, "own_valid_to": None}
    values |= {"version": known.version + 1, "checked_at": call.now}
    changed = {name: value for name, value in values.items() if value != known.values.get(name)}
    if changed.keys() & {"at", "valid_from"}:
        call.rows(_MOVE_END, id=known.id, start=values.get("valid_from") or values.get("at"))
    call.rows(_SET, id=known.id, values=changed)
    if given.keys() & {*TIMES, "locked"}:
        settle_successions(call, [known.id])
    if "trust" in given:
        from ..provenance.derivation import settle_trust, slots_of  # loads NumPy

        settle_trust(call, slots_of(call, [known.id]))
    if type is not None:
        call.rows(_type_statement((*known.types, "Memory"), type.capitalize()), id=known.id)
    if named:
        link_names(call, known, named)
    if known.topic is not None:
        settle_again(call, [known.topic])


def rejected_claims(known: Known, given: dict[str, Any]) -> dict[str, str]:
    """Return the properties that keep what a person corrects from being learned again.

    They name what was stored or what a model made of it, not the person's own earlier corrections.
    """
    old = known.values
    if KEYS[0] in old and old.get("reviewed") is not False:
        return {}
    return claims(old) if revision_of(old | given) != revision_of(old) else {}


def credit(call: Call, known: Known, given: dict[str, Any]) -> dict[str, Any]:
    """Return the source and trust of a text that a person rewrites in the window. What it rests on still caps it."""
    old = known.values
    is_rewritten = call.is_by_window and revision_of(old | given) != revision_of(old)
    if not is_rewritten or "source" in given or old.get("source") in ("user_input", "human_curation"):
        return {}
    return {"source": "human_curation", "trust": given.get("trust", TRUST["human_curation"])}


def _type_statement(old: Iterable[str], new: str) -> str:
    return f"MATCH (m:Memory {{id: $id}}) REMOVE m:{':'.join(old)} SET m:Memory:{new}"


def link_names(call: Call, known: Known, named: dict[str, list[str]]) -> None:
    """Replace the memory's ``ABOUT`` relationships to entities or concepts."""
    writes, space = Writes(call), known.values.get("space")
    for kind, names in named.items():
        label = "Entity" if kind == "about" else "Concept"
        subject = [known.values["subject"]] if kind == "about" and known.topic is not None else []
        meant = Names(call, space).resolved({**known.values, "about": names})["about"] if kind == "about" else names
        nodes = [writes.named(label, name, space) for name in (*meant, *subject)]
        old = {writes.named(label, name, space) for name in known.names[kind]}
        for node in dict.fromkeys(nodes):
            if node not in old:
                writes.link("ABOUT", ("Memory", known.id), node)
        call.rows(_UNLINK.format(label), id=known.id, keys=[node[1] for node in nodes])
    writes.write()


def needs_approval(call: Call, known: Known, given: dict[str, Any]) -> bool:
    """Return whether the policy withholds a correction: a model's change to what a memory says."""
    if not call.is_by_model or all(given.get(name) in (None, known.values.get(name)) for name in _SAID):
        return False
    policy, old = policy_of(call.context.view), known.values | {"type": "".join(known.types[:1]).lower()}
    new = old | ({"trust": None} if "source" in given else {}) | given
    return any(policy.withholds(call, cast("Item", item)) for item in (old, new))


def restated(call: Call, known: Known) -> dict[str, Any]:
    """Return the inputs that a corrected copy of a memory needs beyond those that ``replace`` carries over."""
    kept = {name: known.values.get(name) for name in ("content", "object", "valid_from", "source", "trust")}
    kept |= {"valid_to": known.expiry, "based_on": [id for (id,) in call.rows(_BASIS, id=known.id)]}
    return {name: value for name, value in kept.items() if value}


def supersede(call: Call, id: str, others: Iterable[str]) -> None:
    """End memories in favour of another. Those that are gone or in another space are skipped."""
    for other, locked in call.rows(_SUPERSEDE, id=id, others=sorted({*others})):
        check_lock(other, locked)
    call.rows(_END_AGAIN, id=id, current=list(CURRENT))


def admit(call: Call, known: Known) -> None:
    """Apply what storing a withheld memory put off. The caller makes it current, and settles its topic."""
    values = known.values
    own_key = values.get("key") if known.named_times() is None else None
    scope = {name: values.get(name) for name in ("space", "project")}
    same_key = call.rows(_SAME_KEY, key=own_key, **scope, current=list(CURRENT))
    supersede(call, known.id, [*values.get("replaces", ()), *(id for (id,) in same_key)])
    if known.topic and "functional" in values:
        Predicate.read(call, known.topic[1]).declare(call, values["functional"])
    call.rows(_SET, id=known.id, values=ADMITTED | {"replaces": None, "functional": None})


def replace(call: Call, known: Known, given: dict[str, Any], withhold: bool) -> Stored:
    """Store a new memory that supersedes ``known``."""
    if "content" not in given:
        raise ArgumentError("What has changed? Give the new `content`.")
    if known.topic is not None and "object" not in given:
        raise ArgumentError(f"This is a fact, {known.values['object']!r} until now: give its new `object`, too.")
    item = {name: known.values.get(name) for name in _CARRIED} | known.names
    item |= {"type": known.types[0].lower() if known.types else None, "supersedes": [known.id]} | given
    if known.named_times() is None:
        item["key"] = known.values["key"]
    if known.values.get("locked"):  # the caller has overridden the lock
        call.rows(_SET, id=known.id, values={"locked": None})
    (stored,) = store_items(call, [cast("Item", item)], with_similar=False, deliberate=True, withhold=withhold)
    settings = {name: value for name in _SETTINGS if (value := given.get(name, known.values.get(name))) is not None}
    if settings:
        call.rows(_SET, id=stored.id, values=settings)
    return stored


def forget_one(call: Call, id: str, mode: str) -> tuple[str, list[str]]:
    """Retract or archive a memory. Return its status and the ids of memories that become current again."""
    return forget_all(call, [id], mode)[id]


def forget_all(call: Call, ids: Iterable[str], mode: str) -> dict[str, tuple[str, list[str]]]:
    """Return ``forget_one`` for each id, settling each topic only after the last of its facts."""
    outcomes: dict[str, tuple[str, list[str]]] = {}
    last: dict[Any, str] = {}
    for id in dict.fromkeys(ids):
        found = call.rows(_HELD, id=id)
        if not found:
            raise no_memory(call, id)
        ((memory,),) = found
        check_lock(id, memory["locked"])
        check_hold(id, memory["held"])
        if memory["status"] in ("retracted", mode):
            outcomes[id] = memory["status"], []
            continue
        call.rows(_SET, id=id, values=retraction(memory) if mode == "retracted" else {"status": mode})
        if mode == "retracted" and memory["status"] == "ended":  # what it had replaced stays outdated
            call.rows(_HAND_OVER, id=id, next=memory["ended_by"])
        restored = call.rows(_RESTORE, id=id) if mode == "retracted" else []
        settle_successions(call, [id])
        outcomes[id] = mode, [old for old, *_ in restored if call.rows(_HELD, id=old)[0][0]["status"] != "ended"]
        topics = [
            (memory["subject"], memory["predicate"], memory["space"], memory["project"]),
            *(row[1:] for row in restored),
        ]
        last |= {topic: id for topic in topics if None not in topic[:2]}
    for topic, id in last.items():
        outcomes[id][1].extend(settle_again(call, [topic]))
    return outcomes


def revive_one(call: Call, known: Known) -> bool:
    """Make a memory current, and end those it had superseded. Return False if it is current already."""
    has_expired = known.is_current and has_passed(known.expiry, call.context.now_ns)
    if known.is_current and not has_expired:
        return False
    check_lock(known.id, known.values.get("locked"))
    if not is_admitted(known.values):
        admit(call, known)
    values: dict[str, Value] = {"status": "active", "version": known.version + 1, "checked_at": call.now}
    if has_expired:
        values |= {"valid_to": None, "key": known.key_for(known.values | {"valid_to": None})}
    elif known.values["status"] == "ended" or "ended_by" in known.values:
        values |= {"ended_by": None, "valid_to": None, "own_valid_to": None}
    if known.values.get("status") == "retracted":
        values |= dict.fromkeys(KEYS)
    call.rows(_SET, id=known.id, values=values)
    call.rows(_DETACH_SUCCESSORS, id=known.id)
    call.rows(_END_AGAIN, id=known.id, current=list(CURRENT))
    settle_successions(call, [known.id])
    if known.topic is not None:
        settle_again(call, [known.topic])
        later = Known(call, known.id).values.get("ended_by")
        if later and known.values["status"] == "ended":  # a forgotten fact returns to its place in the past
            raise ArgumentError(f"The later fact `{later}` ends memory `{known.id}`.", hint="Retract that first.")
    return True


def set_flag(call: Call, ids: Iterable[str], name: str, is_set: bool) -> list[Known]:
    """Set or remove ``pinned`` or ``locked``, and return the memories that changed."""
    memories = [Known(call, id) for id in dict.fromkeys(ids)]
    changed = [known for known in memories if bool(known.values.get(name)) != is_set]
    for known in changed:
        call.rows(_SET, id=known.id, values={name: is_set or None, "version": known.version + 1})
    if name == "locked" and not is_set:  # a locked memory has kept its validity
        Affected(call, [known.id for known in changed]).settle(keeps_ends=True)
    return changed


def set_end(call: Call, changes: list[tuple[Known, dict[str, Any]]]) -> None:
    """Write each memory's new ``valid_to`` or hold, and settle the facts among them."""
    for known, given in changes:
        values = known.values | given
        if "valid_to" in given:
            check(cast("Item", values))
        call.rows(_SET, id=known.id, values=given | {"key": known.key_for(values), "version": known.version + 1})
    settle_again(call, [known.topic for known, _ in changes if known.topic])


def merge_into(call: Call, kept: Known, others: list[Known], content: str | None) -> None:
    """Fold ``others`` into ``kept``. They are archived, since ended ones would return if it were retracted."""
    for known in others:
        check_hold(known.id, known.values.get("held"))
    memories = [kept, *others]
    given: dict[str, Any] = {kind: [name for known in memories for name in known.names[kind]] for kind in kept.names}
    given["importance"] = max(known.values.get("importance", MEDIUM) for known in memories)
    if any(known.values.get("pinned") for known in others):
        given["pinned"] = True
    if content not in (None, kept.values["content"]):
        given |= {"content": content, "trust": min(known.values.get("trust", MEDIUM) for known in memories)}
        space = spaces.stored(call, kept.values.get("space"))
        call.rows(_KEEP_WORDING, id=kept.id, space=space, episode=call.new_id(), merged=content)
    call.rows(_ABSORB, id=kept.id, others=[known.id for known in others])
    settle_successions(call, [known.id for known in others])
    correct(call, kept, given)
    inherit_links(call, kept.id, [known.id for known in others])
    settle_again(call, [known.topic for known in others if known.topic])
