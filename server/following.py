"""Let the store follow a repository whose remote has changed, when a hook or a tool works in it."""

from __future__ import annotations

from collections.abc import Hashable
from contextlib import suppress
from typing import Final
from weakref import WeakKeyDictionary

from memoradb.core.errors import MemoraDBError
from memoradb.core.repository import Place
from memoradb.exchange.repositories import inputs_to_follow
from memoradb.memory.operations.repositories import follow_repository

from .endpoint import Endpoint
from .request import Request
from .session import Session

FOLLOWED_MAX: Final = 1_000
LIMIT_MS: Final = 300
"""A reminder waits for this write, which may wait for another."""

_followed: WeakKeyDictionary[Endpoint, set[Hashable]] = WeakKeyDictionary()


async def follow(session: Session, place: Place, occasion: Hashable) -> str:
    """Follow a place once for an occasion, such as a session. Return what the model should be told, if anything."""
    followed = _followed.setdefault(session.server, set())
    if (place.projects, occasion) in followed or not session.caller.is_local:
        return ""
    if len(followed) >= FOLLOWED_MAX:
        followed.clear()
    followed.add((place.projects, occasion))
    with suppress(MemoraDBError):  # as when the store is read-only
        if inputs := await session.call(lambda: inputs_to_follow(place)):
            parameters = follow_repository.statement_parameters(inputs)
            request = Request(follow_repository.statement, parameters, None, LIMIT_MS)
            return await session.run(request, lambda found: found.values[found.columns.index("text")][0])
    return ""
