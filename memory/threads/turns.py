"""Arrange the conversations between the user and an assistant in turns: a prompt and its final reply."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.arrays import distinct
from memoradb.core.columns import BoolArray, IntArray
from memoradb.core.temporal import DateTime
from memoradb.storage.text.links import newest_neighbours
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..recall.filters import Filter, have_lapsed, passing
from ..recall.kept import Kept
from ..recall.off_record import off_record
from ..recall.sessions import sessions_of
from ..recall.space import Space
from ..recall.speakers import role_of
from ..schema import CAPTURED

DAY_NS: Final = 86_400 * 10**9
_OWN_SOURCES: Final = (None, "user_input", "llm_inference", "human_curation", "memory_transfer")


class Turns:
    """The turns whose messages pass some filters, by session and in order. Each array has an entry per turn.

    A chat between people has none, and neither has a session in which several people talk to an assistant.
    """

    def __init__(self, call: Call, space: Space, filters: Sequence[Filter] = ()) -> None:
        self.call, self.space = call, space
        rows, sessions, is_reply = _messages(call, space, filters)
        slots = space.version.slots.take(rows)
        follows_prompt = np.zeros(len(rows), np.bool_)
        follows_prompt[1:] = ~is_reply[:-1] & (sessions[1:] == sessions[:-1])
        is_first = ~(is_reply & follows_prompt)
        turn_of_message = is_first.cumsum() - 1

        self.count = int(np.count_nonzero(is_first))
        self.sessions = sessions.compress(is_first)
        self.prompts, self.replies = np.full((2, self.count), -1)
        """The slots of the messages, or -1."""
        self.prompts[turn_of_message[~is_reply]] = slots[~is_reply]
        self.replies[turn_of_message[is_reply]] = slots[is_reply]
        self.days = np.zeros(self.count)
        """The time of the last message, in days since 1970."""
        np.maximum.at(self.days, turn_of_message, _by_row(space, "at", _day, np.float64).take(rows))

        self.of_row = np.full(space.version.count, -1)
        """The turn of each passage in the index, or -1."""
        messages, passages = space.rows_of(slots)
        self.of_row[passages] = turn_of_message.take(messages)
        self.in_reply = np.zeros(space.version.count, np.bool_)
        self.in_reply[passages] = is_reply.take(messages)

    def of_slot(self, slot: int) -> int | None:
        """Return the turn that has a message."""
        found = ((self.prompts == slot) | (self.replies == slot)).nonzero()[0]
        return int(found[0]) if len(found) else None

    def was_answered(self, turn: int) -> bool:
        """Return whether a turn's prompt had a reply, even if that has been removed since."""
        prompt = self.prompts[turn : turn + 1]
        return bool(prompt[0] >= 0 and len(self.space.view.expand(prompt, ("ANSWERS",), Direction.IN).node))

    def session_of(self, turn: int) -> range:
        """Return the turns of a turn's session."""
        session = self.sessions[turn]
        return range(int(self.sessions.searchsorted(session)), int(self.sessions.searchsorted(session, "right")))


def in_projects(space: Space, projects: Sequence[str], rows: IntArray) -> BoolArray:
    """Return a mask of the passages that hold in some projects. What was captured outside any holds only outside."""
    if not projects:
        return space.in_projects(rows, [None]) if space.has_projects else np.ones(len(rows), np.bool_)
    is_general = space.in_projects(rows, [None]) & ~are_captured(space, sessions_of(space, rows))
    return space.in_projects(rows, projects) | is_general


def are_captured(space: Space, sessions: IntArray) -> BoolArray:
    """Return a mask of the sessions that were captured. A negative slot stands for no session."""

    def read(slots: IntArray) -> BoolArray:
        names = space.view.property(Element.NODE, slots, "id").values()
        return np.array([str(name).startswith(f"{CAPTURED}:") for name in names], np.bool_)

    known = np.array(space.view.nodes_with_label("Session").to_array(), np.int64)
    is_captured = space.kept.setdefault("captured", Kept(("id",))).get(space.view, known, read)
    return np.isin(sessions, known.compress(is_captured))


def _messages(call: Call, space: Space, filters: Sequence[Filter]) -> tuple[IntArray, IntArray, BoolArray]:
    """Return each message's first passage and session, and whether it is a reply."""
    assistants = space.groups(lambda speaker, role: role_of(speaker, role) == "assistant")
    users = space.groups(_is_user)
    if not (assistants.any() or users.any()):
        return np.zeros(0, np.int64), np.zeros(0, np.int64), np.zeros(0, np.bool_)
    rows = space.rows_in(assistants | users)
    rows = rows.compress(space.version.columns["part"].take(rows) == 0)
    rows = rows.compress(_by_row(space, "source", _OWN_SOURCES.__contains__, np.bool_).take(rows))
    rows = rows.compress(~_by_row(space, "distilled", bool, np.bool_).take(rows))
    rows = rows.compress(~np.isin(space.version.slots.take(rows), off_record(call, space)))
    rows = passing(rows.compress(~have_lapsed(space, call, rows)), list(filters))

    slots = space.version.slots.take(rows)
    sessions = newest_neighbours(space.view, slots, "IN_SESSION", Direction.OUT)
    order = np.lexsort((slots, sessions))
    rows, sessions = rows.take(order), sessions.take(order)
    is_reply, is_captured = assistants.take(space.group_of(rows)), are_captured(space, sessions)

    speakers = _speaker_numbers(space).take(space.group_of(rows)).compress(~is_reply)
    asked_in = sessions.compress(~is_reply)
    shared = asked_in[1:].compress((asked_in[1:] == asked_in[:-1]) & (speakers[1:] != speakers[:-1]))
    dialogues = np.setdiff1d(np.intersect1d(distinct(asked_in), distinct(sessions.compress(is_reply))), shared)
    is_kept = is_captured | (np.isin(sessions, dialogues) & (sessions >= 0))

    # Earlier releases captured what the assistant said between its tool calls. A final answer has a branch.
    precedes_reply = np.zeros(len(rows), np.bool_)
    precedes_reply[:-1] = is_reply[1:] & (sessions[1:] == sessions[:-1])
    is_kept &= ~(is_captured & is_reply & precedes_reply & ~_by_row(space, "branch", bool, np.bool_).take(rows))
    return rows.compress(is_kept), sessions.compress(is_kept), is_reply.compress(is_kept)


def _is_user(speaker: str | None, role: str | None) -> bool:
    return role == "person" or (role is None and speaker is not None and speaker.casefold() in ("user", "human"))


def _speaker_numbers(space: Space) -> IntArray:
    """Return a number for each group of the index, which is equal for the groups of one speaker."""
    numbers, by_group = dict[str | None, int](), np.zeros(len(space.version.groups.values), np.int64)
    for group, (speaker, _) in space.voices.items():
        by_group[group] = numbers.setdefault(speaker, len(numbers))
    return by_group


def _day(at: object) -> float:
    return at.utc_ns() / DAY_NS if isinstance(at, DateTime) else 0.0


def _by_row(space: Space, key: str, convert: Callable[[Any], Any], dtype: type) -> NDArray[Any]:
    """Convert a property for every row of the index. Later statements convert only the new rows."""

    def read(slots: IntArray) -> NDArray[Any]:
        return np.fromiter(map(convert, space.view.property(Element.NODE, slots, key).values()), dtype, len(slots))

    if key not in space.view.property_keys():
        return np.full(space.version.count, convert(None), dtype)
    return space.kept.setdefault(f"turns by {key}", Kept((key,))).get(space.view, space.version.slots, read)
