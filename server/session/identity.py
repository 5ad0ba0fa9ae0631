"""Who a session's caller is, and which rights and spaces it has."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from memoradb.core.caller import Action, Caller, authorize, refusal
from memoradb.core.errors import AuthenticationError, DatabaseNotFound
from memoradb.core.origin import MODEL_TOOL, WINDOW_TOOL, Origin
from memoradb.core.spaces import Spaces, narrowed
from memoradb.memql.administration.catalogue import ALL_RIGHTS, Rights

from ..access.authority import FORBIDDEN, Secret
from ..access.tokens import UNNAMED
from ..endpoint import Endpoint
from ..options import DEFAULT_OPTIONS, RequestOptions, check_options, restricted
from ..request import Request
from ..running.scheduler import Task
from ..running.transactions import Owner

NAME_MAX: Final = 256
"""Characters kept of the name that a client gives itself."""

WINDOW: Final = "window"
"""The protocol of the window, and its principal unless the person has a named token."""


class SessionIdentity:
    """The caller of a session, from signing in until ``close``."""

    def __init__(
        self,
        endpoint: Endpoint,
        protocol: str,
        *,
        secret: Secret = None,
        name: str = "",
        address: str = "",
        is_connection: bool = False,
        is_model: bool = False,
        import_directory: str = "",
        options: RequestOptions | None = None,
        forwarded: Caller | None = None,
        needs_access: bool = True,
        database: str = "",
        import_hosts: str = "",
        accepts_stale: bool = False,
    ) -> None:
        """Authenticate a client.

        Args:
            endpoint: where the client came in.
            protocol: the label for counters and logs.
            secret: the token that the client presents, or the result of ``Authority.login``.
            name: what the client calls itself. It is the principal if it has no credential, or the owner's.
            address: the client's host or process.
            is_connection: whether transactions end with this session, instead of belonging to the token.
            is_model: whether a language model makes the requests.
            import_directory: a local process's directory for LOAD CSV. Clients of a server get the server's.
            options: the headers of an HTTP request, which hold for all that its session does.
            forwarded: a caller that another server has authenticated. For a connection, that sets the time limits.
            needs_access: whether to refuse at once a client that may not use the database. If not, each request does.
            database: the database that the client names. The default is its home, if it has one.
            import_hosts: the hosts that go with ``import_directory``.
            accepts_stale: whether the last known users and tokens will do while the store is away. Only for metrics.

        Raises:
            AuthenticationError: a credential is required, and this one is not valid or has no access.
            ArgumentError: the options are invalid.
            DatabaseNotFound: it names a database, and the server has only one.
        """
        self._bind(endpoint)
        if protocol != WINDOW:
            endpoint.note_activity()
        self.secret, self._connection = secret, object() if is_connection else None
        self._accepts_stale = accepts_stale
        identity = self.identity = None if forwarded else endpoint.authority.identify(secret, accepts_stale)
        # All of the owner's programs share one token, and could write any principal through the directory.
        named = None if identity and identity.key == UNNAMED and endpoint.system.takes_owner_token else identity
        name = named.name if named else name[:NAME_MAX].encode("utf-8", "replace").decode() or protocol
        tool = WINDOW_TOOL if protocol == WINDOW else MODEL_TOOL if is_model else None
        self._unlimited = forwarded or Caller(
            Origin(WINDOW if protocol == WINDOW and name == UNNAMED else name, tool),
            protocol,
            address,
            named.key if named else None,
            is_local=endpoint.is_local,
            is_model=is_model,
            import_directory=import_directory if endpoint.is_local else endpoint.config.import_directory or "",
            user=name if identity and identity.user else None,
            import_hosts=import_hosts if endpoint.is_local else endpoint.config.import_hosts or "",
            has_owner_token=protocol == WINDOW and isinstance(secret, str) and endpoint.is_owner_token(secret),
            person=identity.name if identity and identity.is_person else None,
        )
        if database and endpoint.databases is None:
            hint = "Name none, or start the server with --databases."
            raise DatabaseNotFound(f"This server has one database, and no `{database[:100]}`.", hint=hint)
        self.database_name = database or (endpoint.databases and identity and identity.home) or endpoint.name
        self._opens_system = bool(forwarded and database)
        self._limit_to(endpoint.authority.rights(identity, self.database_name))
        if needs_access:
            self._check_access()
        self.options = check_options(options) if options else DEFAULT_OPTIONS
        self.is_closed = False
        self._tasks: set[Task] = set()
        # A joined ``Database`` behaves like an embedded one, which has no time limit.
        is_unlimited = is_connection and (forwarded or endpoint.is_local)
        self._limit_ms = None if is_unlimited else endpoint.config.query_timeout_ms

    def _bind(self, endpoint: Endpoint) -> None:
        self._endpoint, self._core, self._route = endpoint, endpoint.core, endpoint.route
        self._engine = self._core.engine
        self.has_engine = True
        """Whether this process can read the database itself. In a fleet, only the owner can."""

    def close(self) -> None:
        """Cancel the session's requests, and roll back the transactions of its connection."""
        self.is_closed = True
        for task in self._tasks:
            task.cancel()
        if self._owner.connection is not None:
            self._core.transactions.roll_back(self._owner)

    @property
    def has_transaction(self) -> bool:
        """Whether the caller has an open transaction."""
        return self._core.transactions.has(self._owner)

    def _authenticate(self) -> None:
        """Check the secret and its rights again. If either has changed, roll back the caller's transactions."""
        authority = self._endpoint.authority
        try:
            self.identity = authority.identify(self.secret if self.identity else None, self._accepts_stale)
        except AuthenticationError:
            self._core.transactions.roll_back(self._owner)
            raise
        rights = authority.rights(self.identity, self.database_name)
        if rights is not self._rights and rights != self._rights:
            self._core.transactions.roll_back(self._owner)
            self._limit_to(rights)

    def _limit_to(self, rights: Rights) -> None:
        """Set the caller's rights. They are part of the owner, so a transaction never outlives those it began with."""
        self._rights = rights
        self.caller = self._unlimited if rights is ALL_RIGHTS else rights.on(self._unlimited)
        self._principal = self.caller.name
        self._client = self._principal, self.caller.address, self.database_name
        token = self.identity and (self.identity.key, self.identity.token, rights)
        self._owner = Owner(self._endpoint.system, (token, self.database_name), self._connection)

    def _check_access(self) -> None:
        if self._rights.refusal is not None:
            raise AuthenticationError(self._rights.refusal, code=FORBIDDEN)

    def authorize(self, action: Action, request: Request) -> None:
        """Raise unless the caller is allowed an action in a request."""
        authorize(self._within(request.options), action, request.read_only)

    def may(self, action: Action) -> bool:
        """Return whether the caller is allowed an action."""
        return refusal(self._within(self.options), action) is None

    @property
    def spaces(self) -> Spaces | None:
        """The spaces that the session is restricted to, by its rights and its options."""
        return self._within(self.options).spaces

    def options_of(self, request: Request) -> RequestOptions:
        """Return a request's own options, or else the session's."""
        return self.options if request.options is DEFAULT_OPTIONS else request.options

    def mark_uncaptured(self) -> None:
        """Keep the caller's words out of the query log from now on."""
        self._unlimited = structs.replace(self._unlimited, is_uncaptured=True)
        self._limit_to(self._rights)

    def hide_withheld(self) -> None:
        """Hide from now on the memories that no model may see."""
        spaces = structs.replace(self.options.spaces or self.caller.spaces or Spaces(), hides_withheld=True)
        self.options = restricted(self.options, spaces) or self.options

    def _within(self, options: RequestOptions) -> Caller:
        """Return the caller, narrowed to the spaces that it has asked for."""
        if (asked := options.spaces or self.options.spaces) is None:
            return self.caller
        return structs.replace(self.caller, spaces=narrowed(self.caller.spaces or Spaces(), asked))
