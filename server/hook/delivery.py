"""Compute the text for an event, and hand it to the first hook of its session that can still write it.

The hook's deadline ends only the waiting. The work goes on, and its result stays in ``memory.reminding.outbox``.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Hashable
from concurrent.futures import Future
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, Self, TypeVar
from weakref import WeakKeyDictionary

from memoradb.core.clock import monotonic
from memoradb.core.concurrency import sections
from memoradb.core.errors import AuthenticationError, ConfigurationError, DeadlineExceeded, MemoraDBError
from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.hook_folder import HookFolder
from memoradb.core.host.repository import Place
from memoradb.memory.activity.conversations import SESSIONS_MAX
from memoradb.memory.activity.question_log import UNCAPTURED
from memoradb.memory.operation import Operation
from memoradb.memory.operations.remind import REMINDER_MS, REQUEST_BYTES, Briefing, briefing, deliver, remind
from memoradb.memory.reminding.prompts import failures

from ..endpoint import Endpoint
from ..repository_updates import follow
from ..request import Request
from ..running.thread_pool import ThreadPool
from ..session import Session
from . import DELIVERY_MS
from .events import Event

if TYPE_CHECKING:
    from memoradb.database import Database

T = TypeVar("T")

WORK_MS: Final = 30_000
"""The time limit of work that goes on after its hook has left."""
_NOTHING: Final = Briefing("", [])


class _Queue:
    """Orders the events of one session. Tool calls come in parallel, and a prompt may come during late work."""

    def __init__(self) -> None:
        self.computing, self.delivering = asyncio.Lock(), asyncio.Lock()
        self.hint = ""
        """An undelivered remark about the repository."""
        self.refusal, self.has_told_refusal = "", False
        """Why the hook's server does not let it in, and whether the session's user knows."""
        self.captured_in: Scope | None = None
        """The folders of the latest prompt, if it is captured. The hooks of tool calls have no options for that."""


_queues: WeakKeyDictionary[Endpoint, dict[Hashable, _Queue]] = WeakKeyDictionary()


def _queue_of(endpoint: Endpoint, event: Event) -> _Queue:
    if not (event.session and (event.reaches_model or event.loses_context)):
        return _Queue()
    queues, key = _queues.setdefault(endpoint, {}), (event.remote, event.spaces, event.session, event.agent)
    found = queues[key] = queues.pop(key, None) or _Queue()
    if len(queues) > SESSIONS_MAX:
        del queues[next(iter(queues))]
    return found


def left_ms(event: Event) -> int:
    """Return the time that can be spent, so that the reply still arrives before the hook's deadline."""
    return round((event.deadline - monotonic()) * 1_000) - DELIVERY_MS if event.deadline else REMINDER_MS


class Delivery:
    """One event's turn to write to its session. Leaving the ``async with`` block waits for late work."""

    def __init__(self, session: Session, event: Event, setting: dict[str, Any], has_left: Callable[[], bool]) -> None:
        self._session, self._event, self._setting, self._has_left = session, event, setting, has_left
        self._queue = _queue_of(session.server, event)
        self._id = {"event": os.urandom(8).hex()}
        self._uses_outbox = bool(event.session)
        self._work: asyncio.Task[Briefing] | None = None
        self._server = _Server(event) if event.remote else None
        self._has_taken = self._has_hint = False

    async def __aenter__(self) -> Self:
        await self._queue.delivering.acquire()
        return self

    async def __aexit__(self, *_: object) -> None:
        self._queue.delivering.release()
        try:
            if self._work:
                await self._work
        finally:
            if self._server:
                self._server.close()

    @property
    def is_awaited(self) -> bool:
        """Whether the hook still waits for a text."""
        return left_ms(self._event) > 0 and not self._has_left()

    async def text(self) -> Briefing:
        """Return what is ready for the model by the deadline."""
        work = self._work = asyncio.create_task(self._compute())
        found = _NOTHING
        # Halfway, an earlier event's text goes alone, rather than be late again with this one's.
        for share in (0.5, 1):
            is_done, _ = await asyncio.wait([work], timeout=max(0, left_ms(self._event)) * share / 1e3)
            if is_done and work.result().text:
                found = work.result()
            elif self._uses_outbox and self._event.reaches_model and self.is_awaited:
                with suppress(MemoraDBError, TimeoutError):
                    async with asyncio.timeout(left_ms(self._event) / 1e3 if self._event.remote else None):
                        found = await self._run(deliver, self._id, REMINDER_MS)
                    self._has_taken = bool(found.text)
            if is_done or found.text:
                break
        self._has_hint = bool(self._queue.hint) and self._event.reaches_model
        return Briefing(f"{found.text}\n{self._queue.hint}".lstrip(), found.ids) if self._has_hint else found

    def take_refusal(self) -> str:
        """Return a line for the user if the hook lacks a valid token, once in each session."""
        queue = self._queue
        if queue.has_told_refusal or not queue.refusal:
            return ""
        queue.has_told_refusal = True
        return f"MemoraDB cannot sign in to {self._event.url}. {queue.refusal} `memoradb doctor` says more."

    async def confirm(self) -> None:
        """Count the text as delivered."""
        if self._has_hint:
            self._queue.hint = ""
        if self._has_taken:
            with suppress(MemoraDBError):  # the session then gets it twice
                await self._run(deliver, self._id | {"written": True}, REMINDER_MS)

    async def _compute(self) -> Briefing:
        """Fill the outbox, and return any text that bypasses it. Only log errors, since a client would show each."""
        async with self._queue.computing:
            try:
                return await self._answer()
            except MemoraDBError as error:
                if self._server and isinstance(error, (AuthenticationError, ConfigurationError)):
                    self._queue.refusal = error.message
                if store := self._session.database.storage.path:  # the error's message may quote the prompt
                    HookFolder(store).log(f"recalling failed: {type(error).__name__}")
                return _NOTHING

    async def _answer(self) -> Briefing:
        event, place = self._event, Place(tuple(self._setting["current_project"]), self._setting["branch"])
        if event.loses_context and not (event.is_start and event.reaches_model):
            await self._run(briefing, {"compacted": True, "budget": 0}, REMINDER_MS)
        if not event.reaches_model:
            return _NOTHING
        if (event.is_start or event.is_prompt) and not (event.remote or event.agent):
            self._queue.hint = await follow(self._session, place, event.session) or self._queue.hint
        if event.is_start:
            return await self._ask(briefing, self._room() | {"compacted": event.loses_context})
        turn = event.turn if self._is_captured() else UNCAPTURED + event.turn
        worktree = {"worktree": event.folder} if place.has_unnamed_branch and not event.remote else {}
        return await self._ask(remind, self._trigger() | worktree | {"turn": turn})

    def _is_captured(self) -> bool:
        """Return whether the event's turn is captured. Only then may the query log keep its words."""
        event, queue = self._event, self._queue
        if event.is_prompt:
            queue.captured_in = event.scope if event.is_captured else None
            return queue.captured_in is not None
        return queue.captured_in is not None and queue.captured_in.has_open(event.folder)

    async def _ask(self, operation: Operation[..., Any], inputs: dict[str, Any]) -> Briefing:
        if self._uses_outbox:
            try:
                return await self._run(operation, inputs | self._id, WORK_MS)
            except DeadlineExceeded:
                return await self._miss(operation, inputs)
        if self.is_awaited:
            with suppress(DeadlineExceeded):
                return await self._run(operation, inputs, max(1, left_ms(self._event)))
        return await self._miss(operation, inputs)

    async def _miss(self, operation: Operation[..., Any], inputs: dict[str, Any]) -> Briefing:
        """Leave the work to the session's next event."""
        return await self._run(operation, inputs | ({"late": True} if operation is remind else {"budget": 0}), WORK_MS)

    def _room(self) -> dict[str, Any]:
        """Return the input that asks for as long a briefing as the client passes on."""
        room_bytes = self._event.briefing_bytes
        return {"budget": room_bytes - REQUEST_BYTES - len(self._queue.hint.encode())} if room_bytes else {}

    def _trigger(self) -> dict[str, Any]:
        """Return the inputs of ``remind`` for a prompt or a tool call."""
        event = self._event
        if event.is_prompt or event.tool_call is None:
            return {"prompt": event.prompt, "brief": True} | self._room()
        command, paths, output = event.tool_call
        # The folders above the project are no part of what a rule names.
        root = next(iter(self._setting["current_project"][-1:]), event.folder)
        paths = [os.path.join(event.folder, path) for path in paths] if root.startswith(event.folder) else paths
        files = [path.removeprefix(root).replace("\\", "/").lstrip("/") for path in paths]
        return {"prompt": "", "command": command, "files": files, "output": "\n".join(failures(output))}

    async def _run(self, operation: Operation[..., Any], inputs: dict[str, Any], limit_ms: int) -> Briefing:
        """Run an operation here, or on the hook's server."""
        parameters = operation.statement_parameters(self._setting | inputs)
        if self._server is None:
            request = Request(operation.statement, parameters, None, limit_ms, read_only=True)
            return await self._session.run(request, lambda found: Briefing(found.values[0][0], found.values[1][0]))
        return await self._server.execute(operation.statement, parameters, limit_ms)


class _Server:
    """One event's connection to the hook's server. A single thread uses it, so it is closed after its last request."""

    def __init__(self, event: Event) -> None:
        self._event = event
        self._thread = ThreadPool(1, "memoradb-hook")
        self._database: Future[Database] | None = None

    async def execute(self, statement: str, parameters: dict[str, Any], limit_ms: int) -> Briefing:
        """Run a statement, and connect first if it is the first."""
        database = self._database = self._database or self._submit(self._connect)
        running = self._submit(lambda: database.result().execute(statement, parameters, timeout_ms=limit_ms))
        result = await asyncio.wrap_future(running)
        return Briefing(*result.rows[0][:2])

    def close(self) -> None:
        """Close the connection without waiting, so that a holder which stops cannot cancel that."""
        if database := self._database:
            self._submit(lambda: database.result().close())
        self._thread.shutdown(wait=False)

    def _submit(self, call: Callable[[], T]) -> Future[T]:
        return self._thread.submit(sections.outside, call)  # these calls use the public API

    def _connect(self) -> Database:
        from ..client.assistant import Remote

        # A server that is away must not keep a thread for long at each event.
        seconds = max(left_ms(self._event), REMINDER_MS) / 1e3
        return Remote(*self._event.remote).connect(self._event.token, f"{self._event.client} hook".strip(), seconds)
