"""Record what ``model.conversation`` declares of the messages that releases before 0.4.0 stored.

They named a captured session ``captured:ID``, gave its final replies a ``branch``, and linked only those to a prompt.
Some of them also stored the narration between tool calls, and private turns.

What is recorded here is listed in the node's ``inferred``, and a link has that property too. So sync leaves it out.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.history import History
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.text.links import newest_neighbours
from memoradb.storage.view import Direction, Element, GraphView

from ..cache import Arrays, Cache
from ..call import Call
from ..graph.said import inferred_in, with_inferred
from ..model.conversation import REPLIES, Dialogue, Exclusion, Kind, Part, part_of
from ..model.restrictions import are_spoken
from ..ranking.turns import ACKNOWLEDGEMENT_MAX
from ..schema import CAPTURED
from ..selecting.messages import Inferred
from .private_turns import OldMessage, forgetting_times, forgetting_times_in, private_in, turns_of

CONTEXT: Final = 200
"""The messages that are read on each side of a wanted one. A session may have any number."""

_TEXTS: Final = ("id", "content", "speaker", "role", "source", "message")
_MARKS: Final = ("branch", "changed", "unprompted")
_SET: Final = "UNWIND $rows AS row MATCH (n) WHERE id(n) = row[0] SET n += row[1]"
_LINK: Final = """\
UNWIND $rows AS row MATCH (reply) WHERE id(reply) = row[0] MATCH (prompt) WHERE id(prompt) = row[1]
CREATE (reply)-[:ANSWERS {inferred: true}]->(prompt)"""
_UNLINK: Final = """\
UNWIND $nodes AS node MATCH (m)-[r:ANSWERS {inferred: true}]->() WHERE id(m) = node DELETE r"""


def upgrade(call: Call, nodes: list[int]) -> None:
    """Record the turns of these messages. That includes their other messages, which may have arrived without them."""
    view = call.context.view
    slots = view.slots_of_ids(Element.NODE, np.array(nodes, np.int64))
    found = _infer(forgetting_times(call), view, slots.compress(slots >= 0))
    slots = np.array(list(found), np.int64)
    sessions = newest_neighbours(view, slots, "IN_SESSION", Direction.OUT).tolist()
    linked = newest_neighbours(view, slots, "ANSWERS", Direction.OUT).tolist()
    values: dict[int, dict[str, str]] = {}
    links: list[tuple[int, int]] = []
    narration: list[int] = []
    for (slot, message), session, prompt in zip(found.items(), sessions, linked, strict=True):
        values[slot] = {"message": message.part.value}
        if message.is_private:
            values[slot]["excluded"] = Exclusion.PRIVATE.value
        if message.kind is not None:
            values[session] = {"kind": message.kind.value}
        if prompt < 0 <= message.prompt:
            links.append((slot, message.prompt))
        elif prompt >= 0 and message.part is Part.NARRATION:  # it was the last of its turn when it arrived
            narration.append(slot)

    def ids(slots: Sequence[Any]) -> list[Any]:
        return view.ids(Element.NODE, np.array(slots, np.int64).ravel()).reshape(np.shape(slots)).tolist()

    if rows := list(_changes(view, values)):
        call.rows(_SET, rows=rows)
    if narration:
        call.rows(_UNLINK, nodes=ids(narration))
    if links:
        call.rows(_LINK, rows=ids(links))


def _changes(view: GraphView, values: dict[int, dict[str, str]]) -> Iterator[list[Any]]:
    """Yield the id and the new properties of each node that lacks its inferred values."""
    slots, keys = np.array(list(values), np.int64), ("message", "excluded", "kind", "inferred")
    columns = [view.property(Element.NODE, slots, key).values() for key in keys]
    for node, wanted, *stored in zip(view.ids(Element.NODE, slots).tolist(), values.values(), *columns, strict=True):
        if changes := with_inferred(dict(zip(keys, stored, strict=True)), wanted):
            yield [node, changes]


def inferred(call: Call, view: GraphView, slots: IntArray) -> list[Inferred]:
    """Return what the upgrade will record of some old messages, for a view that has not had it."""
    cache = call.state.cache(Arrays).setdefault("inferred", Cache((*_TEXTS[:-1], *_MARKS)))
    known = cache.table(view, len(view.nodes_with_label("Memory")))  # the upgrade's own commits keep the number
    wanted = slots.tolist()
    if missing := [slot for slot in wanted if slot not in known]:
        known.update(_infer(forgetting_times(call), view, distinct(np.array(missing, np.int64))))
    return [known[slot] for slot in wanted]


def private_among(view: Snapshot, history: History, slots: IntArray) -> BitMap:
    """Return the messages that the upgrade will mark as off the record, in the turns of some old ones."""
    forgotten = forgetting_times_in(view, history, view.position, Cache(("status",)))
    return BitMap(slot for slot, message in _infer(forgotten, view, slots).items() if message.is_private)


def _infer(forgotten: list[int], view: GraphView, slots: IntArray) -> dict[int, Inferred]:
    """Work out the turns that have these messages, by slot."""
    wanted = set(slots.tolist())
    found: dict[int, Inferred] = {}
    for session, messages in _sessions(view, slots):
        name, stored_kind = (view.item(Element.NODE, session, key) for key in ("id", "kind"))
        kind = next((kind for kind in Kind if kind == stored_kind), None)
        if str(name).startswith(f"{CAPTURED}:"):
            kind = Kind.CODING
            _mark_captured(messages)
        else:
            kind = _mark_chat(messages, kind)
        has_assistant = any(message.is_reply for message in messages)
        replies = {message.prompt: message.slot for message in messages}
        for turn in turns_of(messages):
            if wanted.isdisjoint(message.slot for message in turn):
                continue
            is_private = has_assistant and private_in(turn, kind, forgotten)
            for message in turn:
                reply = replies.get(message.slot, -1)
                found[message.slot] = Inferred(message.part, kind, is_private, message.prompt, reply)
    return found


def _mark_chat(messages: list[OldMessage], kind: Kind | None) -> Kind | None:
    """Give each reply its prompt, and return the kind of the session."""
    dialogue = Dialogue(kind)
    slots = {message.id: message.slot for message in messages}
    for message in messages:
        prompt = dialogue.take(message.id, message.part, message.speaker)
        if prompt is not None and message.prompt < 0:
            message.prompt = slots[prompt]
    return dialogue.kind


def _mark_captured(messages: list[OldMessage]) -> None:
    """Tell the narration from the replies, and give each of those its prompt."""
    prompt = -1
    for message, following in zip(messages, [*messages[1:], None], strict=True):
        if not message.is_reply:
            prompt = message.slot if message.part is Part.PROMPT else prompt
            continue
        if not (message.is_final or message.is_marked):
            if following is not None and following.is_reply:
                message.part = Part.NARRATION
            elif len(message.text) >= ACKNOWLEDGEMENT_MAX:  # 0.1.0 gave no shorter reply a branch
                message.part = Part.UNFINISHED
        if message.part is Part.NARRATION:
            message.prompt = -1
        elif message.part in REPLIES and message.prompt < 0 and not message.is_unprompted:
            message.prompt = prompt
        if message.is_final:
            prompt = -1


def _sessions(view: GraphView, wanted: IntArray) -> Iterator[tuple[int, list[OldMessage]]]:
    """Yield the sessions of some messages, each with the messages around those, in order."""
    sessions = distinct(newest_neighbours(view, wanted, "IN_SESSION", Direction.OUT))
    sessions = sessions.compress(sessions >= 0)
    members = view.expand(sessions, ("IN_SESSION",), Direction.IN)
    order = np.lexsort((members.node, members.source_position))
    slots, owners = members.node.take(order), sessions.take(members.source_position.take(order))
    is_read = _near(is_in(slots, wanted))
    is_read[is_read] = are_spoken(view, slots.compress(is_read))
    messages = _read(view, slots.compress(is_read))
    for session, pairs in groupby(zip(owners.compress(is_read).tolist(), messages, strict=True), lambda pair: pair[0]):
        yield session, sorted((message for _, message in pairs), key=lambda message: message.id)


def _near(is_wanted: BoolArray) -> BoolArray:
    """Return a mask of the places within ``CONTEXT`` of a wanted one."""
    before = np.concatenate(([0], is_wanted.cumsum()))
    places = np.arange(len(is_wanted))
    return before.take(places + CONTEXT + 1, mode="clip") > before.take((places - CONTEXT).clip(0))


def _read(view: GraphView, slots: IntArray) -> Iterator[OldMessage]:
    columns = [view.property(Element.NODE, slots, key).values() for key in (*_TEXTS, *_MARKS, "at", "inferred")]
    prompts = newest_neighbours(view, slots, "ANSWERS", Direction.OUT).tolist()
    for slot, prompt, *values in checked(list(zip(slots.tolist(), prompts, *columns, strict=True))):
        *texts, branch, changed, unprompted, at, inferred = values
        id, text, speaker, role, source, stored = (value if isinstance(value, str) else None for value in texts)
        # Today's code may have added to an old session.
        is_declared = not inferred_in({"message": stored, "inferred": inferred})
        declared = next((part for part in Part if is_declared and part == stored), None)
        yield OldMessage(
            slot=slot,
            id=id or "",
            text=text or "",
            speaker=speaker,
            at=at,
            part=declared or part_of(speaker, role, source) or Part.COMMENT,
            prompt=prompt,
            is_marked=declared is not None,
            is_final=branch is not None,
            is_unprompted=unprompted is not None,
            has_changed=changed is not None,
        )
