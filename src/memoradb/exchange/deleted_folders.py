"""Find the repository that a deleted folder was part of, most often as a worktree.

A similar name is not enough: ``shop-fix`` may have been a worktree of ``shop``, or another customer's repository.

A folder belongs to a repository if git still lists it as a worktree, if it was inside the repository, or if its session
recorded the remote. A similar name counts if the repository also has, or has merged, the session's feature branch.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache, cached_property
from pathlib import Path
from typing import Final

from memoradb.core.host.folders import is_within
from memoradb.core.host.repository import (
    SHARED_BRANCHES,
    Place,
    has_had_branch,
    is_git_directory,
    name_of_remote,
    place_of,
    worktrees_of,
)

from . import history
from .formats.documents import Reading

_UNKNOWN: Final = "folders that are gone or unknown, and may have belonged to one that is left out"


class DeletedFolders:
    """Places the deleted folders of one import."""

    def __init__(self, reading: Reading) -> None:
        self._reading = reading
        self.worked_in: set[str] = set()
        """The folders of the sessions read so far."""
        self._place_of = cache(place_of)
        self.locate = cache(self._locate)

    def _locate(self, folder: str, branch: str = "", remote: str = "") -> str | None:
        """Return None if the import leaves a folder out. Otherwise, return its checkout if it was deleted."""
        reading = self._reading
        if not (reading.uploaded_as or os.path.isdir(folder)):
            checkout = self._checkout_of(folder, branch, remote)
            if reading.has_folder(folder, checkout):
                return checkout
            if not checkout and reading.has_folder(folder):
                reading.report.skipped.add(_UNKNOWN, folder)
            return None
        if not reading.uploaded_as and (warning := self._place_of(folder).warning):
            reading.report.warnings.add("worktrees without their repository", warning)
        return "" if reading.has_folder(folder) else None

    def _checkout_of(self, folder: str, branch: str = "", remote: str = "") -> str:
        """Return the folder's equivalent in a checkout of its repository, or ``""`` if nothing tells that."""
        if not os.path.isabs(folder) or "\0" in folder:
            return ""
        real, name = os.path.realpath(folder), name_of_remote(remote)
        repositories: dict[str, Place] = {}
        checkouts: dict[str, str] = {}
        for candidate in self._candidates(real):
            if (place := self._place_of(candidate)).is_repository:
                repositories[main := place.projects[-1]] = place
                checkouts[main] = candidate if is_git_directory(main) else main  # a bare one has only worktrees
        for main in repositories:
            for worktree in worktrees_of(main):
                if is_within(real, worktree):
                    return checkouts[main] + real[len(worktree) :]
        if (above := self._place_of(real)).is_repository and name in (None, above.project):
            return real
        if name:
            found = [main for main, place in repositories.items() if place.project == name]
        elif branch and branch not in SHARED_BRANCHES:
            found = [main for main in repositories if _is_named_after(real, main) and has_had_branch(main, branch)]
        else:
            found = []
        return checkouts[found[0]] if len(found) == 1 else ""

    def _candidates(self, folder: str) -> Iterator[str]:
        """Yield the folders in which assistants have worked, and those beside a deleted folder."""
        yield from filter(os.path.isdir, (".", *sorted(self.worked_in), *self._latest))
        with suppress(OSError):
            above = next(filter(os.path.isdir, Path(folder).parents), Path(folder))
            yield from (str(one) for one in above.iterdir() if os.path.exists(one / ".git"))

    @cached_property
    def _latest(self) -> list[str]:
        return list(map(str, history.latest_folders()))


def _is_named_after(folder: str, main: str) -> bool:
    name = os.path.basename(main).removesuffix(".git")
    return any(re.match(rf"{re.escape(name)}(?:[-_.]|$)", part) for part in Path(folder).parts)
