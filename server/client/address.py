"""Choose the client for a URL."""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import partial
from urllib.parse import unquote, urlsplit

from memoradb.backend import Settings
from memoradb.core.concurrency import sections
from memoradb.core.errors import ConfigurationError
from memoradb.database import Database
from memoradb.result import Values, checked_values

from .connections import dial
from .http_client import HttpClient
from .own_servers import OwnerTokens
from .pooled import CONNECTIONS_MAX
from .tls import dial_tls, trusting
from .wire_client import WireClient

TIMEOUT_SECONDS = 300.0
"""How long a client waits for the server's next byte."""

_PORTS = {"http": 8080, "https": 443, "memoradb": 7688, "memoradb+s": 7688}


@sections.enters
def connect(
    url: str | Sequence[str],
    *,
    token: str | None = None,
    user: str | None = None,
    password: str | None = None,
    ca_file: str | os.PathLike[str] | None = None,
    database: str | None = None,
    timeout: float = TIMEOUT_SECONDS,
    read: str = "bookmark",
    retry_seconds: float | None = None,
    values: Values = "memoradb",
    connections_max: int = CONNECTIONS_MAX,
) -> Database:
    """Return the database of the server at ``url``: ``http://host:8080`` or ``memoradb://host:7688``.

    Args:
        url: the address; with TLS ``https://`` or ``memoradb+s://``. For a cluster, give several in a list or with
            commas: ``memoradb://a,b,c``.
        token: the access token. Without one or a user, a server that you run on this machine is sent its own.
        user: a user's name, instead of a token.
        password: that user's password.
        ca_file: the authorities to trust for TLS, in PEM. The default is MEMORADB_CA_FILE, or else the system's.
        database: its name on a server with several. The address may also end with ``/db/NAME``.
        timeout: seconds to wait for the server's next byte.
        read: the level of reads in a cluster: ``bookmark``, ``linearizable``, ``stale:MILLISECONDS`` or ``stale``.
        retry_seconds: how long a request to a cluster is sent again after its first failure; 10 by default. If it is
            given, or there are several addresses, the client also waits that long for a first server to answer.
        values: with ``python``, results have Python's own dates and times, and dictionaries for nodes.
        connections_max: the most connections. Each running request and each open transaction has one. If all are in
            use, a thread waits for 30 seconds or ``timeout``, whichever is less, and then gets a ``LimitError``.

    Raises:
        ConfigurationError: a scheme or port is invalid.
        ProtocolError: the server is unreachable.
        AuthenticationError: the server rejects the token or password.
    """
    if (user is None) != (password is None) or (user is not None and token is not None):
        raise ConfigurationError("Give either a token, or a user and a password.")
    credential = token if user is None or password is None else (user, password)
    urls = [text.strip() for text in (url.split(",") if isinstance(url, str) else url)] or [""]
    scheme = urls[0].partition("://")[0].lower() if "://" in urls[0] else ""
    reach = dial
    if scheme in ("https", "memoradb+s"):
        reach = partial(
            dial_tls, context=trusting(os.path.expanduser(ca_file or os.environ.get("MEMORADB_CA_FILE", "")) or None)
        )
    elif ca_file is not None:
        raise ConfigurationError("A CA file needs an address with TLS: https:// or memoradb+s://.")
    if credential is None:
        credential = OwnerTokens(reach)
        reach = credential.dial
    dials = [partial(reach, *_place(text, scheme), timeout=timeout) for text in urls]
    database = _database(urls, database)
    client = HttpClient if scheme.startswith("http") else WireClient
    front = {"path": ",".join(urls), "settings": Settings(checked_values(values)), "connections_max": connections_max}
    return client(dials, credential, timeout, read, retry_seconds, database=database, **front)


def _database(urls: Sequence[str], given: str | None) -> str:
    """Return the one name that the arguments give. An empty one must not lead to the caller's home database."""
    paths = (url.split("://")[-1].partition("/db/") for url in urls)
    names = {unquote(name.rstrip("/")) for _, mark, name in paths if mark} | ({given} - {None})
    if len(names) > 1 or not all(isinstance(name, str) and name for name in names):
        raise ConfigurationError(f"Name one database, not {' and '.join(sorted(map(repr, names)))}.")
    return next(iter(names), "") or ""


def _place(url: str, scheme: str) -> tuple[str, int]:
    if scheme not in _PORTS or not url:
        raise ConfigurationError(
            f"`{url}` is no address: use http://host:port or memoradb://host:port.",
            hint="With TLS: https:// or memoradb+s://.",
        )
    try:
        parts = urlsplit(url if "://" in url else f"{scheme}://{url}")
        place = parts.hostname or "127.0.0.1", parts.port or _PORTS[scheme]
    except ValueError as error:
        raise ConfigurationError(f"`{url}` is no address: {error}.") from None
    if parts.scheme != scheme:
        raise ConfigurationError(f"`{url}` does not start with {scheme}://, as the first address does.")
    return place
