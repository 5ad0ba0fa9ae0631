"""Find the project and branch that a client works in: from its first root, or else from the folder of its relay."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any, Final

import mcp_types as types
from mcp.shared.exceptions import MCPError

from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.local_paths import path_of
from memoradb.core.host.repository import Place, place_of

from .relay import Client

ROOTS_SECONDS: Final = 5.0
"""How long the first call waits for a client's roots."""


class Folder:
    """The folder of one client."""

    def __init__(self, client: Client) -> None:
        self._started_in, self._captured = client.folder, client.captured
        self._root: str | None = None
        """None until the client has been asked."""

    async def place(self, context: Any) -> Place:
        """Return the place now; the branch can change between calls. An HTTP client may be on another machine."""
        if context.request is not None:
            return Place()
        return place_of(await self._path(context))

    async def is_captured(self, context: Any, name: str) -> bool:
        """Return whether the sessions of a local client with this name are captured here. In doubt, they are not."""
        letters = re.sub("[^a-z]", "", name.lower())
        scopes = [
            Scope(tuple(only), tuple(excepted))
            for assistant, own in self._captured.items()
            if assistant in letters
            for only, excepted in own
        ]
        if not (limits := [scope for scope in scopes if scope != Scope()]):
            return bool(scopes)
        path = await self._path(context)
        # A client that starts its servers in a folder that is no project, such as the home, may work anywhere.
        return bool(place_of(path).projects) and all(scope.has_open(path) for scope in limits)

    async def _path(self, context: Any) -> str:
        if self._root is None:
            self._root = await _first_root(context.session)
        return self._root or self._started_in

    async def roots_changed(self, context: Any, params: Any) -> None:
        """Handle ``notifications/roots/list_changed``."""
        self._root = None


async def _first_root(session: Any) -> str:
    if session.client_capabilities and session.client_capabilities.roots and session.can_send_request:
        with suppress(MCPError, ValueError):
            answer = await session.send_request(types.ListRootsRequest(), types.ListRootsResult, ROOTS_SECONDS)
            return next((path_of(str(root.uri)) for root in answer.roots), "")
    return ""
