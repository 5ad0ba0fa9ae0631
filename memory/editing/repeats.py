"""Withhold the messages that repeat a hidden memory, and give them back with it.

``model.changing`` notes each withdrawal on the call, and ``layer`` has them followed when the operation ends.
The messages that it has stored are then compared with what was hidden before.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from typing import Any, Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.view import Element

from ..call import Call
from ..correcting.corrector import slot_of
from ..correcting.repeats import informed_replies, repetitions
from ..correcting.screening import hidden_in
from ..model.access import Restriction
from ..model.changing import Edit
from ..model.conversation import STORED
from ..model.restrictions import BASED_ON, are_spoken, with_heirs
from ..model.visibility import ADMITTED, HIDDEN, is_visible
from ..model.withdrawals import REPEATS, STATED, How
from ..operation import joined_notes
from .hidden_paragraphs import copies_of
from .hiding import replaced_by

_EACH: Final = """\
UNWIND $pairs AS pair MATCH (memory:Memory {id: pair[0]}) MATCH (m:Memory) WHERE id(m) = pair[1]"""
_LINK: Final = f"(m)-[:{REPEATS} {{after: '{How.HIDDEN}'}}]->(memory)"
_UNLINKED: Final = f"""\
{_EACH} AND NOT EXISTS {{ {_LINK} }}
RETURN pair[0], pair[1], m.id, coalesce(m.locked, m.held, false),
  m.excluded IS NOT NULL AND NOT coalesce(m.pinned, false)"""
_MARKED: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory)-[:{REPEATS}|{STATED}|{STORED}]->(:Memory {{id: id}})
WHERE m.status = 'active' OR EXISTS {{ (m)-[:{REPEATS} {{after: '{How.HIDDEN}'}}]->() }} RETURN id, id(m)"""
"""A turn may be withheld with several memories, and returns with the last of them."""
_CORRECTIONS: Final = """\
UNWIND $ids AS id MATCH (:Memory {id: id})<-[:BASED_ON]-(m:Memory {status: 'active'}) WHERE id IN m.corrects
RETURN id, id(m)"""
_UNMARK: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}})-[link:{REPEATS}|{STATED}]->() WHERE m.hidden IS NULL DELETE link"""
_RELEASE: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory)-[link:{REPEATS}]->(memory:Memory {{id: id}}) WHERE link.after <> '{How.CORRECTED}'
WITH m, link, link.after = '{How.HIDDEN}' AND NOT EXISTS {{ (memory)-[:SUPERSEDES*]->(m) }} AS was_hidden DELETE link
WITH m, was_hidden WHERE was_hidden AND m.hidden AND NOT EXISTS {{ (m)-[:{REPEATS} {{after: '{How.HIDDEN}'}}]->() }}
RETURN id(m)"""
_STILL_GIVEN: Final = "Messages that repeat it and are locked or on hold ({:,}) are still given."


class Followed(Struct):
    """What is withheld with one hidden memory. The ids are those that the caller may know of."""

    nodes: list[int] = []
    """Those of all its messages."""
    hidden: list[str] = []
    """The ids of its messages."""
    replaced: list[str] = []
    """The ids of the memories that it had replaced."""
    derived: list[str] = []
    """The ids of the summaries, distilled facts and rules that inherit the withholding."""
    protected: int = 0
    """The number of the messages that stay as they are, because they are locked or on hold."""


def follow_withdrawals(call: Call, results: Sequence[Any], note_on: Callable[[list[str]], str | None]) -> None:
    """Withhold or release the repetitions of what a call has hidden or revived, and say so in its results.

    ``note_on`` says where else the texts are that it has taken back.
    """
    results = [result for result in results if hasattr(result, "repeats")]
    hidden = _withdrawn(call, How.HIDDEN)  # hiding a message is a withdrawal too, but needs no search
    if corrected := _withdrawn(call, How.CORRECTED):  # a message that was put right no longer repeats anything
        call.rows(_UNMARK, ids=corrected)
    release_revived(call)
    followed = _hide(call, hidden)
    if BASED_ON in call.context.view.relationship_types():
        for id in checked(list(followed.keys() & {getattr(result, "id", None) for result in results})):
            followed[id].derived = _derived(call, id, followed[id].nodes)
    withheld = {id for one in followed.values() for id in (*one.hidden, *one.replaced, *one.derived)}
    texts = {gone.id: gone.text for gone in reversed(call.withdrawals) if gone.how is not How.REVIVED}
    for result in checked(results):
        named = [getattr(result, "id", None), *getattr(result, "ids", ()), *getattr(result, "ended", ())]
        own = [followed[id] for id in dict.fromkeys(named) if id in followed]
        result.repeats = len({id for messages in own for id in messages.hidden}) or None
        if getattr(result, "status", None) == "hidden":
            _report_withheld(result, followed.get(result.id) or Followed())
        if protected := sum(messages.protected for messages in own):
            result.note = joined_notes(result.note, _STILL_GIVEN.format(protected))
        result.note = joined_notes(result.note, note_on([texts[id] for id in named if id in texts]))
        if hasattr(result, "same"):
            result.same = [other for other in result.same if other.id not in withheld]


def _withdrawn(call: Call, how: How) -> list[str]:
    return list(dict.fromkeys(gone.id for gone in call.withdrawals if gone.how is how))


def _report_withheld(result: Any, followed: Followed) -> None:
    """Name in the result of hiding a memory all that is withheld with it. It has the shared copies already."""
    kinds = {
        "messages that said or repeat it": followed.hidden,
        "memories that it had replaced": followed.replaced,
        "memories derived from it": followed.derived,
        "shared copies": result.withheld_with,
    }
    result.withheld_with = sorted({id for ids in kinds.values() for id in ids})
    if counted := ", ".join(f"{kind} ({len(ids):,})" for kind, ids in kinds.items() if ids):
        result.note = joined_notes(result.note, f"Withheld with it: {counted}.")


def _derived(call: Call, id: str, messages: list[int]) -> list[str]:
    """Return the ids of the memories that inherit from a hidden one, or from the messages with some nodes."""
    view = call.context.view
    sources = BitMap([slot_of(view, id), *(view.slot_of_id(Element.NODE, node) for node in messages)])
    heirs = slots_of(with_heirs(view, Restriction.WITHHELD, sources) - sources)
    nodes, ids = view.ids(Element.NODE, heirs).tolist(), view.property(Element.NODE, heirs, "id").values()
    return [str(heir) for node, heir in zip(nodes, ids, strict=True) if is_visible(call, node)]


def withhold_repeats(call: Call, nodes: Sequence[int]) -> set[int]:
    """Withhold the messages among some new nodes that repeat a hidden memory, and return their nodes."""
    view, withheld = call.context.view, set[int]()
    if not nodes or "hidden" not in view.property_keys():
        return withheld
    slots = view.slots_of_ids(Element.NODE, np.array(nodes, np.int64))
    slots = slots.compress(slots >= 0)
    slots = slots.compress(are_spoken(view, slots))
    by_space = defaultdict[str, list[int]](list)
    for slot, space in zip(slots.tolist(), view.property(Element.NODE, slots, "space").values(), strict=True):
        by_space[str(space or "")].append(slot)
    for space, own in by_space.items():
        among = np.array(own, np.int64)
        for followed in _hide(call, hidden_in(call, space, among), among).values():
            withheld.update(followed.nodes)
    return withheld


def release_revived(call: Call) -> None:
    """Take off the marks of the memories that hold again, and give back their messages. Those of corrections stay."""
    if not (ids := _withdrawn(call, How.REVIVED)):
        return
    hidden: list[Any] = call.rows(_RELEASE, ids=ids)
    with Edit(call) as edit:
        shown = {node: {"status": "active", **ADMITTED} for (node,) in hidden}
        edit.set(shown, overrides_lock=True, keeps_version=True)
    withhold_repeats(call, list(shown))  # they may repeat another hidden memory too


def _hide(call: Call, ids: Sequence[str], among: IntArray | None = None) -> dict[str, Followed]:
    """Withhold what some memories replaced, and the messages that stored or repeat either. They return with them.

    ``among`` restricts this to the messages with these slots.
    """
    if not ids:
        return {}
    followed = {id: Followed() for id in ids}
    replaced = [(id, old) for id, old in replaced_by(call, ids) if not old["is_protected"]]
    versions = [*((id, id) for id in ids), *((id, old["id"]) for id, old in replaced)]
    marked, found = _messages(call, versions, among)
    if among is None and replaced:  # the link alone keeps them from models, so they keep their status and their periods
        call.rows(f"{_EACH} MERGE {_LINK}", pairs=[[id, old["node"]] for id, old in replaced])
        for id, old in replaced:
            followed[id].replaced += [old["id"]] if is_visible(call, old["node"]) else ()
    pairs = [[id, node] for id in ids for node in sorted(marked[id] | found[id])]
    rows: list[Any] = call.rows(_UNLINKED, pairs=pairs) if pairs else []
    given: dict[int, None] = {}
    for id, node, message, is_protected, is_excluded in checked(rows):
        if node in given and node not in marked[id]:  # it went with an earlier one of the memories
            continue
        is_known = is_visible(call, node)  # counting a message that the caller may not read would tell what it says
        if is_protected:
            followed[id].protected += is_known
            continue
        followed[id].nodes.append(node)
        followed[id].hidden += [message] if is_known else ()
        # The link suffices for an excluded message. A new status would make what rests on it stale, and so would
        # tell a model that it has guessed the message's words.
        if not is_excluded:
            given[node] = None
    if pairs := [[id, node] for id, one in followed.items() for node in one.nodes]:
        call.rows(f"{_EACH} CREATE {_LINK}", pairs=pairs)
        with Edit(call) as edit:
            edit.set({node: {"status": "retracted", **HIDDEN} for node in given}, keeps_version=True)
    return followed


def _messages(
    call: Call, versions: Collection[tuple[str, str]], among: IntArray | None
) -> tuple[dict[str, set[int]], dict[str, set[int]]]:
    """Return the nodes of the messages that are linked to each hidden memory, and of those that a search finds.

    ``versions`` pairs each id with itself, and with those of the memories that it had replaced.
    """
    ids = list(dict.fromkeys(version for _, version in versions))
    repeating, replies = repetitions(call, ids, to_hide=True, among=among), informed_replies(call, ids)
    linked = defaultdict[str, set[int]](set)
    for statement, nodes in ((_MARKED, linked), (_CORRECTIONS, repeating)):
        rows: list[Any] = call.rows(statement, ids=ids)
        for id, node in rows:
            nodes.setdefault(id, set()).add(node)
    marked, found = defaultdict[str, set[int]](set), defaultdict[str, set[int]](set)
    for id, version in versions:
        marked[id] |= linked[version]
        found[id].update(repeating.get(version, ()), (node for node, is_sure in replies[version].items() if is_sure))
    if among is None:
        for id, copies in copies_of(call, list(found)).items():
            found[id] |= copies
    else:
        allowed = call.context.view.ids(Element.NODE, among).tolist()
        for nodes in (*marked.values(), *found.values()):
            nodes.intersection_update(allowed)
    return marked, found
