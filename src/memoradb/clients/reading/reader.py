"""Interpret the records of a transcript. Each assistant overrides what differs from the form that plugins send.

Clients also file skills, instructions and notifications under the user's role. Those would get the user's trust, so
only the records that a client marks as typed count.

A client passes a refusal or a form's answers to its model as a tool's result, and any tool can print the same words.
So they count only with a mark that a tool cannot write.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from enum import Enum, auto
from typing import Any, ClassVar, Final, NamedTuple

from .calls import CALL_TYPES, Answer, Call
from .records import TEXT_TYPES, as_parts, list_at, text_at, value_at

SWITCHED_OFF: Final = "MemoraDB is off for this session."
"""What the hook says at the start of a session without memory, so that its transcript shows that."""


_OTHER_PARTS: Final = ("functionCall", "functionResponse", "inlineData", "fileData", "thought", "thoughtSignature")
"""The fields of the parts that have neither a type nor a text."""


class RecordKind(Enum):
    """What a reader makes of a record."""

    MESSAGE = auto()
    IGNORED = auto()
    UNKNOWN = auto()


class Setting(NamedTuple):
    """What a record tells about its session. The rest is empty."""

    session: str = ""
    parent: str = ""
    folder: str = ""
    branch: str = ""
    remote: str = ""
    next_turn: str = ""
    """The id of the turn that it announces."""


class Reader:
    """Reads one transcript, with records such as ``{type: user | assistant, content}``. The marks are Claude Code's."""

    speakers: ClassVar[Mapping[str, str]] = {"user": "user", "assistant": "assistant"}
    """The speaker for each ``role``."""
    contents: ClassVar[tuple[str, ...]] = ("message.content", "content")
    """The paths at which a message may have its parts."""
    bookkeeping: ClassVar[str] = "system"
    """A pattern for the types of the records that are known to be no messages."""
    call_list: ClassVar[str] = "tool_calls"
    """The path of the calls that are not among the parts."""
    repeats_calls: ClassVar[bool] = False
    """Whether a call is written again as it goes on."""
    approves_with_text: ClassVar[bool] = False
    """Whether a text beside a result was typed on approving the call."""
    not_said: ClassVar[tuple[str, ...]] = ("isSidechain", "isCompactSummary", "isApiErrorMessage", "agentId")
    """Fields of records that are outside the conversation between the user and the assistant."""
    not_typed: ClassVar[tuple[str, ...]] = ("isMeta", "planContent", "scheduledTaskId")
    """Fields of records that start a turn although the user has typed nothing."""
    origin: ClassVar[str] = ""
    """The path that names the sender of a prompt."""

    def recognises(self, record: Any) -> bool:
        """Return whether a record has a form that only this assistant writes."""
        return False

    def may_have_written(self, record: Any) -> bool:
        """Return whether a record that no reader recognises is probably this assistant's."""
        return False

    def role(self, record: Any) -> str:
        """Return the assistant's own name for a record's speaker, or else the record's type."""
        kind = text_at(record, "type")
        return text_at(record, "message.role role") if kind in ("", "message") else kind

    def classify(self, record: Any, parts: list[Any]) -> RecordKind:
        """Classify a record that ``is_said``; any other is ignored. A message without readable content is unknown."""
        if self.role(record) not in self.speakers:
            return RecordKind.IGNORED if self.is_bookkeeping(record) else RecordKind.UNKNOWN
        if any(map(_is_known_part, parts)) or self.calls(record, parts):
            return RecordKind.MESSAGE
        is_empty = not parts and any(value_at(record, path) is not None for path in (*self.contents, "thinking"))
        return RecordKind.MESSAGE if is_empty else RecordKind.UNKNOWN

    def is_bookkeeping(self, record: Any) -> bool:
        """Return whether a record without a speaker is of a known kind."""
        return re.fullmatch(self.bookkeeping, text_at(record, "type")) is not None

    def is_said(self, record: Any) -> bool:
        """Return whether a record belongs to the conversation between the user and the assistant."""
        # A scheduled prompt is marked like a skill's text, but starts a turn.
        is_skill = record.get("isMeta") and "turnOrigin" not in record
        return not is_skill and not any(value_at(record, path) for path in self.not_said)

    def parts(self, record: Any) -> list[Any]:
        """Return the parts of a record's content."""
        for path in self.contents:
            if content := value_at(record, path):
                return as_parts(content)
        return []

    def typed(self, record: Any, texts: list[str]) -> list[str]:
        """Return the texts of a record with the user's role that are not marked as another's."""
        is_users = text_at(record, self.origin) in ("", "human", "user")
        return texts if is_users and not any(value_at(record, path) for path in self.not_typed) else []

    def looks_added(self, record: Any, text: str) -> bool:
        """Return whether a ``typed`` text is the client's by its form."""
        return False

    def is_notice(self, record: Any, parts: list[Any]) -> bool:
        """Return whether the client wrote a record that earlier releases stored as the user's."""
        return False

    def is_final(self, record: Any) -> bool:
        """Return whether the model meant to end its turn with a record."""
        return False

    def resumes(self, record: Any, parts: list[Any]) -> bool:
        """Return whether a record is the feedback with which a hook makes an ended turn go on."""
        return False

    def is_scheduled(self, record: Any, typed: list[str]) -> bool:
        """Return whether a timer sent a prompt."""
        return False

    def counts_without_words(self, parts: list[Any]) -> bool:
        """Return whether a record counts among the prompts of a rollback even if nothing is typed."""
        return False

    def is_switched_off(self, record: Any, parts: list[Any]) -> bool:
        """Return whether a record is the hook's word that the session has no memory."""
        return False

    def setting(self, record: Any) -> Setting:
        """Return what a record tells about its session."""
        return Setting(
            session=text_at(record, "sessionId"),
            parent=text_at(record, "forkedFrom.sessionId"),
            folder=text_at(record, "cwd"),
            branch=text_at(record, "gitBranch"),
        )

    def calls(self, record: Any, parts: list[Any]) -> list[Any]:
        """Return the fields of each call that a record makes."""
        return [part for part in parts if text_at(part, "type") in CALL_TYPES] + list_at(record, self.call_list)

    def results(self, record: Any, parts: list[Any]) -> Iterator[tuple[str, Any]]:
        """Yield what a record tells of the outcome of calls, each with its call's id."""
        for part in parts:
            if value_at(part, "type") == "tool_result":
                yield text_at(part, "tool_use_id"), part

    def answers(self, call: Call, result: Any, record: Any) -> Iterable[Answer]:
        """Note whether a call has failed, and return what the user said in its result."""
        call.has_failed = bool(result.get("is_error"))
        return ()


def _is_known_part(part: Any) -> bool:
    """Return whether a part is a text that can be read, or no text at all."""
    if not isinstance(part, dict):
        return isinstance(part, str)
    if part.get("type") in TEXT_TYPES:
        return isinstance(part.get("text"), str) or any(name in part for name in _OTHER_PARTS)
    return "text" not in part or part["type"] in ("thinking", "reasoning")
