"""The window's files and requests, below ``/window/PLACE/``. Its sources are in ``ui/``.

``/?token=...`` puts the token in a cookie and leads here. Browsers send a host's cookies to all of its ports, so the
cookie is limited to a path that other local programs cannot guess: PLACE is derived from the token.
"""

from __future__ import annotations

import asyncio
import gzip
import hmac
import random
from functools import lru_cache
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote, unquote

from tornado.web import HTTPError

from memoradb.core.errors import AuthenticationError, RemoteProtocolError
from memoradb.memory.operation import Operation

from ..endpoint import Endpoint
from ..session import WINDOW, Session
from .base import Handler
from .memory import MemoryHandler

BUILT: Final = Path(__file__).parents[1] / "webui"
MEDIA_TYPES: Final = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}

COOKIE: Final = "memoradb"

POLICY: Final = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types svelte-trusted-html"
)

BEAT_SECONDS: Final = 0.4
"""Mean interval at which the feed looks for changes. It limits how often a window refreshes."""

BEATS_MAX: Final = 60
"""Beats after which the feed answers even if nothing has changed."""


def sign_in(handler: Handler, secret: str) -> bool:
    """If ``secret`` opens the window, answer with its cookie and a redirection. Return whether it does."""
    if not _opens(handler.endpoint, secret):
        return False
    path = f"/window/{hmac.digest(secret.encode(), b'place', 'sha256')[:8].hex()}/"
    # The cookie holds a token. Behind a TLS proxy, the browser must never send it unencrypted.
    secure = handler.request.headers.get("X-Forwarded-Proto", "").lower().startswith("https")
    handler.set_cookie(COOKIE, quote(secret, safe=""), path=path, httponly=True, samesite="Strict", secure=secure)
    handler.set_header("Cache-Control", "no-store")
    handler.redirect(path, status=303)
    return True


def _opens(endpoint: Endpoint, secret: str) -> bool:
    """Return whether ``secret`` is one of the server's tokens or, if it has none, the store's window key."""
    if endpoint.tokens.required:
        return endpoint.tokens.find(secret) is not None
    key = endpoint.window_key()
    return bool(key) and hmac.compare_digest(key.encode(), secret.encode())


class WindowHandler(Handler):
    """Admits requests that come from the window's own page and carry its cookie."""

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
            raise RemoteProtocolError(f"The window answers to no web page from `{origin}`.", hint=hint)

    def authenticate(self) -> None:
        secret = unquote(self.get_cookie(COOKIE) or "")
        if not _opens(self.endpoint, secret):
            raise AuthenticationError("This browser is not signed in.", hint="Open the link from `memoradb window`.")
        self.session = Session(self.endpoint, WINDOW, secret=secret, address=self.request.remote_ip or "")


class FileHandler(WindowHandler):
    """GET: the built files. They hold no data, and a browser that follows a link does not send the cookie yet."""

    def authenticate(self) -> None:
        pass

    async def get(self, name: str) -> None:
        path = BUILT / (name or "index.html")
        try:
            body, media_type = path.read_bytes(), MEDIA_TYPES[path.suffix]
        except (OSError, KeyError):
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

    async def get(self) -> None:
        after = self.get_query_argument("after", "")
        for _ in range(BEATS_MAX):
            await asyncio.sleep(BEAT_SECONDS * random.uniform(0.75, 1.25))  # so that windows do not ask at once
            if self.session.is_closed or self._mark() != after:
                break
        self.answer(self._mark())

    def _mark(self) -> str:
        return "-".join(map(str, self.session.latest()))


class Refreshes:
    """Lets the refreshes of all windows run one at a time, and share recent answers."""

    def __init__(self) -> None:
        self.turn = asyncio.Lock()
        self.answers: dict[object, dict[str, object]] = {}


class OperationHandler(WindowHandler, MemoryHandler):
    """POST ``api/memory/NAME``. ``?refresh=version`` follows a change, and ``?refresh=activity`` also a question."""

    async def result(self, operation: Operation[..., Any], inputs: dict[str, Any]) -> dict[str, object]:
        self.session.is_background = not operation.writes
        follows = self.get_query_argument("refresh", "")
        if operation.writes or not follows:
            return await super().result(operation, inputs)
        refreshes: Refreshes = self.settings["refreshes"]
        position, question = self.session.latest()
        key = (position, follows == "activity" and question, self.session.principal, operation.name, repr(inputs))
        if key not in refreshes.answers:
            async with refreshes.turn:
                if key not in refreshes.answers:
                    refreshes.answers[key] = await super().result(operation, inputs)
                    asyncio.get_running_loop().call_later(2 * BEAT_SECONDS, refreshes.answers.pop, key)
        return refreshes.answers[key]
