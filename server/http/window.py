"""The window's files and requests, below ``/window/PLACE/``. Its sources are in ``ui/``.

``/?token=...`` and the form of ``sign_in`` put a credential in a cookie and lead here. Browsers send a host's cookies
to all of its ports, so the cookie is limited to a path that other local programs cannot guess: PLACE is derived from a
secret. Each database is below that path, at ``/window/PLACE/db/NAME/``, so one sign-in serves them all.

A second cookie holds the browser's random id, which is no credential. The first one is valid only beside it, so signing
out ends every sign-in of the browser, even at a server that has restarted or is another one behind a load balancer.
"""

from __future__ import annotations

import asyncio
import gzip
import hmac
import random
import re
import secrets
from collections.abc import Awaitable, Callable, Hashable
from contextlib import nullcontext
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.parse import quote, unquote

from tornado.httputil import split_host_and_port
from tornado.web import HTTPError

from memoradb.core.errors import AuthenticationError, RemoteProtocolError
from memoradb.memory.operation import Operation
from memoradb.memory.operations.activity import activity
from memoradb.memory.operations.insight import statistics
from memoradb.memory.operations.questions import questions

from ..access.authority import Identity, Secret
from ..endpoint import Endpoint
from ..session import WINDOW, Session
from .base import Handler
from .memory import MemoryHandler
from .window_sessions import BrowserSessions

BUILT: Final = Path(__file__).parents[1] / "webui"
MEDIA_TYPES: Final = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}

COOKIE: Final = "memoradb"
"""Holds a ticket, a token or the stand-in for the owner's, a colon, and the browser's id."""

_BROWSER_ID: Final = re.compile(r"[0-9a-f]{32}")

ANONYMOUS: Final = "anonymous"
"""The cookie at a server without authentication. It has the rights of ``/query``, and is shown no files."""

POLICY: Final = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types svelte-trusted-html"
)

BEAT_SECONDS: Final = 0.4
"""Mean interval at which the feed looks for changes. It limits how often a window refreshes."""

BEATS_MAX: Final = 60
"""Beats after which the feed answers even if nothing has changed."""

SHARED_SECONDS: Final = 2
"""Time for which the answer to a read is kept for other windows."""

SPREAD_SECONDS: Final = 0.1
"""Time over which an answer is sent to the windows that waited for it. Sending all at once would block the loop."""


def browser_cookie(host: str) -> str:
    """Return the name of the cookie with the browser's id. Each port has its own, since each has its own sign-out."""
    return f"{COOKIE}-browser-{split_host_and_port(host)[1] or 0}"


def browser_of(handler: Handler) -> str:
    """Return the id of a request's browser, or an empty string if it has none or has signed out."""
    browser = handler.get_cookie(browser_cookie(handler.request.host)) or ""
    return browser if _BROWSER_ID.fullmatch(browser) and not handler.settings["browsers"].has_ended(browser) else ""


def place_of(seed: str, scope: str) -> str:
    """Return the PLACE that derives from a secret."""
    return hmac.digest(seed.encode(), f"place{scope}".encode(), "sha256")[:8].hex()


def lead_to_window(handler: Handler, secret: str | Identity) -> None:
    """Sign a browser in with a token or the result of a login: answer with the cookies and a redirection."""
    browser, name = browser_of(handler) or secrets.token_hex(16), browser_cookie(handler.request.host)
    if isinstance(secret, Identity):
        value = handler.settings["browsers"].begin(secret, browser)
        # The salted hash gives a user the same path at each sign-in, so that open tabs go on.
        seed = (secret.user and secret.user.password) or value
    else:
        server, seed = handler.endpoint.system, secret
        value = server.config.stand_in if server.takes_owner_token and secret == server.config.token else secret
    path = f"/window/{place_of(seed, name)}/"
    # The cookie is a credential. With TLS, the browser must never send it unencrypted.
    secure = handler.base_url.startswith("https")
    value = f"{quote(value, safe='')}:{browser}"
    handler.set_cookie(COOKIE, value, path=path, httponly=True, samesite="Strict", secure=secure)
    # With Strict, a link from another site would replace the id, and so end the sign-ins of other tabs.
    handler.set_cookie(name, browser, httponly=True, samesite="Lax", secure=secure)
    handler.set_header("Cache-Control", "no-store")
    handler.redirect(f"{path[:-1]}{handler.prefix}/", status=303)


def opens(endpoint: Endpoint, secret: Secret) -> bool:
    """Return whether ``secret`` is a valid credential or, if the server needs none, ``ANONYMOUS`` or the owner's."""
    if endpoint.authority.required:
        try:
            return endpoint.authority.identify(secret) is not None
        except AuthenticationError:
            return False
    return secret == ANONYMOUS or (isinstance(secret, str) and endpoint.is_owner_token(secret))


class WindowHandler(Handler):
    """Admits requests that come from the window's own page and carry its cookie."""

    is_background = needs_engine = True
    texts = ("refresh",)

    def set_default_headers(self) -> None:
        self.set_header("Content-Security-Policy", POLICY)
        self.set_header("X-Content-Type-Options", "nosniff")
        self.set_header("Referrer-Policy", "same-origin")
        self.set_header("Cross-Origin-Resource-Policy", "same-origin")
        self.set_header("Cache-Control", "no-store")

    def check_origin(self) -> None:
        super().check_origin()
        origin = self.request.headers.get("Origin")
        if origin is not None and origin.partition("://")[2] != self.request.host:
            hint = "A proxy must pass on the Host header unchanged."
            raise RemoteProtocolError(f"The web UI refuses requests from web pages at `{origin}`.", hint=hint)

    @property
    def cookie(self) -> str:
        """The browser's token or ticket. Empty if it has none, or has signed out."""
        value, _, browser = (self.get_cookie(COOKIE) or "").partition(":")
        return unquote(value) if browser and browser == browser_of(self) else ""

    @property
    def address(self) -> str:
        """The client's host."""
        return self.request.remote_ip or ""

    @property
    def browsers(self) -> BrowserSessions:
        """The browsers that have signed in at this server."""
        return self.settings["browsers"]

    def _secret(self) -> Secret:
        server, cookie = self.endpoint.system, self.cookie
        if server.takes_owner_token and hmac.compare_digest(cookie.encode(), server.config.stand_in.encode()):
            return server.config.token
        return self.browsers.find(cookie) or cookie

    def authenticate(self) -> None:
        secret = self._secret()
        if not opens(self.endpoint, secret):
            hint = "Sign in at the server's address, or open the link that `memoradb window` or `serve` prints."
            raise AuthenticationError("This browser is not signed in.", hint=hint)
        self.session = Session(
            self.endpoint,
            WINDOW,
            secret=secret,
            address=self.address,
            options=self.request_options(),
            needs_access=self.needs_access,
            database=self.database_name,
        )


class FileHandler(WindowHandler):
    """GET: the built files. They hold no data, and a browser that follows a link does not send the cookie yet."""

    texts = None

    def authenticate(self) -> None:
        pass

    async def get(self, name: str) -> None:
        path = BUILT / (name or "index.html")
        try:
            body, media_type = path.read_bytes(), MEDIA_TYPES[path.suffix]
        except OSError, KeyError:
            raise HTTPError(404) from None
        if "gzip" in self.request.headers.get("Accept-Encoding", ""):
            body = await asyncio.to_thread(_compressed, body)
            self.set_header("Content-Encoding", "gzip")
        self.set_header("Vary", "Accept-Encoding")
        self.set_header("Cache-Control", "max-age=31536000, immutable" if name.startswith("assets/") else "no-cache")
        self.send_bytes(body, f"{media_type}; charset=utf-8")


@lru_cache(maxsize=64)
def _compressed(body: bytes) -> bytes:
    return gzip.compress(body, 6, mtime=0)


class FeedHandler(WindowHandler):
    """GET ``api/feed?after=MARK``: waits until the database's mark is another one, and returns it."""

    texts = ("after",)

    async def get(self) -> None:
        self.session.is_background = True
        after = self.get_query_argument("after", "")
        for _ in range(BEATS_MAX):
            await asyncio.sleep(BEAT_SECONDS * random.uniform(0.75, 1.25))  # so that windows do not ask at once
            if self.session.is_closed or self._mark() != after:
                break
        self.answer(self._mark())

    def _mark(self) -> str:
        return "-".join(map(str, self.session.latest()))


class _Answer(NamedTuple):
    number: int
    """Counts the reads in the order in which they began."""
    mark: object
    """The state of the database when the read began."""
    value: dict[str, object]


class SharedReads:
    """Lets windows share their answers, and runs their refreshes one at a time."""

    def __init__(self) -> None:
        self._turn = asyncio.Lock()
        self._answers: dict[Hashable, _Answer] = {}
        self._begun = 0

    async def answer(
        self,
        key: Hashable,
        mark: Callable[[], object],
        read: Callable[[], Awaitable[dict[str, object]]],
        is_refresh: bool,
    ) -> dict[str, object]:
        """Return an answer that includes all changes made before this call. Call ``read`` if there is none."""
        earlier, wanted = self._begun, mark()

        def usable() -> _Answer | None:
            kept = self._answers.get(key)
            return kept if kept and (kept.mark == wanted or kept.number > earlier) else None

        if found := usable():
            return found.value
        async with self._turn if is_refresh else nullcontext():
            if (found := usable()) is None:
                self._begun += 1
                found = self._answers[key] = _Answer(self._begun, mark(), await read())
                asyncio.get_running_loop().call_later(SHARED_SECONDS, self._expire, key, found.number)
                return found.value
        await asyncio.sleep(random.uniform(0, SPREAD_SECONDS))
        return found.value

    def _expire(self, key: Hashable, number: int) -> None:
        if key in self._answers and self._answers[key].number == number:
            del self._answers[key]


class OperationHandler(WindowHandler, MemoryHandler):
    """POST ``api/memory/NAME``. ``?refresh`` marks a read that follows the feed, for which no person waits."""

    async def result(self, operation: Operation[..., Any], inputs: dict[str, Any]) -> dict[str, object]:
        run = partial(super().result, operation, inputs)
        if operation.writes:
            return await run()

        def mark() -> object:
            position, question = self.session.latest()
            return (position, question) if operation in (activity, questions, statistics) else position

        self.session.is_background = True
        await self.session.freshen()  # or a member that is behind would find its old answer current
        reads: SharedReads = self.settings["reads"]
        session = self.session
        key = (session.database_name, session.caller.name, session.spaces, operation.name, repr(inputs))
        return await reads.answer(key, mark, run, "refresh" in self.request.query_arguments)
