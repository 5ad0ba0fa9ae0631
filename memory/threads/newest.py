"""List the newest turns that ``add`` has stored. They answer questions such as "Who am I?", which match nothing."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Final

from memoradb.core.concurrency.pieces import checked
from memoradb.storage.view import Element

from ..graph.separating import log_id
from ..model.conversation import session_in
from ..outputs import Found
from ..ranking.hits import load_whole_memories
from ..selecting.turns import Turns

_LOG: Final = "MATCH (l:MessageLog {id: $id}) RETURN true LIMIT 1"


def newest_turns(turns: Turns, space: str) -> Iterator[list[Found]]:
    """Yield the messages of each such turn, newest first. All of ``turns`` are in ``space``."""
    call, view = turns.call, turns.corpus.view
    if "MessageLog" not in view.labels():
        return

    @cache
    def was_added(session: int) -> bool:
        name = str(view.item(Element.NODE, session, "id")).removesuffix(session_in("", space))
        return bool(call.rows(_LOG, id=log_id(name, space or None)))

    for turn in checked(turns.days.argsort(kind="stable")[::-1].tolist()):
        if turns.are_readers[turn] and was_added(session := turns.sessions.item(turn)):
            slots = turns.prompts.item(turn), turns.replies.item(turn)
            yield load_whole_memories(
                call, [(slot, session) for slot in slots if slot >= 0], 0.0, "one of the newest turns"
            )
