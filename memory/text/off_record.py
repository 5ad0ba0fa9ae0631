"""Tell which turns of a conversation are off the record: those with private text, and those that remove unwanted text.

Such a turn is left out whole, since a reply repeats what was private, and a confirmation what was unwanted. A turn that
removes something as wrong or outdated stays, since it has the right value. If a call does not say why, it is left out.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, Literal, NamedTuple, TypeAlias

from .redacting import has_private

Extent: TypeAlias = Literal["turn", "session"]
"""How much of a conversation is kept out."""

PRIVATE_MARK: Final = "<private></private>"
"""Stands for a private part or a forgetting call where only texts are passed on."""
SESSION_MARK: Final = "<private>keep_out session</private>"
"""Stands for a call that keeps the whole session out."""

_REQUEST: Final = re.compile(
    r"""(?:^|>[ ]?|[.!?,;:][ ]|\b(?:please|but|and|you)[ ])(?:please[ ])?(?:
      (?<!you[ ])(?:don['\u2019]?t|do[ ]not|never)[ ](?:
        (?:remember|memori[sz]e)[ ](?:any[ ]of[ ])?(?:th(?:at|is)|it)(?=[ ]*(?:[.!,;:<]|$|please|conversation|chat))
        |(?:store|save|keep|put)[ ](?:any[ ]of[ ])?(?:th(?:at|is)|it)[ ](?:in|to)[ ]your[ ]memory)
      |forget[ ](?:(?:everything|all|anything|what)[ ](?:you[ ](?:know|remember)[ ]|I[ ]told[ ]you[ ])about
        |everything[ ]about|(?:that[ ])?I[ ](?:ever[ ])?(?:told[ ]you|mentioned)|this[ ](?:conversation|chat))\b
      |(?:remove|delete|erase)[ ][^.!?\n]{1,80}[ ]from[ ]your[ ]memory
      |(?:this[ ]is[ ]|keep[ ]this[ ])?off[ ]the[ ]record\b
      |(?:bitte[ ])?merke?[ ]dir[ ]das[ ](?:bitte[ ])?nicht\b
      |(?:vergiss[ ]das(?:[ ]bitte)?,[ ]|(?:bitte[ ])?das[ ](?:bitte[ ])?)nicht[ ](?:speichern|merken)(?=[.!,;:<]|$)
    )""",
    re.IGNORECASE | re.MULTILINE | re.VERBOSE,
)
"""Narrow on purpose: "forget that, use Redis" is a correction, and "don't forget the tests" an order."""
_REQUEST_SIGNS: Final = ("remember", "memor", "forget", "record", "chern", "merk")
"""Each request has one of these, which are much faster to look for. None has an i or s, whose cases vary."""
_REQUEST_MAX: Final = 2_000
"""Characters of the longest message that is read as a request. A longer one is mostly pasted."""
_TOOL: Final = re.compile(r"(?:forget_memory|(?<![a-z])delete_(?:entities|observations|relations))$")
"""Each client puts the server's name before a tool's in its own way."""
_TOOL_FIELDS: Final = ("tool_name", "toolName", "ToolName")
"""Where a client that has one tool for all MCP calls names the tool."""
_INPUT_FIELDS: Final = ("arguments", "Arguments", "args", "input")
"""Where such a client has the tool's inputs."""
_COMMAND_FIELDS: Final = ("command", "commands", "cmd", "CommandLine", "code")
_COMMAND: Final = re.compile(
    r"""\bmemoradb(?:\.exe)?['",\s]+(?:memory['",\s]+)?(?:forget|hide|erase|remove(?!-source))\b(?!\s+--help)"""
    r"""|forget_memory\s*\("""
)
_UNTRUE_MODES: Final = ("retract", "archive")
_UNTRUE: Final = re.compile(
    r"""(?:[^;&|\n()#]{0,2000}?(?:
      --why['",=\s]+(?:wrong|outdated)
      |(?:--mode|\bmode['"]?\s*[:=])['",=\s]*(?:retract|archive)
      |\bwrong['"]?\s*[:=]\s*[Tt]rue
    )|(?:['",\s]+\d\w*)+['",\s]+(?:retract|archive)  # after the ids
    )\b""",
    re.VERBOSE,
)
"""Matches after ``_COMMAND``, if the same command or call says that what it removes is not true."""
_UNWANTED: Final = re.compile(r"\b(?:hide|erase|do-not-keep|keep[_-]out)\b")
_WHOLE_SESSION: Final = re.compile(r"""keep[_-]out[\\'"\s:=,]+session\b""")


def is_off_record(text: str, is_by_user: bool) -> bool:
    """Return whether a message has private text, or is a user's plain request to forget, in English or German.

    >>> [is_off_record(text, True) for text in ("Please don't remember that.", "Don't forget to run the tests.")]
    [True, False]
    """
    if has_private(text):
        return True
    if not is_by_user or len(text) > _REQUEST_MAX:
        return False
    return any(map(text.lower().__contains__, _REQUEST_SIGNS)) and bool(_REQUEST.search(text))


def kept_out_by(tool: str, arguments: Any) -> Extent | None:
    """Return what a tool call keeps out, if it removes unwanted text by an MCP tool, in a shell or in a script.

    ``arguments`` is a mapping, its JSON, or a script.

    >>> kept_out_by("mcp__memoradb__forget_memory", {"keep_out": "session"}), kept_out_by("Bash", "memoradb forget 1")
    ('session', 'turn')
    >>> kept_out_by("forget_memory", {"ids": ["1"], "wrong": True})
    """
    fields = _fields_of(arguments)
    names = [tool, *(fields.get(name) for name in _TOOL_FIELDS)]
    commands = [str(fields[name]) for name in _COMMAND_FIELDS if fields.get(name)]
    is_tool = any(isinstance(name, str) and _TOOL.search(name) for name in names)
    if not (is_tool and not _says_untrue(fields)) and not any(map(_removes_unwanted, commands)):
        return None
    return "session" if _WHOLE_SESSION.search(str(fields)) else "turn"


def _fields_of(arguments: Any) -> Mapping[str, Any]:
    if isinstance(arguments, str) and arguments.startswith("{"):
        with suppress(ValueError, RecursionError):
            arguments = json.loads(arguments)
    return arguments if isinstance(arguments, Mapping) else {"command": arguments}


def _says_untrue(fields: Mapping[str, Any]) -> bool:
    """Return whether the inputs of a forgetting tool say that the memory is wrong or outdated, and no more."""
    inputs = next((_fields_of(fields[name]) for name in _INPUT_FIELDS if name in fields), fields)
    if inputs.get("keep_out"):
        return False
    if inputs.get("mode") is None:
        return inputs.get("wrong") is True
    return inputs["mode"] in _UNTRUE_MODES and inputs.get("wrong") is not False


def _removes_unwanted(command: str) -> bool:
    """Return whether a shell line or a script has a removal that is not plainly one of something untrue."""
    ends = [removal.end() for removal in _COMMAND.finditer(command)]
    if ends and _UNWANTED.search(command):
        return True
    return not all(_UNTRUE.match(command, end) for end in ends)


def mark_for(extent: Extent | None) -> str:
    """Return the text that stands for a tool call that keeps something out."""
    return {"turn": PRIVATE_MARK, "session": SESSION_MARK, None: ""}[extent]


class Line(NamedTuple):
    """A message of a chat."""

    is_reply: bool
    """Whether an assistant said it."""
    speaker: str | None
    text: str


def turns_in(lines: Sequence[Line]) -> Iterator[range]:
    """Yield the positions of each turn: some messages of people, and the assistant's that follow them."""
    start = 0
    for position in range(1, len(lines)):
        if lines[position - 1].is_reply and not lines[position].is_reply:
            yield range(start, position)
            start = position
    if lines:
        yield range(start, len(lines))


def off_record_in(lines: Sequence[Line]) -> set[int]:
    """Return the positions of a chat's messages that are left out.

    Other people's messages in the same turn stay. So do those that no assistant has answered, unless they are off the
    record themselves.
    """
    if any(line.is_reply and SESSION_MARK in line.text for line in lines):
        return set(range(len(lines)))
    found: set[int] = set()
    for turn in turns_in(lines):
        marked = [position for position in turn if is_off_record(lines[position].text, not lines[position].is_reply)]
        found.update(marked)
        if marked and lines[turn[-1]].is_reply:
            asking = [position for position in turn if not lines[position].is_reply and lines[position].speaker]
            speakers = {None, *(lines[position].speaker for position in (*marked, *asking[-1:]))}
            found.update(
                position for position in turn if lines[position].is_reply or lines[position].speaker in speakers
            )
    return found
