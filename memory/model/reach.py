"""Where a memory applies.

A memory applies under some *names*, and each place in which an assistant works has some. It applies where they meet:

=================================================  ==================================================================
Name                                               Places that have it
=================================================  ==================================================================
None, for a memory without a project               all; ``Restriction.ARCHIVE`` still keeps chats out of repositories
its project                                        that repository, or that folder and those below it
its folder's path from the home folder             the same, under any home, unless the caller is a server's client
``OUTSIDE_REPOSITORIES``, for a personal detail    the home folder and plain folders
=================================================  ==================================================================

The last two need the property ``reach``, and so does lifting that restriction. A memory without it applies by its
``project`` alone. The property repeats the project for which it was set, and counts only while the memory has that one.
So MemQL and release 0.8.0, which know nothing of it, override it when they change the project.
"""

from __future__ import annotations

import os
from collections.abc import Hashable, Iterable
from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from memoradb.core.host.folders import is_absolute, path_from_home
from memoradb.core.host.repository import home_folder

if TYPE_CHECKING:
    from memoradb.storage.view import GraphView

REACH: Final = "reach"
DECIDING: Final = ("project", REACH, "space")
"""The properties that decide under which names a memory applies."""
OUTSIDE_REPOSITORIES: Final = ("outside repositories",)
"""No project can have this name, which is no string."""


class Extent(StrEnum):
    """How far a memory reaches."""

    PROJECT = "project"
    PERSONAL = "personal"
    """Its project, the home folder and plain folders, but no other repository."""
    EVERYWHERE = "everywhere"
    """All places, even if it is a message, a mail or a note."""


class Reach(msgspec.Struct, frozen=True, array_like=True):
    """The property ``reach``, which is a JSON array. The order of the fields is the stored format."""

    extent: Extent
    project: str | None
    folder: str | None = None
    """The project's path from the home folder of the machine that stored the memory, if it lay there."""

    def stored(self) -> str | None:
        """Return the value of the property, or None if the project alone says as much."""
        if self.extent is Extent.PROJECT and self.folder is None:
            return None
        return msgspec.json.encode(self).decode()


EVERYWHERE: Final = Reach(Extent.EVERYWHERE, None)
_DECODER: Final = msgspec.json.Decoder(Reach)


def reach_of(project: object, value: object, space: object) -> Reach:
    """Return the reach in force, given a memory's ``DECIDING`` properties. Plain MemQL may have written anything.

    Other people may read a named space, so there a memory never reaches beyond its project.

    >>> value = Reach(Extent.PERSONAL, "shop").stored()
    >>> memories = ("shop", value, None), ("blog", value, None), ("shop", value, "team")
    >>> [str(reach_of(*memory).extent) for memory in memories]
    ['personal', 'project', 'project']
    """
    plain = Reach(Extent.PROJECT, None if project is None else str(project))
    if not isinstance(value, str):
        return plain
    try:
        reach = _DECODER.decode(value)
    except msgspec.DecodeError:
        return plain
    if reach.project != project or (space and project is not None):
        return plain
    return reach


def reach_at(view: GraphView, slot: int) -> Reach:
    """Read the reach in force of one memory."""
    from memoradb.storage.view import Element  # loads NumPy

    return reach_of(*(view.item(Element.NODE, slot, key) for key in DECIDING))


def folder_of(project: str | None, *, is_local: bool) -> str | None:
    """Return a project's path from the home folder. A server's client has none, since its home is another."""
    if not (project and is_local and is_absolute(project)):
        return None
    return path_from_home(project, home_folder())


def name_under_this_home(reach: Reach) -> str | None:
    """Return the name of a memory's project. A folder under another home gets the same path under this one."""
    if reach.folder is None or not is_absolute(reach.project or ""):
        return reach.project
    return os.path.join(home_folder(), *reach.folder.split("/"))


class Names(NamedTuple):
    """The names under which a memory applies. One that it lacks repeats the first."""

    project: Hashable
    folder: Hashable
    further: Hashable


def names_of(reach: Reach) -> Names:
    """Return the names under which a memory applies."""
    folder = reach.project if reach.folder is None else ("home", reach.folder)
    further = OUTSIDE_REPOSITORIES if reach.extent is Extent.PERSONAL else reach.project
    return Names(reach.project, folder, further)


def project_names(projects: Iterable[str | None], *, is_local: bool) -> set[Hashable]:
    """Return the names of some projects: their own, and their paths from the home folder."""
    names: set[Hashable] = set()
    for project in projects:
        names.add(project)
        if (folder := folder_of(project, is_local=is_local)) is not None:
            names.add(("home", folder))
    return names


def place_names(projects: Iterable[str], *, is_repository: bool, is_local: bool) -> set[Hashable]:
    """Return the names of the place in which an assistant works."""
    names = project_names((*projects, None), is_local=is_local)
    if not is_repository:
        names.add(OUTSIDE_REPOSITORIES)
    return names


def applies(reach: Reach, names: set[Hashable]) -> bool:
    """Return whether a memory applies in a place with some names. ``Corpus.apply_under`` does this for many."""
    return not names.isdisjoint(names_of(reach))


def is_same_project(first: Reach, second: Reach) -> bool:
    """Return whether two memories are in one project, which may have a name under each of two homes."""
    return first.project == second.project or (first.folder is not None and first.folder == second.folder)
