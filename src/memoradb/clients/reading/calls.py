"""A transcript's tool calls, and what the user said in answer to them."""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

from msgspec import Struct

from .records import list_at, text_at, text_of, value_at

COMMAND_MAX: Final = 200
"""Characters of the longest command that is kept with its refusal. To cut one might leave half a secret unmasked."""

CALL_TYPES: Final = ("tool_use", "function_call", "custom_tool_call", "local_shell_call")
_EDITS: Final = re.compile(r"edit|write|replace|create", re.IGNORECASE)
_PATCHED: Final = re.compile(r"\*\*\* (?:Add|Update) File: (.+?)(?:\\n|$)", re.MULTILINE)


class Answer(NamedTuple):
    """What the user typed or chose when the client asked about a call."""

    id: str
    """Tells it from the other answers of its turn."""
    text: str
    question: str = ""
    """What a form asked, in the assistant's words."""
    refused: str = ""
    """The command that it refuses."""


class Call(Struct):
    """A tool call."""

    id: str
    name: str
    fields: Any
    """The call as its client has recorded it."""
    has_failed: bool = False
    """Whether it failed or was refused."""
    is_answered: bool = False
    result: Any = None

    @property
    def arguments(self) -> Any:
        """A mapping, its JSON, or a script."""
        return next(filter(None, (value_at(self.fields, at) for at in ("input", "arguments", "args", "action"))), None)

    @property
    def plan(self) -> str:
        """The plan that it asks the user to approve."""
        is_plan = self.name in ("ExitPlanMode", "exit_plan_mode")
        return text_at(self.arguments, "plan summary") if is_plan else ""

    @property
    def command(self) -> str:
        """The shell command that it runs, if that is short."""
        command = text_at(self.arguments, "command").strip()
        return command if len(command) <= COMMAND_MAX else ""

    @property
    def is_patch(self) -> bool:
        """Whether its arguments are the text of a patch."""
        return isinstance(self.arguments, str) and _PATCHED.search(self.arguments) is not None

    @property
    def paths(self) -> list[str]:
        """The files that it is meant to write."""
        if patched := _PATCHED.findall(text_at(self.fields, "input arguments")):
            return patched
        path = text_at(self.fields, "input.file_path input.notebook_path input.path args.file_path arguments.path")
        return [path] if path and _EDITS.search(self.name) else []


def form_answer(call: Call, number: int, question: Any, given: list[Any]) -> Answer:
    """Return the answer to one question. A label is often too short to be understood, so its description is kept."""
    texts = list(dict.fromkeys(filter(None, (text_of(text).strip() for text in given))))
    labels = {*texts, *(label for text in texts for label in text.split(", "))}  # several choices may be one text
    asked = [text_at(question, "question")]
    for option in list_at(question, "options"):
        label, description = text_at(option, "label"), text_at(option, "description")
        if label in labels and description:
            asked.append(f"{label}: {description}")
    return Answer(f"{call.id} {number}", "\n".join(texts), "\n".join(asked))
