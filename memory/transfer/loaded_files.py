"""What each client puts before its model by itself when a session starts, with its default settings.

This follows the clients' documentation. What they load only on demand does not count: the files of subfolders, rules
for certain paths, and the memory files beside ``MEMORY.md``. In doubt a file counts as not loaded, since a line that is
given twice does less harm than one that is missing.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final, NamedTuple

from .assistant_homes import Homes, slug_of
from .includes import is_markdown, mentions

CLAUDE_INDEX_LINES: Final = 200
CLAUDE_INDEX_BYTES: Final = 25_000
"""Claude Code loads ``MEMORY.md`` up to the first of these limits."""
CODEX_PROJECT_BYTES: Final = 32 << 10
"""The default of Codex's ``project_doc_max_bytes``."""
CODEX_SUMMARY_BYTES: Final = 5_000
"""Codex cuts the middle out of a long summary of its memories, so only the start is certain."""

_FOR_PATHS: Final = re.compile(r"---\s*\n(?:(?!---).*\n)*?paths:")
_CLAUDE_MEMORY_OFF: Final = re.compile(r'"autoMemoryEnabled"\s*:\s*false|"CLAUDE_CODE_DISABLE_AUTO_MEMORY"\s*:\s*"1"')
_CODEX_MEMORY_ON: Final = re.compile(r"^\s*(?:features\.)?memories\s*=\s*true", re.MULTILINE)
_IN_PROJECT: Final = {
    "cline": ("AGENTS.md",),
    "copilot": ("AGENTS.md", "CLAUDE.md", "GEMINI.md"),
    "cursor": ("AGENTS.md", "CLAUDE.md"),
    "goose": ("AGENTS.md",),
}
"""The files that the other clients load from the root of a project."""


class Loader(NamedTuple):
    """Finds the texts that a client loads. ``read`` gives an empty text for a file that is not there."""

    homes: Homes
    root: Path | None
    """The folder of the project."""
    read: Callable[[Path], str]

    def texts(self, client: str, is_subagent: bool) -> list[str]:
        """Return the texts for a client, by its name in ``memoradb install``."""
        if client == "claude-code":
            return self._of_claude() + ([] if is_subagent else [self._claude_index()])
        if client == "codex":
            return self._of_codex()
        if client == "gemini":
            return self._with_imports([self.homes.gemini / "GEMINI.md", *self._in_root("GEMINI.md")]) + self._private()
        if client == "opencode":
            own = Path(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config"), "opencode/AGENTS.md")
            personal = self._first([own, self.homes.claude / "CLAUDE.md"])
            return [personal, self._first(self._in_root("AGENTS.md", "CLAUDE.md"))]
        return [self.read(path) for path in self._in_root(*_IN_PROJECT.get(client, ()))]

    def _of_claude(self) -> list[str]:
        folders = [self.root, *self.root.parents] if self.root else []
        personal = self.homes.claude / "CLAUDE.md"
        files: list[Path] = []
        for folder in folders:
            files += (folder / name for name in ("CLAUDE.md", ".claude/CLAUDE.md", "CLAUDE.local.md"))
        if not any(self.read(path) for path in files if path != personal):
            files = [folder / "AGENTS.md" for folder in folders]
        for settings in (self.homes.claude, *self._in_root(".claude")):
            files += (rule for rule in settings.glob("rules/**/*.md") if not _FOR_PATHS.match(self.read(rule)))
        return self._with_imports([personal, *files])

    def _claude_index(self) -> str:
        settings = [self.homes.claude / "settings.json"]
        settings += self._in_root(".claude/settings.json", ".claude/settings.local.json")
        if self.root is None or any(_CLAUDE_MEMORY_OFF.search(self.read(path)) for path in settings):
            return ""
        index = self.read(self.homes.claude / "projects" / slug_of(str(self.root)) / "memory/MEMORY.md")
        return _start("\n".join(index.split("\n")[:CLAUDE_INDEX_LINES]), CLAUDE_INDEX_BYTES)

    def _of_codex(self) -> list[str]:
        home, names = self.homes.codex, ("AGENTS.override.md", "AGENTS.md")
        texts = [self._first(home / name for name in names)]
        texts.append(_start(self._first(self._in_root(*names)), CODEX_PROJECT_BYTES))
        if _CODEX_MEMORY_ON.search(self.read(home / "config.toml")):
            texts.append(_start(self.read(home / "memories/memory_summary.md"), CODEX_SUMMARY_BYTES))
        return texts

    def _private(self) -> list[str]:
        """Return Gemini CLI's own notes on the project."""
        texts: list[str] = []
        for mark in self.homes.gemini.glob("tmp/*/.project_root"):
            if Path(self.read(mark).strip()) == self.root:
                texts.append(self._first(mark.parent / "memory" / name for name in ("MEMORY.md", "GEMINI.md")))
        return texts

    def _in_root(self, *names: str) -> list[Path]:
        return [self.root / name for name in names] if self.root else []

    def _first(self, paths: Iterable[Path]) -> str:
        return next(filter(str.strip, map(self.read, paths)), "")

    def _with_imports(self, paths: list[Path]) -> list[str]:
        """Read files, and those that they name as ``@PATH``."""
        texts: dict[str, str] = {}
        waiting = list(paths)
        while waiting:
            path = waiting.pop()
            if (text := self.read(path)) and (real := os.path.realpath(path)) not in texts:
                texts[real] = text
                names = filter(is_markdown, mentions(text))
                waiting += (path.parent / os.path.expanduser(name) for name in names)
        return list(texts.values())


def _start(text: str, size_bytes: int) -> str:
    return text.encode()[:size_bytes].decode(errors="ignore")
