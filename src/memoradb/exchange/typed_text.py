"""Separate a person's or an assistant's own words from what a client or the hook has added to a message.

People also type such tags, as in a template for prompts. So an addition is taken off only for the client that writes
it, and only where that client puts it. Private text is looked for before that, so that no tag can hide it.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from memoradb.clients.declaration import Additions
from memoradb.clients.reading.prompt_tags import end_of_blocks, is_block, unwrapped, without_last_blocks
from memoradb.clients.registry import assistant_named
from memoradb.memory.text.off_record import PRIVATE_MARK, is_off_record
from memoradb.memory.text.redacting import has_private, without_private
from memoradb.memory.writing.lines import without_own_text

_OF_EXPORTS: Final = {"letta": Additions(blocks="system-reminder")}
"""The additions of programs that are only imported from."""


class Words(NamedTuple):
    """What a speaker has said in a message."""

    text: str
    """The message without additions, reminders and private parts."""
    is_off_record: bool


def own_words(message: str, client: str, is_by_user: bool = True, keeps_context: bool = False) -> Words:
    """Read a message as a client has passed it on. A client that is not known adds nothing.

    With ``keeps_context``, the text is the one that earlier releases stored.

    >>> own_words("<user_query>Mend it</user_query>", "cursor")
    Words(text='Mend it', is_off_record=False)
    >>> own_words("<private>For Ada.</private> Mend <user_query>it</user_query>", "claude-code")
    Words(text='Mend <user_query>it</user_query>', is_off_record=True)
    """
    public = without_private(message)
    typed = _prompt(public, client) if is_by_user else _reply(public, client)
    is_asked = False
    if is_by_user and not keeps_context and (own := _without_context(typed, client)) != typed:
        is_asked = not own.strip() and is_off_record(typed, is_by_user)  # a caption may have gone with its file
        typed = own
    text = without_own_text(typed).strip()
    return Words(text, is_asked or has_private(message) or is_off_record(text, is_by_user))


def prompt_words(prompt: str, client: str) -> str:
    """Return ``own_words``, and a mark if a part was private: the record of questions then does not keep the prompt."""
    return own_words(without_notice(prompt, client), client).text + (PRIVATE_MARK if has_private(prompt) else "")


def without_notice(message: str, client: str) -> str:
    """Remove what a client writes outside its tags.

    This is no step of ``own_words``, because earlier releases stored it, and capture must find those messages.
    """
    additions = _additions(client)
    if hint := re.fullmatch(additions.steering, message, re.DOTALL):
        return hint[1]
    position = 0
    while report := re.compile(additions.reports).match(message, position):
        position = report.end()
    # The report may open a private part that goes on after it.
    return message if position and has_private(message) else message[position:]


def without_mention(message: str, client: str) -> str:
    """Remove the reminders before a prompt if they only name ``<private>``, as instructions may."""
    if "</private>" in message.lower():
        return message
    return message[end_of_blocks(message, _additions(client).instructions) :]


def _additions(client: str) -> Additions:
    return _OF_EXPORTS.get(client) or assistant_named(client).additions


def _without_context(prompt: str, client: str) -> str:
    additions = _additions(client)
    for remove in filter(None, (additions.without_files, additions.without_context)):
        prompt = remove(prompt)
    return prompt


def _prompt(message: str, client: str) -> str:
    additions = _additions(client)
    wrapped = unwrapped(message, additions.wrapper)
    text = message if wrapped is None else wrapped
    if is_block(text, "hook_context"):  # a hook's text as a message of its own, whichever client runs the hook
        return ""
    if wrapped is not None and not additions.adds_inside_wrapper:
        return wrapped
    text = re.sub(additions.expansion, lambda found: f"/{found[1]}", text, flags=re.DOTALL)
    if additions.command and (command := additions.command(text)) is not None:
        return command
    text = without_last_blocks(text[end_of_blocks(text, additions.blocks) :], additions.blocks)
    return "" if re.fullmatch(additions.notices, text.strip(), re.DOTALL) else text


def _reply(message: str, client: str) -> str:
    additions = _additions(client)
    if additions.wrapper and is_block(message, additions.wrapper):
        return unwrapped(message, additions.wrapper) or ""
    return "" if re.fullmatch(additions.stand_ins, message.strip(), re.DOTALL) else message
