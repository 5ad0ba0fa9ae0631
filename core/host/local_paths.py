"""Paths on this machine: read them as editors write them, and tell whether two name the same folder.

The hook imports this at every start, so ``re``, which is slow to load, is imported only where it is needed.
"""

from __future__ import annotations

import os
import sys

IN_MEMORY = ":memory:"
"""The path of a database that has no directory, as in SQLite and DuckDB."""


def expanded(path: str | os.PathLike[str]) -> str:
    """Return a path that a person wrote, with the home folder in place of a leading ``~``."""
    return os.path.expanduser(os.fspath(path))


def database_path(path: str | os.PathLike[str], may_be_in_memory: bool = False) -> str:
    """Return the ``expanded`` path of a database, or of a folder of databases, or else ``IN_MEMORY``.

    Raises:
        ConfigurationError: the path is an address, is ``IN_MEMORY`` where that is not allowed, or is one that releases
            up to 0.9.0 took literally, and one of them has left a database there.
    """
    text = os.fspath(path)
    meant = expanded(text)
    is_address = _is_address(text)
    if meant == text != IN_MEMORY and not is_address:
        return text
    from ..errors import ConfigurationError

    # An address is not quoted, since it may contain a password.
    if _has_database(text):
        shown = "ADDRESS" if is_address else text
        raise ConfigurationError(
            f"{shown} no longer names the folder ./{shown}, but that folder has a database.",
            hint=f"To open it, give the text ./{shown}. Otherwise move it away.",
        )
    if is_address:
        raise ConfigurationError(
            "The path of a database is a folder, not an address.",
            hint="For a server, use memoradb.connect(url), or --url in a terminal.",
        )
    if text == IN_MEMORY and not may_be_in_memory:
        raise ConfigurationError(
            f"This needs a directory, and {IN_MEMORY} is none.",
            hint="Only memoradb.open, `memoradb query` and `memoradb shell` take a database in memory.",
        )
    return meant


def _is_address(text: str) -> bool:
    """Return whether a text is a URL, of which ``Path`` keeps only one slash, SQLite's URI, or a host with a port."""
    if ":" not in text[2:]:  # a drive's colon comes earlier
        return False
    import re

    return re.match(r"[A-Za-z][\w+.-]+:[/\\]|file:|(?:localhost|\d+(?:\.\d+){3}):\d+$", text) is not None


def _has_database(folder: str) -> bool:
    """Return whether a folder is a database, or a server's folder of databases."""
    names = os.listdir(folder) if os.path.isdir(folder) else ()
    return any(os.path.exists(os.path.join(folder, name, "memoradb.json")) for name in ("", *names))


def path_of(address: str, is_windows: bool = sys.platform == "win32") -> str:
    r"""Return the path that a ``file:`` URL or the path of such a URL names. Other texts stay as they are.

    >>> path_of("file:///c%3A/my%20code", True), path_of("/c:/code", True), path_of("file://nas/code", True)
    ('C:\\my code', 'C:\\code', '\\\\nas\\code')
    """
    import re

    path = address
    if url := re.fullmatch(r"(?is)file:(?://([^/\\]*))?([/\\].*)", address):
        host, path = _unescaped(url[1] or ""), _unescaped(url[2])
        if re.fullmatch("[A-Za-z]:", host):  # a client has put "file://" before a plain path
            path = f"/{host}{path}"
        elif host.lower() not in ("", "localhost"):
            path = f"//{host}{path}"
    elif is_windows and re.match("(?i)/[a-z]%3a", address):
        path = _unescaped(address)
    if not is_windows:
        return path
    if drive := re.match(r"[/\\]([A-Za-z]:)(?:[/\\]|$)", path):
        path = f"{drive[1].upper()}/{path[drive.end() :]}"
    return path.replace("/", "\\") if url or drive else path


def identity_of(path: str | os.PathLike[str]) -> tuple[int, int] | str:
    """Return a value that is equal for all spellings of a folder: in another case or Unicode form, or through a link.

    A folder that is missing, or on a drive that does not number its files, has only its spelling.
    """
    try:
        status = os.stat(path)
    except ValueError:  # no file can have this name
        return os.fspath(path)
    except OSError:
        status = None
    return (status.st_dev, status.st_ino) if status and status.st_ino else os.path.normcase(os.path.realpath(path))


def is_same(path: str, other: str) -> bool:
    """Return whether two paths name one folder."""
    return identity_of(path) == identity_of(other)


def _unescaped(text: str) -> str:
    from urllib.parse import unquote  # slow to load, and a relay that starts has no URL

    return unquote(text, errors="surrogateescape")
