"""``questions``, ``ask_again`` and ``record_questions``: what clients asked and were given."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DateTime, at_instant

from ..activity.question_log import ITEMS_MAX, OFF, TOOL_CALL, Asked, QuestionLog, VisibleQuestions, excerpt
from ..activity.sessions import sessions_of
from ..call import Call
from ..model.headings import listed_heading, own_text
from ..model.status import status_of
from ..operation import Limit, Skip, Written, operation
from ..operation_result import OperationResult
from ..response import Given
from .browse import concepts, explore, recent
from .entities import readEntities
from .facts import facts
from .provenance import impact, stale, why
from .recall import context, recall, similar
from .remind import briefing, remind

REPEATABLE: Final = {
    op.name: op
    for op in (recall, facts, context, similar, remind, recent, concepts, explore, readEntities, why, impact, stale)
} | {briefing.name: briefing}
_WORDING: Final = ("question", "task", "to", "prompt", "names", "start", "query", "uri", "subject")
"""The inputs that hold the question itself."""
_PRESENT: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id})
RETURN m.id, m.content, id(m), [(m)-[:IN_SESSION]->(note) | note.id][0], m.key, m.heading, m.sources"""

Client = Annotated[str | None, "Only those of this client."]


class Mentioned(OperationResult, Struct):
    """A memory in an answer or a change."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "The start of its text at that time."]
    status: Annotated[str, "Its present status, or deleted."]
    now: Annotated[str | None, "The start of its present text, if that differs."] = None
    why: Annotated[str | None, "Why it was given, if that is known."] = None
    heading: Annotated[str | None, "The heading path of a note's item, with which its text may begin."] = None


class Question(OperationResult, Struct):
    """A read by a client."""

    number: Annotated[int, "The question's number, for `ask_again`."]
    at: Annotated[DateTime, "When it was asked."]
    client: Annotated[str, "Who asked."]
    operation: Annotated[str, "The operation, or query or resource for those reads of MCP."]
    question: Annotated[str, "What was asked, without secrets."]
    inputs: Annotated[dict[str, Any], "The other inputs."]
    memories: Annotated[list[Mentioned], "The first 100 memories of the answer, in order."]
    total: Annotated[int, "Number of memories in the answer."]
    reply: Annotated[str | None, "The start of the answer to a query or resource."] = None
    place: Annotated[int | None, "The place of `memory` in the answer, from 1."] = None
    size_bytes: Annotated[int, "The length of the texts that were given; 0 if that is unknown."] = 0
    late: Annotated[bool | None, "Whether the answer reached the assistant only with a later event."] = None


@operation(rows="questions")
def questions(
    call: Call,
    *,
    memory: Annotated[str | None, "Only those answered with the memory of this id."] = None,
    client: Client = None,
    session_of: Annotated[int | None, "Only those in the session of the question with this number."] = None,
    skip: Skip = 0,
    limit: Limit = 20,
) -> list[Question]:
    """List what clients asked and which memories they were given, newest first."""
    found = log_of(call).newest(client=client, memory=memory)
    if session_of is not None:
        numbers = _numbers_beside(call, session_of)
        found = (asked for asked in found if asked.number in numbers)
    return [question_of(call, asked, memory) for asked in islice(islice(found, skip, None), limit)]


def _numbers_beside(call: Call, number: int) -> set[int]:
    """Return the numbers of the questions in the same session as one."""
    for session in sessions_of(log_of(call).newest()):
        numbers = {asked.number for asked in session.questions}
        if number in numbers:
            return numbers
    return set()


@operation()
def ask_again(call: Call, number: Annotated[int, "The number of a recorded question."]) -> list[Mentioned]:
    """Repeat a search from the query log, and list the memories that it finds now."""
    asked = next(log_of(call).newest(number), None)
    if asked is None or asked.number != number:
        raise ArgumentError(f"Question {number} is not in the query log.")
    if asked.is_blank:
        raise ArgumentError(f"The wording of question {number} has gone with an erasure.")
    if asked.unrecorded:
        raise ArgumentError(f"The wording of question {number} was not recorded, since its turn was not captured.")
    if (repeated := REPEATABLE.get(asked.operation)) is None:
        raise ArgumentError(f"`{asked.operation}` cannot be asked again.", hint="Run its statement instead.")
    again = Call(call.context, call.state, is_repeat=True)
    given = repeated.respond(again, repeated.checked(asked.inputs)).given or Given()
    return mentioned(call, list(given.texts[:ITEMS_MAX]), given.why)


class Recording(Written):
    """The result of ``record_questions``."""

    recording: Annotated[bool, "Whether questions are recorded."]


@operation(writes=True, action=Action.SET_MEMORY)
def record_questions(call: Call, enabled: Annotated[bool, "Whether to record them."]) -> Recording:
    """Turn the query log off or on. Existing entries are kept."""
    log_of(call)  # a model may not switch off the record of what it asks
    call.context.origin(reason=f"{'Resumed' if enabled else 'Stopped'} recording questions")
    call.context.writer.put_note(OFF, None if enabled else True)
    return Recording(enabled)


def log_of(call: Call) -> QuestionLog | VisibleQuestions:
    """Return the record. It holds other clients' prompts, so models may not read it, even in a statement."""
    if call.is_by_model:
        raise ArgumentError("The query log is not available to assistants.", hint="Open `memoradb window`.")
    return call.state.question_log


def question_of(call: Call, asked: Asked, memory: str | None = None) -> Question:
    """Describe a recorded question, with the present state of its memories."""
    wording, inputs = wording_of(asked)
    return Question(
        asked.number,
        at_instant(asked.time_us * 1_000, 0),
        asked.client,
        asked.operation,
        wording,
        inputs,
        mentioned(call, asked.given, asked.why),
        asked.count,
        asked.reply,
        next((place for place, (id, _) in enumerate(asked.given, 1) if id == memory), None),
        asked.size_bytes,
        asked.is_late or None,
    )


def wording_of(asked: Asked) -> tuple[str, dict[str, Any]]:
    """Return what was asked, and the other inputs."""
    inputs = dict(asked.inputs)
    if asked.unrecorded:
        return "(not recorded)", inputs
    wording = next((inputs.pop(name) for name in _WORDING if name in inputs), "(erased)" if asked.is_blank else "")
    wording = wording or next(filter(None, map(inputs.get, TOOL_CALL)), "")
    return ", ".join(wording) if isinstance(wording, list) else wording, inputs


def mentioned(
    call: Call, memories: Sequence[tuple[str, str | None]], why: Mapping[str, str] | None = None
) -> list[Mentioned]:
    """Compare pairs of an id and an earlier text, if known, with the present memories."""
    present = {id: rest for id, *rest in call.rows(_PRESENT, ids=[id for id, _ in memories])}
    found: list[Mentioned] = []
    for id, then in memories:
        if id in present:
            content, node, *place = present[id]
            now, heading = str(content), listed_heading(content, *place)
            # A note's item is given without its path, and of a long text only a passage is known.
            is_same = then in (None, now, own_text(now, heading))
            is_same = is_same or (excerpt(now) != now and str(then).removesuffix("…") in now)
            memory = Mentioned(id, excerpt(then or now), status_of(call, node), None if is_same else excerpt(now))
            memory.why = (why or {}).get(id) or None
            memory.heading = heading
            found.append(memory)
        elif then is not None:
            found.append(Mentioned(id, "", "deleted"))
    return found
