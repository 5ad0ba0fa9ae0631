"""Recognise Claude Code and Codex in a command, also behind a program that only starts them, such as ``npx``."""

from __future__ import annotations

import os
import re
import shlex
import shutil
from collections.abc import Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

Name: TypeAlias = Literal["Claude Code", "Codex"]

_PROGRAMS: Final[dict[Name, re.Pattern[str]]] = {
    "Claude Code": re.compile(r"(?:^|[/:])(?:claude(?:-code)?(?:@[^/]*)?|claude-code/cli|claude/versions/[^/]+)$"),
    "Codex": re.compile(r"(?:^|[/:])codex(?:@[^/]*|-(?:x86_64|aarch64)-[^/]+)?$"),
}
"""The end of a program's path or a package's name, in the form of ``_plain``."""
_EXTENSION: Final = re.compile(r"\.(?:exe|cmd|bat|ps1|[cm]?js)$")
_OF_PACKAGES: Final = ("-p", "--package", "--prefix", "--registry", "--cache", "-C", "--dir")
_LAUNCHERS: Final = {
    **dict.fromkeys(("npx", "npm", "pnpx", "pnpm", "bunx", "bun", "yarn"), _OF_PACKAGES),
    **dict.fromkeys(("nohup", "nice", "setsid", "stdbuf", "time", "caffeinate", "cmd", "powershell", "pwsh"), ()),
    "env": ("-u", "--unset", "-C", "--chdir"),
    "node": ("-r", "--require", "--import"),
    "sudo": ("-u", "--user", "-g", "--group"),
    "timeout": ("-s", "--signal"),
    "wsl": ("-d", "--distribution", "-u", "--user"),
}
"""The programs that start another, each with those of its options whose value could pass for a program."""
_OF_LAUNCHER: Final = re.compile(r"-.*|/[A-Za-z]|\w+=.*|[\d.]+[smhd]?|exec|dlx|x", re.DOTALL)
"""An option, a variable, a number or a subcommand."""
_SHELLS: Final = ("sh", "bash", "dash", "zsh")
_SCRIPTED: Final = re.compile(r"[|&;<>$`\n]")
"""A sign that a shell's line does more than start one program."""


class Assistant(NamedTuple):
    """A command that runs an assistant."""

    name: Name
    program: list[str]
    """The words that start it, and to which arguments can be added."""
    arguments: list[str]


def recognised(command: Sequence[str]) -> Assistant | None:
    """Return the assistant that a command starts. Any other program is a script, whatever its arguments name.

    >>> recognised(["npx", "-y", "@openai/codex", "exec"])
    Assistant(name='Codex', program=['npx', '-y', '@openai/codex'], arguments=['exec'])
    >>> recognised(["env", "A=1", "llm", "-m", "claude"])
    """
    launcher = ""
    for position, word in enumerate(command):
        if launcher and (command[position - 1] in _LAUNCHERS[launcher] or _OF_LAUNCHER.fullmatch(word)):
            continue
        program, arguments = list(command[: position + 1]), list(command[position + 1 :])
        if name := _assistant_named(word):
            if launcher == "npm" and "--" not in program:  # it would take the added options for its own
                program.append("--")
            return Assistant(name, program, arguments)
        launcher = _plain(word).rpartition("/")[2]
        if launcher in _SHELLS:
            return _in_shell(program, arguments)
        if launcher not in _LAUNCHERS:
            break
    return None


def _assistant_named(word: str) -> Name | None:
    paths = [_plain(word), _plain(os.path.realpath(shutil.which(word) or word))]
    for name, pattern in _PROGRAMS.items():
        if any(pattern.search(path) for path in paths):
            return name
    return None


def _plain(path: str) -> str:
    return _EXTENSION.sub("", path.replace("\\", "/").lower())


def _in_shell(shell: list[str], arguments: list[str]) -> Assistant | None:
    """Recognise ``sh -c LINE``, if the line is a single command. The shell stays, since it may set the PATH."""
    match arguments:
        case [*options, last, line] if re.fullmatch(r"-[a-z]*c", last) and not _SCRIPTED.search(line):
            try:
                words = [os.path.expanduser(word) for word in shlex.split(line.removeprefix("exec "))]
            except ValueError:
                return None
            if inner := recognised(["env", *words]):
                return inner._replace(program=[*shell, *options, last, 'exec "$@"', "sh", *inner.program])
    return None
