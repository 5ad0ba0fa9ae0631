"""The commands that clients run."""

from __future__ import annotations

import os
import re
import shlex
import sys
from pathlib import Path
from typing import Final, Literal, NamedTuple

from . import NAME

Shell = Literal["sh", "powershell", "cmd"]

_WORD: Final = r"""(?:'[^']*'|"[^"]*"|[^\s'";&|])+"""
_HOOK_LINE: Final = re.compile(
    rf"(?:& )?({_WORD}(?: -P)?(?: -m {NAME})?) memory hook"
    rf"(?: --capture| --(?:data|client|only|except|space|read-space|url|token-file|ca-file)[ =]{_WORD})*"
)


class Launch(NamedTuple):
    """How clients start MemoraDB."""

    program: list[str]
    options: list[str]
    """Options for both the server and the hook."""
    capture: list[str]
    """The hook's options for capturing; empty if that is off."""

    @property
    def server(self) -> list[str]:
        """The MCP server's command."""
        is_in_team = "--url" in self.options or self.options.count("--space") > 1
        return [*self.program, "mcp", "--tools", "team" if is_in_team else "core", *self.options]

    def hook(self, client: str, captures: bool = True) -> list[str]:
        """Return the hook's command; ``captures`` says whether its event has something to capture."""
        return [*self.program, "memory", "hook", "--client", client, *self.options, *(self.capture if captures else [])]


def this_program() -> list[str]:
    """Return the running program by its full path. Links are not resolved, since they outlast upgrades."""
    script = Path(os.path.abspath(sys.argv[0])).with_suffix(".exe" if sys.platform == "win32" else "")
    return [str(script)] if script.stem == NAME and script.is_file() else [sys.executable, "-P", "-m", NAME]


def shell_line(command: list[str], windows_shell: Shell) -> str:
    """Quote a command for the client's shell."""
    if sys.platform != "win32":
        return shlex.join(command)
    words = [word.replace("\\", "/") for word in command]
    if windows_shell == "sh":
        return shlex.join(words)

    def quoted(word: str) -> str:
        return f'"{word}"' if windows_shell == "cmd" else "'" + re.sub("['\u2018-\u201b]", r"\g<0>\g<0>", word) + "'"

    line = " ".join(word if re.fullmatch(r"[\w./:-]+", word) else quoted(word) for word in words)
    return f"& {line}" if line.startswith("'") else line


def shell_words(line: str) -> list[str]:
    """Return the command that ``shell_line`` has quoted."""
    return shlex.split(re.sub(r"(?<=\w)''", "'\"'\"'", line[2:]) if line.startswith("& ") else line)


def is_hook_line(line: str) -> bool:
    """Return whether a shell command runs the hook of any MemoraDB installation, and nothing else."""
    found = _HOOK_LINE.fullmatch(line)
    return found is not None and NAME in found[1]
