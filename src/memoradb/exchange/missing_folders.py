"""Find the projects whose folders this machine lacks, as after a move from one with another home folder."""

from __future__ import annotations

import os
import shlex
from collections.abc import Collection
from typing import Final, NamedTuple

from memoradb.core.host.folders import is_absolute, path_from_any_home
from memoradb.core.host.repository import home_folder
from memoradb.database import Database
from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.reach import REACH, reach_of
from memoradb.memory.schema import CURRENT

MISSING_FOLDERS: Final = "projects whose folders are missing on this machine; for each that is yours, run"
_REACHES: Final = f"""\
MATCH (m:Memory) WHERE m.project = $project AND m.status IN $current RETURN DISTINCT m.{REACH}, m.space"""


class MissingFolder(NamedTuple):
    """A project that only has the names of folders, none of which is on this machine."""

    project: str
    counterpart: str | None
    """The same path under this home folder, if the project lies in another. It need not exist."""
    needs_repair: bool
    """Whether some of its memories do not know their folder's path from the home folder."""

    @property
    def repair(self) -> str:
        """The command that brings its memories to this machine's folder."""
        command = shlex.join(["memoradb", "memory", "rename-project", self.project, self.counterpart or "."])
        return command if self.counterpart else f"in its new folder: {command}"


def missing_folders(db: HasMemory, among: Collection[str] | None = None) -> list[MissingFolder]:
    """Return such projects by name: all of a store, or those ``among`` some names."""
    missing: list[MissingFolder] = []
    for project in sorted(db.memory.projects(), key=lambda project: project.name):
        names = (project.name, *project.origins)
        if among is not None and not any(name in among for name in names):
            continue
        if all(is_absolute(name) and not os.path.isdir(name) for name in names):
            missing.append(_describe(db, project.name))
    return missing


def repairs(db: HasMemory, among: Collection[str] | None = None) -> list[str]:
    """Return the commands for ``MISSING_FOLDERS``. A server has none: its folders are on its clients' machines."""
    if not isinstance(db, Database) or "://" in (db.path or ""):
        return []
    return [folder.repair for folder in missing_folders(db, among) if folder.needs_repair]


def _describe(db: HasMemory, project: str) -> MissingFolder:
    rows = db.execute(_REACHES, {"project": project, "current": list(CURRENT)}).rows
    paths = {reach_of(project, value, space).folder for value, space in rows}
    path = min(filter(None, paths), default=None) or path_from_any_home(project)
    counterpart = path and os.path.realpath(os.path.join(home_folder(), *path.split("/")))
    return MissingFolder(project, None if counterpart == project else counterpart, needs_repair=None in paths)
