"""Find the messages of a call of ``add`` that are off the record. A turn's messages may come in several calls."""

from __future__ import annotations

from itertools import islice
from typing import Final

from ..activity.question_log import Period
from ..call import Call
from ..text.off_record import (
    PREVIOUS_MARK,
    PRIVATE_MARK,
    SESSION_MARK,
    Line,
    off_record_in,
    requests_for_previous,
    turns_in,
)
from ..text.redacting import without_private
from .keeping_out import hide_messages, hide_turn, latest_turns, set_state, state_of

_STAND_INS: Final = {"asked": Line(False, None, PRIVATE_MARK), "answered": Line(True, None, PRIVATE_MARK)}
"""For each state of a session whose current turn is off the record, what stands for that turn's earlier messages."""


def screen(call: Call, lines: list[Line], new: set[int], session: str, space: str | None) -> set[int]:
    """Return the positions of the messages that are left out, given those of the ``new`` ones.

    Note whether the session's current turn is off the record. If that shows only now, hide its stored beginning.
    """
    state = state_of(call, session)
    if state == "session" or any(line.is_reply and SESSION_MARK in line.text for line in lines):
        set_state(call, session, "session")
        hide_messages(call, space, session=session)
        _withhold_questions(call)
        return set(range(len(lines)))
    has_known = any(position not in new and without_private(line.text).strip() for position, line in enumerate(lines))
    before = [_STAND_INS[state]] if state in _STAND_INS and not has_known else []
    left_out = {position - len(before) for position in off_record_in([*before, *lines])} - {-1}
    if not lines:
        return left_out
    first, *_ = turns = list(turns_in(lines))
    if not has_known and not before and lines[0].is_reply and not left_out.isdisjoint(first):
        has_previous = any(PREVIOUS_MARK in lines[position].text for position in first)
        for turn in islice(latest_turns(call, session), 2 if has_previous else 1):
            hide_turn(call, space, turn)
    if left_out and state not in _STAND_INS:
        left_out |= _hide_earlier(call, lines, session, space, new)
    is_off = not left_out.isdisjoint(turns[-1]) or (before == [_STAND_INS["asked"]] and len(turns) == 1)
    if is_off:
        set_state(call, session, "answered" if lines[-1].is_reply else "asked")
        _withhold_questions(call)
    elif new:
        set_state(call, session, None)
    return left_out


def _hide_earlier(call: Call, lines: list[Line], session: str, space: str | None, new: set[int]) -> set[int]:
    """Hide the stored turn that a new request means, if the call lacks its prompt. Return the rest of it."""
    first = next((position for position, line in enumerate(lines) if not line.is_reply), None)
    if first in new and any(first in requests_for_previous(lines, turn) for turn in turns_in(lines)):
        latest = next(latest_turns(call, session), [])
        if latest and latest[0].speaker == lines[first].speaker:
            hide_turn(call, space, latest)
            return set(range(first))
    return set()


def _withhold_questions(call: Call) -> None:
    """A program usually searches with the prompt before it adds the turn."""
    if call.client:
        log, now_us = call.state.question_log, call.context.now_ns // 1_000
        log.withhold([Period(log.turn_start(now_us), now_us)], call.context.caller.spaces)
