"""Paths on this machine: read them as editors write them, and tell whether two name the same folder."""

from __future__ import annotations

import os
import re
import sys


def path_of(address: str, is_windows: bool = sys.platform == "win32") -> str:
    r"""Return the path that a ``file:`` URL or the path of such a URL names. Other texts stay as they are.

    >>> path_of("file:///c%3A/my%20code", True), path_of("/c:/code", True), path_of("file://nas/code", True)
    ('C:\\my code', 'C:\\code', '\\\\nas\\code')
    """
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
