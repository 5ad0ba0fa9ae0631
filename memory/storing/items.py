"""Store a text as a new memory, or as further evidence for an existing one.

The memories that a text may repeat are found by ``key``, which ``keys`` computes unless the caller supplies one. It
repeats one of them if it has the same wording and means the same days.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache
from typing import Annotated, Any, Final, NamedTuple, TypeAlias, cast

from msgspec import field

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError
from memoradb.core.limits import ORIGIN_TEXT_MAX
from memoradb.core.ram.garbage import collection_deferred
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Value

from ..call import Call
from ..fields import to_value
from ..graph.facts import Fact, Settled, Told, hold
from ..graph.metadata import fields_of, members_of
from ..graph.names import names_by_space
from ..graph.predicates import predicate_name
from ..graph.separating import make_schema_of_spaces
from ..graph.writes import Node, Writes
from ..inputs import Item
from ..local_time import days_meant, has_passed, is_announced, refers_to
from ..model import fields
from ..model.access import MODEL_PIN
from ..model.changing import Edit, check_lock
from ..model.cues import tidied
from ..model.fields import Use
from ..model.reach import REACH, Extent, Reach, folder_of, reach_of
from ..model.visibility import IS_ADMITTED, WAITING, no_memory, text_of
from ..model.withdrawals import How, Withdrawal
from ..operation import Repeats, Written, joined_notes
from ..provenance.sources import accept_sources, basis_of, record_origin
from ..schema import CURRENT, MEDIUM, RESTS_ON, make_schema, possible_values
from ..search.similar import SIMILAR_MAX, WRITER_WAIT_SECONDS, Similar, similar_to_each
from ..text.normalising import is_repetition
from ..text.secrets import Masked
from .conversations import Conversations
from .keys import TIMES, keys_of
from .own_text import as_spoken, spoken_part
from .rejection import Rejections
from .unwanted import Unwanted
from .withholding import is_by_person, pins_foreign, policy_of

_KNOWN: Final = f"""\
UNWIND $keys AS key MATCH (m:Memory {{key: key}})
WHERE {IS_ADMITTED} OR m.status <> 'archived'
RETURN key, m.space, m.project, m.id, m.status, m.content, m.at, m.ended_by, m.valid_to, m.locked"""
_SOURCE: Final = "MATCH (m:Memory {id: $id}) RETURN m.source, m.trust"
_TEXTS: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id, m.content"
_SPACE: Final = "MATCH (m:Memory {id: $id}) RETURN m.space"
_TOPICS: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id}) WHERE m.predicate IS NOT NULL
RETURN m.subject, m.predicate, m.space, m.project"""
_LINKED: Final = "MATCH (:Memory {id: $id})-[r]->(n) RETURN type(r), labels(n), coalesce(n.id, n.key)"
_PUT_OFF: Final = "MATCH (m:Memory {id: $id}) RETURN id(m), coalesce(m.replaces, [])"
_WAY_BACK: Final = "if the user says that it is true, store again with this id in `supersedes`"
_METADATA: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id, id(m), m.metadata"
_MESSAGE_STAYS: Final = "A message stays as it was said. Your text is a memory of its own, which corrects it."
WAS_UNWANTED: Final = "the user did not want this kept; only they can store it again"
WAS_HIDDEN: Final = "the user did not want this kept; only they can restore it, with `memoradb memory revive`"
FLAGS: Final = ("pinned", "personal")
"""The inputs that are stored only if they are true."""
_UNSET: Final[dict[str, Any]] = dict.fromkeys(fields.named(Use.STORE))
"""The inputs that are stored as properties."""
_DAYS: Final = range(-719_162, 2_932_897)
"""The years 1 to 9999, which clients can represent, in days since 1970."""
_HOLDS: Final = ("status", "valid_to", "ended_by", "locked")
_HELD: Final = "MATCH (m:Memory {id: $id}) RETURN m.status, m.valid_to, m.ended_by, m.locked"

_Scope: TypeAlias = tuple[str | None, str | None]
"""A space and a project."""


class _Known(NamedTuple):
    """A stored or planned memory with the key of an item."""

    id: str
    status: str
    text: str
    at: object


class Stored(Written):
    """The result of storing one text."""

    id: Annotated[str, "The memory's id."]
    status: Annotated[
        str, "created, reinforced (known), conflict (of facts), rejected (retracted before) or pending (approval)."
    ]
    ended: Annotated[list[str], "Ids of the memories it superseded."] = field(default_factory=list)
    similar: Annotated[list[Similar], "Similar memories. If one is outdated, store again with `supersedes`."] = field(
        default_factory=list
    )
    masked: Masked = None
    note: Annotated[str | None, "A problem with `metadata` or `cues`, or that `similar` did without the model."] = None
    repeats: Repeats = None
    holds: Annotated[
        str | None,
        "For a model: `in this project`, `outside repositories`, both of these, `everywhere` or `nowhere`.",
    ] = None


@collection_deferred()  # the planned writes would survive young collections, and so bring on full ones
def store_items(
    call: Call,
    items: Sequence[Item],
    *,
    with_similar: bool,
    deliberate: bool = False,
    withhold: bool = False,
    despite: Collection[str] = (),
    are_standing: bool = False,
) -> list[Stored]:
    """Store all items in the caller's transaction, except retracted claims unless they are ``deliberate``.

    With ``withhold``, they wait for approval whatever the policy says. ``despite`` names the hidden memories that
    a deliberate model may repeat. With ``are_standing``, an item with a key repeats its memory whatever days it names.
    """
    for item in items:
        check(item)
    if reasons := dict.fromkeys(filter(None, (item.get("reason") for item in items))):
        call.context.origin(reason="; ".join(reasons)[:ORIGIN_TEXT_MAX])
    (make_schema_of_spaces if any(item.get("space") for item in items) else make_schema)(call)
    if call.context.caller.spaces is not None:  # the guard stores the default space as an absent property
        items = [cast("Item", item | {"space": item.get("space") or None}) for item in checked(items)]
    names = names_by_space(call)
    items = [names(item.get("space")).resolved(item) for item in checked(items)]
    items, corrected = _with_corrections(call, items, withhold)
    items, notes = _converted(items, "metadata", dict, members_of)
    items, notes_on_cues = _converted(items, "cues", str | list, tidied)
    now, zone = call.now, call.zone
    keys = [[key] if (key := item.get("key")) else keys_of(item, item["content"], now, zone) for item in checked(items)]
    for place, item in enumerate(checked(items)):
        items[place] = as_spoken(item) or item  # `store` must answer with an id, so it keeps a bare quotation
        if items[place] is not item and not item.get("key"):
            keys[place] = keys_of(item, items[place]["content"], now, zone) + keys[place]
    for place in corrected:
        from .corrections import own_keys

        keys[place] = own_keys(call, keys[place])
    if deliberate and call.is_by_model:
        check_not_hidden(call, items, despite)
    storing = _Storing(call, keys, () if deliberate else items, withhold, are_standing)
    if len(items) > 1:
        storing.look_up(items)
        call.state.ids.prepare(len(items), call.context.random)
    all_stored = list(map(storing.store, checked(items), (key for key, *_ in keys)))
    for place, note in notes.items():
        all_stored[place].note = joined_notes(all_stored[place].note, note)
    for place, note in notes_on_cues.items():
        all_stored[place].note = joined_notes(all_stored[place].note, note)
    storing.settle()
    if with_similar:  # search before writing: it is faster, and excludes the new memories
        _add_similar(call.guarded, items, all_stored)
        if any(item.get("cues") for item in items):
            _note_common_cues(call.guarded, items, all_stored)
    storing.write()
    _renew_metadata(call, [(items[place], all_stored[place]) for place in notes if items[place].get("key")])
    for place, messages in corrected.items():
        _attach(call, items[place], all_stored[place], messages)
    return all_stored


def _with_corrections(call: Call, items: Sequence[Item], waits: bool) -> tuple[list[Item], dict[int, list[Any]]]:
    """Keep a model's items from superseding messages. Return them, and by their places the messages they correct."""
    converted = list(items)
    corrected: dict[int, list[Any]] = {}
    for place, item in enumerate(checked(items) if call.is_by_model else ()):
        if item.get("supersedes") or item.get("key"):
            from .corrections import as_correction  # loads NumPy

            converted[place], messages = as_correction(call, item, waits)
            if messages:
                corrected[place] = messages
    return converted, corrected


def _renew_metadata(call: Call, keyed: Sequence[tuple[Item, Stored]]) -> None:
    """Set the given fields on each memory that already had its item's key and text, as ``update`` does."""
    repeated = [(item, stored) for item, stored in keyed if stored.status == "reinforced"]
    if not repeated:
        return
    rows: list[Any] = call.rows(_METADATA, ids=[stored.id for _, stored in repeated])
    members = {id: old for id, _, old in rows}
    for item, stored in repeated:
        members[stored.id], note = members_of(fields_of(item.get("metadata")), members[stored.id])
        stored.note = stored.note or note
    with Edit(call) as edit:
        edit.set({node: {"metadata": members[id]} for id, node, old in rows if members[id] != old})


def _attach(call: Call, item: Item, stored: Stored, messages: list[Any]) -> None:
    """Let a stored item follow the messages that it corrects, and say so in its result."""
    from .corrections import link_correction

    if stored.status != "rejected":
        link_correction(call, stored.id, item.get("space"), messages)
        ids = {message["id"] for message in messages}
        stored.similar = [other for other in stored.similar if other.id not in ids]
        stored.note = joined_notes(stored.note, _MESSAGE_STAYS)


def check_not_hidden(call: Call, items: Sequence[Item], despite: Collection[str] = ()) -> None:
    """Raise ``ArgumentError`` if an item repeats a hidden memory, which not even a deliberate model may bring back."""
    rejections, unwanted = Rejections(call, items, despite=despite), Unwanted(call)
    for item in checked(items):
        if unwanted.has_item(item) and not is_by_person(call, item):
            raise ArgumentError(f"This cannot be stored: {WAS_UNWANTED}.", hint="Nothing was stored.")
        for id, is_hidden in rejections.of(item):
            if is_hidden:
                raise ArgumentError(f"This repeats memory `{id}`: {WAS_HIDDEN}.", hint="Nothing was stored.")


def _converted(
    items: Sequence[Item], name: str, kind: Any, convert: Callable[[Any], tuple[object, str | None]]
) -> tuple[list[Item], dict[int, str | None]]:
    """Return the items with an input in its stored form, and by their places the notes on it."""
    converted: list[Any] = list(items)
    notes: dict[int, str | None] = {}
    for place, item in enumerate(checked(items)):
        if isinstance(given := item.get(name), kind):
            stored, notes[place] = convert(given)
            converted[place] = {**item, name: stored}
    return converted, notes


def _note_common_cues(call: Call, items: Sequence[Item], all_stored: Sequence[Stored]) -> None:
    """Tell the caller of cues that are not searched, because most memories have them."""
    from ..ranking.cues import cues_of  # loads NumPy
    from ..selecting.corpus import Corpus

    in_space = cache(lambda space: cues_of(call, Corpus(call, space, CURRENT, noted=False)))
    for item, stored in zip(checked(items), all_stored, strict=True):
        if (own := item.get("cues")) and (known := in_space(item.get("space"))) and (common := known.ignored(own)):
            note = f"Most memories have these `cues`, so they are not searched: {', '.join(common)}."
            stored.note = joined_notes(stored.note, note)


def _add_similar(call: Call, items: Sequence[Item], all_stored: Sequence[Stored]) -> None:
    """Complete the lists of similar memories, searching each space and project for all its items together."""
    spaces: dict[_Scope, list[tuple[str, Stored, set[str]]]] = {}
    for item, stored in zip(checked(items), all_stored, strict=True):
        if stored.status not in ("reinforced", "rejected"):
            known = {*stored.ended, *(similar.id for similar in stored.similar)}
            spaces.setdefault(_scope(item), []).append((item["content"], stored, known))
    for (space, project), new in spaces.items():
        asked = [(text, SIMILAR_MAX + len(known)) for text, _, known in new]
        projects, missed = [project] if project else [], list[str]()
        each = similar_to_each(
            call, asked, space, projects=projects, on_miss=missed.append, wait_seconds=WRITER_WAIT_SECONDS
        )
        for (_, stored, known), found in zip(checked(new), each, strict=True):
            stored.similar = [*stored.similar, *(one for one in found if one.id not in known)][:SIMILAR_MAX]
            stored.note = joined_notes(stored.note, *missed)


class _Storing:
    """Plans the writes of one call item by item, then applies them together."""

    def __init__(
        self, call: Call, keys: list[list[str]], rejectable: Sequence[Item], withhold: bool, are_standing: bool
    ) -> None:
        self._are_standing = are_standing
        self._call, self._withhold, self._policy = call, withhold, policy_of(call.context.view)
        self._existing: dict[tuple[str, _Scope], list[list[Value]]] = {}
        """The stored memories that have one of ``keys``, by key, space and project."""
        self._locked: set[Value] = set()
        present = {key: same[0] for same in keys for key in same}
        possible = possible_values(call, "key", present)
        for key, space, project, *memory, locked in call.rows(_KNOWN, keys=possible) if possible else ():
            if locked:
                self._locked.add(memory[0])
            if isinstance(space, str | None) and isinstance(project, str | None):
                self._existing.setdefault((present[key], (space, project)), []).append(memory)
        retracted = [id for same in self._existing.values() for id, status, *_ in same if status == "retracted"]
        self._rejections = Rejections(call, rejectable, retracted if rejectable else ())
        self._unwanted = Unwanted(call)
        self._told: dict[str, Stored] = {}
        """The result of each new fact, by id."""
        self._unsettled: list[str] = []
        """Ids of the memories that may enter or leave a conflict without a new fact."""
        self._irregular: list[str] = []
        """Ids of the memories whose end or successor may not be simply that of the last ``SUPERSEDES``."""
        self._writes = Writes(call)
        self._conversations = Conversations(call, self._writes)
        self._facts = Told(call)
        self._new: dict[str, dict[str, Any]] = {}
        """Properties of the new memories, by id."""
        self._keys: dict[tuple[str, _Scope], list[str]] = {}
        """Ids of the new memories for each key, space and project."""
        self._changed: dict[str, dict[str, Value]] = {}
        """Pending validity changes of existing memories, by id."""
        self._gained: dict[str, list[str]] = {}
        """Further sources of the memories that were repeated, by id."""

    def look_up(self, items: Sequence[Item]) -> None:
        """Find the sessions, entities and concepts of all items together."""
        nodes: list[Node] = []
        for item in checked(items):
            space = item.get("space")
            if (session := item.get("session")) is not None:
                nodes.append(self._writes.node("Session", session, space))
            for label, name in _names_in(item):
                nodes.append(self._writes.node_named(label, name, space))
        self._writes.look_up(nodes)

    def settle(self) -> None:
        """Plan the ends and conflicts that were put off until all items were known."""
        for settled in self._facts.finish():
            self._apply(settled)

    def write(self) -> None:
        """Apply the planned writes."""
        self._conversations.plan()
        self._note_replaced()
        hold(self._call, self._changed)
        self._writes.write()
        self._conversations.finish()
        if "hidden" in self._call.context.view.property_keys():
            nodes: list[Any] = [self._writes.id_of(("Memory", id)) for id in self._new]
            self._call.created += nodes
        if not (self._unsettled or self._irregular or self._gained):
            return
        with Edit(self._call) as edit:
            topics: list[Any] = self._call.rows(_TOPICS, ids=self._unsettled) if self._unsettled else []
            edit.unsettle(successions=self._irregular, trusts=self._gained, topics=topics)
            if self._gained:
                accept_sources(self._call, self._gained)

    def _note_replaced(self) -> None:
        """Note the stored memories that new ones have ended."""
        ends = {id: holds["ended_by"] for id, holds in self._changed.items() if holds.get("ended_by") in self._new}
        rows: list[Any] = self._call.rows(_TEXTS, ids=list(ends)) if ends else []
        for id, text in rows:
            successor = self._new[str(ends[id])]
            self._call.withdrawals.append(Withdrawal(id, How.REPLACED, str(text), successor["content"]))

    def store(self, item: Item, key: str) -> Stored:
        """Plan the writes for one item, given its key, and return its result."""
        superseded = dict.fromkeys(item.get("supersedes") or ())
        for id in superseded:
            self._check_space(id, item, "supersede")
        for link in item.get("relates") or ():
            if link["relation"] == "contradicts":
                self._check_space(link["id"], item, "contradict")
        similar: list[Similar] = []
        waits = self._withhold or self._policy.withholds(self._call, item) or pins_foreign(self._call, item)
        # The key of a dated fact has its dates, so repeating one that has ended does not begin it again.
        is_history = item.get("subject") and item.get("valid_from") and not item.get("key") and not superseded
        for known in self._known(key, item):
            id, status, text, _ = known
            is_same = self._is_repeated_by(item, known)
            if not is_same and not item.get("key"):
                continue
            is_known = status in CURRENT or status == "archived" or (status == "ended" and is_history)
            if is_same and status == "pending" and not is_by_person(self._call, item):
                self._put_off(id, superseded.keys() - {id})
                return Stored(id, "pending")
            if is_same and is_known and id not in superseded:
                if id not in self._locked:  # nothing unapproved gets attached to it
                    bare = Item(content=text, source=item.get("source"), space=item.get("space"))
                    self._reinforce(id, status, bare if waits else item)
                self._conversations.add(item, id, None)
                return Stored(id, "reinforced", self._supersede(id, superseded, item))
            if status in CURRENT or status == "pending":
                superseded[id] = None
            elif is_same:
                similar.append(self._similar(id, f"the same text, {status}"))
        if self._unwanted.has_item(item, key) and not is_by_person(self._call, item):
            return Stored("", "rejected", note=f"Not stored: {WAS_UNWANTED}.")
        if self._rejections:
            are_hidden = dict(self._rejections.of(item))
            if (hidden := [id for id in are_hidden if are_hidden[id]]) and not is_by_person(self._call, item):
                return Stored(hidden[0], "rejected", [], [self._similar(hidden[0], WAS_HIDDEN)])
            retracted = dict.fromkeys(are_hidden, "retracted as wrong")
            wrong = dict.fromkeys(self._rejections.corrections_of(item), "the user's correction of it") | retracted
            if wrong and not is_by_person(self._call, item) and superseded.keys().isdisjoint(wrong):
                id, why = max(wrong.items())
                return Stored(id, "rejected", [], [self._similar(id, f"{why}; {_WAY_BACK}")])
            superseded |= dict.fromkeys(retracted)
        self._follow(item.get("session"), item.get("space"))
        stored = Stored(self._call.new_id(), "pending" if waits else "created", [] if waits else [*superseded], similar)
        self._create(stored, item, key)
        self._keys.setdefault((key, _scope(item)), []).append(stored.id)
        if waits:
            self._put_off(stored.id, superseded)
        elif superseded:
            self._supersede(stored.id, superseded, item)
        return stored

    def _is_repeated_by(self, item: Item, known: _Known) -> bool:
        """Return whether an item has the wording of a memory, and means the same days."""
        text, zone = item["content"], self._call.zone
        if not (is_repetition(known.text, text) or spoken_part(known.text) == text):
            return False
        if self._are_standing:
            return True
        return days_meant(text, known.at, zone) == days_meant(text, item.get("at") or self._call.now, zone)

    def _known(self, key: str, item: Item) -> list[_Known]:
        """Return the memories with this key in the item's space and project, the planned ones first."""
        scope, now_ns = _scope(item), self._call.context.now_ns
        found: list[_Known] = []
        for id in reversed(self._keys.get((key, scope), ())):
            new = self._new[id]
            found.append(_Known(id, new["status"], new["content"], new["at"]))
            if item.get("key") or self._is_repeated_by(item, found[-1]):  # it stands for all earlier ones
                return found
        for id, status, text, at, ended_by, end in self._existing.get((key, scope), ()):
            status = str(self._changed.get(id, {}).get("status", status))
            is_over = status == "archived" or (status in CURRENT and has_passed(end, now_ns))
            is_outlived = has_passed(end, now_ns) and not has_passed(item.get("valid_to"), now_ns)
            found.append(_Known(id, "ended" if is_over and (ended_by or is_outlived) else status, text, at))
        return found

    def _similar(self, id: str, why: str) -> Similar:
        """Describe a stored or planned memory that an item repeats or contradicts."""
        if new := self._new.get(id):
            return Similar(id, new["content"], 1.0, why, new["source"], new["trust"])
        ((source, trust),) = self._call.rows(_SOURCE, id=id)
        return Similar(id, text_of(self._call, id), 1.0, why, source, trust)

    def _check_exists(self, id: str) -> None:
        if not self._writes.find(("Memory", id)):
            raise no_memory(self._call, id)

    def _check_space(self, id: str, item: Item, verb: str) -> None:
        """Raise an error unless a memory exists in the item's space."""
        self._check_exists(id)
        space = self._new[id]["space"] if id in self._new else self._call.rows(_SPACE, id=id)[0][0]
        if (space or None) != (item.get("space") or None):
            raise ArgumentError(
                f"Memory `{id}` is in another space, so this one cannot {verb} it.",
                hint="Store it in the `space` of that memory.",
            )

    # --- validity of other memories

    def _hold(self, id: str, holds: dict[str, Value]) -> None:
        if id in self._new:
            self._new[id] |= holds
        else:
            self._changed[id] = holds

    def _put_off(self, id: str, others: Collection[str]) -> None:
        """Note the memories that a pending one supersedes once it is approved."""
        if others and (new := self._new.get(id)):
            new["replaces"] = sorted({*new.get("replaces", ()), *others})
        elif others:
            rows: list[Any] = self._call.rows(_PUT_OFF, id=id)
            ((node, earlier),) = rows
            with Edit(self._call) as edit:
                edit.set({node: {"replaces": sorted({*earlier, *others})}}, overrides_lock=True)

    def _supersede(self, by: str, others: Iterable[str], item: Item) -> list[str]:
        """Mark ``others`` as superseded by a memory, and return those it had not already ended."""
        ended: list[str] = []
        for id in others:
            held = self._new.get(id)
            if held is None:
                held = dict(zip(_HOLDS, self._call.rows(_HELD, id=id)[0], strict=True)) | self._changed.get(id, {})
            if held.get("ended_by") == by and held["status"] in (*CURRENT, "ended"):
                continue
            check_lock(id, held.get("locked"))
            ended.append(id)
            self._facts.superseded.add(id)
            if held["status"] == "conflict":
                self._unsettled.append(id)
            self._writes.link("SUPERSEDES", ("Memory", by), ("Memory", id))
            is_deferred = is_announced(item, self._call.context.now_ns) or held.get("ended_by")
            if held["status"] not in CURRENT or held["valid_to"] or by not in self._new or is_deferred:
                self._irregular.append(id)
            if held["status"] in CURRENT and not is_deferred:
                since = item.get("valid_from") or item.get("at") or self._call.now
                self._hold(id, {"status": "ended", "valid_to": held["valid_to"] or since, "ended_by": by})
            elif held["status"] == "pending":  # an ended one could become current again
                self._hold(id, {"status": "archived", "valid_to": held["valid_to"], "ended_by": by})
        return ended

    # --- new memories

    def _reach_of(self, item: Item) -> str | None:
        """Return the ``reach`` that an item was given or has inherited, or else that of its project."""
        project = item.get("project")
        if project is None and item.get(REACH) is None:
            return None
        reach = reach_of(project, item.get(REACH), item.get("space"))
        if reach.stored() is None and not item.get("space"):
            reach = Reach(Extent.PROJECT, project, folder_of(project, is_local=self._call.context.caller.is_local))
        return reach.stored()

    def _create(self, stored: Stored, item: Item, key: str) -> None:
        subject = item.get("subject")
        properties = self._new[stored.id] = {"id": stored.id, "key": key, "content": item["content"], **_UNSET}
        for name, value in item.items():
            if value is not None and name in _UNSET:
                properties[name] = to_value(value)
        properties |= {
            "at": item.get("at") or self._call.now,
            "status": "proposed" if item.get("proposed") else "active",
            "importance": int(item.get("importance") or MEDIUM),
            "confidence": int(item.get("confidence") or MEDIUM),
            "client": self._call.client,
            "written_by": self._call.person,
            REACH: self._reach_of(item),
            **{name: item.get(name) or None for name in FLAGS},
            MODEL_PIN: True if item.get("pinned") and self._call.is_by_model else None,
            **basis_of(self._call, item),
        }
        if item.get("type") != "summary":  # its quotations are of other days
            properties["refers_to"] = refers_to(item["content"], properties["at"], self._call.zone)
        if stored.status == "pending":
            properties |= WAITING | {"functional": item.get("functional")}
        kind = item.get("type") or ("observation" if subject is None else "fact")
        node = self._writes.create("Memory", properties, item.get("space"), f":{kind.capitalize()}")
        if subject is not None:
            self._tell(stored, item, subject)
        self._place(node, item.get("session"), item.get("space"))
        self._conversations.add(item, stored.id, properties)
        for type, target in self._links(item):
            self._writes.link(type, node, target)
        record_origin(self._call, self._writes, node, item, properties["trust"])

    def _links(self, item: Item) -> Iterator[tuple[str, Node]]:
        """Yield the type and target of each relationship that an item names."""
        for label, name in _names_in(item):
            yield "ABOUT", self._writes.named(label, name, item.get("space"))
        for id in item.get("based_on") or ():
            self._check_exists(id)
            yield "BASED_ON", ("Memory", id)
        for link in item.get("relates") or ():
            self._check_exists(link["id"])
            yield link["relation"].upper(), ("Memory", link["id"])

    def _tell(self, stored: Stored, item: Item, subject: str) -> None:
        """Add the triple to a new memory, and end or flag the facts it contradicts."""
        properties = self._new[stored.id]
        subject = self._writes.spelled(subject, item.get("space"))
        predicate, value = predicate_name(item.get("predicate") or ""), item.get("object") or ""
        properties |= {"subject": subject, "predicate": predicate, "object": value}
        if not properties["valid_from"] and has_passed(properties["valid_to"], properties["at"].utc_ns()):
            return  # it was over when it was said, so its start is unknown
        if not (item.get("at") or properties["valid_from"] or properties["valid_to"]):
            properties["at"] = self._facts.now(subject, predicate, item.get("space"))
        start = properties["valid_from"] = properties["valid_from"] or properties["at"]
        if stored.status == "pending":
            return
        fact = Fact(stored.id, value, start, properties["valid_to"], status=properties["status"])
        self._told[stored.id] = stored
        self._facts.superseded.update(stored.ended)
        topic = subject, predicate, *_scope(item)
        if settled := self._facts.tell(fact, topic, item.get("functional"), properties["key"]):
            self._apply(settled)

    def _apply(self, settled: Settled) -> None:
        for fact in settled.changed:
            self._hold(fact.id, fact.holds)
            if fact.ended_by in settled.new:
                self._told[fact.ended_by].ended.append(fact.id)
        for id, old in settled.overtaken:
            if old not in self._told[id].ended:
                self._told[id].ended += self._supersede(id, [old], cast("Item", self._new[id]))
        for id, others in settled.new.items():
            stored, new = self._told[id], self._new[id]
            for other in others:
                stored.status = "conflict"
                self._writes.link("CONTRADICTS", ("Memory", max(id, other.id)), ("Memory", min(id, other.id)))
                why = f"{new['subject']} {new['predicate']} {other.object} at the same time"
                stored.similar.append(self._similar(other.id, why))

    # --- sessions and episodes

    def _follow(self, name: str | None, space: str | None) -> None:
        """Make the next id greater than those in a session, even if the clock was set back."""
        if name is not None and self._writes.find(session := self._writes.node("Session", name, space)):
            self._call.state.ids.continue_after([str(self._writes.details.get(session))])

    def _place(self, node: Node, name: str | None, space: str | None) -> None:
        """Append a memory to its session, creating the session if necessary."""
        if name is None:
            return
        session, last = self._writes.node("Session", name, space), self._writes.last
        if session not in last and self._writes.find(session):
            before = self._writes.details[session]
            if before is not None and self._writes.find(("Memory", before)):  # it may have been deleted
                last[session] = before
        elif session not in last:
            self._writes.create("Session", {"id": name}, space)
        if session in last:
            self._writes.link("NEXT", ("Memory", last[session]), node)
        self._writes.link("IN_SESSION", node, session)
        last[session] = node[1]

    def _reinforce(self, id: str, status: str, item: Item) -> None:
        """Record a repeated text as an ``Episode`` of the existing memory, and add the relationships it lacks."""
        if status == "archived":  # repeating a memory reactivates it
            self._unsettled.append(id)
            ((_, valid_to, *_),) = self._call.rows(_HELD, id=id)
            self._hold(id, {"status": "active", "valid_to": valid_to, "ended_by": None})
        trust = basis_of(self._call, item)["trust"]
        record_origin(self._call, self._writes, ("Memory", id), item, trust)
        episode = self._writes.create(
            "Episode",
            {
                "id": self._call.new_id(),
                "text": item["content"],
                "speaker": item.get("speaker"),
                "session": item.get("session"),
                "at": item.get("at") or self._call.now,
                "source": to_value(item.get("source")),
                "trust": trust,
            },
            item.get("space"),
        )
        self._writes.link("FROM", ("Memory", id), episode)
        if links := list(self._links(item)):
            there = {(type, (label, key)) for type, labels, key in self._call.rows(_LINKED, id=id) for label in labels}
            for type, target in links:
                if (type, target[:2]) not in there:
                    self._writes.link(type, ("Memory", id), target)
                    if type in RESTS_ON:
                        self._gained.setdefault(id, []).append(target[1])


def _names_in(item: Item) -> Iterator[tuple[str, str]]:
    """Yield the label and name of each entity and concept that an item is about."""
    for name in filter(None, (*(item.get("about") or ()), item.get("subject"))):
        yield "Entity", name
    for name in item.get("concepts") or ():
        yield "Concept", name


def _scope(item: Item) -> _Scope:
    return item.get("space"), item.get("project")


def check(item: Item) -> None:
    """Raise ``ArgumentError`` for an empty text, an incomplete triple, a time out of range or an empty interval."""
    if not item["content"].strip():
        raise ArgumentError("A memory has a text; this one is empty.")
    triple = item.get("subject"), item.get("predicate"), item.get("object")
    if any(triple) and not all(triple):
        raise ArgumentError("A fact has a `subject`, a `predicate` and an `object`; one alone says nothing.")
    for name in TIMES:
        if isinstance(time := item.get(name), DateTime) and time.days not in _DAYS:
            raise ArgumentError(f"`{name}`, {time}, is outside the years 1 to 9999.")
    start, end = item.get("valid_from"), item.get("valid_to")
    if isinstance(start, DateTime) and isinstance(end, DateTime) and end.utc_ns() <= start.utc_ns():
        raise ArgumentError(f"`valid_to`, {end}, is not after `valid_from`, {start}.")
