"""Ask Claude Code or Codex without any tool, since a distilled conversation may contain orders.

The command is rewritten each time it runs, so this also holds for one that an earlier release stored. Of its own
options, only those stay that choose the model and the account: a list of the harmful ones would soon be incomplete.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from . import codex
from .commands import Ended, Runner
from .failures import KeepsTools
from .launchers import Assistant

_KEPT_OF_CLAUDE_CODE: Final = {
    **dict.fromkeys(("--model", "--fallback-model", "--effort", "--betas", "--max-budget-usd"), True),
    **dict.fromkeys(("--system-prompt", "--append-system-prompt", "--settings", "--setting-sources"), True),
    **dict.fromkeys(("--system-prompt-file", "--append-system-prompt-file"), True),
    **dict.fromkeys(("--bare", "--restricted"), False),
}
"""Each option with whether it takes a value."""
_KEPT_OF_CODEX: Final = {
    **dict.fromkeys(("-m", "--model", "-p", "--profile", "-c", "--config", "--local-provider"), True),
    **dict.fromkeys(("--oss", "--ignore-user-config"), False),
}
_CLAUDE_CODE_WITHOUT_TOOLS: Final = (
    "--print",
    *("--tools", ""),  # only the built-in ones
    "--strict-mcp-config",
    *("--disallowedTools", "*"),  # also those of built-in servers, and of an organization's
    "--safe-mode",  # hooks, plugins, skills and CLAUDE.md
    "--no-session-persistence",
)
_UNKNOWN_OPTION: Final = re.compile(r"unknown option\W+--[\w-]+'?", re.IGNORECASE)
_MENTION: Final = re.compile(r"(?<![A-Za-z0-9])@|\$(?=[\d_-]*[^\W\d])")
"""Even without tools, Claude Code sends the file that ``@path`` names, and Codex the skill that ``$name`` does."""


def ask_without_tools(assistant: Assistant, runner: Runner, prompt: str) -> Ended:
    """Give an assistant a prompt, or raise ``KeepsTools`` without having done so."""
    # The texts of a prompt are JSON strings, so the escape keeps their meaning.
    prompt = _MENTION.sub(lambda sign: f"\\u{ord(sign[0]):04x}", prompt)
    if assistant.name == "Codex":
        return codex.ask(runner, assistant.program, _kept(assistant.arguments, _KEPT_OF_CODEX), prompt)
    options = [word for option in _kept(assistant.arguments, _KEPT_OF_CLAUDE_CODE) for word in option]
    ended = runner.run([*assistant.program, *options, *_CLAUDE_CODE_WITHOUT_TOOLS], prompt)
    if unknown := _UNKNOWN_OPTION.search(ended.complaint):  # it checks its options before it reads the prompt
        raise KeepsTools(assistant.name, f"It says: {unknown[0]}.")
    return ended


def _kept(arguments: Sequence[str], kept: Mapping[str, bool]) -> list[tuple[str, ...]]:
    """Return the options that stay, each with its value if it takes one.

    >>> _kept(["--search", "exec", "-msmall", "--profile=work", "--oss", "--enable", "apps"], _KEPT_OF_CODEX)
    [('-m', 'small'), ('--profile', 'work'), ('--oss',)]
    """
    options: list[tuple[str, ...]] = []
    words = iter(arguments)
    for word in words:
        if word.startswith("--"):
            name, has_value, value = word.partition("=")
        else:
            name, has_value, value = word[:2], word[2:], word[2:].removeprefix("=")
        if kept.get(name):
            options.append((name, value if has_value else next(words, "")))
        elif name in kept:
            options.append((name,))
    return options
