"""Record the kind of what releases before 0.4.0 imported as notes and events, or distilled from pasted text.

They recorded only names and texts. In doubt a text counts as foreign; importing its file again declares the true kind.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import Any, Final

from ..call import Call
from ..graph.said import inferred_in, with_inferred
from ..model.clippings import CLIPPED_TAG, names_origin
from ..model.conversation import Kind
from ..model.headings import SEPARATOR
from ..model.typed import PASTED, typed
from ..text.normalising import fold

_READ: Final = """\
UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node OPTIONAL MATCH (m)-[:IN_SESSION]->(s:Session)
RETURN id(coalesce(s, m)), CASE WHEN s IS NULL THEN m {.kind, .inferred} ELSE s {.kind, .inferred} END,
  m {.content, .distilled, session: s.id, concepts: [(m)-[:ABOUT]->(c:Concept) | c.name],
    prompts: [(m)-[:BASED_ON]->(said:Memory {source: 'user_input'}) | said.content]}"""
_SET: Final = "UNWIND $rows AS row MATCH (n) WHERE id(n) = row[0] SET n += row[1]"
_PAGE: Final = re.compile(r"\.html?$", re.IGNORECASE)
_EVERNOTE: Final = re.compile(r"(?:^|/)notes/(?:\w+/)?Evernote/[\w-]{6}/")
_ENDS_WITH_ADDRESS: Final = re.compile(r"\nhttps?://\S+$")
"""The address from which Evernote clipped a note became its last paragraph."""


def upgrade(call: Call, nodes: list[int]) -> None:
    """Give a kind to the sessions of these memories, or to those that have no session."""
    kinds: dict[int, Kind] = {}
    stored: dict[int, dict[str, Any]] = {}
    rows: list[Any] = call.rows(_READ, nodes=nodes)
    for node, properties, memory in rows:
        stored[node] = properties
        # One item shows that a note is a clipping, and the others may be upgraded before or after it.
        was_foreign = "kind" in inferred_in(properties) and properties["kind"] == Kind.CLIPPING
        if was_foreign or _is_foreign(memory):
            kinds[node] = Kind.CLIPPING
        elif memory["session"] is not None:
            kinds.setdefault(node, Kind.NOTES)
    changes = [[node, with_inferred(stored[node], {"kind": kind.value})] for node, kind in kinds.items()]
    if changed := [row for row in changes if row[1]]:
        call.rows(_SET, rows=changed)


def _is_foreign(memory: dict[str, Any]) -> bool:
    text, session = str(memory["content"]), memory["session"]
    if memory["distilled"] is not None:
        return not _was_typed(text, [prompt for prompt in memory["prompts"] if isinstance(prompt, str)])
    if session is None:  # an event; whether it had an organiser was not recorded
        return True
    if _PAGE.search(session) or CLIPPED_TAG in (str(name).casefold() for name in memory["concepts"]):
        return True
    if _EVERNOTE.search(session):
        return _ENDS_WITH_ADDRESS.search(text) is not None
    path, _, fields = text.partition("\n")
    return SEPARATOR not in path and names_origin(fields)  # front matter stands right below the title


def _was_typed(fact: str, prompts: list[str]) -> bool:
    """Return whether a fact has no more words from what was pasted than from what was typed. Its quote was not kept."""
    own = _words(" ".join(map(typed, prompts)).replace(PASTED, " "))
    pasted = _words(" ".join(prompts)) - own
    words = _words(fact).keys()
    return len(words & own.keys()) >= len(words & pasted.keys())


def _words(text: str) -> Counter[str]:
    return Counter(re.findall(r"\w+", fold(text)))
