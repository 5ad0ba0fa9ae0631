"""Let the store follow a repository when a hook or a tool works in it: its changed remote, and its new commits."""

from __future__ import annotations

import asyncio
from collections.abc import Hashable
from contextlib import suppress
from functools import partial
from typing import Final
from weakref import WeakKeyDictionary

from memoradb.core.errors import MemoraDBError
from memoradb.core.host.repository import Place, heads_at, is_git_directory, place_of_git
from memoradb.exchange.repositories import inputs_to_follow
from memoradb.memory.model.conversation import Kind
from memoradb.memory.operations.repositories import follow_repository
from memoradb.memory.operations.transfer import match_sources
from memoradb.memory.writing.lines import remark_line

from .endpoint import Endpoint
from .request import Request
from .session import Access, Session

FOLLOWED_MAX: Final = 1_000
LIMIT_MS: Final = 300
"""A reminder waits for this write, which may wait for another."""

COMMITS_AFTER_SECONDS: Final = 1.5
"""New commits wait for the hook's answer, from which reading them would take time."""

_IS_KEPT: Final = f"""\
MATCH (m:Memory {{kind: '{Kind.COMMIT}'}}) WHERE $id IN m.sources RETURN count(*) > 0 AND count(m.removed) = 0"""

_importing: set[asyncio.Task[None]] = set()
"""The event loop keeps only weak references to its tasks."""
_followed: WeakKeyDictionary[Endpoint, set[Hashable]] = WeakKeyDictionary()


async def follow(session: Session, place: Place, occasion: Hashable) -> str:
    """Follow a place once for an occasion, such as a session. Return what the model should be told, if anything."""
    followed = _followed.setdefault(session.server, set())
    if (place, occasion) in followed or not session.caller.is_local:
        return ""
    if len(followed) >= FOLLOWED_MAX:
        followed.clear()
    followed.add((place, occasion))
    if place.warning:
        return remark_line(f"perhaps not all of this project; tell the user: {place.warning}")
    if place.is_repository:
        asyncio.get_running_loop().call_later(COMMITS_AFTER_SECONDS, _start_import, session.server, place)
    with suppress(MemoraDBError):  # as when the store is read-only
        if inputs := await session.call(lambda: inputs_to_follow(place)):
            parameters = follow_repository.statement_parameters(inputs)
            request = Request(follow_repository.statement, parameters, None, LIMIT_MS)
            return await session.run(request, lambda found: found.values[found.columns.index("text")][0])
    return ""


def _start_import(endpoint: Endpoint, place: Place) -> None:
    async def run() -> None:
        with suppress(MemoraDBError, OSError):  # the next session tries again
            await Session(endpoint, "hook", name="memoradb memory import").perform(partial(_import_again, place))

    if not endpoint.is_draining:
        task = asyncio.create_task(run())
        _importing.add(task)
        task.add_done_callback(_importing.discard)


def _import_again(place: Place, access: Access) -> None:
    """Read a repository's commits again if a person has imported them, and has not removed them."""
    for source in access.memory.run(match_sources, {"items": []}):
        if _is_repository_of(place, source.path) and access.execute(_IS_KEPT, {"id": source.id}).value():
            from memoradb.exchange.importing import import_source  # loads all readers

            import_source(access, source.path, heads=heads_at(place), **source.options or {})


def _is_repository_of(place: Place, path: str | None) -> bool:
    """Return whether a source's path is the git directory of any checkout of a place's repository."""
    return path is not None and is_git_directory(path) and place_of_git(path).projects == place.projects
