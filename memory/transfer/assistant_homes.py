"""Where assistants keep their instruction and memory files in the user's home folder."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from msgspec import Struct

from memoradb.clients.declaration import Kept, OwnFiles
from memoradb.clients.registry import ASSISTANTS

VARIABLES: Final = [own.variable for one in ASSISTANTS.values() if (own := one.own_files) and own.variable]
"""The variables that move the assistants' folders."""


class Homes(Struct, frozen=True):
    """The folders of the assistants that declare files of their own."""

    declared: list[tuple[Path, OwnFiles]]
    kept: list[Kept]

    @classmethod
    def here(cls, kept: list[Kept] | None = None) -> Homes:
        """Return those of this process's environment. ``kept`` replaces the further files that they declare."""
        declared = [(own.root(one.home()), own) for one in ASSISTANTS.values() if (own := one.own_files)]
        return cls(declared, [one for home, own in declared for one in own.kept(home)] if kept is None else kept)

    def __iter__(self) -> Iterator[Path]:
        """Yield the outermost folders from which files are imported."""
        folders = [home for home, own in self.declared if own.personal or own.rules or own.projects]
        folders += (kept.folder for kept in self.imported())
        known = dict.fromkeys(folders)
        return (folder for folder in known if known.keys().isdisjoint(folder.parents))

    def imported(self) -> list[Kept]:
        """Return those of ``kept`` that an import reads."""
        return [kept for kept in self.kept if kept.use != "searched"]

    def by_real_path(self) -> dict[str, Kept]:
        """Return how each of the ``imported`` and the personal files is read."""
        found = {os.path.realpath(file): kept for kept in self.imported() for file in kept.files()}
        return found | {os.path.realpath(file): Kept(file.parent, file.name) for file in self.personal_places()}

    def searched_files(self) -> list[Path]:
        """Return all files in which an assistant may still read what was erased."""
        return [*self.files(), *(file for kept in self.kept if kept.use == "searched" for file in kept.files())]

    def personal_places(self) -> list[Path]:
        """Return the files that assistants read in every folder, also those that do not exist."""
        files: list[Path] = []
        for home, own in self.declared:
            files += (home / name for name in own.personal)
            if own.rules:
                files += sorted(home.glob(f"{own.rules}/**/*.md"))
        return files

    def memory_folders(self) -> list[Path]:
        """Return the folder for the memory files of each project that an assistant knows. It may not exist yet."""
        folders: list[Path] = []
        for home, own in self.declared:
            if own.projects:
                folders += (project / "memory" for project in home.glob(f"{own.projects}/*"))
        return sorted(folders)

    def watched_places(self) -> list[Path]:
        """Return the places at which a new file would appear."""
        places: list[Path] = []
        for home, own in self.declared:
            if own.projects:
                places.append(home / own.projects)
            if own.rules:
                places += (home / own.rules, *home.glob(f"{own.rules}/**/"))
        places += (kept.folder if "*" in kept.pattern else kept.folder / kept.pattern for kept in self.imported())
        return [*places, *self.memory_folders(), *self.personal_places()]

    def files(self) -> list[Path]:
        """Return the instruction and memory files that are imported."""
        files = self.personal_places()
        for folder in self.memory_folders():
            files += sorted(folder.glob("*.md"))
        for kept in self.imported():
            files += kept.files()
        return list(filter(os.path.isfile, files))
