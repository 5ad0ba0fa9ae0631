"""Title the parts of an imported chat by their content. As stored, each has the title of the whole chat.

A title is a sentence from the part's first 30 messages, whose words recur there and are rare in the other memories.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from memoradb.storage.view import Element

from ..call import Call
from ..correcting.corrector import Corrector
from ..graph.titles import shortened
from ..schema import CURRENT
from ..text.secrets import safe_to_quote
from .key_sentences import SENTENCE_BREAK, SENTENCE_MAX, extract

_TITLES_MAX: Final = 100
"""Titles for one answer: more than a page of the web UI. Each takes milliseconds, and a chat has thousands of days."""
_MESSAGES_MAX: Final = 30
"""Messages at the start of a part from which its title is chosen. It bounds the work for a page of titles."""

_PART: Final = re.compile(r"/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d$|(?:^|/)slack/")
"""Finds the names of the sessions into which an import divides a chat: by their start, or by Slack's threads."""
_MESSAGES: Final = f"""\
MATCH (s)<-[:IN_SESSION]-(m:Memory) WHERE id(s) = $node AND m.status IN {list(CURRENT)} AND m.content >= ''
RETURN id(m), m.content, toStringOrNull(m.space) ORDER BY m.id LIMIT {_MESSAGES_MAX}"""


def titles_of_parts(call: Call, sessions: Iterable[int | None]) -> list[str | None]:
    """Take the node ids of sessions, and return a key sentence for each of the first that is a part of a chat."""
    count = 0 if call.is_by_model else _TITLES_MAX  # a model gets a message only with its corrections
    return [_title(call, node) if node is not None and place < count else None for place, node in enumerate(sessions)]


def _title(call: Call, node: int) -> str | None:
    view = call.context.view
    if not _PART.search(str(view.item(Element.NODE, view.slot_of_id(Element.NODE, node), "id"))):
        return None
    messages: list[Any] = call.rows(_MESSAGES, node=node)
    corrector = Corrector(call)
    sentences: list[tuple[str, int]] = []
    for message, content, _ in messages:
        if corrector.is_shown(view.slot_of_id(Element.NODE, message)):
            # Only the words that fit into a title count.
            sentences += ((shortened(text), 1) for text in SENTENCE_BREAK.split(safe_to_quote(content)[:SENTENCE_MAX]))
    if not sentences:
        return None
    *_, space = messages[0]
    return next((sentence for _, sentence in extract(call, space, sentences, 1)), sentences[0][0])
