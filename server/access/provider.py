"""Verify the tokens of an OpenID Connect or OAuth provider. The server issues none, and passes none on."""

from __future__ import annotations

import asyncio
import logging
from http.client import HTTPException
from typing import Any, Final
from urllib.parse import urlsplit
from urllib.request import HTTPHandler, HTTPSHandler, OpenerDirector, ProxyHandler, Request

import jwt
import msgspec

from memoradb.core.clock import Clock
from memoradb.core.errors import AuthenticationError

from ..config import ServerConfig, is_loopback, is_safe_url

UNAVAILABLE: Final = "Neo.TransientError.Security.AuthProviderFailed"

FETCH_SECONDS: Final = 5.0
DOCUMENT_BYTES_MAX: Final = 1 << 20

RETRY_NS: Final = 10 * 10**9
"""The least time between two requests for the keys, whatever keys the clients' tokens name."""

FRESH_NS: Final = 600 * 10**9
"""Age at which the keys are fetched again in the background, so that a withdrawn one stops working."""

STALE_NS: Final = 86_400 * 10**9
"""Age up to which the keys are used while the provider is away."""

_log = logging.getLogger("memoradb.server")


class Provider:
    """One provider, with its cached keys. Use it on the server's loop."""

    def __init__(self, config: ServerConfig, clock: Clock) -> None:
        self._issuer, self._audience, self._clock = config.oidc_issuer or "", config.oidc_audience, clock
        self._algorithms = config.algorithms
        self._keys: list[dict[str, Any]] = []
        self._fetched_ns = self._asked_ns = clock.monotonic_ns() - STALE_NS
        self._fetching: asyncio.Task[None] | None = None

    async def claims(self, token: str) -> dict[str, Any]:
        """Return the claims of a token. Raise ``AuthenticationError`` unless it is signed, current and meant for us."""
        try:
            header = jwt.get_unverified_header(token)
            if (algorithm := header.get("alg")) not in self._algorithms:
                raise jwt.InvalidAlgorithmError(f"It is not signed with {' or '.join(self._algorithms)}")
            problem: Exception = jwt.InvalidKeyError("The provider does not list its key")
            for key in await self._keys_for(header.get("kid")):
                try:
                    return jwt.decode(
                        token,
                        jwt.PyJWK(key, algorithm),
                        [algorithm],
                        {"require": ["exp", "sub"], "verify_iat": False},  # the provider's clock may be ahead
                        audience=self._audience,
                        issuer=[self._issuer],
                    )
                except (jwt.InvalidSignatureError, jwt.InvalidKeyError, jwt.PyJWKError) as error:
                    problem = error
            raise problem
        except (jwt.PyJWTError, ValueError, TypeError, OverflowError, RecursionError) as error:
            raise AuthenticationError(f"The token is refused: {str(error).rstrip('.')}.") from None

    async def _keys_for(self, name: object) -> list[dict[str, Any]]:
        now = self._clock.monotonic_ns()

        def known() -> list[dict[str, Any]]:
            keys = self._keys if now - self._fetched_ns < STALE_NS else []
            return [key for key in keys if name in (None, key.get("kid")) and key.get("use", "sig") == "sig"]

        is_due = now - self._fetched_ns >= FRESH_NS or not known()
        if is_due and self._fetching is None and now - self._asked_ns >= RETRY_NS:
            self._asked_ns, self._fetching = now, asyncio.create_task(self._refresh())
        if not known() and self._fetching is not None:
            await asyncio.shield(self._fetching)
        if not known() and (self._fetched_ns < self._asked_ns):
            hint = "Try again later. Passwords and the server's own tokens still work."
            raise AuthenticationError(f"The provider {self._issuer} does not answer.", hint=hint, code=UNAVAILABLE)
        return known()

    async def _refresh(self) -> None:
        try:
            self._keys = await asyncio.wait_for(asyncio.to_thread(self._fetch), 3 * FETCH_SECONDS)
            self._fetched_ns = self._clock.monotonic_ns()
        except (OSError, ValueError, HTTPException, msgspec.MsgspecError) as error:
            _log.warning("The keys of %s cannot be fetched: %s", self._issuer, error)
        finally:
            self._fetching = None

    def _fetch(self) -> list[dict[str, Any]]:
        base = urlsplit(self._issuer.rstrip("/"))
        try:
            found = _document(f"{base.geturl()}/.well-known/openid-configuration")
        except FileNotFoundError:  # RFC 8414
            found = _document(base._replace(path=f"/.well-known/oauth-authorization-server{base.path}").geturl())
        if found.get("issuer") != self._issuer:
            raise ValueError(f"it calls itself {found.get('issuer')!r}")
        return msgspec.convert(_document(str(found.get("jwks_uri"))).get("keys"), list[dict[str, Any]])


def _document(url: str) -> dict[str, Any]:
    """Fetch a JSON object. It follows no redirection, which could lead away from TLS."""
    if not is_safe_url(url):
        raise ValueError(f"{url} does not use https")
    opener = OpenerDirector()
    for handler in (
        ProxyHandler({} if is_loopback(urlsplit(url).hostname or "") else None),
        HTTPHandler(),
        HTTPSHandler(),
    ):
        opener.add_handler(handler)
    with opener.open(Request(url, headers={"User-Agent": "memoradb"}), timeout=FETCH_SECONDS) as response:
        if response.status != 200:
            raise (FileNotFoundError if response.status == 404 else OSError)(f"{url} answers {response.status}")
        return msgspec.json.decode(response.read(DOCUMENT_BYTES_MAX), type=dict[str, Any])
