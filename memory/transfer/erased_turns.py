"""Keep a whole turn of a coding session out if an erasure has reached it, also the parts that were never stored."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ..call import Call
from ..graph.checksums import TURN_NS_MAX, was_running
from ..graph.erased import Erased, Identity, by_id, session_times
from ..ids import first_id_at
from ..model.conversation import session_in
from ..schema import CAPTURED


def find_erased_turns(call: Call, session: str, turns: Sequence[Any], space: str) -> list[int]:
    """Return the positions of the ``NewTurn`` values that stay out."""
    erased, name = Erased(call), session_in(f"{CAPTURED}:{session}", space)
    found: set[int] = set()
    for place, turn in enumerate(turns):
        identities = [Identity.of_new(item | {"session": name, "space": space}) for item in turn["items"]]
        # Without a time only the length tells a message, and many replies have the same.
        telling = [one for one in identities if one is identities[0] or one.at or turn["is_known"]]
        if marked := list(filter(erased.has, telling)):
            found.add(place)
            was_here = any(one.at and erased.has_place(one._replace(places=(name,))) for one in marked)
            if was_here and not turn["follows_known"]:  # only this shows that an earlier release erased a session
                found.update(range(place))
        elif _stored_erased(erased, turn):
            found.add(place)
        elif _was_reached(erased, turn, _began_ns(call, session, turn), space, name):
            found.add(place)
            erased.add(identities[0].marks())  # an import cannot tell until when it ran
    return sorted(found)


def _stored_erased(erased: Erased, turn: Any) -> bool:
    """Return whether a turn has created an erased memory. Its text is gone, so only its age can refute a result."""
    first = first_id_at(max(0, began.utc_ns())) if (began := turn.get("began")) else ""
    return any(id and id >= first and by_id(id) in erased for id in (storing.get("id") for storing in turn["stored"]))


def _began_ns(call: Call, session: str, turn: Any) -> int | None:
    """Return when a turn began. If its transcript has no times, the hook may have seen its prompt."""
    if began := turn.get("began"):
        return began.utc_ns()
    ended = turn.get("ended")
    starts = (start_us * 1_000 for start_us in call.state.question_log.turn_starts(session))
    return max((start for start in starts if ended and start <= ended.utc_ns()), default=None)


def _was_reached(erased: Erased, turn: Any, began_ns: int | None, space: str, session: str) -> bool:
    """Return whether a turn had begun when its session, or a text of it, was erased."""
    if began_ns is None:
        return False
    if any(began_ns <= int(time_ns) for time_ns in erased.positions(session_times(session, space))):
        return True
    texts = [*(item["content"] for item in turn["items"]), *(storing["text"] for storing in turn["stored"])]
    ended = turn.get("ended")
    ended_ns = ended.utc_ns() if ended else began_ns
    if not turn["has_waited"]:
        ended_ns = min(ended_ns, began_ns + TURN_NS_MAX)
    return was_running(erased, texts, began_ns, ended_ns, space, session)
