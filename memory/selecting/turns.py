"""Number the turns of the conversations between the user and an assistant, so that they can be scored together."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray

from ..cache import stamp_of
from ..call import Call
from ..documents.values import KINDS
from ..model.access import Audience
from ..model.conversation import Kind, Part
from .corpus import Corpus
from .filters import Filter, have_lapsed, passing
from .messages import Messages, in_order, places_at


class Turns:
    """The turns whose messages pass some filters, by session and in order. Do not modify the arrays.

    For each turn, ``prompts`` and ``replies`` have the slots of its messages or -1, and ``days`` the time of the last
    in days since 1970. For each passage of the index, ``of_row`` has its turn or -1.
    """

    def __init__(self, call: Call, corpus: Corpus, filters: Sequence[Filter] = ()) -> None:
        self.call, self.corpus, self.filters = call, corpus, filters
        rows = corpus.rows_in(corpus.groups(lambda speaker, role: speaker is not None or role is not None))
        rows = passing(rows.compress(corpus.version.columns["part"].take(rows) == 0), list(filters))
        rows = rows.compress(~have_lapsed(corpus, call, rows))
        rows = rows.compress(corpus.admits(Audience.SEARCH, rows))
        self.sessions, self.prompts, self.replies, self.days, self.of_row, self.in_reply = _numbered(call, corpus, rows)
        self.count = len(self.sessions)
        self._sessions: dict[int, range] = {}

    def of_slot(self, slot: int) -> int | None:
        """Return the turn that has a message."""
        turn = self._of_slots.item(slot) if self.count and slot >= 0 else -1
        return turn if turn >= 0 else None

    @cached_property
    def _of_slots(self) -> NDArray[np.int32]:
        turns = np.full(self.corpus.view.nodes_top + 1, -1, np.int32)  # the spare entry is for no message, -1
        turns[self.prompts] = turns[self.replies] = np.arange(self.count, dtype=np.int32)
        return turns

    @cached_property
    def are_readers(self) -> BoolArray:
        """A mask of the turns of the reader's own conversations, as against those of other people."""
        if not self.call.authors.may_occur:
            return np.ones(self.count, np.bool_)
        return ~self.call.authors.are_others(self.corpus.view, np.where(self.prompts >= 0, self.prompts, self.replies))

    def is_coding(self, slot: int) -> bool:
        """Return whether a memory is in a coding session."""
        return KINDS[places_at(self.call, self.corpus.documents, [slot])[0].kind] is Kind.CODING

    def is_work(self, slot: int) -> bool:
        """Return whether a memory is in a coding session that is not read as a chat; see ``Messages.are_work``."""
        return self.is_coding(slot) and self.corpus.messages_in(np.array([slot])).are_work().item()

    def was_answered(self, turn: int) -> bool:
        """Return whether a turn's prompt had a reply, even if that has been removed since."""
        whole = self.call.unguarded
        return Messages(whole, whole.context.view, self.prompts[turn : turn + 1]).replies().item() >= 0

    def session_of(self, turn: int) -> range:
        """Return the turns of a turn's session."""
        if (session := self.sessions.item(turn)) not in self._sessions:
            self._sessions[session] = range(*self.sessions.searchsorted((session, session + 1)).tolist())
        return self._sessions[session]


def _numbered(call: Call, corpus: Corpus, rows: IntArray) -> tuple[NDArray[Any], ...]:
    """Return the arrays of ``Turns``, given the first passages of the memories that may be in one."""
    of_row, in_reply = np.full(corpus.version.count, -1), np.zeros(corpus.version.count, np.bool_)
    if not len(rows):
        return *np.zeros((3, 0), np.int64), np.zeros(0), of_row, in_reply
    messages, visible = corpus.all_messages, corpus.index.visible
    order = rows if visible is None else corpus.index.rows().searchsorted(rows)
    order = order.compress(messages.are_in_turns().take(order))
    order = order.take(in_order(call, corpus.view, messages.slots.take(order), messages.sessions.take(order)))
    slots, sessions = messages.slots.take(order), messages.sessions.take(order)
    is_reply = ~messages.are(Part.PROMPT).take(order)

    # A reply shares a turn with the prompt before it. That may be one that was typed while the assistant worked.
    follows_prompt = np.zeros(len(slots), np.bool_)
    follows_prompt[1:] = ~is_reply[:-1] & (sessions[1:] == sessions[:-1])
    is_first = ~(follows_prompt & (messages.prompts().take(order) >= 0))
    turn_of_message = is_first.cumsum() - 1

    sides = np.full(2 * np.count_nonzero(is_first), -1)
    sides[2 * turn_of_message + is_reply] = slots
    prompts, replies = sides.reshape(-1, 2).T.copy()
    days = np.zeros(len(prompts))
    np.maximum.at(days, turn_of_message, np.fmax(messages.days[order], 0.0))

    places, passages = corpus.rows_of(slots)
    of_row[passages], in_reply[passages] = turn_of_message.take(places), is_reply.take(places)
    return sessions.compress(is_first), prompts, replies, days, of_row, in_reply


def captured_chats(corpus: Corpus) -> IntArray:
    """Return the passages of the captured messages that are no work, and so count as a chat's. Do not modify them."""
    stamp = stamp_of(corpus.view, ("changed", "project", "message", "kind"))
    known = corpus.masks.get("captured chats")
    if stamp is None or known is None or known[0] != stamp:
        rows = corpus.rows_in(corpus.groups(lambda speaker, _: speaker in ("user", "assistant")))
        if corpus.has_projects:
            rows = rows.compress(corpus.in_projects(rows, [None]))
        messages = corpus.messages(rows)
        known = stamp, rows.compress(messages.are_in(Kind.CODING) & ~messages.are_work())
        corpus.masks["captured chats"] = known
    return known[1]


def days_said(corpus: Corpus, rows: IntArray | None = None) -> FloatArray:
    """Return ``days_of`` for some passages, or for each of the index; 0 without a time."""
    days = corpus.of_every_row("at") if rows is None else corpus.values(rows)["at"]
    return np.where(np.isnan(days), 0.0, days)
