"""Read a memory by its id: the whole text, and then the messages around it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from memoradb.core.limits import MCP_REPLY_BYTES

from ..call import Call
from ..correcting.corrector import Corrector
from ..model.access import Audience
from ..model.status import status_of
from ..model.visibility import no_memory, taken_back
from ..outputs import Found
from ..ranking.hits import HIT, load_whole_memories, places_of
from ..schema import IS_MEMORY
from ..selecting.gate import Gate
from ..threads.surroundings import surroundings

EARLIER = "earlier in its thread"
LATER = "later in its thread"
PIECE_BYTES: Final = MCP_REPLY_BYTES // 3
"""Bytes of JSON in one piece of a text for a model. A reply has each piece twice."""

_BY_ID: Final = f"MATCH (m:Memory {{id: $id}}) WHERE {IS_MEMORY} RETURN {HIT}"


def is_memory(call: Call, id: str) -> bool:
    """Return whether the caller can open an id."""
    return bool(call.rows(_BY_ID, id=id))


def open_memory(call: Call, id: str, spaces: list[str] | None) -> list[Found]:
    """Return a memory of any status, then the messages around it in order.

    Without ``spaces``, it may be of any space. For a model, a very long text comes in several results.
    """
    rows: list[Any] = call.rows(_BY_ID, id=id)[:1]
    if not rows:
        raise no_memory(call, id)
    ((slot, session),) = places_of(call, rows)
    (memory,) = load_whole_memories(call, [(slot, session)], why="opened")
    if spaces is not None and (memory.space or "") not in spaces:
        raise no_memory(call.unguarded, id)
    memory.status = status_of(call, rows[0][0])
    if call.is_by_model and not Gate(call, Audience.SEARCH).admits_one(slot):
        raise taken_back(id)
    found = [memory]
    why = EARLIER
    corrector = Corrector(call)
    for message in surroundings(call, memory, slot):
        if message.id == id or (message.at and memory.at and message.at.utc_ns() > memory.at.utc_ns()):
            why = LATER
        if message.id != id and not (call.is_by_model and corrector.stays_out(message.id, message.content)):
            found.append(replace(message, why=why))
    if not call.is_by_model:
        return found
    return [piece for text in found for piece in _split_into_pieces(text, 0, len(text.content))]


def _split_into_pieces(memory: Found, start: int, stop: int) -> Iterator[Found]:
    """Halve a part of a text until each piece fits a reply."""
    text = memory.content[start:stop]
    if len(text) > PIECE_BYTES or len(msgspec.json.encode(text)) > PIECE_BYTES:
        middle = (start + stop) // 2
        middle = memory.content.rfind("\n", middle - len(text) // 8, middle) + 1 or middle
        yield from _split_into_pieces(memory, start, middle)
        yield from _split_into_pieces(memory, middle, stop)
    else:
        yield replace(memory, content=text, passage=[start, stop] if len(text) < len(memory.content) else [])
