"""What each session of an assistant was given since it began or was last compacted.

This is kept in memory, so that a prompt writes nothing. A new holder reads it back from the record of questions.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from copy import copy
from typing import Any, Final, NamedTuple

from msgspec import Struct, field

from memoradb.core.concurrency.locks import SectionLock

from ..response import Given
from .question_log import COMPACTED, Asked, Known

REPEAT_NS: Final = 10 * 10**9
"""Nanoseconds within which the same text in the same session is the same prompt."""
SESSIONS_MAX: Final = 1_000
TURN_NS_MAX: Final = 3_600 * 10**9
"""Nanoseconds after its prompt for which a turn may still be under way."""


class Prompted(NamedTuple):
    """When a session had its latest prompt, and the hook that reported it."""

    time_ns: int
    client: str
    projects: Sequence[str]


class Trigger(NamedTuple):
    """What a reminder is for: a prompt, or else a tool call."""

    prompt: str
    command: str
    files: list[str]
    output: str

    @property
    def is_tool_call(self) -> bool:
        """Whether the model acts, and the user wrote nothing."""
        return bool(self.command or self.files or self.output)


class Asker(NamedTuple):
    """The session that asks for a briefing or a reminder, and where its model works."""

    current_project: Sequence[str] | None = None
    branch: str | None = None
    session: str | None = None
    agent: str | None = None
    """The id of a subagent of that session."""
    space: str | None = None
    spaces: Sequence[str] | None = None


class Composed(NamedTuple):
    """The text of a briefing or a reminder."""

    text: str
    ids: list[str]
    given: Given | None = None
    """None if the query log is to have no entry."""
    fit: float = 0.0
    """How well the best memory fits the prompt, from 0 to 1."""


class Job(NamedTuple):
    """A request for a briefing or a reminder, which can be answered later or again."""

    trigger: Trigger | None
    """None for a briefing."""
    compose: Callable[..., Composed]
    """Takes a call, the conversation and this job."""
    asker: Asker
    inputs: Mapping[str, Any]
    """As they are to be recorded."""
    time_ns: int

    @property
    def operation(self) -> str:
        """Its name in the query log."""
        return "remind" if self.trigger else "briefing"

    @property
    def kind(self) -> str:
        """Whether it is for a start, a prompt or a tool call."""
        return "start" if self.trigger is None else "tool call" if self.trigger.is_tool_call else "prompt"


class Progress(NamedTuple):
    """The fields of a ``Conversation`` that computing an answer changes."""

    given: set[str]
    given_at_calls: set[str]
    is_briefed: bool
    briefed_in: set[str]
    asked_about: set[str]
    prompts: int


class Answer(Struct):
    """A text that is computed, but not yet delivered. See ``reminding.outbox``."""

    job: Job
    text: str
    ids: list[str]
    known: dict[str, Known]
    asked: Asked | None
    before: Progress
    basis: object
    computed_ns: int
    event: str | None
    """The id of the hook's event that asked for it."""
    taken_by: str | None = None
    """The id of the last event that was to write it."""
    has_briefing: bool = False


class Conversation(Struct):
    """The state of one session."""

    given: set[str] = field(default_factory=set)
    """The ids and texts of the memories in the model's context."""
    given_at_calls: set[str] = field(default_factory=set)
    """Like ``given``, for tool calls. A rule comes there even if the briefing had it long ago."""
    known: dict[str, Known] = field(default_factory=dict)
    """The state of each memory that it was ever given or has stored, as the model knows it, by its id."""
    compared_at: int | None = None
    """The log position at which all of ``known`` was last found to be up to date."""
    claims_compared: int | None = None
    """The ``Corrector.stamp`` with which the texts of ``known`` were last checked."""
    is_briefed: bool = False
    briefed_in: set[str] = field(default_factory=set)
    """The projects whose rules it has had; the empty name stands for a folder that is none."""
    asked_about: set[str] = field(default_factory=set)
    """The ids of the earlier prompts about which it was asked for a rule."""
    prompts: int = 0
    """Since it began or was last compacted."""
    prompted: Prompted | None = None
    compacted_ns: int | None = None
    """The time of the last compaction, if that is known."""
    missed: list[Job] = field(default_factory=list)
    """What is to be computed with the next event."""
    outbox: dict[int, Answer] = field(default_factory=dict)
    """The undelivered answers by their ``id()``, oldest first. All fields but ``known`` count them as given."""
    _last: tuple[int, str | None, int] | None = None

    def is_new(self, prompt: int, turn: str | None, now_ns: int) -> bool:
        """Record a prompt's hash. Some clients also run other clients' hooks, so one prompt can arrive twice."""
        if self._last and self._last[0] == prompt:
            _, known_turn, known_ns = self._last
            if turn == known_turn if turn and known_turn else abs(now_ns - known_ns) < REPEAT_NS:
                return False
        self._last = prompt, turn, now_ns
        return True

    def miss(self, job: Job) -> None:
        """Leave a job to the next event. The latest of each kind is kept."""
        self.missed = [*(other for other in self.missed if other.kind != job.kind), job]

    def progress(self) -> Progress:
        """Return a copy of what ``roll_back`` restores."""
        return Progress(*(copy(getattr(self, name)) for name in Progress._fields))

    def roll_back(self, answers: Sequence[Answer]) -> None:
        """Drop the newest answers of the outbox, and leave their jobs to be done again."""
        if not answers:
            return
        for name, value in answers[0].before._asdict().items():
            setattr(self, name, value)
        self.compared_at = self.claims_compared = None
        later, self.missed = self.missed, []
        for answer in answers:
            self.outbox.pop(id(answer), None)
            self.miss(answer.job)
        for job in later:
            self.miss(job)

    def known_after_delivery(self) -> dict[str, Known]:
        """Return ``known`` as it will be once the outbox is empty."""
        waiting = list(self.outbox.values())
        return self.known | {id: state for answer in waiting for id, state in answer.known.items()}

    def compact(self) -> None:
        """Note that the model has lost what it was given. ``known`` stays, since the summary may repeat any of it."""
        waiting = list(self.outbox.values())
        if any(answer.has_briefing and not answer.before.given for answer in waiting):
            self.given_at_calls = set()
            return  # it had nothing else to lose. Some clients forget at every prompt, and would never be briefed.
        self.roll_back(waiting)
        self.given, self.given_at_calls, self.is_briefed = set(), set(), False
        self.briefed_in, self.prompts = set(), 0


class Knowledge:
    """The ``known`` of the latest sessions. A purge drops ``Conversations``, but a session must hear what it erased."""

    def __init__(self, _: object) -> None:
        self._lock = SectionLock()
        self._known: dict[Hashable, dict[str, Known]] = {}

    def of(self, session: Hashable, recorded: dict[str, Known]) -> dict[str, Known]:
        """Return what a session knows. If it is new here, that is what the record says."""
        with self._lock:
            found = self._known[session] = self._known.pop(session, recorded)
            if len(self._known) > SESSIONS_MAX:
                del self._known[next(iter(self._known))]
            return found


class Conversations:
    """The latest sessions, by the client's id. Thread-safe."""

    def __init__(self) -> None:
        self._lock = SectionLock()
        self._known: dict[str, Conversation] = {}

    def of(self, session: str, recorded: Callable[[], Iterable[Asked]]) -> Conversation:
        """Return a session's state. ``recorded`` yields the questions that name it, newest first."""
        with self._lock:
            found = self._known[session] = self._known.pop(session, None) or _restored(recorded())
            if len(self._known) > SESSIONS_MAX:
                del self._known[next(iter(self._known))]
            return found

    def prompted(self, client: str, now_ns: int) -> list[tuple[str, Prompted]]:
        """Return the sessions with a recent prompt from a client, each with that prompt."""
        with self._lock:
            latest = [(session, known.prompted) for session, known in self._known.items()]
        found: list[tuple[str, Prompted]] = []
        for session, prompt in latest:
            if session and prompt and now_ns - prompt.time_ns < TURN_NS_MAX:
                if is_same_assistant(prompt.client, client):
                    found.append((session, prompt))
        return found


def is_same_assistant(hook: str, client: str) -> bool:
    """Return whether a hook and an MCP client belong to one assistant.

    >>> is_same_assistant("codex hook", "codex-mcp-client")
    True
    """
    return hook.removesuffix("hook").strip().casefold() in client.casefold()


def _restored(recorded: Iterable[Asked]) -> Conversation:
    found = Conversation()
    for asked in recorded:
        known = asked.known
        if asked.session is None and asked.operation in ("remind", "briefing"):  # an earlier release recorded it
            known = {id: Known() for id, _ in asked.given}
        for id, state in known.items():
            found.known.setdefault(id, state)
        if found.compacted_ns is not None:
            continue
        if asked.operation == COMPACTED:
            found.compacted_ns = asked.time_us * 1_000
        elif asked.is_for_tool_call:
            found.given_at_calls.update(id for id, _ in asked.given)
        elif asked.operation in ("remind", "briefing"):
            found.given.update(id for id, _ in asked.given)
            found.prompts += asked.operation == "remind"
            found.is_briefed |= bool(asked.given)
            names = asked.inputs.get("current_project") or [""]
            found.briefed_in.add(names if isinstance(names, str) else names[0])
            if asked.inputs.get("compacted"):
                found.compacted_ns = asked.time_us * 1_000
    return found
