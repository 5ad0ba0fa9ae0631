"""What capture and import do with whole turns: link, withhold or skip them. These are procedures, but no tools."""

from __future__ import annotations

from typing import Annotated, Any, TypedDict

from msgspec import Struct

from memoradb.core.temporal.datetimes import DateTime

from ..activity.question_log import Period
from ..call import Call
from ..graph.spaces import written
from ..inputs import Item, Moment
from ..model.conversation import Storing, session_in
from ..operation import operation
from ..schema import CAPTURED
from ..storing.keeping_out import hide_turn, is_private_since, latest_turns, set_state, state_of
from ..storing.turns import link_retracted, link_stored, withhold_stored, withhold_stored_between
from .off_record import LeftOut

_Session = Annotated[str, "The client's id of the captured session."]
_Space = Annotated[str | None, "The session's space."]


class StoringTurn(TypedDict):
    """A captured turn that has stored memories."""

    keys: Annotated[list[str], "The keys of its messages."]
    stored: Annotated[list[Storing], "What its calls have stored."]


class Linked(Struct):
    """The result of ``link_turns``."""

    turns: Annotated[int, "Number of turns that were looked at."]


@operation(writes=True, is_internal=True)
def link_turns(call: Call, turns: Annotated[list[StoringTurn], "The turns."], *, space: _Space = None) -> Linked:
    """Link captured turns to the memories that they have stored."""
    for turn in turns:
        link_stored(call, turn["keys"], turn["stored"], written(call, space))
        link_retracted(call, turn["keys"], turn["stored"], written(call, space))
    return Linked(len(turns))


@operation(writes=True, rearranges=True, is_internal=True)
def withhold_turns(
    call: Call,
    session: _Session,
    stored: Annotated[list[Storing], "What the calls of its private turns have stored."],
    *,
    alone: Annotated[bool, "Whether the latest turn is off the record, and came without the earlier ones."] = False,
    previous: Annotated[bool, "Whether that turn takes the one before it off the record."] = False,
    since: Annotated[Moment | None, "When it began, if nothing shows its calls."] = None,
    private: Annotated[bool, "Whether its words take it off the record, and not only a call."] = False,
    space: _Space = None,
) -> LeftOut:
    """Hide what belongs to turns that are off the record: the memories that they stored, and the turn before."""
    space, log, now_ns = written(call, space), call.state.question_log, call.context.now_ns
    name, hidden = session_in(f"{CAPTURED}:{session}", space), withhold_stored(call, stored, space)
    began = since
    if alone and (latest := next(latest_turns(call, name), None)):
        # If the turn before was left out too, the latest stored one is not meant.
        state = f"left out after {latest[-1].id}"
        if previous and state_of(call, name) != state:
            hidden += hide_turn(call, space, latest)
            began = since and latest[0].at
        set_state(call, name, state)
    if previous and (starts := log.turn_starts(session)[-2:]):
        log.withhold([Period(starts[0], now_ns // 1_000, session)], call.context.caller.spaces)
    if isinstance(began, DateTime) and (private or is_private_since(call, began.utc_ns())):
        hidden += withhold_stored_between(call, began.utc_ns(), now_ns, space)
    return LeftOut(hidden)


class NewTurn(TypedDict):
    """A turn of which something is about to be captured."""

    items: Annotated[list[Item], "Its messages that the store lacks."]
    stored: Annotated[list[Storing], "What its calls have stored."]
    began: Annotated[Moment | None, "When it began."]
    ended: Annotated[Moment | None, "When it ended."]
    has_waited: Annotated[bool, "Whether `ended` is the end of its wait for a late capture."]
    is_known: Annotated[bool, "Whether the store has others of its messages."]
    follows_known: Annotated[bool, "Whether the store has messages of this or an earlier turn."]


class ErasedTurns(Struct):
    """The result of ``erased_turns``."""

    places: Annotated[list[int], "The positions of the turns that stay out."]


@operation(writes=True, is_internal=True)
def erased_turns(
    call: Call, session: _Session, turns: Annotated[list[NewTurn], "Its turns, in order."], *, space: _Space = None
) -> ErasedTurns:
    """Find the turns that an erasure has reached, and mark those that it could not know yet."""
    from ..transfer.erased_turns import find_erased_turns

    given: list[Any] = turns
    return ErasedTurns(find_erased_turns(call, session, given, written(call, space) or ""))
