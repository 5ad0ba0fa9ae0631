"""Choose the client for a URL."""

from __future__ import annotations

from functools import partial
from urllib.parse import urlsplit

from memoradb.core.errors import ConfigurationError

from .connections import dial
from .http_client import HttpClient
from .wire_client import WireClient

TIMEOUT_SECONDS = 300.0
"""How long a client waits for the server's next byte."""


def connect(url: str, *, token: str | None = None, timeout: float = TIMEOUT_SECONDS) -> HttpClient | WireClient:
    """Return a client for the server at ``url``: ``http://host:8080`` or ``memoradb://host:7688``.

    Raises:
        ConfigurationError: the scheme or port is invalid.
        ProtocolError: the server is unreachable.
        AuthenticationError: the server rejects the token.
    """
    parts = urlsplit(url)
    try:
        host, port = parts.hostname or "127.0.0.1", parts.port
    except ValueError as error:
        raise ConfigurationError(f"`{url}` is no address: {error}.") from None
    if parts.scheme == "http":
        return HttpClient(host, port or 8080, token, timeout)
    if parts.scheme == "memoradb":
        return WireClient(partial(dial, host, port or 7688, timeout), token)
    raise ConfigurationError(f"`{url}` is no address: use http://host:port or memoradb://host:port.")
