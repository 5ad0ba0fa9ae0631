"""Recognise the private and forgetting turns that earlier releases did not leave out.

Three traces tell them: a message that is itself off the record, a turn during which a memory was forgotten, and a
captured reply that stands alone because its prompt was wholly private. A private part that was cut from a longer prompt
has left no trace.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain, pairwise
from typing import Any, Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.view import Element, GraphView

from ..cache import Arrays, Cache
from ..call import Call
from ..model.conversation import REPLIES, Kind, Part
from ..model.restrictions import have_value
from ..text.off_record import is_off_record

FORGOTTEN_MAX: Final = 200
"""The number of retracted memories, newest first, whose history is read."""


class OldMessage(Struct):
    """A message with the marks that its release gave it."""

    slot: int
    id: str
    text: str
    speaker: str | None
    at: object
    part: Part
    prompt: int
    """The slot of the message that it answers, or -1."""
    is_marked: bool
    """Whether today's code stored it."""
    is_final: bool
    is_unprompted: bool
    has_changed: bool

    @property
    def is_reply(self) -> bool:
        """Whether an assistant said it."""
        return self.part in REPLIES or self.part is Part.NARRATION


def turns_of(messages: Sequence[OldMessage]) -> Iterator[list[OldMessage]]:
    """Split a session at each prompt and after each final reply. A prompt that was queued in a turn stays in it."""
    unanswered: list[list[OldMessage]] = []
    for message in messages:
        if not (unanswered and message.is_reply):
            unanswered.append([])
        unanswered[-1].append(message)
        if message.is_final:
            starts = [turn[0].slot for turn in unanswered]
            first = starts.index(message.prompt) if message.prompt in starts else len(starts) - 1
            yield from unanswered[:first]
            yield list(chain.from_iterable(unanswered[first:]))
            unanswered = []
    yield from unanswered


def private_in(turn: Sequence[OldMessage], kind: Kind | None, forgotten_us: Sequence[int]) -> bool:
    """Return whether a turn with an assistant is off the record. ``forgotten_us`` is from ``forgetting_times``."""
    if all(message.is_marked for message in turn):
        return False
    if any(is_off_record(message.text, not message.is_reply) for message in turn):
        return True
    for before, message in pairwise(turn if forgotten_us else ()):
        between = bisect_left(forgotten_us, _time_us(message)) - bisect_right(forgotten_us, _time_us(before))
        if message.is_reply and between > 0:
            return True
    first = turn[0]
    is_explained = first.prompt >= 0 or first.is_unprompted or first.has_changed
    return kind is Kind.CODING and len(turn) == 1 and first.is_reply and not is_explained


def _time_us(message: OldMessage) -> int:
    return message.at.utc_ns() // 1_000 if isinstance(message.at, DateTime) else 0


def forgetting_times(call: Call) -> list[int]:
    """Return when ``forget`` last changed the newest retracted memories, ascending."""
    whole = call.unguarded
    view, past = whole.context.view, whole.context.past
    assert past is not None, "memories are in a database"
    cached = whole.state.cache(Arrays).setdefault("forgotten at", Cache(("status",)))
    return forgetting_times_in(view, past.history, whole.context.position, cached)


def forgetting_times_in(view: GraphView, history: Any, position: int, cached: Cache) -> list[int]:
    """Return ``forgetting_times`` for the state at a log position."""
    memories = slots_of(view.nodes_with_label("Memory"))
    retracted = memories.compress(have_value(view, memories, "status", "retracted"))[-FORGOTTEN_MAX:]
    times = cached.get(view, retracted, partial(_forgotten_at, view, history, position))
    return sorted(times.compress(times > 0).tolist())


def _forgotten_at(view: GraphView, history: Any, position: int, slots: IntArray) -> IntArray:
    """Return the time for each memory, in microseconds; 0 if the history does not tell."""
    times = np.zeros(len(slots), np.int64)
    for place, node in enumerate(view.ids(Element.NODE, slots).tolist()):
        with suppress(HistoryUnavailable):
            for version in history.element_history(Element.NODE, node, position, check_cancelled):
                if version.origin and version.origin.tool == "memory.forget":
                    times[place] = version.time_us
    return times
