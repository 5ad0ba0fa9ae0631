"""Follow the tool calls of a transcript: the files that they changed, and what the user said in answer to them.

A client passes a refusal or a form's answers to its model as a tool's result, and any tool can print the same words.
So they count only with a mark that a tool cannot write:

===========  ===============================================  ================================
Client       Refusal with words                               Form
===========  ===============================================  ================================
Claude Code  ``toolDenialKind``; see ``_is_claudes_refusal``  ``AskUserQuestion``
Codex        none: it ends the turn, and a prompt follows     ``request_user_input``
Gemini CLI   ``exit_plan_mode``; of other calls as in Codex   ``ask_user``
Copilot      ``permission.completed``, or the error's code    ``ask_user``
a plugin     ``{type: user.answer, id, content}``             the same, with a ``question``
===========  ===============================================  ================================

The transcripts of Cursor and Antigravity have no such marks.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from msgspec import Struct

from memoradb.memory.model.conversation import Storing
from memoradb.memory.text.off_record import Extent, kept_out_by

from .records import as_parts, joined_text, json_object, list_at, text_at, text_of, value_at
from .storing_calls import stored_by

COMMAND_MAX: Final = 200
"""Characters of the longest command that is kept with its refusal. To cut one might leave half a secret unmasked."""

_CALLS: Final = ("tool_use", "function_call", "custom_tool_call", "local_shell_call")
_EDITS: Final = re.compile(r"edit|write|replace|create", re.IGNORECASE)
_PATCHED: Final = re.compile(r"\*\*\* (?:Add|Update) File: (.+?)(?:\\n|$)", re.MULTILINE)

# What the clients write around the user's words.
_CLAUDES_REFUSAL: Final = re.compile(
    r"The user doesn.t want to proceed with this tool use\.[^\n]*? the user said:(.*?)"
    r"(?:\n\nNote: The user's next message [^\n]*)?",
    re.DOTALL,
)
_CLAUDES_NO_CHOICE: Final = "(notes only)"
_CODEX_NOTE: Final = "user_note: "
_CODEX_PATCHED: Final = "Success. Updated the following files"
_GEMINIS_FEEDBACK: Final = "Feedback: "
_COPILOTS_REFUSAL: Final = "The user rejected this tool call. User feedback:"
_COPILOTS_PLAN_REFUSAL: Final = "Plan not approved. User feedback:"
_COPILOTS_CHOICES: Final = ("User responded:", "User selected:")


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
    def kept_out(self) -> Extent | None:
        """What it keeps out, if it forgets something."""
        arguments = self.arguments
        is_patch = isinstance(arguments, str) and _PATCHED.search(arguments)
        return None if is_patch else kept_out_by(self.name, arguments)

    @property
    def paths(self) -> list[str]:
        """The files that it is meant to write."""
        if patched := _PATCHED.findall(text_at(self.fields, "input arguments")):
            return patched
        path = text_at(self.fields, "input.file_path input.notebook_path input.path args.file_path arguments.path")
        return [path] if path and _EDITS.search(self.name) else []


class Calls:
    """The calls of the current turn."""

    def __init__(self) -> None:
        self._made: list[Call] = []
        self._by_id: dict[str, Call] = {}
        self._started: set[str] = set()
        """The ids of the session's MCP calls that Claude Code has reported as running."""

    def add(self, record: Any, parts: list[Any]) -> list[Call]:
        """Take the calls that a record makes, and return them."""
        listed = [part for part in (*parts, record.get("payload")) if text_at(part, "type") in _CALLS]
        for path in ("toolCalls", "tool_calls", "data.toolRequests"):
            listed += list_at(record, path)
        calls: list[Call] = []
        for fields in listed:
            call = Call(text_at(fields, "call_id toolCallId id"), text_at(fields, "name"), fields)
            if "toolCalls" in record and call.id in self._by_id:  # Gemini CLI writes a call again as it goes on
                call = self._by_id[call.id]
                call.fields = fields
            else:
                self._made.append(call)
            if call.id:
                self._by_id[call.id] = call
            calls.append(call)
        return calls

    def settle(self, record: Any, parts: list[Any], client: str) -> list[Answer]:
        """Take the results that a record has, and return the user's answers among them."""
        if record.get("type") == "user.answer":
            return [Answer(text_at(record, "id"), text_at(record, "content"), text_at(record, "question"))]
        if value_at(record, "data.type") == "mcp_progress":
            self._started.add(text_at(record, "toolUseID"))
        answers: list[Answer] = []
        for id, result in _results(record, parts):
            call = self._by_id.get(id)
            if call is not None and not call.is_answered:
                call.result = result
                found = [answer for answer in self._read(call, result, record, client) if answer.text.strip()]
                call.is_answered |= bool(found)
                answers += (answer._replace(refused=call.command if call.has_failed else "") for answer in found)
        return answers

    def stored(self) -> list[Storing]:
        """Return what the calls have stored in the memory."""
        return [
            one for call in self._made for one in stored_by(call.name, call.arguments, call.result, call.has_failed)
        ]

    def end_turn(self) -> list[str]:
        """Return the files that the calls have changed, and drop the calls. A call without a result counts."""
        changed = [path for call in self._made if not call.has_failed for path in call.paths]
        self._made, self._by_id = [], {}
        return changed

    def _read(self, call: Call, result: Any, record: Any, client: str) -> Iterator[Answer]:
        if client == "codex":
            return _read_codex(call, result)
        if "toolCalls" in record:
            return _read_gemini(call, result)
        if "data" in record:
            return _read_copilot(call, result)
        # Some versions report each MCP call that runs. If they have reported others, this one never ran.
        may_have_run = not self._started or call.id in self._started
        return _read_claude(call, result, record, may_have_run)


def is_tool_search(parts: list[Any]) -> bool:
    """Return whether a record has the result of Claude Code's search for tools, to which it adds a text of its own."""
    found = (block for part in parts for block in list_at(part, "content"))
    return any(value_at(block, "type") == "tool_reference" for block in found)


def has_result(parts: list[Any]) -> bool:
    """Return whether a record with the user's role carries a tool's result, and so belongs to a running turn."""
    return any(value_at(part, "type") == "tool_result" or value_at(part, "functionResponse") for part in parts)


def _results(record: Any, parts: list[Any]) -> Iterator[tuple[str, Any]]:
    """Yield what a record tells of the outcome of calls, each with its call's id."""
    for part in parts:
        if value_at(part, "type") == "tool_result":
            yield text_at(part, "tool_use_id"), part
    for fields in list_at(record, "toolCalls"):
        yield text_at(fields, "id"), fields
    if record.get("type") in ("tool.execution_complete", "permission.completed"):
        yield text_at(record, "data.toolCallId"), record.get("data")
    if "payload" in record:
        result = value_at(record, "payload.item") or record["payload"]
        if text_at(result, "type") not in _CALLS:
            yield text_at(result, "call_id id"), result


def _read_claude(call: Call, result: Any, record: Any, may_have_run: bool) -> Iterator[Answer]:
    call.has_failed = bool(result.get("is_error"))
    if call.name == "AskUserQuestion":
        # Its refusal has no words of the user's: the client writes them when the user wants to talk first.
        yield from _claudes_form(call, record.get("toolUseResult"))
    elif call.has_failed:
        output = joined_text(result.get("content"))
        refusal = _CLAUDES_REFUSAL.fullmatch(output)
        if _is_claudes_refusal(call, record, output, may_have_run):
            yield Answer(call.id, text_at(record, "userFeedback") or (refusal[1] if refusal else ""))


def _is_claudes_refusal(call: Call, record: Any, output: str, may_have_run: bool) -> bool:
    """Return whether the client wrote an error's whole text itself, and not a tool."""
    if "toolDenialKind" in record or "permissionDecision" in record:
        return record.get("toolDenialKind") == "user-rejected"
    # Earlier versions mark nothing. They begin the error of a command with its status, but pass that of an MCP
    # server as it is.
    if call.name.startswith("mcp__") and may_have_run:
        return False
    return text_at(record, "toolUseResult") == f"Error: {output}" or "toolUseResult" not in record


def _claudes_form(call: Call, form: Any) -> Iterator[Answer]:
    if value_at(form, "afkTimeoutMs"):  # the client went on without the user
        return
    choices, annotations = (_mapping(value_at(form, name)) for name in ("answers", "annotations"))
    questions = list_at(form, "questions") or list_at(call.arguments, "questions")
    by_text = {text_at(question, "question"): question for question in questions}
    for number, asked in enumerate(by_text | choices):
        chosen = [text for text in as_parts(choices.get(asked)) if text != _CLAUDES_NO_CHOICE]
        notes = text_at(annotations.get(asked), "notes")
        yield _form_answer(call, number, by_text.get(asked, {"question": asked}), [*chosen, notes])
    yield Answer(call.id, text_at(form, "response"), "\n".join(by_text))  # typed in place of all choices


def _read_codex(call: Call, result: Any) -> Iterator[Answer]:
    kind = text_at(result, "type")
    if kind in ("patch_apply_end", "FileChange"):
        call.has_failed = result.get("success") is False or result.get("status") in ("failed", "declined")
    if not kind.endswith("_call_output"):
        return
    output = joined_text(result.get("output"))
    # A patch that is rejected or does not fit has no event, only this output. That of a script is what it prints.
    if call.name != "exec" and call.paths and _CODEX_PATCHED not in output:
        call.has_failed = True
    if call.name != "request_user_input" or text_at(call.fields, "namespace").startswith("mcp"):
        return
    answers = _mapping(json_object(output).get("answers"))
    for number, question in enumerate(list_at(json_object(text_at(call.fields, "arguments")), "questions")):
        chosen = list_at(answers.get(text_at(question, "id")), "answers")
        yield _form_answer(call, number, question, [text_of(text).removeprefix(_CODEX_NOTE) for text in chosen])


def _read_gemini(call: Call, result: Any) -> Iterator[Answer]:
    call.has_failed = result.get("status") in ("error", "cancelled")
    shown = text_at(result, "resultDisplay")
    if call.name == "exit_plan_mode" and shown.startswith(_GEMINIS_FEEDBACK):
        yield Answer(call.id, shown.removeprefix(_GEMINIS_FEEDBACK))
    if call.name == "ask_user":
        output = "".join(text_at(part, "functionResponse.response.output") for part in list_at(result, "result"))
        answers = json_object(output).get("answers")
        for number, question in enumerate(list_at(call.arguments, "questions")):
            yield _form_answer(call, number, question, [value_at(answers, str(number))])


def _read_copilot(call: Call, result: Any) -> Iterator[Answer]:
    if value_at(result, "result.kind") == "denied-interactively-by-user":
        call.has_failed = True
        if text_at(result, "decisionSource") in ("", "human_response"):
            yield Answer(call.id, text_at(result, "result.feedback"))
        call.is_answered = True  # the call's error repeats the words
        return
    call.has_failed = value_at(result, "success") is False
    output = text_at(result, "error.message result.content")
    beginnings: tuple[str, ...] = ()
    if call.name == "ask_user":
        beginnings = _COPILOTS_CHOICES
    elif call.name == "exit_plan_mode":
        beginnings = (_COPILOTS_PLAN_REFUSAL,)
    elif value_at(result, "error.code") == "denied":
        beginnings = (_COPILOTS_REFUSAL,)
    question = text_at(call.arguments, "question message") if call.name == "ask_user" else ""
    for beginning in filter(output.startswith, beginnings):
        yield Answer(call.id, output.removeprefix(beginning), question)


def _form_answer(call: Call, number: int, question: Any, given: list[Any]) -> Answer:
    """Return the answer to one question. A label is often too short to be understood, so its description is kept."""
    texts = list(dict.fromkeys(filter(None, (text_of(text).strip() for text in given))))
    labels = {*texts, *(label for text in texts for label in text.split(", "))}  # several choices may be one text
    asked = [text_at(question, "question")]
    for option in list_at(question, "options"):
        label, description = text_at(option, "label"), text_at(option, "description")
        if label in labels and description:
            asked.append(f"{label}: {description}")
    return Answer(f"{call.id} {number}", "\n".join(texts), "\n".join(asked))


def _mapping(value: Any) -> dict[str, Any]:
    return value if isinstance(value, dict) else {}
