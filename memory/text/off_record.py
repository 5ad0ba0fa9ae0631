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

from memoradb.core.origin import UNSPECIFIED

from ..model.prompt import PASTED, read_prompt
from ..model.typed import typed
from .redacting import has_private

Extent: TypeAlias = Literal["turn", "previous", "session"]
"""How much of a conversation is kept out. ``previous`` is a turn together with the one before it."""
EXTENTS: Final[tuple[Extent, ...]] = ("session", "previous", "turn")
"""The widest comes first."""

PRIVATE_MARK: Final = "<private></private>"
"""Stands for a private part or a forgetting call where only texts are passed on."""
PREVIOUS_MARK: Final = "<private>keep_out previous</private>"
"""Stands for a call that keeps the turn before its own out too."""
SESSION_MARK: Final = "<private>keep_out session</private>"
"""Stands for a call that keeps the whole session out."""

_DO_NOT: Final = r"(?:don['\u2019]?t|do[ ]not|never|no[ ]need[ ]to)"
_SAID: Final = r"""what[ ]I[ ](?:just[ ])?(?:said|wrote|told[ ]you)
  |(?:my|the)[ ](?:last|previous)[ ](?:message|prompt|turn)"""
_THAT: Final = rf"""(?:(?:any[ ]of[ ]|all[ ](?:of[ ])?)?th(?:at|is)(?:[ ](?:last[ ])?(?:one|part|bit|message))?
  |{_SAID})"""
_IS: Final = r"(?:['\u2019]?s|[ ](?:is|was|stays))(?:[ ](?:all|just|strictly))?"
_OFF: Final = r"off[ -](?:the[ -])?record\b"
_BETWEEN_US: Final = r"between[ ](?:us|you[ ]and[ ]me|ourselves)"
_END: Final = r"(?=[ ]*(?:[.!:<)\]\u2013\u2014]|-[ ]|$|,?[ ](?:please|but|thanks|ok|okay)\b))"
_CLAUSE_END: Final = rf"(?:{_END}|(?=[ ]*[,;]))"
_POINTING: Final = rf"""
  (?<!you[ ]){_DO_NOT}[ ](?:
    (?:remember|memori[sz]e)[ ](?:{_THAT}|(?:any[ ]of[ ])?it)(?:{_CLAUSE_END}|(?=[ ](?:conversation|chat|session)))
    |(?:store|save|keep|put|add|commit)[ ](?:{_THAT}|(?:any[ ]of[ ])?it)[ ](?:(?:in|to)[ ]your|to)[ ]memory
    |(?:store|save|record)[ ]{_THAT}(?:[ ]anywhere)?(?:{_END}|(?=,[ ](?:I|my)\b|[ ](?:conversation|chat)\b)))
  |(?:{_THAT}|it){_IS}[ ](?:{_OFF}|(?:{_BETWEEN_US}|not[ ]for[ ]the[ ]record){_CLAUSE_END})
  |(?:let['\u2019]?s[ ])?(?:keep|leave|take|strike)[ ](?:{_THAT}|it)[ ](?:{_OFF}
    |(?:{_BETWEEN_US}|to[ ]yourself|out[ ]of[ ](?:your[ ])?memory|from[ ]the[ ]record){_CLAUSE_END})
  |forget[ ](?:that[ ])?I[ ](?:ever[ ]|just[ ])?(?:said|mentioned|told[ ]you)[ ](?:that|this|it|anything){_END}
  |forget[ ]what[ ]I[ ]just[ ](?:said|told[ ]you)(?=[.! ]*\Z)
  |(?:remove|delete|erase)[ ](?:{_THAT}|it)[ ]from[ ]your[ ]memory
  |(?:bitte[ ])?(?:merke?[ ]dir[ ]das[ ](?:bitte[ ])?nicht\b|speichere?[ ]das[ ](?:bitte[ ])?nicht{_END})
  |(?:vergiss[ ]das(?:[ ]bitte)?,[ ]|(?:bitte[ ])?das[ ](?:bitte[ ])?)nicht[ ](?:speichern|merken){_CLAUSE_END}
  |das[ ]bleibt[ ](?:bitte[ ])?unter[ ]uns
"""
"""The requests that only point at what is private. Said alone, they mean the turn before."""
_REQUEST: Final = rf"""(?imx)
  (?:^[ \t]*[*_]*|>[ ]?|[(\[\u2014]|[.!?,;:\u2013\u2014-][ ]+|\b(?:please|pls|but|and|you|actually)[ ]
    |(?<=[\w.!? ])(?=(?-i:Th(?:is|at)|Do(?:n|[ ]not)|Keep|Off[ ]the[ ]record)))  # an unmarked paste may end anywhere
  (?:please[ ])?(?:
    {_POINTING}
    |forget[ ](?:(?:everything|all|anything|what)[ ](?:you[ ](?:know|remember)[ ]|I[ ]told[ ]you[ ])about
      |everything[ ]about|(?:that[ ])?I[ ](?:ever[ ])?(?:told[ ]you|mentioned)|this[ ](?:conversation|chat))\b
    |(?:remove|delete|erase)[ ][^.!?\n]{{1,80}}[ ]from[ ]your[ ]memory
    |(?:(?:can|could|may)[ ]I|let[ ]me|I(?:['\u2019]d[ ]like|[ ]want|[ ]need|[ ]have)[ ]to)
      [ ](?:tell[ ]you|ask(?:[ ]you)?|say|share|mention)[ ](?:something|this)[ ]{_OFF}
    |{_DO_NOT}[ ](?:remember|store|save|record|keep|log)[ ](?:this|the[ ]following|what[ ]follows):
    |(?:(?:just|strictly|totally|completely|speaking|going|let['\u2019]?s[ ]go|the[ ]following[ ]is)[ ])?
      (?:off[ ]the[ ]record\b|(?:{_OFF}|{_BETWEEN_US}|not[ ]for[ ](?:the[ ]record|your[ ]memory)){_CLAUSE_END})
  )
  |\A(?:otr|confidential(?:ly)?|in[ ]confidence|privately|this[ ]is[ ](?:private|confidential)|vertraulich
    |unter[ ]uns(?:[ ]gesagt)?|(?:bitte[ ])?nicht[ ](?:speichern|merken)):"""
"""Narrow on purpose: "forget that, use Redis" is a correction, and "don't forget the tests" an order.

It is compiled when a message first has one of the signs.
"""
_FILLER: Final = r"""(?:[\s.,;!?()\u2013\u2014-]|\b(?:please|pls|oh|oops|wait|actually|sorry|no|ok|okay|hm+|and|but|also
  |thanks|thank[ ]you|btw|by[ ]the[ ]way|on[ ]second[ ]thoughts?|(?:can|could)[ ]you|scratch[ ]that|forget[ ](?:that|it)
  |(?:it|that)(?:['\u2019]s|[ ]is|[ ]was)[ ](?:private|personal|confidential)|bitte|ach|danke|moment)\b)*"""
_BARE_REQUEST: Final = rf"(?ix){_FILLER}(?:(?:{_POINTING}){_FILLER}){{1,2}}"
_OPENING_REQUEST: Final = rf"""(?ix){_FILLER}
  (?:that|{_SAID})[ ]was(?:[ ](?:all|just|strictly))?[ ](?:{_OFF}|{_BETWEEN_US})"""
"""In the past tense and at the start of a message, it means the turn before, whatever follows."""
_REQUEST_SIGNS: Final = re.compile(
    "remember|memor|forget|record|save|store|keep|log this|between|yourself|otr:|confiden|private"
    "|cher|merk|unter uns|vertraulich"
)
"""Each request has one of these in lower case, which are much faster to look for."""
_REQUEST_MAX: Final = 2_000
"""Characters of the longest message that is read whole. A longer one is mostly pasted."""
_END_MAX: Final = 300
"""Characters that are read of its first and its last line. People write before or after what they paste."""
_QUOTED: Final = re.compile(r'```.*?```|(?<!\w)["\u201c\u201e][^"\u201c\u201d\n]*["\u201c\u201d]|^>[^\n]*', re.S | re.M)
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
_UNWANTED: Final = re.compile(rf"""\b(?:hide|erase|do-not-keep|keep[_-]out(?![\\'"\s:=]+{UNSPECIFIED}))\b""")
_KEEP_OUT: Final = re.compile(r"""keep[_-]out[\\'"\s:=,]+(turn|previous|session)\b""")


def is_off_record(text: str, is_by_user: bool) -> bool:
    """Return whether a message has private text, or is a user's plain request to forget, in English or German.

    >>> [is_off_record(text, True) for text in ("Please don't remember that.", "Don't forget to run the tests.")]
    [True, False]
    """
    if has_private(text):
        return True
    if not is_by_user or not _REQUEST_SIGNS.search(text.lower()):
        return False
    prompt = read_prompt(text)
    # When in doubt, withhold: a paste may be dictated, and what looks like a client's context may be typed.
    texts = [prompt.unmarked, *prompt.pastes]
    if prompt.text != text:
        texts.append(text)
    first_line = text.partition("\n")[0]
    if (argument := read_prompt(first_line).text) != first_line:  # it was wrapped alone, and piped text follows
        texts.append(argument)
    return any(map(_has_request, texts))


def _has_request(text: str) -> bool:
    if len(text) > _REQUEST_MAX:
        lines = text.strip().split("\n")
        opening = typed(text[: _REQUEST_MAX + 1]).replace(PASTED, "\n")
        return any(map(_has_request, (opening[:_REQUEST_MAX], lines[0][:_END_MAX], lines[-1][-_END_MAX:])))
    return bool(_REQUEST_SIGNS.search(text.lower()) and re.search(_REQUEST, _QUOTED.sub('""', text)))


def is_bare_request(text: str) -> bool:
    """Return whether a user's request means the turn before it: it stands alone, or opens in the past tense.

    >>> [is_bare_request(text) for text in ("Oh, don't remember that!", "I am ill. Don't remember that.")]
    [True, False]
    """
    if len(text) > _REQUEST_MAX or not is_off_record(text, True):
        return False
    words = read_prompt(text).words
    return bool(re.fullmatch(_BARE_REQUEST, words) or re.match(_OPENING_REQUEST, words))


def kept_out_by(tool: str, arguments: Any) -> Extent | None:
    """Return what a tool call keeps out, if it removes unwanted text by an MCP tool, in a shell or in a script.

    ``arguments`` is a mapping, its JSON, or a script.

    >>> kept_out_by("mcp__memoradb__forget_memory", {"keep_out": "session"}), kept_out_by("Bash", "memoradb forget 1")
    ('session', 'turn')
    >>> kept_out_by("forget_memory", {"ids": ["1"], "wrong": True})
    """
    fields = fields_of(arguments)
    is_removal = is_call_of(_TOOL, tool, fields) and not _says_untrue(fields)
    if not is_removal and not any(map(_removes_unwanted, commands_in(fields))):
        return None
    return named_extent(fields) or "turn"


def named_extent(arguments: Any) -> Extent | None:
    """Return the most that a forgetting call names in ``keep_out``."""
    named = _KEEP_OUT.findall(str(arguments))
    return next((extent for extent in EXTENTS if extent in named), None)


def is_call_of(pattern: re.Pattern[str], tool: str, fields: Mapping[str, Any]) -> bool:
    """Return whether a call is one of the MCP tools whose names match a pattern."""
    return any(isinstance(name, str) and pattern.search(name) for name in (tool, *map(fields.get, _TOOL_FIELDS)))


def inputs_in(fields: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the inputs that a call gives to an MCP tool."""
    return next((fields_of(fields[name]) for name in _INPUT_FIELDS if name in fields), fields)


def commands_in(fields: Mapping[str, Any]) -> list[str]:
    """Return the shell lines and scripts that a call runs."""
    return [str(fields[name]) for name in _COMMAND_FIELDS if fields.get(name)]


def fields_of(arguments: Any) -> Mapping[str, Any]:
    """Return a call's arguments as a mapping. They may be one, its JSON, or a script."""
    if isinstance(arguments, str) and arguments.startswith("{"):
        with suppress(ValueError, RecursionError):
            arguments = json.loads(arguments)
    return arguments if isinstance(arguments, Mapping) else {"command": arguments}


def _says_untrue(fields: Mapping[str, Any]) -> bool:
    """Return whether the inputs of a forgetting tool say that the memory is wrong or outdated, and no more."""
    inputs = inputs_in(fields)
    if inputs.get("keep_out") and inputs["keep_out"] != UNSPECIFIED:
        return False
    if not inputs.get("mode"):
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
    return {"turn": PRIVATE_MARK, "previous": PREVIOUS_MARK, "session": SESSION_MARK, None: ""}[extent]


class Line(NamedTuple):
    """A message of a chat."""

    is_reply: bool
    """Whether an assistant said it."""
    speaker: str | None
    text: str
    is_cleared: bool = False
    """Whether ``is_off_record`` is known to be false for it. Its turn may still be left out."""


def turns_in(lines: Sequence[Line]) -> Iterator[range]:
    """Yield the positions of each turn: some messages of people, and the assistant's that follow them."""
    start = 0
    for position in range(1, len(lines)):
        if lines[position - 1].is_reply and not lines[position].is_reply:
            yield range(start, position)
            start = position
    if lines:
        yield range(start, len(lines))


def requests_for_previous(lines: Sequence[Line], turn: range) -> list[int]:
    """Return the positions of a turn's prompts that take what was said before off the record."""
    prompts = [position for position in turn if not lines[position].is_reply]
    if any(lines[position].is_reply and PREVIOUS_MARK in lines[position].text for position in turn):
        return prompts[-1:]
    doubtful = (position for position in prompts if not lines[position].is_cleared)
    return [position for position in doubtful if is_bare_request(lines[position].text)]


def _taken_back(lines: Sequence[Line]) -> Iterator[int]:
    """Yield the prompt that each such request means: its speaker's last one, in the same turn or the one before."""
    start = 0
    for turn in turns_in(lines):
        for request in requests_for_previous(lines, turn):
            prompts = (position for position in range(start, request) if not lines[position].is_reply)
            yield from [position for position in prompts if lines[position].speaker == lines[request].speaker][-1:]
        start = turn.start


def off_record_in(lines: Sequence[Line]) -> set[int]:
    """Return the positions of a chat's messages that are left out.

    Other people's messages in the same turn stay. So do those that no assistant has answered, unless they are off the
    record themselves.
    """
    if any(line.is_reply and SESSION_MARK in line.text for line in lines):
        return set(range(len(lines)))
    doubtful = [position for position, line in enumerate(lines) if not line.is_cleared]
    found = {position for position in doubtful if is_off_record(lines[position].text, not lines[position].is_reply)}
    if not found:
        return found
    found.update(_taken_back(lines))
    for turn in turns_in(lines):
        marked = found.intersection(turn)
        if marked and lines[turn[-1]].is_reply:
            asking = [position for position in turn if not lines[position].is_reply and lines[position].speaker]
            speakers = {None, *(lines[position].speaker for position in (*marked, *asking[-1:]))}
            found.update(
                position for position in turn if lines[position].is_reply or lines[position].speaker in speakers
            )
    return found
