"""Which database a session has entered.

On a server with several databases, a session begins at the endpoint of ``system``, where it can only administer. The
protocol calls ``enter`` before each request and ``leave`` after it, so an idle connection keeps no database open.

In a fleet, ``enter`` only chooses the route to the database's owner, where a second session serves the same caller.
"""

from __future__ import annotations

from memoradb.core.errors import MemoraDBError
from memoradb.database import Database

from ..endpoint import Endpoint
from ..options import ServerStatus
from ..tenants.databases import SYSTEM
from .identity import SessionIdentity


class SessionEntry(SessionIdentity):
    """Keeps the caller's database open for the duration of a request."""

    absence: MemoraDBError | None = None
    """Why ``enter`` could not open the database."""

    async def enter(self) -> None:
        """Open the session's database if it has access. A failure is raised only by requests that need the database."""
        if (databases := self._endpoint.databases) is None:
            return
        if not self.caller.is_forwarded:
            self._authenticate()
        endpoint, route, self.absence = self._endpoint.system, None, None
        if (self.database_name != SYSTEM or self._opens_system) and self._rights.refusal is None:
            try:
                if endpoint.route_to is None or self.caller.is_forwarded:
                    endpoint = await databases.acquire(self.database_name, self)
                else:
                    route = endpoint.route_to(self.database_name, True)
            except MemoraDBError as error:
                self.absence = error.with_traceback(None)
        self._bind(endpoint)
        if route is not None:
            self._route, self.has_engine = route, False
        if self.is_closed:
            self.leave()

    def try_enter(self) -> bool:
        """Like ``enter``, for a database that is already open in this process. Return whether it is."""
        if (databases := self._endpoint.databases) is None:
            return True
        if self.server.route_to is not None or self.database_name == SYSTEM or self._rights.refusal is not None:
            return False
        if (endpoint := databases.try_acquire(self.database_name, self)) is not None:
            self._bind(endpoint)
            self.absence = None
        return endpoint is not None

    def leave(self) -> None:
        """Let the database close once its requests and transactions have ended. Further calls do nothing."""
        if (databases := self._endpoint.databases) is not None:
            databases.release(self.database_name, self)
            if self._connection is not None and not self.has_transaction:
                self._bind(self._endpoint.system)  # or the connection would keep a closed database in memory

    @property
    def has_database(self) -> bool:
        """Whether there is a graph that it can ask for."""
        return self._endpoint.name != SYSTEM or self._endpoint is not self.server or not self.has_engine

    @property
    def server(self) -> Endpoint:
        """The endpoint at which the client came in."""
        return self._endpoint.system

    @property
    def database(self) -> Database:
        """The database itself, which checks none of the caller's rights."""
        return self._core.database

    def status(self) -> ServerStatus:
        """Return what an answer says about the server and the session's database."""
        return self._route.status() if self.has_database or self._endpoint.route_to else ServerStatus(0)
