"""Compare what a store has of a session with its transcript, which may tell more by now.

The user may have rewound since. Earlier releases also missed the user's answers to calls, took notices for prompts, and
listed refused edits among the changed files.
"""

from __future__ import annotations

import os
from typing import Any, Final, NamedTuple

from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.conversation import Exclusion, Part
from memoradb.memory.operations.capture import Correction

_STORED: Final = """\
UNWIND $keys AS key MATCH (m:Memory {key: key})
RETURN key, $session IN [(m)-[:IN_SESSION]->(s) | s.id], m.message, m.excluded, m.branch IS NOT NULL, m.changed,
  [(m)-[:ANSWERS]->(prompt) | prompt.key]"""
"""Matches forgotten memories too, so that they do not return."""


class _Stored(NamedTuple):
    is_own: bool
    """Whether it is in this session. A fork repeats the messages of another, in which they still hold."""
    part: str | None
    excluded: str | None
    is_final: bool
    changed: Any
    prompts: list[str]


class StoredMessages:
    """The stored messages that have some keys, and the corrections that they need."""

    def __init__(self, database: HasMemory, session: str, keys: list[str]) -> None:
        rows: Any = database.execute(_STORED, {"keys": keys, "session": session}).rows if keys else ()
        self._stored = {key: _Stored(*values) for key, *values in rows}
        self._corrections: dict[str, Correction] = {}
        self._live: set[str] = set()
        self._notices: set[str] = set()

    @property
    def corrections(self) -> list[Correction]:
        """What the calls so far have found."""
        return list(self._corrections.values())

    def key_among(self, keys: list[str]) -> str | None:
        """Return the key under which a message is stored, of those that it may have."""
        return next((key for key in keys if key in self._stored), None)

    def is_own(self, key: str | None) -> bool:
        """Return whether a message is stored in this session."""
        return key in self._stored and self._stored[key].is_own

    def mark_notice(self, keys: list[str]) -> None:
        """Exclude a notice of the client. As a comment, it no longer counts as the user's answer to a reply."""
        if key := self.key_among(keys):
            self._notices.add(key)
            if self._stored[key].excluded is None:
                self._correct(key, {"excluded": Exclusion.NOTICE.value, "message": Part.COMMENT.value})

    def mark_rewound(self, keys: list[str]) -> None:
        """Exclude a message that was taken back. Call it after ``confirm``, since it may have been said again."""
        key = self.key_among(keys)
        if key and key not in self._live and self._stored[key].excluded is None:
            self._correct(key, {"excluded": Exclusion.REWOUND.value})

    def confirm(self, key: str, part: Part, prompt: str | None, changed: list[str]) -> None:
        """Compare a stored message with what the transcript tells. Call it after ``mark_notice``.

        ``prompt`` is the key of what a reply answers, if the store has that or gets it now.
        """
        if key in self._live:  # its first occurrence counts
            return
        self._live.add(key)
        stored = self._stored[key]
        if stored.excluded == Exclusion.REWOUND:
            self._correct(key, {"excluded": None})
        if part is Part.PROMPT:
            return
        if part is Part.UNFINISHED and stored.part != part and not stored.is_final:
            self._correct(key, {"message": part.value})
        is_misplaced = stored.prompts != [prompt] if prompt else not self._notices.isdisjoint(stored.prompts)
        if is_misplaced:
            self._correct(key, {"answers": prompt})
        if part is Part.REPLY and stored.is_final:
            names = list(map(str, stored.changed)) if isinstance(stored.changed, list) else []
            if (true := [_name_of(path, names) for path in changed]) != names:
                self._correct(key, {"changed": true or None})

    def _correct(self, key: str, values: Any) -> None:
        if self._stored[key].is_own:
            self._corrections.setdefault(key, {"key": key}).update(values)


def _name_of(path: str, names: list[str]) -> str:
    """Return a path as it is stored. Only the hook may have known the folder to which the names are relative."""
    if not os.path.isabs(path):
        return path
    return max((name for name in names if path == name or path.endswith(os.sep + name)), key=len, default=path)
