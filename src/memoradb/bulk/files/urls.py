"""Recognise the URL of a database, and keep its password out of everything that is shown or stored."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import unquote, unquote_plus

from memoradb.core.errors import ArgumentError

_SCHEME: Final = re.compile(r"(?i)(?!(?:https?|s?ftp|file|s3a?|gc?s|az|abfss?|hdfs):)[a-z][\w+]+://")
"""SQLAlchemy has a scheme for each installed dialect, so this lists those of files. One letter would be a drive."""
_PARTS: Final = re.compile(
    r"(?s)(?P<scheme>[^:]+://)(?:(?P<user>[^:/]*)(?::(?P<password>[^@]*))?@)?(?P<place>[^?]*)(?:\?(?P<query>.*))?"
)
"""Splits a URL where SQLAlchemy does. Unlike in ``urllib``, a password may contain ``/``, ``?`` and ``#``."""
_SECRET: Final = re.compile(r"(?i)pass|pwd|secret|token|credential|key")
"""Marks a parameter that may hold a password, by its name or, as in ``odbc_connect``, inside its value."""


def is_url(path: object) -> bool:
    """Return whether an argument is the URL of a database."""
    return isinstance(path, str) and _SCHEME.match(path) is not None


def without_password(url: str) -> str:
    """Return a URL without its password, also if a parameter has it.

    Raises:
        ArgumentError: it is unclear where the password ends.

    >>> without_password("postgresql://ada:s3/cret@host/shop?sslmode=require&sslpassword=x")
    'postgresql://ada@host/shop?sslmode=require'
    """
    parts = _split(url)
    user = "" if parts["user"] is None else f"{parts['user']}@"
    kept = [parameter for parameter in _parameters(parts) if not _SECRET.search(unquote_plus(parameter))]
    query = f"?{'&'.join(kept)}" if kept else ""
    return f"{parts['scheme']}{user}{parts['place']}{query}"


def masked(message: str, url: str) -> str:
    """Return the message of a driver without the passwords of a URL, however it spells them."""
    parts = _split(url)
    secrets = [parts["password"] or ""]
    for parameter in _parameters(parts):
        if _SECRET.search(unquote_plus(parameter)):
            secrets.append(parameter.partition("=")[2])
    spellings = {spell(secret) for secret in secrets if secret for spell in (str, unquote, unquote_plus)}
    for spelling in sorted(spellings, key=len, reverse=True):
        message = message.replace(spelling, "***")
    return message


def _split(url: str) -> re.Match[str]:
    parts = _PARTS.fullmatch(url)
    assert parts is not None, "the caller has checked the scheme"
    # The rest of such a password would be taken for the host, and be shown.
    if "@" in url[parts.start("place") :] or "?" in (parts["user"] or ""):
        raise ArgumentError(
            "The URL of the database has an @ that does not precede its host.", hint="Write each other @ as %40."
        )
    return parts


def _parameters(parts: re.Match[str]) -> list[str]:
    return parts["query"].split("&") if parts["query"] else []
