"""The commands that clients run."""

from __future__ import annotations

import os
import re
import shlex
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, Literal, NamedTuple

from memoradb.core.host.local_paths import identity_of

from . import NAME

Shell = Literal["sh", "powershell", "cmd"]

_WORD: Final = r"""(?:'[^']*'|"[^"]*"|[^\s'";&|])+"""
_QUOTE: Final = "['\u2018-\u201b]"
"""What PowerShell takes for a single quote. In a quoted word, each is doubled."""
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
    def is_in_team(self) -> bool:
        """Whether the assistant may have several spaces, and so gets the tools to share memories."""
        return "--url" in self.options or self.options.count("--space") > 1

    @property
    def server(self) -> list[str]:
        """The MCP server's command."""
        return [*self.program, "mcp", "--tools", "team" if self.is_in_team else "core", *self.options]

    def hook(self, client: str, captures: bool = True) -> list[str]:
        """Return the hook's command; ``captures`` says whether its event has something to capture."""
        return [*self.program, "memory", "hook", "--client", client, *self.options, *(self.capture if captures else [])]


class HookCommand(NamedTuple):
    """An installed hook. Without a line or a script, its client starts it directly."""

    words: tuple[str, ...]
    line: str = ""
    """What the client gives to a shell."""
    script: str = ""
    """The file that the client runs."""


def hook_of(handler: Any) -> HookCommand | None:
    """Return the command of a handler in a client's settings, if it is MemoraDB's hook."""
    match handler:
        case {"command": str(program), "args": list(arguments)}:
            words = (program, *map(str, arguments))
            return HookCommand(words) if is_hook_line(shlex.join(words)) else None
        case {"command": str(line)} if is_hook_line(line):
            with suppress(ValueError):  # a backslash before a closing quote
                return HookCommand(tuple(shell_words(line)), line)
    return None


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
        return f'"{word}"' if windows_shell == "cmd" else "'" + re.sub(_QUOTE, r"\g<0>\g<0>", word) + "'"

    line = " ".join(word if re.fullmatch(r"[\w./:-]+", word) else quoted(word) for word in words)
    return f"& {line}" if line.startswith("'") else line


def shell_words(line: str) -> list[str]:
    """Return the command that ``shell_line`` has quoted."""

    def unquoted(word: str) -> str:
        if sys.platform == "win32" and re.fullmatch("'(?:[^']|'')*'", word):
            return re.sub(rf"({_QUOTE})\1", r"\1", word[1:-1])
        return "".join(shlex.split(word))

    return [unquoted(word) for word in re.findall(_WORD, line)]


def is_hook_line(line: str) -> bool:
    """Return whether a shell command runs the hook of any MemoraDB installation, and nothing else."""
    found = _HOOK_LINE.fullmatch(line)
    return found is not None and NAME in found[1]


def access_warning(command: list[str]) -> str | None:
    """Warn if a command's program or files are where macOS keeps desktop programs out until the user allows it."""
    if sys.platform != "darwin":
        return None
    for path in filter(os.path.isabs, command):
        for name in ("Desktop", "Documents", "Downloads"):
            if identity_of(Path.home() / name) in map(identity_of, Path(path).resolve().parents):
                advice = "Install MemoraDB with `uv tool install`" if path == command[0] else "Move it"
                return f"{path} is in ~/{name}, which macOS may deny to desktop assistants. {advice}."
    return None
