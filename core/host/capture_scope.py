"""The folders in which sessions are captured, as ``--only`` and ``--except`` name them."""

from __future__ import annotations

import glob
import os
import sys
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final, NamedTuple

from .local_paths import identity_of, path_of
from .repository import main_checkouts

ANY_DEPTH: Final = "**"
"""The part of a pattern that stands for any number of folders. At the start, it means anywhere on the machine."""


class Scope(NamedTuple):
    """Folders and patterns of folders. Of those that contain a folder, the nearest decides, and a tie is excepted."""

    only: tuple[str, ...] = ()
    excepted: tuple[str, ...] = ()

    @property
    def options(self) -> list[str]:
        """The words for a command line."""
        only = [word for folder in self.only for word in ("--only", folder)]
        return only + [word for folder in self.excepted for word in ("--except", folder)]

    def has(self, folder: str, checkout: str | None = None) -> bool:
        """Return whether a session in a folder is captured. A worktree also counts as being at its main checkout.

        A deleted folder comes with its ``checkout``. If that is empty, or gone, it may have been an excepted one.
        """
        if not (self.only or self.excepted):
            return True
        if checkout == "" and (self.excepted or not folder):
            return False
        given = [_resolved(folder), _resolved(checkout)] if checkout else [_resolved(folder)]
        paths = list(given)
        for path in given:
            for worktree, main in main_checkouts(str(path)):
                if self.excepted and not os.path.isdir(main):
                    return False
                paths.append(main / path.relative_to(worktree))
        verdicts = set(map(self._verdict, paths))
        return False not in verdicts and (True in verdicts or not self.only)

    def _verdict(self, path: Path) -> bool | None:
        """Return whether the nearest named folder around a path is one of ``only``; None if there is none."""
        # `work/**` also matches all below an excepted `work/secret`, so only its outermost match counts.
        included = [min(depths) for named in self.only if (depths := _matching_depths(named, path))]
        excepted = [depth for named in self.excepted for depth in _matching_depths(named, path)]
        if not (included or excepted):
            return None
        return max(included, default=0) > max(excepted, default=0)

    def warnings(self) -> list[str]:
        """Return a sentence for each named folder that does not exist, and so may be misspelt."""
        found: list[str] = []
        for option, folders in (("--only", self.only), ("--except", self.excepted)):
            for folder in folders:
                if not (_is_pattern(folder) or os.path.isdir(_resolved(folder))):
                    found.append(f"The folder of {option} does not exist: {folder}.")
        return found

    def has_open(self, folder: str) -> bool:
        """Like ``has``, for a running session. A folder that is not found may be an excepted one by another name."""
        if self.excepted and not (folder and os.path.isdir(_resolved(folder))):
            return False
        return self.has(folder)


def narrowest(scopes: Iterable[Scope]) -> Scope:
    """Return a scope that has no folder which one of some scopes leaves out."""
    scopes = list(scopes)
    named = tuple(dict.fromkeys(folder for scope in scopes for folder in scope.only))
    excepted = tuple(dict.fromkeys(folder for scope in scopes for folder in scope.excepted))
    shared = tuple(folder for folder in named if all(_admits(scope, folder) for scope in scopes))
    if named and not shared:  # an empty `only` would mean everywhere
        return Scope(named, tuple(dict.fromkeys((*excepted, *named))))
    return Scope(shared, excepted)


def _admits(scope: Scope, named: str) -> bool:
    """Return whether another scope's ``only`` opens nothing in this one. For a pattern, a doubt means no."""
    if named in scope.only:
        return True
    if not _is_pattern(named):
        return scope.has(named)
    start = _fixed_start(named)
    for excepted in map(_fixed_start, scope.excepted):
        if excepted.is_relative_to(start) or start.is_relative_to(excepted):
            return False
    return scope.has(str(start))


def absolute(named: str) -> str:
    """Return a folder or a pattern in the form that means the same from every working directory."""
    if Path(named).parts[:1] == (ANY_DEPTH,):
        return os.path.normpath(named)
    return os.path.abspath(os.path.expanduser(named))


def _is_pattern(named: str) -> bool:
    """Return whether a name has wildcards. A folder that is really called ``[id]`` means only itself."""
    return glob.has_magic(named) and not os.path.isdir(_resolved(named))


def _fixed_start(named: str) -> Path:
    """Return the folder that has all that a name can match."""
    path = Path(absolute(named))
    while _is_pattern(str(path)):
        path = path.parent
    return _resolved(str(path) if path.is_absolute() else os.sep)


def _matching_depths(named: str, path: Path) -> list[int]:
    """Return the number of parts of each folder that a name matches, among a real path and its parents."""
    around = (path, *path.parents)
    if not _is_pattern(named):
        identity = identity_of(_resolved(named))
        return [len(folder.parts) for folder in around if identity_of(folder) == identity]
    pattern = Path(absolute(named))
    if pattern.is_absolute():
        pattern = _resolved(str(pattern))
    # The spelling finds deleted folders too, and the disk finds those that a matching link leads to.
    on_disk = set[object]()
    if ANY_DEPTH not in pattern.parts[:-1]:  # that would search a whole tree at each prompt
        listed = pattern.parent if pattern.name == ANY_DEPTH else pattern
        on_disk.update(map(identity_of, glob.glob(str(listed), include_hidden=True)))
    return [len(one.parts) for one in around if _matches(pattern.parts, one.parts) or identity_of(one) in on_disk]


def _matches(pattern: Sequence[str], parts: Sequence[str]) -> bool:
    if not pattern:
        return not parts
    if pattern[0] == ANY_DEPTH:
        return any(_matches(pattern[1:], parts[skipped:]) for skipped in range(len(parts) + 1))
    if not parts:
        return False
    name, wanted = parts[0], pattern[0]
    if sys.platform in ("darwin", "win32"):
        name, wanted = name.casefold(), wanted.casefold()
    return (name == wanted or fnmatchcase(name, wanted)) and _matches(pattern[1:], parts[1:])


def _resolved(folder: str) -> Path:
    return Path(os.path.realpath(os.path.expanduser(path_of(folder).replace("\0", ""))))
