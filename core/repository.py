"""Find the project and branch that a folder belongs to, by reading git's files (see ``gitrepository-layout``).

Running git instead would take longer than the whole hook, and git may be missing. A folder without git is a project
too, unless it holds anything (see ``folders``).
"""

from __future__ import annotations

import os
import re
from typing import Final, NamedTuple

from .folders import is_absolute, working_folders

FILE_BYTES_MAX: Final = 1 << 20

_SECTION: Final = re.compile(r'\s*\[\s*([\w.-]+)(?:\s+"(.*)")?\s*\]')
_URL: Final = re.compile(r'\s*url\s*=\s*(?:"([^"]*)"|([^\s;#]+))', re.IGNORECASE)
_ADDRESS: Final = re.compile(r"(?:[\w+.-]+://(?:.*@)?([^/:]+)(?::\d*)?/|(?:[^/]*@)?([^/\\:]{2,}):(?!//))([^?#]+)")


class Place(NamedTuple):
    """Where an assistant works."""

    projects: tuple[str, ...] = ()
    """The project's name, then the one that it had before it got a remote.

    Outside a repository, the folder and those above it, whose memories hold in it too. Empty if it is no project.
    """
    branch: str = ""
    """The branch, ``HEAD`` if detached, or outside a repository the folder."""

    @property
    def project(self) -> str | None:
        """The name under which new memories are stored."""
        return self.projects[0] if self.projects else None

    @property
    def is_repository(self) -> bool:
        """Whether the project is a repository. One that is named without a branch or folder counts as one."""
        return bool(self.projects) and not is_absolute(self.branch)

    @property
    def has_unnamed_branch(self) -> bool:
        """Whether ``HEAD`` is detached, or has only the placeholder of the reftable format."""
        return self.branch in ("HEAD", ".invalid")


def place_of(folder: str) -> Place:
    """Return the place of a folder. Worktrees and subfolders agree, and a repository at home counts as none."""
    if not folder or "\0" in folder:
        return Place()
    try:
        top = start = os.path.realpath(os.path.expanduser(folder))
    except OSError:  # it is relative to a working directory that was deleted
        return Place()
    home = _home()
    while top != home:
        if git := _git_directory(top):
            return _place_in(git)
        if top == (top := os.path.dirname(top)):
            break
    return place_without_git(start)


def is_git_directory(path: str) -> bool:
    """Return whether a path is the ``.git`` of a checkout, or a bare repository."""
    if os.path.basename(path) == ".git":
        return _git_directory(os.path.dirname(path)) is not None
    return all(os.path.exists(os.path.join(path, name)) for name in ("HEAD", "objects", "refs"))


def place_of_git(path: str) -> Place:
    """Return the place of a repository, given a path for which ``is_git_directory`` holds."""
    path = os.path.abspath(path)
    if os.path.basename(path) != ".git":
        return _place_in(path)
    place = place_of(os.path.dirname(path))
    return place if place.is_repository else Place()


def _place_in(git: str) -> Place:
    common = os.path.realpath(os.path.join(git, _read(git, "commondir")))
    path = os.path.dirname(common) if os.path.basename(common) == ".git" else common
    head = _read(git, "HEAD")
    branch = head.removeprefix("ref: refs/heads/") if head.startswith("ref: ") else "HEAD"
    return Place(tuple(filter(None, (name_of_remote(_remote(common)), path))), branch)


def place_without_git(folder: str) -> Place:
    """Return the place of a folder that is in no repository. It need not be on this machine."""
    home = _home()
    settings = os.environ.get("XDG_CONFIG_HOME") or os.path.join(home, ".config")
    return Place(tuple(working_folders(folder, home, _read(settings, "user-dirs.dirs"))), folder)


def name_of_remote(address: str) -> str | None:
    """Return a remote's host and path, without scheme, credentials or port. A folder on this machine has none.

    >>> name_of_remote("git@example.org:Ada/Ledger.git"), name_of_remote("https://ada:pw@example.org:8443/ada/ledger/")
    ('example.org/ada/ledger', 'example.org/ada/ledger')
    """
    if not (found := _ADDRESS.match(address.strip())):
        return None
    return f"{found[1] or found[2]}/{found[3].strip('/').removesuffix('.git')}".lower()


def _home() -> str:
    return os.path.realpath(os.path.expanduser("~"))


def _git_directory(folder: str) -> str | None:
    git = os.path.join(folder, ".git")
    if (pointer := _read(folder, ".git")).startswith("gitdir:"):
        git = os.path.join(folder, pointer.removeprefix("gitdir:").strip())
    return git if os.path.isfile(os.path.join(git, "HEAD")) else None


def _remote(common: str) -> str:
    """Return the address of ``origin``, or else of the first remote."""
    remotes: dict[str, str] = {}
    name = None
    for line in _read(common, "config").splitlines():
        if section := _SECTION.match(line):
            name = section[2] if section[1].lower() == "remote" else None
        elif name and (url := _URL.match(line)):
            remotes.setdefault(name, url[1] or url[2] or "")
    return remotes.get("origin") or next(iter(remotes.values()), "")


def _read(folder: str, name: str) -> str:
    path = os.path.join(folder, name)
    try:
        if os.path.isfile(path):
            with open(path, encoding="utf-8-sig", errors="replace") as file:
                return file.read(FILE_BYTES_MAX).strip()
    except OSError:
        pass
    return ""
