"""All assistants, by their names in ``memoradb install``."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path
from typing import Final

from .declaration import Assistant
from .setup.client import Client

_MODULES: Final = (
    "antigravity",
    "claude_code",
    "claude_desktop",
    "cline",
    "codex",
    "continue_",
    "copilot",
    "cursor",
    "devin",
    "gemini",
    "goose",
    "hermes",
    "lm_studio",
    "openclaw",
    "opencode",
    "vscode",
    "windsurf",
    "zed",
)
_DECLARED: Final[list[Assistant]] = [import_module(f"{__package__}.{module}").ASSISTANT for module in _MODULES]

ASSISTANTS: Final = {assistant.name: assistant for assistant in _DECLARED}
HOOKS: Final = [assistant.hooks for assistant in _DECLARED]
ASSISTANT_VARIABLES: Final = ("AGENT", "AI_AGENT", *(name for assistant in _DECLARED for name in assistant.variables))
"""Set by assistants for the commands that they run. Some of them type into a real terminal."""
DEFAULT: Final = "claude-code"
"""The assistant whose events and records the others imitate."""
_UNKNOWN: Final = Assistant("", "An assistant", Path.home, lambda _: Client([], []))


def assistant_named(name: str) -> Assistant:
    """Return an assistant's declaration. An unknown name gets the defaults."""
    return ASSISTANTS.get(name, _UNKNOWN)


def is_delegated(client: str, variables: set[str]) -> bool:
    """Return whether an assistant has started a client, by the names of the variables in the client's hook."""
    own = assistant_named(client)
    if own is _UNKNOWN or own.hooks.checks_sender:  # any variable may be an unknown client's own
        return False
    for other in _DECLARED:
        is_persons = other.is_persons_terminal and other.is_persons_terminal(variables)
        if other is not own and variables.intersection(other.variables) and not is_persons:
            return True
    return own.session_variable in variables
