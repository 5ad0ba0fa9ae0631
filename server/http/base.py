"""The base handler: authentication, request bodies, JSON responses and problem documents."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Mapping
from http import HTTPStatus
from typing import Any, ClassVar, Final
from urllib.parse import quote, unquote

from msgspec import structs
from tornado.httputil import HTTPServerRequest
from tornado.web import Application, HTTPError

from memoradb.core.errors import ArgumentError, AuthenticationError, MemoraDBError, RemoteProtocolError
from memoradb.core.outcomes import is_in_doubt

from ..access.authority import Secret, credential
from ..endpoint import Endpoint
from ..fields import check_names
from ..formats.http_values import JSON
from ..options import HEADERS, RequestOptions, from_headers, to_headers
from ..running.attempts import REFUSALS
from ..session import Session
from ..transport.browsers import check_local
from ..transport.traffic import Payload
from .body import BodyHandler
from .errors import problem, status_of, title_of
from .relay import Relayed, relay

METADATA_PATH: Final = "/.well-known/oauth-protected-resource"

DIGITS_MAX: Final = 19
"""Digits of the largest 64-bit integer."""

_OPTIONS: Final = tuple(HEADERS[name] for name in RequestOptions.__struct_fields__)
_OURS: Final = "Memoradb"
"""The start of our headers' names, in the case that Tornado gives them."""
_RELAYED: Final = frozenset(("Host", "Accept", "Content-Type"))
_PREFIX: Final = re.compile(r"(/window/\w+|)/db/([^/]+)")
_RULED_OUT: Final = re.compile(r";\s*q=0(\.0*)?\s*(;|$)")


class Routes(Application):
    """Serves every route also below ``/db/NAME``. In the window's paths, that follows ``/window/PLACE``."""

    def find_handler(self, request: HTTPServerRequest, **kwargs: Any) -> Any:
        if found := _PREFIX.match(request.path):
            request.path = found[1] + request.path[found.end() :] or "/"
            vars(request)["database"] = unquote(found[2])
        return super().find_handler(request, **kwargs)


def prefix_of(database: str) -> str:
    """Return the start of the paths of a database's routes. It is empty for the default database."""
    return f"/db/{quote(database, safe='')}" if database else ""


def options_in(headers: Mapping[str, str]) -> RequestOptions | None:
    """Return the options in a request's headers, if there are any. Raise ``ArgumentError`` for an unknown one."""
    if _OURS not in "".join(headers) and HEADERS["key"] not in headers:
        return None
    check_names([name for name in headers if name.startswith(_OURS)], _OPTIONS, "header")
    return from_headers(RequestOptions, headers.get)


def is_accepted(media_type: str, accept: str) -> bool:
    """Return whether an ``Accept`` header names a media type without ruling it out."""
    if media_type not in (accept := accept.lower()):
        return False
    return any(media_type in offer and not _RULED_OUT.search(offer) for offer in accept.split(","))


class Handler(BodyHandler):
    """A handler of JSON requests."""

    protocol = "http"
    is_model = False
    endpoint: Endpoint
    secret: Secret = None
    needs_access = True
    """Whether every request here needs access to the database."""
    accepts_stale = False
    """See ``Session``. It does not hold below ``/db/NAME``."""
    administers = False
    """Whether a request may concern other databases than the session's, which then need not exist."""
    needs_engine = False
    """Whether it uses more of the database than statements. In a fleet, the whole request then goes to the owner."""
    is_background = False
    """Whether long statements go on while this connection is read and written."""

    # What ``openapi`` says of the route, beside the docstring. None stands for any object.
    gives: Any = None
    success = 200
    media_type = JSON
    counts: ClassVar[Mapping[str, int]] = {}
    """The whole numbers in the query string, with their defaults."""
    texts: ClassVar[tuple[str, ...] | None] = ()
    """The other parameters in the query string. None allows any, where browsers or another standard make the URL."""

    @classmethod
    def methods(cls) -> list[str]:
        """Return the HTTP methods that the handler implements, in lower case."""
        own = {name for base in cls.__mro__ if issubclass(base, Handler) for name in vars(base)}
        return [name for name in ("get", "post") if name in own]

    def initialize(self, endpoint: Endpoint) -> None:
        self.endpoint = endpoint

    # --- access control

    def prepare(self) -> Awaitable[None] | None:
        self._stream.is_background = self.is_background
        if isinstance(self.request.connection, Relayed):
            self.session = self.request.connection.session
            return self.admit()
        self.secret = credential(self.request.headers.get("Authorization", ""))
        return self._login() if self.endpoint.authority.is_slow(self.secret) else self._prepare()

    async def _login(self) -> None:
        try:
            self.secret = await self.endpoint.authority.login(self.secret, self.request.remote_ip or "")
        except MemoraDBError as error:
            self.refuse(error, None)
        else:
            await (self._prepare() or asyncio.sleep(0))

    def _prepare(self) -> Awaitable[None] | None:
        try:
            self.check_origin()
            if self.request.method == "OPTIONS" and self._welcome_origin():
                self.options = self._preflight  # a browser sends no token with it
                return self.expect_body(0)
            self.authenticate()
            self._check_request()
        except MemoraDBError as error:
            self.refuse(error, 403 if isinstance(error, RemoteProtocolError) else None)
            return None
        if self.request.headers.get("Content-Encoding", "identity").lower() != "identity":
            self.refuse(RemoteProtocolError("The body is compressed.", hint="Send it without Content-Encoding."), 415)
        elif self.endpoint.databases is not None and self.opens_database and hasattr(self, "session"):
            return self._enter()
        else:
            self.admit()
        return None

    def _check_request(self) -> None:
        """Raise ``ArgumentError`` for a header, a parameter or a body that the route would ignore."""
        request = self.request
        if not hasattr(self, "session"):  # which has read the headers
            self.request_options()
        if self.texts is not None:
            check_names(request.query_arguments, (*self.counts, *self.texts), "parameter")
            has_body = request.headers.get("Content-Length", "0") != "0" or "Transfer-Encoding" in request.headers
            if has_body and request.method == "GET" and "get" in self.methods():
                raise ArgumentError("A GET request takes no body.", hint="Put its parameters into the URL.")

    @property
    def database_name(self) -> str:
        """The name in the path's prefix ``/db/NAME``, if it has one."""
        return getattr(self.request, "database", "")

    @property
    def prefix(self) -> str:
        """That prefix, for links."""
        return prefix_of(self.database_name)

    @property
    def opens_database(self) -> bool:
        """Whether the session's database is kept open for this request."""
        return True

    async def _enter(self) -> None:
        try:
            await self.session.enter()
            if self.session.absence and not self.administers:
                raise self.session.absence
        except MemoraDBError as error:
            self.refuse(error, None)
        else:
            if self.needs_engine and not self.session.has_engine:
                setattr(self, str(self.request.method).lower(), self._relay)
            self.admit()

    async def _relay(self, *_: str) -> None:
        request = self.request
        method = "GET" if request.method == "HEAD" else request.method
        headers = [pair for pair in request.headers.get_all() if pair[0] in _RELAYED]
        status, fields, *pieces = await self.session.ask_owner(
            relay, request.protocol, method, request.uri, headers, self.upload().take(), writes=method != "GET"
        )
        for name, value in fields:
            if name not in ("Content-Length", "Etag"):
                self.set_header(name, value)
        await self.send(Payload(pieces, is_owed=True), dict(fields).get("Content-Type", JSON), status)

    def on_finish(self) -> None:
        super().on_finish()
        if hasattr(self, "session"):
            self.session.leave()

    def admit(self) -> None:
        """Go on with a request that may be served."""
        self.expect_body(self.endpoint.config.body_bytes_max)

    def refuse(self, error: MemoraDBError, status: int | None) -> None:
        """Answer with an error after discarding the body. Most clients read no answer until they have sent it all."""
        setattr(self, str(self.request.method).lower(), lambda *_: self.fail(error, status))
        self.expect_body(0)

    def head(self, *arguments: str) -> Any:
        return self.get(*arguments)  # Tornado leaves out the body

    def authenticate(self) -> None:
        """Open the request's session. Raise ``AuthenticationError`` if it lacks a required token."""
        headers = self.request.headers
        self.session = Session(
            self.endpoint,
            self.protocol,
            secret=self.secret,
            name=headers.get("User-Agent", ""),
            address=self.request.remote_ip or "",
            is_model=self.is_model,
            options=self.request_options(),
            needs_access=self.needs_access,
            database=self.database_name,
            accepts_stale=self.accepts_stale and not self.database_name,
        )

    @property
    def is_stranger(self) -> bool:
        """Whether the server needs a credential, and the request has no valid one."""
        if hasattr(self, "session"):
            return False
        try:
            self.endpoint.authority.identify(getattr(self, "secret", None), accepts_stale=True)
        except AuthenticationError:
            return True
        return False

    def request_options(self) -> RequestOptions | None:
        """Return the options in the headers, if there are any."""
        return options_in(self.request.headers)

    def on_connection_close(self) -> None:
        super().on_connection_close()
        if hasattr(self, "session"):
            self.session.close()
            self.session.leave()

    def check_origin(self) -> None:
        """If no token is configured, reject foreign ``Host`` and ``Origin`` headers to keep web pages out."""
        if not self.endpoint.authority.required:
            check_local(self.request.host, None if self._welcome_origin() else self.request.headers.get("Origin"))

    def _welcome_origin(self) -> str | None:
        """Return the request's origin if the operator has named it."""
        origin = self.request.headers.get("Origin")
        return origin if origin in self.endpoint.config.origins else None

    def _preflight(self, *_: str, **__: str) -> None:
        self.set_status(204)
        self.set_header("Access-Control-Allow-Methods", "GET, POST, DELETE")
        self.set_header("Access-Control-Allow-Headers", self.request.headers.get("Access-Control-Request-Headers", ""))
        self.set_header("Access-Control-Max-Age", 600)

    @property
    def base_url(self) -> str:
        """The scheme, host and port at which the client has reached the server, perhaps through a proxy."""
        is_forwarded = self.request.headers.get("X-Forwarded-Proto", "").lower().startswith("https")
        return f"{'https' if is_forwarded else self.request.protocol}://{quote(self.request.host, ':[]')}"

    @property
    def resource_path(self) -> str:
        """The path of what OAuth calls the protected resource."""
        return quote((self.prefix + self.request.path)[:256], "/%") if self.protocol == "mcp" else ""

    def accepts(self, media_type: str) -> bool:
        """Return whether the ``Accept`` header names a media type without ruling it out."""
        return is_accepted(media_type, self.request.headers.get("Accept", ""))

    def count(self, name: str) -> int:
        """Return one of the ``counts`` from the query string, or raise ``ArgumentError``."""
        text = self.get_query_argument(name, str(self.counts[name]))
        if not (text.isascii() and text.isdigit() and len(text) <= DIGITS_MAX):
            raise ArgumentError(f"`{name}` must be a whole number.")
        return int(text)

    # --- responses

    def flush(self, include_footers: bool = False) -> Any:
        status = (getattr(self, "session", None) or self.endpoint.route).status()
        for name, value in to_headers(structs.replace(status, bookmark=0) if self.is_stranger else status).items():
            self.set_header(name, value)
        if self.endpoint.config.cors_origins and not self._has_sent_headers:
            self.add_header("Vary", "Origin")
            if origin := self._welcome_origin():
                self.set_header("Access-Control-Allow-Origin", origin)
                self.set_header("Access-Control-Expose-Headers", "*")
        return super().flush(include_footers)

    def fail(self, error: MemoraDBError, status: int | None = None) -> None:
        """Send a problem document."""
        if isinstance(self.request.connection, Relayed) and (isinstance(error, REFUSALS) or is_in_doubt(error)):
            self.request.connection.error = error
        status = status or status_of(error)
        self.set_status(status, title_of(status))
        self.set_header("Content-Type", "application/problem+json")
        if status == HTTPStatus.UNAUTHORIZED:
            metadata = f' resource_metadata="{self.base_url}{METADATA_PATH}{self.resource_path}"'
            self.set_header("WWW-Authenticate", f"Bearer{metadata if self.endpoint.config.oidc_issuer else ''}")
        if status in (HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.TOO_MANY_REQUESTS) and error.retryable:
            self.set_header("Retry-After", "1")
        self.finish(problem(error, status))

    def write_error(self, status_code: int, **kwargs: Any) -> None:
        found = kwargs.get("exc_info", (None, None, None))[1]
        if isinstance(found, MemoraDBError):
            self.fail(found)
        elif status_code == 405:
            allowed = [name.upper() for name in self.methods()]
            self.set_header("Allow", ", ".join(allowed).replace("GET", "GET, HEAD"))
            self.fail(
                RemoteProtocolError(
                    f"{self.request.path} does not take {self.request.method}.", hint=f"Use {' or '.join(allowed)}."
                ),
                405,
            )
        elif isinstance(found, HTTPError):
            self.fail(RemoteProtocolError(f"{found.log_message or title_of(status_code)}."), status_code)
        else:
            self.fail(MemoraDBError("The server failed; its log says why."), status_code)

    def log_exception(self, typ: Any, value: Any, tb: Any) -> None:
        # Database errors are reported to the client only. Anything else is logged with its traceback.
        if not isinstance(value, MemoraDBError):
            super().log_exception(typ, value, tb)
