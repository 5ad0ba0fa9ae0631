"""Who works on this machine: the name that they gave to ``install``, and the address in git's global settings.

A login name is left out, since colleagues may all be ``ubuntu`` or ``admin``.
"""

from __future__ import annotations

import os
from contextlib import suppress
from functools import lru_cache
from typing import Final

from msgspec import Struct

from ..errors import ArgumentError, ConfigurationError
from .own_store import own_store

_GIT_SECONDS: Final = 5.0


class Person(Struct, frozen=True, omit_defaults=True):
    """The user of a machine. What is unknown is empty."""

    name: str = ""
    """The name that was given to ``install``."""
    address: str = ""
    """Git's ``user.email``."""
    git_name: str = ""
    """Git's ``user.name``. It is only shown, since two people may have the same."""

    @property
    def proofs(self) -> frozenset[str]:
        """What identifies the person. Two machines that share one of these are the same person's."""
        return frozenset(value.casefold() for value in (self.name, self.address) if value)

    @property
    def shown(self) -> str:
        """The name under which others read their words."""
        return self.name or self.git_name or self.address


def this_person() -> Person:
    """Return the user of this machine. The files are read again when they have changed."""
    try:
        name_path = name_file()
    except ConfigurationError:  # a service may have no home folder
        return Person()
    home = os.path.expanduser("~")
    settings = os.environ.get("XDG_CONFIG_HOME") or os.path.join(home, ".config")
    git_paths = [os.path.join(settings, "git", "config"), os.path.join(home, ".gitconfig")]
    if chosen := os.environ.get("GIT_CONFIG_GLOBAL"):
        git_paths = [chosen]
    git_files = tuple(filter(None, map(_stamped, git_paths)))
    return _read_person(_stamped(name_path), git_files)


def name_file() -> str:
    """Return the path of the file that has the name. It lies outside the store, whose copies other people may get."""
    return os.path.join(os.path.dirname(own_store()), "install-name.txt")


def given_name() -> str:
    """Return the name that was given to ``install``, or an empty one."""
    try:
        with open(name_file(), encoding="utf-8", errors="replace") as file:
            return " ".join(file.read().split())
    except OSError:
        return ""


_Stamped = tuple[str, int, int]
"""A file's path, the time of its last change, and its size."""


def _stamped(path: str) -> _Stamped | None:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return path, status.st_mtime_ns, status.st_size


@lru_cache(maxsize=1)  # each round of sync asks, and starting git takes milliseconds
def _read_person(name: _Stamped | None, git_files: tuple[_Stamped, ...]) -> Person:
    from .git import run_git  # loads subprocess

    values: dict[str, str] = {}
    for path, _, _ in git_files:
        with suppress(ArgumentError):  # git is missing, or the file has neither setting
            arguments = "config", "--file", os.path.abspath(path), "--includes", "--get-regexp", r"^user\.(name|email)$"
            for line in run_git(os.path.abspath(os.sep), *arguments, seconds=_GIT_SECONDS).splitlines():
                key, _, value = line.partition(" ")
                values[key] = value.strip()
    return Person(given_name() if name else "", values.get("user.email", ""), values.get("user.name", ""))
