"""Follow Claude Code's queue, which holds what the user types while the assistant works.

A prompt that waits for the turn's end gets a record like any other. One that the running turn takes in may have only
its ``queue-operation`` records: ``enqueue``, and then ``remove``.
"""

from __future__ import annotations

import re
from collections import deque
from typing import Any, Final

from memoradb.clients.reading.prompt_tags import begins_with_block
from memoradb.clients.reading.records import joined_text, json_object
from memoradb.memory.text.redacting import has_private

_COMMAND: Final = re.compile(r"/[\w:-]+(?:\s|$)")


class Queue:
    """The texts that were queued during one turn."""

    def __init__(self) -> None:
        self._texts = deque[str]()

    def take(self, record: Any, is_working: bool) -> str:
        """Take a ``queue-operation``. Return the text, if the running turn takes in one that the user has typed."""
        operation, text = record.get("operation"), joined_text(record.get("content"))
        if operation == "enqueue":
            if not json_object(text):  # the note of a background task, which is never removed
                self._texts.append(text)
            return ""
        if operation == "popAll":  # the user takes them back to edit them
            self._texts.clear()
            return ""
        # Early versions give neither the text nor a reason, and remove a prompt only to pass it on.
        is_early = "content" not in record and "reason" not in record
        if text in self._texts:
            self._texts.remove(text)
        elif self._texts and not text:
            text = self._texts.popleft()
        is_taken_in = record.get("reason") == "absorbed_mid_turn" or (is_early and is_working)
        return text if operation == "remove" and is_taken_in and _is_typed(text) else ""


def _is_typed(text: str) -> bool:
    """Tell a prompt from a command to the client, and from the messages of tasks and agents, which come in a tag."""
    return has_private(text) or not (_COMMAND.match(text) or begins_with_block(text) or json_object(text))
