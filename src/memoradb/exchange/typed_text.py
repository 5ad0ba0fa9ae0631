"""Separate a person's or an assistant's own words from what a client or the hook has added to a message.

People also type such tags, as in a template for prompts. So an addition is taken off only for the client that writes
it, and only where that client puts it. Private text is looked for before that, so that no tag can hide it.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from memoradb.memory.search.lines import without_own_text
from memoradb.memory.text.off_record import PRIVATE_MARK, is_off_record
from memoradb.memory.text.redacting import has_private, without_private

ACKNOWLEDGEMENT: Final = "Got it. Thanks for the additional context!"
"""What Gemini CLI says in the model's name after a summary."""

_NOTHING: Final = "(?!)"
_ANY_TAG: Final = r"[A-Za-z][\w-]*"


class _Additions(NamedTuple):
    """What one client adds to messages. All but ``wrapper`` are patterns."""

    blocks: str = _NOTHING
    """The tags of the blocks that it puts before a prompt, or on lines after it."""
    wrapper: str = ""
    """The tag that it puts around a prompt. All outside of that is its own."""
    notices: str = _NOTHING
    """The whole messages that it writes in the user's name."""
    stand_ins: str = _NOTHING
    """The whole messages that it writes in the model's name."""


_ADDITIONS: Final = {
    "antigravity": _Additions(wrapper="USER_REQUEST"),
    "claude-code": _Additions(
        blocks=r"system-reminder|user-prompt-submit-hook|task-notification|scheduled-task|teammate-message"
        r"|(?:local-command|command|bash)-[a-z]+|ide_[a-z_]+",
        notices=r"\[Request interrupted[^\]]*\]|(?:Operation stopped by hook:|<scheduled-task\b"
        r"|Another Claude session sent a message[^\n]*:\n|\[SYSTEM NOTIFICATION - NOT USER INPUT\]).*",
        stand_ins=r"No response requested\.",
    ),
    "cline": _Additions(blocks="mode_notice|hook_context", wrapper="user_input", notices=r"\[SYSTEM\].*"),
    "codex": _Additions(
        blocks="environment_context|user_instructions|turn_aborted",
        notices=r"# AGENTS\.md instructions[^\n]*\s+<INSTRUCTIONS>.*",
    ),
    "copilot": _Additions(blocks="system_reminder"),
    "cursor": _Additions(blocks="system_reminder", wrapper="user_query"),
    "gemini": _Additions(
        blocks="hook_context|session_context|state_snapshot",
        notices=r"(?:System: Potential loop detected|\[System(?: Note)?: ).*",
        stand_ins=rf"\[The previous response was interrupted.*|{re.escape(ACKNOWLEDGEMENT)}",
    ),
    "hermes": _Additions(notices=r"\[(?:IMPORTANT: |ASYNC DELEGATION |Continuing toward ).*"),
    "letta": _Additions(blocks="system-reminder"),
}
_COMMAND: Final = re.compile(
    r"\s*(?:<command-message>[^<]*</command-message>\s*)?<command-name>([^<]*)</command-name>"
    r".{0,300}?<command-args>(.*)</command-args>",
    re.DOTALL,
)
"""How Claude Code records a slash command."""
_WORKFLOW: Final = re.compile(
    r'(?<!\S)<user_command slash="([^"<>]*)">(?:(?!<user_command ).)*?</user_command>', re.DOTALL
)
"""What Cline puts in the place of a slash command, anywhere in a prompt."""
_TASK_REPORT: Final = re.compile(r"\s*<((?:task|agent|bash)-notification)>(?s:.*?)</\1>(?:\n[^\n:]*: \S*[/\\].*)?")
"""Claude Code's report of a background task. The line after it names the file that has the task's output."""
_HINT: Final = re.compile(r"User steering update:\n<user_input>\n(.*)\n</user_input>\n[^\n]*", re.DOTALL)
"""How Gemini CLI passes on what the user types during a turn."""
_IMAGES: Final = re.compile(r"(?:\s*\[Image\])*")
"""Cursor's stand-ins for pictures, with which its message begins."""


class Words(NamedTuple):
    """What a speaker has said in a message."""

    text: str
    """The message without additions, reminders and private parts."""
    is_off_record: bool


def own_words(message: str, client: str, is_by_user: bool = True) -> Words:
    """Read a message as a client has passed it on. A client that is not known adds nothing.

    >>> own_words("<user_query>Mend it</user_query>", "cursor")
    Words(text='Mend it', is_off_record=False)
    >>> own_words("<private>For Ada.</private> Mend <user_query>it</user_query>", "claude-code")
    Words(text='Mend <user_query>it</user_query>', is_off_record=True)
    """
    public = without_private(message)
    typed = _prompt(public, client) if is_by_user else _reply(public, client)
    text = without_own_text(typed).strip()
    return Words(text, has_private(message) or is_off_record(text, is_by_user))


def prompt_words(prompt: str, client: str) -> str:
    """Return ``own_words``, and a mark if a part was private: the record of questions then does not keep the prompt."""
    return own_words(without_notice(prompt, client), client).text + (PRIVATE_MARK if has_private(prompt) else "")


def without_notice(message: str, client: str) -> str:
    """Remove what a client writes outside its tags.

    This is no step of ``own_words``, because earlier releases stored it, and capture must find those messages.
    """
    if client == "gemini" and (hint := _HINT.fullmatch(message)):
        return hint[1]
    position = 0
    while client == "claude-code" and (report := _TASK_REPORT.match(message, position)):
        position = report.end()
    # The report may open a private part that goes on after it.
    return message if position and has_private(message) else message[position:]


def without_mention(message: str, client: str) -> str:
    """Remove the reminders before Claude Code's prompt if they only name ``<private>``, as instructions may."""
    if client != "claude-code" or "</private>" in message.lower():
        return message
    return message[_end_of_blocks(message, "system-reminder") :]


def begins_with_block(text: str) -> bool:
    """Return whether a text begins with a complete block of any tag."""
    return _end_of_blocks(text, _ANY_TAG) > 0


def is_block(text: str, tags: str = _ANY_TAG) -> bool:
    """Return whether a text consists of blocks whose tags match a pattern."""
    end = _end_of_blocks(text, tags)
    return end > 0 and not text[end:].strip()


def _prompt(message: str, client: str) -> str:
    additions = _ADDITIONS.get(client, _Additions())
    wrapped = _unwrapped(message, additions.wrapper)
    text = message if wrapped is None else wrapped
    if is_block(text, "hook_context"):  # a hook's text as a message of its own, whichever client runs the hook
        return ""
    if client == "cline":  # it also adds inside its wrapper
        text = _WORKFLOW.sub(r"/\1", text)
    elif wrapped is not None:
        return wrapped
    if client == "claude-code" and (command := _COMMAND.match(text)):
        return f"{command[1]} {command[2]}" if command[2].strip() else ""
    text = _without_last_blocks(text[_end_of_blocks(text, additions.blocks) :], additions.blocks)
    return "" if re.fullmatch(additions.notices, text.strip(), re.DOTALL) else text


def _reply(message: str, client: str) -> str:
    additions = _ADDITIONS.get(client, _Additions())
    if additions.wrapper and is_block(message, additions.wrapper):
        return _unwrapped(message, additions.wrapper) or ""
    return "" if re.fullmatch(additions.stand_ins, message.strip(), re.DOTALL) else message


def _end_of_blocks(text: str, tags: str, position: int = 0) -> int:
    """Return where the complete blocks end that follow each other from a position on."""
    opening = re.compile(rf"\s*<({tags})(?: [^<>]*)?>")
    while found := opening.match(text, position):
        closing = f"</{found[1]}>"
        if (end := text.find(closing, found.end())) < 0:
            break
        position = end + len(closing)
    return position


def _without_last_blocks(text: str, tags: str) -> str:
    """Remove the blocks at the end of a text that begin a line."""
    closing, end = re.compile(rf"</({tags})>\s*"), len(text)
    while found := closing.fullmatch(text, max(0, text.rfind("</", 0, end)), end):
        start = text.rfind(f"\n<{found[1]}", 0, end)
        if start < 0 or not is_block(text[start:end], tags):
            break
        end = start
    return text[:end]


def _unwrapped(message: str, tag: str) -> str | None:
    """Return what a wrapper holds, if only other blocks come before it. The prompt may have the same tag."""
    if not tag:
        return None
    images = _IMAGES.match(message)
    start = _end_of_blocks(message, rf"(?!{tag}\b){_ANY_TAG}", images.end() if images else 0)
    if not (opening := re.compile(rf"\s*<{tag}(?: mode=[^<>]*)?>").match(message, start)):
        return None
    rest, depth = message[opening.end() :], 1
    for found in re.finditer(rf"<(/?){tag}(?: [^<>]*)?>", rest):
        depth += -1 if found[1] else 1
        if not depth:
            if is_block(rest[found.end() :]):  # an attached file may have the closing tag too
                return rest[: found.start()]
            break
    held, is_closed, _ = rest.rpartition(f"</{tag}>")
    return held if is_closed else rest
