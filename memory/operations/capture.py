"""``capture``: store the messages of a coding session. It is a procedure, but no tool."""

from __future__ import annotations

from typing import Annotated, Any, Final

from msgspec import Struct

from ..call import Call
from ..graph.projects import placed
from ..model.conversation import Message
from ..operation import operation
from ..storing.items import store_items
from ..text.secrets import Keep

_PROGRESS: Final = "MATCH (s:Session {id: $session}) SET s.turn = $turn, s.turn_offset = $offset"


class Captured(Struct):
    """The result of ``capture``."""

    ids: Annotated[list[str], "The id of each message."]


@operation(writes=True)
def capture(
    call: Call,
    session: Annotated[str, "The session's full name."],
    items: Annotated[list[Message], "Its new messages, each with a `key`."],
    *,
    turn: Annotated[str | None, "The client's id of the last turn that was read."] = None,
    offset: Annotated[int | None, "The byte at which that turn begins in the transcript."] = None,
    keep_secrets: Keep = False,
) -> Captured:
    """Store messages with their parts and prompts, and note how far the transcript has been read."""
    messages: list[Any] = [placed(call, item | {"session": session}) for item in items]
    stored = store_items(call, messages, with_similar=False)
    call.rows(_PROGRESS, session=session, turn=turn, offset=offset)
    return Captured([message.id for message in stored])
