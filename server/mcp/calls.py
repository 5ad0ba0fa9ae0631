"""Translate tool calls into statements, and their results into replies."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from itertools import islice
from typing import Any, Final, NamedTuple

from msgspec import structs

from memoradb.core.errors import ArgumentError, MemoraDBError, TypeMismatch
from memoradb.core.host.repository import Place
from memoradb.core.limits import MCP_REPLY_BYTES
from memoradb.core.origin import Origin
from memoradb.core.spaces import DEFAULT_SPACE, Spaces
from memoradb.exchange.typed_text import prompt_words
from memoradb.memory.fields import read
from memoradb.memory.graph.projects import PRESENT_NAMES
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.operation import Operation, joined_notes
from memoradb.memory.operations.recall import recall
from memoradb.memory.operations.remind import REMINDER_MS, remind
from memoradb.memory.operations.repeats import is_worth_counting, repeats
from memoradb.memory.storing.withholding import needs_guard
from memoradb.memql.notifications import NotificationKind
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.suggest import did_you_mean

from ..fields import check_names
from ..formats.summary import note_of
from ..options import DEFAULT_OPTIONS
from ..repository_updates import follow
from ..request import Request
from ..session import Session, at_owner
from .arguments import as_meant
from .catalogue import LEARN, LEARNING_PROMPT, PROMPT, QUERY, REMIND, SKIP, Tool
from .core_tools import brief, outside_sections
from .forms import unlisted_inputs
from .replies import ROOM, first_part, fits, fullest, model_value, shortened, without_replies

NOTHING_FOUND: Final = (
    "Nothing was found. Try other words, or give no `question` to list what is remembered, or all of some `types`."
)
NOTES_BYTES: Final = 2_000
"""The room for notifications in a reply of ``query``."""
_LATE: Final = NotificationKind.EMBEDDER_LATE.value.code
_MORE: Final = NotificationKind.MORE_RESULTS.value.code
_FITTING_LIMIT: Final = "fitting_limit"
"""The only key of what stands for a reply whose results are too long: how many of them fit."""
_TO_COUNT: Final = "to_count"
"""The key of the number of a change whose repetitions are still to be counted."""


class Work(NamedTuple):
    """A statement and the function that builds the reply from its result."""

    text: str
    parameters: Mapping[str, Any] | None
    present: Callable[[StatementResult], dict[str, Any]]
    timeout_ms: int | None = None


async def call(
    session: Session,
    tool: Tool,
    arguments: Mapping[str, Any],
    place: Place,
    origin: Origin,
    is_retry: bool = False,
    conversation: str = "",
) -> dict[str, Any] | str:
    """Run a tool and return its reply. ``conversation`` is the client's id of it, if the client tells.

    A retried write that an earlier holder has committed gets its first answer.

    Raises:
        MemoraDBError: the call failed.
    """
    arguments = as_meant(tool.input_schema, arguments, _may_name_default_space(session, tool))
    if tool is REMIND:
        check_names(arguments, [parameter.name for parameter in remind.parameters], "argument")
        if isinstance(prompt := arguments.get("prompt"), str):
            arguments = {**arguments, "prompt": await session.call(lambda: prompt_words(prompt, "claude-code"))}
        text = await reminder(session, remind, {**arguments, **_here(remind, place), "brief": True}, REMINDER_MS)
        return {"hookSpecificOutput": {"hookEventName": "UserPromptSubmit", "additionalContext": text}} if text else {}
    if tool is LEARN:
        return await _batch(session, arguments, place, origin, is_retry)
    if tool is QUERY:
        await guard(session)
    work = _operation(tool, arguments, place, conversation) if tool.operation else _query(arguments)
    await follow(session, place, "before")
    reply = await perform(session, work, tool.writes, origin, is_retry)
    # Only the operation knows which results are good. With the limit that fits, it counts all that the reply lacks.
    while limit := reply.pop(_FITTING_LIMIT, None):
        work = _operation(tool, {**arguments, "limit": limit}, place, conversation)
        reply = await perform(session, work, tool.writes, origin, is_retry)
        reply.setdefault("next_skip", integer(arguments, SKIP) + limit)
    if number := reply.pop(_TO_COUNT, None):
        await _add_repeats(session, tool, reply, number)
    if tool.operation == "store":  # a project is followed only once it has memories
        await follow(session, place, "stored")
    return reply


async def _add_repeats(session: Session, tool: Tool, reply: dict[str, Any], number: int) -> None:
    """Tell how many messages repeat what a change has taken back. It is committed, so a failure only omits that."""
    operation = OPERATIONS[tool.operation]
    request = Request(repeats.statement, {"number": number}, read_only=True)
    with suppress(MemoraDBError):
        count, note = await session.run(request, lambda result: next(iter(result.rows())))
        for row in (reply[operation.rows] if operation.is_list else [reply]) if count else ():
            row["note"] = joined_notes(note, row.get("note"))
            row |= {"repeats": count} if tool.output_schema else {}


def _may_name_default_space(session: Session, tool: Tool) -> bool:
    """Return whether ``space: ""`` chooses the default space, and is no placeholder."""
    rights = session.spaces or Spaces()
    if not tool.writes:
        return DEFAULT_SPACE in rights.read
    # Naming the home is needless, and the text would not reinforce an equal one that was stored without a space.
    return DEFAULT_SPACE in rights.write and rights.home != DEFAULT_SPACE


async def guard(session: Session) -> None:
    """Keep a model from withheld memories in the raw graph. Operations put the guard up themselves."""
    if await session.ask_owner(_needs_guard) == [True]:
        session.hide_withheld()


@at_owner
async def _needs_guard(session: Session) -> list[bool]:
    await session.freshen()  # the read that follows may see a memory that was withheld just now
    return [needs_guard(session.snapshot())]


async def perform(session: Session, work: Work, writes: bool, origin: Origin, is_retry: bool) -> dict[str, Any]:
    """Run a tool's statement."""
    if writes and origin.request is not None and not is_retry and await session.outcome(origin.request):
        origin = Origin()  # the client has reused an id for a new call, which would pass for a retry
    options = structs.replace(session.options, repeated=True) if is_retry else DEFAULT_OPTIONS
    request = Request(work.text, work.parameters, None, work.timeout_ms, not writes, origin=origin, options=options)
    return await session.run(request, work.present)


def find[T](tools: Mapping[str, T], name: str) -> T:
    """Return the tool with this name, or raise ``ArgumentError``."""
    if name not in tools:
        raise ArgumentError(f"There is no tool `{name}`.", hint=did_you_mean(name, tools))
    return tools[name]


def integer(arguments: Mapping[str, Any], name: str, default: int = 0, low: int = 0, high: int = 2**63 - 1) -> int:
    """Return an integer argument.

    Raises:
        ArgumentError, TypeMismatch: the value is out of range or not an integer.
    """
    given = arguments.get(name)
    number = default if given is None else read(int, given)
    if not low <= number <= high:
        raise ArgumentError(f"`{name}` is a whole number from {low} to {high}, not {number}.")
    return number


def _parts(next_skip: int | None, cut: Iterable[str]) -> dict[str, Any]:
    """Return the non-empty pagination fields of a reply; see ``catalogue.PARTS``."""
    found = {"next_skip": next_skip, "cut": list(cut)}
    return {name: value for name, value in found.items() if value not in (None, [])}


# --- the memory layer


def _here(operation: Operation[..., Any], place: Place) -> dict[str, Any]:
    """Return the inputs that tell an operation where the client works."""
    read_in = {"current_project": list(place.projects), "branch": place.branch}
    here = {"project": place.project} if operation.writes else read_in
    return {p.name: here[p.name] for p in operation.parameters if here.get(p.name)}


def _inputs(tool: Tool, arguments: Mapping[str, Any], place: Place) -> dict[str, Any]:
    """Return the inputs of a tool's operation, or raise ``ArgumentError`` for one that the tool does not have."""
    operation, offered = OPERATIONS[tool.operation], tool.input_schema["properties"]
    unlisted = unlisted_inputs(tool.input_schema)
    operation.check_names({name: value for name, value in arguments.items() if name not in unlisted}, offered)
    given = {**arguments, **_here(operation, place)}
    if isinstance(items := given.get("items"), list):
        given["items"] = [item | {"project": place.project} if isinstance(item, dict) else item for item in items]
    if "wrong" in offered:
        given["mode"] = "retract" if read(bool | None, given.pop("wrong", None)) else "hide"
    return given


def _operation(tool: Tool, arguments: Mapping[str, Any], place: Place, conversation: str) -> Work:
    operation, is_brief = OPERATIONS[tool.operation], tool.output_schema is None
    is_paged = operation.is_list and not operation.writes
    start = integer(arguments, SKIP) if is_paged else 0
    given, skipped = _inputs(tool, arguments, place), 0
    if conversation and operation is recall:
        given["current_session"] = conversation
    if is_paged and all(parameter.name != SKIP for parameter in operation.parameters):
        given.pop(SKIP, None)
        skipped = start  # the operation has no ``skip``, so drop the rows from its result
        if start and (limit := tool.input_schema["properties"].get("limit")):
            given["limit"] = start + integer(arguments, "limit", limit["default"])

    def present(result: StatementResult) -> dict[str, Any]:
        rows = [dict(zip(result.columns, map(model_value, row), strict=True)) for row in result.rows()]
        first = rows[0] if rows else {}

        def answer_of(rows: list[dict[str, Any]]) -> dict[str, Any]:
            answer = operation.json(rows, result.summary.transaction)
            return brief(answer, first.get("here", ())) if is_brief else answer

        answer = answer_of(rows)
        remarks = {"fit": first["fit"]} if is_brief and first.get("parts") else {}
        remarks |= note_of(result)
        if not is_paged:
            short, cut = shortened(answer, "")
            if is_brief and given.get("everywhere") is False and not place.projects:
                short["note"] = "This folder is no project, so it holds everywhere. Name the folder in the text."
            if is_worth_counting(operation, given, rows):
                remarks[_TO_COUNT] = result.summary.transaction
            return {**short, **_parts(None, cut), **remarks}
        found = answer[operation.rows][skipped:]
        places = outside_sections(found) if is_brief and operation is recall else range(len(found))
        shown = [found[place] for place in places]
        if operation is recall and not fits(shown):
            bare = answer_of(list(map(without_replies, rows)))[operation.rows]
            shown = fullest([bare[place] for place in places], shown)
        kept, cut = first_part(shown, operation.rows)
        has_more = len(kept) < len(places)
        end = start + (places[len(kept)] if has_more else len(found))
        codes = {note.code for note in result.summary.notifications}
        if has_more and (limit := tool.input_schema["properties"].get("limit")) and not given.get("id"):
            if end - start < integer(arguments, "limit", limit["default"]):
                return {_FITTING_LIMIT: end - start}
        if has_more:
            no_room = f"Incomplete: {len(places) - len(kept)} more results did not fit this reply; use `next_skip`."
            remarks["note"] = " ".join([no_room, *note_of(result).values()])
        elif operation is recall and not rows and given.get("question") and not start:
            if _LATE not in codes:  # that is the likelier cause
                remarks["note"] = " ".join([NOTHING_FOUND, *note_of(result).values()])
        has_more |= _MORE in codes
        return {operation.rows: kept, **_parts(end if has_more else None, cut), **remarks}

    text, parameters = operation.statement, operation.statement_parameters(given)
    if is_brief and place.projects:
        text = f"{operation.returning}, {PRESENT_NAMES} AS here"
        parameters |= {"origins": list(place.projects)}
    return Work(text, parameters, present)


async def reminder(session: Session, operation: Operation[..., Any], inputs: Mapping[str, Any], limit_ms: int) -> str:
    """Return the text of ``remind`` or ``briefing``, or nothing if it fails: a client would show each error."""
    try:
        request = Request(operation.statement, operation.statement_parameters(inputs), None, limit_ms, read_only=True)
        return await session.run(request, lambda found: found.values[0][0])
    except MemoraDBError:
        return ""


async def prompt_text(session: Session, name: str, arguments: Mapping[str, str], place: Place) -> str:
    """Return the text of a prompt."""
    prompt = LEARNING_PROMPT if name == LEARNING_PROMPT["name"] else PROMPT
    check_names(arguments, [argument["name"] for argument in prompt["arguments"]], "argument")
    if prompt is PROMPT:
        return await _context_text(session, arguments, place)
    given = {"again": arguments.get("again", "").lower() in ("yes", "true"), "project": arguments.get("project")}
    return await _batch(session, given, place, Origin(), is_retry=False)


async def _batch(session: Session, arguments: Mapping[str, Any], place: Place, origin: Origin, is_retry: bool) -> str:
    """Return the next batch of prompts, for the tool and the prompt ``learn_rules``."""
    operation = OPERATIONS[LEARN.operation]
    operation.check_names(arguments, LEARN.input_schema["properties"])
    given = {**arguments, "project": arguments.get("project") or None, "current_project": list(place.projects)}

    def present(result: StatementResult) -> dict[str, Any]:
        return {"text": result.values[result.columns.index("text")][0]}

    work = Work(operation.statement, operation.statement_parameters(given), present)
    return (await perform(session, work, LEARN.writes, origin, is_retry))["text"]


async def _context_text(session: Session, arguments: Mapping[str, str], place: Place) -> str:
    """Return the text of the ``memory_context`` prompt."""
    if not arguments.get("topic"):
        raise ArgumentError("`memory_context` needs `topic`.")
    operation = OPERATIONS["context"]
    given = {"task": arguments["topic"], "space": arguments.get("space") or None, **_here(operation, place)}

    def present(result: StatementResult) -> str:
        text = result.values[result.columns.index("text")][0]
        if not text:
            return "Nothing is remembered about this."
        return "\n".join(first_part(text.split("\n"), "lines", MCP_REPLY_BYTES)[0])

    parameters = operation.statement_parameters(given)
    return await session.run(Request(operation.statement, parameters, read_only=True), present)


# --- query


def _notes(result: StatementResult) -> list[str]:
    """Return what the shell would print below a result, warnings first. Without it, a misspelt label means no data."""
    missing_index = NotificationKind.MISSING_INDEX.value.code  # the tool only reads, so it cannot create one
    notes = [note for note in result.summary.notifications if note.code != missing_index]
    notes.sort(key=lambda note: note.severity != "WARNING")
    return first_part(list(dict.fromkeys(note.description for note in notes)), "notes", NOTES_BYTES)[0]


def _query(arguments: Mapping[str, Any]) -> Work:
    inputs = QUERY.input_schema["properties"]
    check_names(arguments, inputs, "argument")
    text, parameters = arguments.get("query"), arguments.get("parameters")
    if not isinstance(text, str):
        raise ArgumentError(f"`query` is needed: {inputs['query']['description']}")
    if not isinstance(parameters, (dict, type(None))):
        raise TypeMismatch("`parameters` is an object with a value for each $name.", detail="InvalidArgumentType")
    limit = integer(arguments, "limit", inputs["limit"]["default"], 1, inputs["limit"]["maximum"])
    start = integer(arguments, SKIP)

    def present(result: StatementResult) -> dict[str, Any]:
        columns, found, count = result.columns, result.rows(), result.row_count
        if not columns:
            lines = (result.summary.plan or "").splitlines()
            columns, found, count = ("plan",) if lines else (), ((line,) for line in lines), len(lines)
        notes = _notes(result)
        room = ROOM - NOTES_BYTES if notes else ROOM
        rows, cut = first_part([model_value(row) for row in islice(found, start, start + limit)], "rows", room)
        end = start + len(rows)
        return {
            "columns": list(columns),
            "rows": rows,
            "row_count": len(rows),
            "truncated": end < count,
            **_parts(end if end < count else None, cut),
            **({"notes": notes} if notes else {}),
        }

    timeout_ms = integer(arguments, "timeout_ms", inputs["timeout_ms"]["default"], 1)
    return Work(text, parameters, present, timeout_ms)
