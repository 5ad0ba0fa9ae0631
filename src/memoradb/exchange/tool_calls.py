"""Follow the tool calls of a transcript: the files that they changed, and what the user said in answer to them."""

from __future__ import annotations

from typing import Any

from memoradb.clients.reading.calls import Answer, Call
from memoradb.clients.reading.reader import Reader
from memoradb.clients.reading.records import text_at, value_at
from memoradb.memory.model.conversation import Storing

from .storing_calls import stored_by


class Calls:
    """The calls of the current turn."""

    def __init__(self) -> None:
        self._made: list[Call] = []
        self._by_id: dict[str, Call] = {}

    def add(self, record: Any, parts: list[Any], reader: Reader) -> list[Call]:
        """Take the calls that a record makes, and return them."""
        calls: list[Call] = []
        for fields in reader.calls(record, parts):
            call = Call(text_at(fields, "call_id toolCallId id"), text_at(fields, "name"), fields)
            if reader.repeats_calls and call.id in self._by_id:
                call = self._by_id[call.id]
                call.fields = fields
            else:
                self._made.append(call)
            if call.id:
                self._by_id[call.id] = call
            calls.append(call)
        return calls

    def settle(self, record: Any, parts: list[Any], reader: Reader) -> list[Answer]:
        """Take the results that a record has, and return the user's answers among them."""
        if record.get("type") == "user.answer":
            return [Answer(text_at(record, "id"), text_at(record, "content"), text_at(record, "question"))]
        answers: list[Answer] = []
        for id, result in reader.results(record, parts):
            call = self._by_id.get(id)
            if call is not None and not call.is_answered:
                call.result = result
                found = [answer for answer in reader.answers(call, result, record) if answer.text.strip()]
                call.is_answered |= bool(found)
                answers += (answer._replace(refused=call.command if call.has_failed else "") for answer in found)
        return answers

    def stored(self) -> list[Storing]:
        """Return what the calls have stored in the memory."""
        return [
            one for call in self._made for one in stored_by(call.name, call.arguments, call.result, call.has_failed)
        ]

    def end_turn(self) -> list[str]:
        """Return the files that the calls have changed, and drop the calls. A call without a result counts."""
        changed = [path for call in self._made if not call.has_failed for path in call.paths]
        self._made, self._by_id = [], {}
        return changed


def has_result(parts: list[Any]) -> bool:
    """Return whether a record with the user's role carries a tool's result, and so belongs to a running turn."""
    return any(value_at(part, "type") == "tool_result" or value_at(part, "functionResponse") for part in parts)
