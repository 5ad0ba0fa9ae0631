"""Where coding assistants keep their instruction and memory files in the user's home folder."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from msgspec import Struct

from memoradb.clients.declaration import OwnFiles
from memoradb.clients.registry import ASSISTANTS

VARIABLES: Final = [assistant.own_files.variable for assistant in ASSISTANTS.values() if assistant.own_files]
"""The variables that move the assistants' folders."""


class Homes(Struct, frozen=True):
    """The folders of the assistants that declare files of their own."""

    declared: list[tuple[Path, OwnFiles]]

    @classmethod
    def here(cls) -> Homes:
        """Return those of this process's environment."""
        return cls(
            [(assistant.home(), assistant.own_files) for assistant in ASSISTANTS.values() if assistant.own_files]
        )

    def __iter__(self) -> Iterator[Path]:
        return (home for home, _ in self.declared)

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
        return [*places, *self.memory_folders(), *self.personal_places()]

    def files(self) -> list[Path]:
        """Return all instruction and memory files."""
        files = self.personal_places()
        for folder in self.memory_folders():
            files += sorted(folder.glob("*.md"))
        return list(filter(os.path.isfile, files))
