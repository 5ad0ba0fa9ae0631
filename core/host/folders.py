"""Tell the folders that hold one piece of work from those that hold anything, such as Desktop or ``/tmp``.

Only the path is judged, in the spelling of any system, since a transcript may come from another machine.
"""

from __future__ import annotations

import os
import re
import unicodedata
from typing import Final

_ABSOLUTE: Final = re.compile(r"[/\\]|[A-Za-z]:[/\\]")
_DRIVE: Final = r"(?:[a-z]:|/mnt/[a-z]|//wsl[^/]*/[^/]+)"
_HOME: Final = re.compile(rf"{_DRIVE}?(?:(?:/var)?/home/[^/]+|/users/[^/]+|/root)(?=/|$)")
_PERSONAL: Final = "desktop|documents|downloads|music|pictures|movies|videos|public|templates"
_CLOUD: Final = (
    r"onedrive(?: - [^/]+)?|dropbox(?: \([^/]+\))?|google drive|my drive|icloud ?drive|nextcloud"
    r"|library/cloudstorage/[^/]+(?:/my drive)?|library/mobile documents/[^/]+"
)
_GENERAL: Final = re.compile(
    rf"~(?:/(?:{_CLOUD}))?(?:/(?:{_PERSONAL}))?|~/library(?:/cloudstorage|/mobile documents)?"
    rf"|{_DRIVE}?(?:/(?:home|users|mnt|media|opt|srv|usr|var|private|volumes|my drive))?"
    r"|/volumes/[^/]+|(?:/run)?/media/[^/]+(?:/[^/]+)?|//[^/]+(?:/[^/]+)?"
)
"""Folders that are no project, although those in them are. ``~`` stands for a home folder."""
_OF_PROGRAMS: Final = re.compile(
    r"(?:~/(?:\.[^/]+|appdata|applications|snap|library/(?!cloudstorage|mobile documents)[^/]+)"
    rf"|{_DRIVE}/(?:windows|program files[^/]*|programdata|temp|tmp)"
    r"|(?:/private)?/(?:tmp|var/tmp|var/folders)|/dev/shm"
    r"|/(?:applications|system|library|snap|bin|usr/(?:bin|lib|share)))(?:/|$)"
)
"""Trees without projects: temporary ones, and those of programs, in which desktop assistants start their servers."""
_TEMPORARY_VARIABLES: Final = ("TMPDIR", "TEMP", "TMP")
_USER_DIRECTORY: Final = re.compile(r'^XDG_\w+_DIR="(.+)"', re.MULTILINE)


def is_absolute(path: str) -> bool:
    """Return whether a text is an absolute path on some system. The name of a git branch never is."""
    return _ABSOLUTE.match(path) is not None


def is_within(path: str, folder: str) -> bool:
    """Return whether a path is a folder or lies below it."""
    return f"{_plain(path)}/".startswith(f"{_plain(folder)}/")


def path_from_home(folder: str, home: str) -> str | None:
    r"""Return the path of a folder below a home folder, spelled alike on all systems; None for any other text.

    >>> path_from_home("C:\\Users\\Ada\\work\\thesis", "c:\\users\\ada")
    'work/thesis'
    """
    if not is_absolute(folder):
        return None
    if not home.startswith("/"):  # on Windows, both slashes separate folders, and the case of a name does not count
        folder = folder.replace("\\", "/")
        home = folder[: len(_plain(home))] if is_within(folder, home) else ""
    home = home.rstrip("/")
    if not (home and folder.startswith(f"{home}/")):
        return None
    # macOS may decompose the accents in a name.
    return unicodedata.normalize("NFC", folder.removeprefix(home).strip("/")) or None


def path_from_any_home(folder: str) -> str | None:
    r"""Return ``path_from_home`` for a folder whose home is unknown, but is where some system keeps them.

    >>> [path_from_any_home(path) for path in ("/Users/Ada/Thesis", "C:\\Users\\Ada\\a\\b", "/srv/shop", "/home/ada")]
    ['Thesis', 'a/b', None, None]
    """
    if not (home := _HOME.match(_plain(folder))):
        return None
    names = folder.replace("\\", "/").split("/")
    return path_from_home("/".join(names), "/".join(names[: home[0].count("/") + 1]))


def working_folders(folder: str, home: str, user_directories: str = "") -> list[str]:
    r"""Return a folder and those above it, nearest first, up to one that holds anything.

    ``user_directories`` is the text of ``user-dirs.dirs``, which has a Linux desktop's translated names.

    >>> working_folders("C:\\Users\\Ada\\Desktop\\thesis\\figures", "/home/bo")
    ['C:\\Users\\Ada\\Desktop\\thesis\\figures', 'C:\\Users\\Ada\\Desktop\\thesis']
    """
    if not is_absolute(folder) or _is_temporary(folder, home) or _OF_PROGRAMS.match(_from_home(folder, home)):
        return []
    translated = {_plain(path.replace("$HOME", home)) for path in _USER_DIRECTORY.findall(user_directories)}
    found: list[str] = []
    folder = folder.rstrip("/\\")
    while not (_GENERAL.fullmatch(_from_home(folder, home)) or _plain(folder) in translated or is_within(home, folder)):
        found.append(folder)
        folder = folder[: max(folder.rfind("/"), folder.rfind("\\"))].rstrip("/\\")
    return found


def _is_temporary(folder: str, home: str) -> bool:
    """Return whether a folder is in the one that the environment names as temporary, and not in a home there."""
    for value in filter(None, map(os.environ.get, _TEMPORARY_VARIABLES)):
        temporary = os.path.realpath(value)
        if is_within(folder, temporary) and not (is_within(folder, home) and is_within(home, temporary)):
            return True
    return False


def _from_home(path: str, home: str) -> str:
    """Return a ``_plain`` path with ``~`` in place of this or another home folder."""
    path, home = _plain(path), _plain(home)
    if home and is_within(path, home):
        return "~" + path.removeprefix(home)
    return "~" + path[other.end() :] if (other := _HOME.match(path)) else path


def _plain(path: str) -> str:
    return path.replace("\\", "/").rstrip("/").lower()
