"""Find the messages of a call of ``add`` that are off the record. A turn's messages may come in several calls."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import takewhile
from typing import Any, Final

from ..activity.question_log import Period
from ..call import Call
from ..text.chat_messages import Said
from ..text.off_record import PRIVATE_MARK, SESSION_MARK, Line, off_record_in, turns_in
from ..text.redacting import without_private
from .keeping_out import hide_messages, set_state, state_of

_LATEST: Final = """\
MATCH (:Session {id: $session})<-[:IN_SESSION]-(m:Memory)
RETURN m.key, m.role, m.speaker ORDER BY m.id DESC LIMIT 100"""
_STAND_INS: Final = {"asked": Line(False, None, PRIVATE_MARK), "answered": Line(True, None, PRIVATE_MARK)}
"""For each state of a session whose current turn is off the record, what stands for that turn's earlier messages."""


def screen(call: Call, messages: Sequence[Said], new: set[int], session: str, space: str | None) -> set[int]:
    """Return the positions of the messages that are left out, given those of the ``new`` ones.

    Note whether the session's current turn is off the record. If that shows only now, hide its stored beginning.
    """
    state = state_of(call, session)
    lines = [Line(message.role == "assistant", message.speaker, message.text) for message in messages]
    if state == "session" or any(line.is_reply and SESSION_MARK in line.text for line in lines):
        set_state(call, session, "session")
        hide_messages(call, space, session=session)
        _withhold_questions(call)
        return set(range(len(lines)))
    known = [
        position for position, line in enumerate(lines) if position not in new and without_private(line.text).strip()
    ]
    before = [_STAND_INS[state]] if state in _STAND_INS and not known else []
    left_out = {position - len(before) for position in off_record_in([*before, *lines])} - {-1}
    if not lines:
        return left_out
    first, *_ = turns = list(turns_in(lines))
    if not known and not before and lines[0].is_reply and not left_out.isdisjoint(first):
        hide_messages(call, space, _current_turn(call, session))
    is_off = not left_out.isdisjoint(turns[-1]) or (before == [_STAND_INS["asked"]] and len(turns) == 1)
    if is_off:
        set_state(call, session, "answered" if lines[-1].is_reply else "asked")
        _withhold_questions(call)
    elif new:
        set_state(call, session, None)
    return left_out


def _current_turn(call: Call, session: str) -> list[str]:
    """Return the keys of the session's last replies, and of the messages of the person whom they answer."""
    latest: list[Any] = call.rows(_LATEST, session=session)
    replies = list(takewhile(lambda message: message[1] == "assistant", latest))
    earlier = latest[len(replies) :]
    prompts = takewhile(lambda message: message[1:] == earlier[0][1:], earlier)
    return [key for key, *_ in (*replies, *prompts)]


def _withhold_questions(call: Call) -> None:
    """A program usually searches with the prompt before it adds the turn."""
    if call.client:
        log, now_us = call.state.question_log, call.context.now_ns // 1_000
        log.withhold([Period(log.turn_start(now_us), now_us)], call.context.caller.spaces)
