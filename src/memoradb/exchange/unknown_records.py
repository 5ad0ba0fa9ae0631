"""Tell a transcript whose format has changed from one that only has a new kind of bookkeeping record."""

from __future__ import annotations

import re
from typing import Any, Final

from memoradb.clients.reading.reader import RecordKind
from memoradb.clients.reading.records import text_at

_ROLES: Final = "message.role payload.role data.role role speaker author payload.type type kind"
_SPEAKER: Final = re.compile(r"(?i)(?:(?P<user>user|human)|assistant|agent|model)(?:.?(?:message|turn))?")


class NotUnderstood(Exception):
    """A transcript has turns that cannot be read."""

    def __init__(self, assistant: str, path: str) -> None:
        super().__init__(
            f"{assistant} wrote a transcript that was not understood. "
            f"Upgrade MemoraDB, which then reads it again: {path}"
        )


class UnknownRecords:
    """Follows the kinds of a transcript's records."""

    def __init__(self) -> None:
        self._count = self._damaged = 0
        self._speakers: set[str] = set()
        self._may_be_prompt = False
        """Whether an unknown record since the last message names the user."""

    @property
    def hide_all_prompts(self) -> bool:
        """Whether there are enough records for a prompt and a reply, some of them unknown, and no prompt is found."""
        if self._speakers:
            return "user" not in self._speakers and self._count > 0
        return self._count >= 2 or self._damaged >= 2  # one line may still be being written

    def take(self, record: Any, kind: RecordKind, speaker: str | None, is_answered: bool) -> bool:
        """Take the next record. Return whether it is a prompt that cannot be read, or the reply to one."""
        self._damaged += not record
        if kind is RecordKind.IGNORED or not record:
            return False
        if speaker:
            self._speakers.add(speaker)
        else:
            self._count += 1
            named = _SPEAKER.fullmatch(text_at(record, _ROLES))
            if not named or named.lastgroup == "user":
                self._may_be_prompt |= bool(named) and is_answered
                return False
        follows_prompt, self._may_be_prompt = self._may_be_prompt, False
        return kind is RecordKind.UNKNOWN if speaker == "user" else follows_prompt
