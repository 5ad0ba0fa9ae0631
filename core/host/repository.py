"""Find the project and branch that a folder belongs to, by reading git's files (see ``gitrepository-layout``).

Running git instead would take longer than the whole hook, and git may be missing. A folder without git is a project
too, unless it holds anything (see ``folders``).
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from functools import lru_cache
from typing import Final, NamedTuple

from ..errors import ArgumentError
from .folders import is_absolute, working_folders

FILE_BYTES_MAX: Final = 1 << 20
SHARED_BRANCHES: Final = frozenset(("main", "master", "trunk", "develop", "dev", "HEAD"))
"""The branches whose names tell nothing about the work on them."""

_SECTION: Final = re.compile(r'\s*\[\s*([\w.-]+)(?:\s+"(.*)")?\s*\]')
_URL: Final = re.compile(r'\s*url\s*=\s*(?:"([^"]*)"|([^\s;#]+))', re.IGNORECASE)
_WORK_TREE: Final = re.compile(r'^\s*worktree\s*=\s*"?(.+?)"?\s*$', re.MULTILINE)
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
        """Whether ``HEAD`` is detached."""
        return self.branch == "HEAD"

    @property
    def warning(self) -> str:
        """What to tell about a worktree whose main checkout is gone. Its names are those of both folders."""
        if not (self.is_repository and len(self.projects) == 2 and is_absolute(self.projects[0])):
            return ""
        return (
            f"The main checkout of the worktree {self.projects[1]} is gone from {self.projects[0]}, or no longer lists "
            "it. If it was moved, run `git worktree repair` in it. With --except, capture needs the main checkout."
        )


def place_of(folder: str) -> Place:
    """Return the place of a folder. Worktrees and subfolders agree, and a repository at home counts as none."""
    if not folder or "\0" in folder:
        return Place()
    try:
        top = start = os.path.realpath(os.path.expanduser(folder))
    except OSError:  # it is relative to a working directory that was deleted
        return Place()
    home = home_folder()
    while top != home:
        if git := _git_directory(top):
            return _place_in(git)
        if common := _common_directory(top):
            return Place((_path_of(common), top), "HEAD")
        if top == (top := os.path.dirname(top)):
            break
    return place_without_git(start)


def main_checkouts(folder: str) -> list[tuple[str, str]]:
    """Return each linked worktree that contains a real path, with its main checkout or bare repository.

    That may be gone.
    """
    found: list[tuple[str, str]] = []
    while True:
        if common := _common_directory(folder):
            named = _WORK_TREE.search(_read(common, "config"))  # a submodule's git directory is not in its checkout
            found.append((folder, os.path.realpath(os.path.join(common, named[1])) if named else _path_of(common)))
        if folder == (folder := os.path.dirname(folder)):
            return found


def worktrees_of(repository: str) -> list[str]:
    """Return the folders of a repository's linked worktrees. Git lists a deleted one until it is pruned."""
    pointers = {git: _read(git, "gitdir") for git in _linked_directories(repository)}
    return [os.path.dirname(os.path.realpath(os.path.join(git, path))) for git, path in pointers.items() if path]


def heads_at(place: Place) -> tuple[str, ...]:
    """Return the revisions of the checkouts that are on a place's branch, as all of them can name those."""
    main = place.projects[-1]
    heads = {git: f"worktrees/{os.path.basename(git)}/HEAD" for git in _linked_directories(main)}
    heads[_git_directory(main) or main] = "main-worktree/HEAD"
    return tuple(head for git, head in heads.items() if _branch_in(git) == place.branch) or ("HEAD",)


def has_had_branch(repository: str, branch: str) -> bool:
    """Return whether a repository has a branch, or its log of ``HEAD`` shows that the branch was merged."""
    git, names = _git_directory(repository) or repository, (f"refs/heads/{branch}", f"refs/remotes/origin/{branch}")
    packed = _read(git, "packed-refs").split()
    return any(name in packed or _read(git, name) for name in names) or f"\tmerge {branch}:" in _read(git, "logs/HEAD")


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
    return Place(tuple(filter(None, (name_of_remote(_remote(common)), _path_of(common)))), _branch_in(git))


def _path_of(common: str) -> str:
    return os.path.dirname(common) if os.path.basename(common) == ".git" else common


def _branch_in(git: str) -> str:
    head = _read(git, "HEAD")
    branch = head.removeprefix("ref: refs/heads/") if head.startswith("ref: ") else "HEAD"
    if branch != ".invalid":  # the placeholder of the reftable format, whose binary tables only git reads
        return branch
    from .git import PROMPT_SECONDS, run_git  # loads subprocess

    with suppress(ArgumentError):
        return run_git(git, "branch", "--show-current", seconds=PROMPT_SECONDS).strip() or "HEAD"
    return "HEAD"


def place_without_git(folder: str) -> Place:
    """Return the place of a folder that is in no repository. It need not be on this machine."""
    home = home_folder()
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


def home_folder() -> str:
    """Return the real path of the user's home folder, as the names of projects have it."""
    return _real_home(os.path.expanduser("~"))


@lru_cache(maxsize=1)  # a reminder asks several times, and resolving takes a system call for each part
def _real_home(home: str) -> str:
    return os.path.realpath(home)


def _pointed_to(folder: str) -> str:
    pointer = _read(folder, ".git")
    is_valid = pointer.startswith("gitdir:") and "\0" not in pointer
    return os.path.join(folder, pointer.removeprefix("gitdir:").strip() if is_valid else ".git")


def _git_directory(folder: str) -> str | None:
    git = _pointed_to(folder)
    return git if os.path.isfile(os.path.join(git, "HEAD")) else None


def _common_directory(folder: str) -> str | None:
    """Return the git directory that a linked worktree shares, even if it is gone. Other folders have none."""
    git = _pointed_to(folder)
    above = os.path.dirname(git)
    is_linked = os.path.basename(above) == "worktrees" and os.path.basename(git) != ".git"
    return os.path.realpath(os.path.dirname(above)) if is_linked else None


def _linked_directories(repository: str) -> list[str]:
    folder = os.path.join(_git_directory(repository) or repository, "worktrees")
    with suppress(OSError):
        return [os.path.join(folder, name) for name in sorted(os.listdir(folder))]
    return []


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
