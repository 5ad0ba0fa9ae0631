"""Where coding assistants keep their instruction and memory files in the user's home folder."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Final, NamedTuple

VARIABLES: Final = {"CLAUDE_CONFIG_DIR": "~/.claude", "CODEX_HOME": "~/.codex", "GEMINI_CLI_HOME": "~"}
"""The variables that move the assistants' folders, with their defaults."""


class Homes(NamedTuple):
    """The folders of Claude Code, Codex and Gemini CLI."""

    claude: Path
    codex: Path
    gemini: Path

    @classmethod
    def here(cls) -> Homes:
        """Return those of this process's environment."""
        claude, codex, gemini = (Path(os.path.expanduser(os.environ.get(name) or at)) for name, at in VARIABLES.items())
        return cls(claude, codex, gemini / ".gemini")

    def personal_places(self) -> list[Path]:
        """Return the files that assistants read in every folder, also those that do not exist."""
        files = [self.claude / "CLAUDE.md", *sorted(self.claude.glob("rules/**/*.md")), self.gemini / "GEMINI.md"]
        files += [self.codex / name for name in ("AGENTS.md", "AGENTS.override.md", "memories/memory_summary.md")]
        return files

    def memory_folders(self) -> list[Path]:
        """Return the folder for the memory files of each project that an assistant knows. It may not exist yet."""
        projects = (*self.claude.glob("projects/*"), *self.gemini.glob("tmp/*"))
        return sorted(project / "memory" for project in projects)

    def files(self) -> list[Path]:
        """Return all instruction and memory files."""
        files = self.personal_places()
        for folder in self.memory_folders():
            files += sorted(folder.glob("*.md"))
        return list(filter(os.path.isfile, files))


def slug_of(folder: str) -> str:
    """Return the name under which Claude Code keeps a project."""
    return re.sub("[^A-Za-z0-9]", "-", folder)
