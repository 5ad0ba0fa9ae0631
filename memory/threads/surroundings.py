"""Read the messages around one, in any chat."""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.storage.text.links import newest_neighbours
from memoradb.storage.view import Direction

from ..call import Call
from ..model.access import Audience
from ..model.conversation import Kind
from ..outputs import Found
from ..ranking.hits import load_whole_memories
from ..schema import CURRENT
from ..selecting.corpus import Corpus
from ..selecting.filters import have_lapsed
from ..selecting.turns import Turns
from .reading import Reader, messages_of

NEIGHBOURS_MAX: Final = 5
"""The messages on each side, in a chat between people."""
CHAT_CHARACTERS: Final = 6_000
"""The length from which a chat with an assistant gives no further turns. It drifts, where a coding task ends."""


def surroundings(call: Call, memory: Found, slot: int) -> list[Found]:
    """Return a message and those around it, whole and in order. Other memories have none."""
    corpus = Corpus(call, memory.space or "", CURRENT)
    message = corpus.messages_in(np.array([slot]))
    if not message.are().item():
        return []
    reader = Reader(Turns(call, corpus))
    if (number := reader.turns.of_slot(slot)) is None:
        return [] if message.are_in(Kind.CODING).item() else _neighbours(call, corpus, memory, slot)
    turns = reader.thread(number)
    if not message.are_in(Kind.CODING).item():
        nearest, length = [], 0
        for turn in sorted(turns, key=lambda turn: (abs(turn.number - number), -turn.number)):
            if length < CHAT_CHARACTERS:
                nearest.append(turn)
                length += sum(len(said.content) for said in messages_of([turn]))
        turns = sorted(nearest, key=lambda turn: turn.number)
    found: dict[str, Found] = {}
    for turn in turns:
        answer = reader.answer_to(turn) if turn.reply else None
        for said in filter(None, (turn.prompt, turn.reply, answer and answer.prompt)):
            found.setdefault(said.id, said)
    return list(found.values())


def _neighbours(call: Call, corpus: Corpus, memory: Found, slot: int) -> list[Found]:
    sides: list[list[Found]] = []
    for direction in (Direction.IN, Direction.OUT):
        places: list[tuple[int, int]] = []
        slots = np.array([slot])
        while len(places) < NEIGHBOURS_MAX:
            slots = newest_neighbours(corpus.view, slots, "NEXT", direction)
            if slots.item() < 0:
                break
            rows, message = corpus.rows_of(slots)[1], corpus.messages_in(slots)
            if not len(rows) or not corpus.admits(Audience.SEARCH, rows).all() or have_lapsed(corpus, call, rows).any():
                break  # what was taken out may have changed the meaning of the rest
            places.append((slots.item(), message.sessions.item()))
        sides.append(load_whole_memories(call, places))
    return [*reversed(sides[0]), memory, *sides[1]]
