"""``leave_out`` and ``kept_out``: what capture and import need for turns that are off the record. They are no tools."""

from __future__ import annotations

from typing import Annotated, Final

from msgspec import Struct

from memoradb.core.temporal.datetimes import DateTime

from ..activity.question_log import Period
from ..call import Call
from ..graph.spaces import written
from ..inputs import Moment
from ..model.conversation import session_in
from ..operation import operation
from ..reminding import CAPTURED
from ..storing.keeping_out import forgotten_since, hide_messages, set_state, state_of

SLACK_US: Final = 2_000_000
"""A client may run the hook for a prompt this long before it gives the prompt its time."""


class LeftOut(Struct):
    """The result of ``leave_out``."""

    hidden: Annotated[int, "Number of memories that were hidden."]


@operation(writes=True, rearranges=True, is_internal=True)
def leave_out(
    call: Call,
    keys: Annotated[list[str], "The keys that the turns' messages have if they are stored."],
    *,
    session: Annotated[str | None, "The client's id of the captured session."] = None,
    whole: Annotated[bool, "Whether all of the session stays out, also in future."] = False,
    periods: Annotated[list[tuple[int, int]] | None, "When each turn began and ended, in microseconds."] = None,
    ended: Annotated[Moment | None, "When the session's latest turn ended, if it is one of them."] = None,
    space: Annotated[str | None, "The session's space."] = None,
) -> LeftOut:
    """Hide what is stored of turns that are off the record, and remove their texts from the record of questions."""
    space, log = written(call, space), call.state.question_log
    asked = [Period(start - SLACK_US, end, session) for start, end in periods or ()]
    if isinstance(ended, DateTime):
        ended_us = ended.utc_ns() // 1_000
        asked.append(Period(log.turn_start(ended_us, session), ended_us, session))
    name = None
    if whole and session is not None:
        name = session_in(f"{CAPTURED}:{session}", space)
        set_state(call, name, "session")
        asked.append(Period(0, call.context.now_ns // 1_000, session, only_named=True))
    log.withhold(asked, call.context.caller.spaces)
    return LeftOut(hide_messages(call, space, keys, name))


class Exclusion(Struct):
    """The result of ``kept_out``."""

    extent: Annotated[str | None, "`session`, `previous`, `turn`, or none if the turn may be captured."]


@operation(writes=False, is_internal=True)
def kept_out(
    call: Call,
    sessions: Annotated[list[str], "The client's ids of a session and of those that it was forked from."],
    *,
    since: Annotated[Moment | None, "When the turn began, if no transcript shows its tool calls."] = None,
    space: Annotated[str | None, "The sessions' space."] = None,
) -> Exclusion:
    """Tell whether a session is kept out of capture, or whether something was forgotten during its current turn."""
    space = written(call, space)
    if any(state_of(call, session_in(f"{CAPTURED}:{session}", space)) == "session" for session in sessions):
        return Exclusion("session")
    return Exclusion(forgotten_since(call, since.utc_ns()) if isinstance(since, DateTime) else None)
