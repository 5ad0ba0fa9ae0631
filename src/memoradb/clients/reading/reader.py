"""Interpret the records of a transcript. Each assistant overrides what differs from the form that plugins send.

Clients also file skills, instructions and notifications under the user's role. Those would get the user's trust, so
only the records that a client marks as typed count.

A client passes a refusal or a form's answers to its model as a tool's result, and any tool can print the same words.
So they count only with a mark that a tool cannot write.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, ClassVar, Final, NamedTuple

from .calls import CALL_TYPES, Answer, Call
from .records import as_parts, list_at, text_at, value_at

SWITCHED_OFF: Final = "MemoraDB is off for this session."
"""What the hook says at the start of a session without memory, so that its transcript shows that."""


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
    """Reads one transcript, with records such as ``{type: user | assistant, content}``."""

    speakers: ClassVar[Mapping[str, str]] = {"user": "user", "assistant": "assistant"}
    """The speaker for each ``role``."""
    contents: ClassVar[tuple[str, ...]] = ("message.content", "content")
    """The paths at which a message may have its parts."""
    call_list: ClassVar[str] = "tool_calls"
    """The path of the calls that are not among the parts."""
    repeats_calls: ClassVar[bool] = False
    """Whether a call is written again as it goes on."""
    approves_with_text: ClassVar[bool] = False
    """Whether a text beside a result was typed on approving the call."""
    not_said: ClassVar[tuple[str, ...]] = ()
    """Fields of records that are outside the conversation between the user and the assistant."""
    not_typed: ClassVar[tuple[str, ...]] = ()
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

    def is_said(self, record: Any) -> bool:
        """Return whether a record belongs to the conversation between the user and the assistant."""
        return not any(value_at(record, path) for path in self.not_said)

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
