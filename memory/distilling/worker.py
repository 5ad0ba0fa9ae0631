"""The background job that asks the model, in the process that holds the store; in a cluster, on the leader.

A request takes three steps. One transaction counts it against the budget, so that a crash cannot make it free. The
model answers outside any transaction. A second one stores the answer together with the run that marks the work as done.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, Any, Final, TypeVar

from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError, ConsensusError, ConstraintError, DatabaseClosed, MemoraDBError
from memoradb.core.origin import Origin
from memoradb.core.retry import service_pause_seconds
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from memoradb.storage.background.job import Policy

from ..call import Call
from . import jobs
from .failures import NoAnswer, TooLong, Unavailable
from .jobs import Job, Request
from .models import Answer, Model, model_of
from .settings import ASKED, CLIENT, MODEL, Imposition, Settings, Usage, is_allowed, settings_of

if TYPE_CHECKING:
    from ..state import State

T = TypeVar("T")

LOOK_SECONDS: Final = 60.0
"""Time between looks for work, and before the first: a command that opens the store briefly must not ask."""
PAUSE_SECONDS_MAX: Final = 1_800.0
USELESS_MAX: Final = 2 * jobs.ATTEMPTS
"""Useless answers in a row, and so of several jobs, from which the model counts as failing."""
RESERVED_TOKENS: Final = 600
"""The instructions of a prompt. Half of the remaining context is kept for the answer."""
BYTES_PER_TOKEN: Final = 3
SIZE_BYTES_MIN: Final = 500

_POLICY: Final = Policy("distilling", (LOOK_SECONDS / 2, PAUSE_SECONDS_MAX), is_awaited=False)
_OPTIONS: Final = Options(origin=Origin(CLIENT), caller=Caller(is_model=True))
"""The worker has the rights of a model: locks, withholding and the policy apply."""
_PROCEDURE: Final = make_procedure("memory.distil", (), (), list, mode="WRITE")


class Distiller:
    """Works through the jobs. All progress is in the store, so another process can take over at any point."""

    def __init__(self, state: State) -> None:
        self._engine, self._state = state.engine, state
        self.imposition = state.service(Imposition)
        self._seen = self._orders()
        supervisor = self._engine.storage.supervisor
        self._background = supervisor.add(_POLICY, self._scheduled_step, waiting=lambda: len(self._queue))
        supervisor.commit_listeners.append(self._wake_for_orders)
        self._model: Model | None = None
        self._queue: deque[Job] = deque()
        self._halvings = 0
        """How often the model has found a prompt too long."""
        self._unanswered: Counter[str] = Counter()
        """Requests without an answer, by job. Such a job goes last and in smaller parts, since it may be the cause."""
        self._outages = self._useless = 0
        """Requests without an answer, and useless answers, since the last useful one."""
        self._idle_at: int | None = None
        """The log position at which there was nothing to do, nor would be later."""
        self._is_spent = self._has_failed = False
        """Whether the last step found the budget used up, and whether the model failed on the last request."""

    @property
    def has_work(self) -> bool:
        """Whether a job may wait that today's budget allows, even one whose session is not finished."""
        imposed, chosen, _ = self._orders()
        return bool(imposed or chosen) and not self._is_spent and self._idle_at != self._engine.storage.position

    @property
    def is_failing(self) -> bool:
        """Whether the model has failed on work that still waits."""
        return self._has_failed and self._idle_at is None

    def start(self) -> None:
        """Work in the background from now on."""
        if not self._background.is_started:
            self._background.start(LOOK_SECONDS)
        self._wake_for_orders()

    def _wake_for_orders(self) -> None:
        """End a pause after ``distil`` or a new choice of model."""
        if self._background.is_started and self._orders() != self._seen:
            self._background.wake()

    def _scheduled_step(self) -> float:
        try:
            # The turn comes before the prompt, which must not hold what was erased during the wait.
            with imposed.turns if (imposed := self.imposition.model) else nullcontext():
                return self.step()
        except DatabaseClosed:
            raise
        except ConsensusError:  # the leader has changed
            return 1.0
        except Exception as error:  # the work stays queued
            return self._outage(error)

    def _orders(self) -> tuple[object, object, object]:
        notes = self._engine.storage.store.snapshot().notes
        return self.imposition.model, notes.get(MODEL), notes.get(ASKED)

    def step(self) -> float:
        """Make at most one request. Return the seconds to wait afterwards."""
        storage = self._engine.storage
        if (orders := self._orders()) != self._seen:
            self._seen, self._model, self._idle_at, self._halvings = orders, None, None, 0
            self._outages = self._useless = 0
            self._has_failed = False
            self._queue.clear()
        if not storage.leads:
            self._has_failed = False
            self._queue.clear()
            return 1.0
        if storage.position == self._idle_at or not (settings := self._read(settings_of)):
            return LOOK_SECONDS
        if (usage := self._read(Usage.read)).is_asking:  # an earlier holder has ended, or the prompt was too long
            self._write(_count, 0)
        self._is_spent = usage.today >= settings.requests
        if self._is_spent or not (found := self._read(self._next, settings)):
            return LOOK_SECONDS
        job, request, size_bytes = found
        if request.prompt is None:
            self._finish(settings, job, request, Answer("", 0, 0))
            return 0.0
        if settings.command and not is_allowed(storage.path, settings.command):
            problem = "The command was not chosen in this directory. Choose it again with `memoradb memory model`."
            return self._outage(Unavailable(problem))
        self._model = self._model or model_of(settings, storage.snapshot)
        self._write(_count, 1)
        try:
            answer = self._model(request.prompt)
        except NoAnswer as error:
            if isinstance(error, TooLong) and size_bytes > SIZE_BYTES_MIN and job.task != "contradictions":
                self._halvings += 1
                return 0.0
            if isinstance(error, Unavailable):
                self._write(_count, -1)
            return self._outage(error)
        del self._unanswered[job.key]
        self._has_failed = False
        if (problem := self._finish(settings, job, request, answer)) is None:
            self._outages = self._useless = 0
        elif (useless := self._useless + 1) >= USELESS_MAX:
            return self._outage(Unavailable(f"The last {USELESS_MAX} answers were useless. {problem}"))
        else:
            self._useless = useless
        return 0.0

    def _next(self, call: Call, settings: Settings) -> tuple[Job, Request, int] | None:
        """Return the first job that has a request, with that request and its size."""
        failures = jobs.failures(call, settings)
        for is_fresh in (False, True):
            if is_fresh:
                waiting = [job for job in jobs.waiting(call, settings) if failures.get(job.key, 0) < jobs.ATTEMPTS]
                self._idle_at = None if waiting else call.context.position
                self._queue += sorted((job for job in waiting if job.is_due), key=lambda j: self._unanswered[j.key])
            while self._queue:
                job = self._queue[0]
                smaller = self._halvings + (failed := failures.get(job.key, 0)) + min(self._unanswered[job.key], 3)
                size_bytes = max((settings.context - RESERVED_TOKENS) // 2 * BYTES_PER_TOKEN >> smaller, SIZE_BYTES_MIN)
                if failed < jobs.ATTEMPTS and (request := job.prepare(call, size_bytes)):
                    return job, request, size_bytes
                self._queue.popleft()
        return None

    def _finish(self, settings: Settings, job: Job, request: Request, answer: Answer) -> str | None:
        """Store an answer with its run. If it is useless, store and return the reason instead."""

        def store(call: Call, error: str | None) -> None:
            run, usage = call.new_id(), Usage.read(call)
            call.context.origin(tool="memory.distil", reason=f"Run {run}")
            values = {"error": error} if error else request.finish(call, answer.text, run)
            tokens = {"tokens_in": answer.tokens_in, "tokens_out": answer.tokens_out}
            jobs.record(call, run, job, values | tokens | {"model": settings.short_name})
            usage.tokens_in, usage.tokens_out = usage.tokens_in + answer.tokens_in, usage.tokens_out + answer.tokens_out
            usage.error, usage.is_asking = None, False
            usage.write(call)

        try:
            self._write(store, None)
        except (ArgumentError, ConstraintError) as error:
            self._write(store, error.message)
            return error.message
        return None

    def _outage(self, error: Exception) -> float:
        """Let ``distilling`` show an error, and return the seconds to wait."""

        def show(call: Call) -> None:
            usage, text = Usage.read(call), error.message if isinstance(error, MemoraDBError) else repr(error)
            if usage.error != text or usage.is_asking:
                usage.error, usage.is_asking = text, False
                usage.write(call)

        if self._queue and not isinstance(error, Unavailable):
            self._unanswered[self._queue[0].key] += 1
        self._queue.clear()
        with suppress(MemoraDBError):  # the error may be that nothing can be written
            self._write(show)
        self._background.failed(error)
        self._outages += 1
        self._has_failed = isinstance(error, NoAnswer)
        asked = min(error.retry_seconds, PAUSE_SECONDS_MAX) if isinstance(error, NoAnswer) else 0
        return service_pause_seconds(self._outages, asked, *_POLICY.retry_seconds)

    def _read(self, work: Callable[..., T], *arguments: Any) -> T:
        with self._engine.context_of(_PROCEDURE, _OPTIONS) as context:
            return work(Call(context, self._state), *arguments)

    def _write(self, work: Callable[..., object], *arguments: Any) -> None:
        with self._engine.storage.transactions.begin_maintenance(_OPTIONS.origin) as transaction:
            with self._engine.context_of(_PROCEDURE, _OPTIONS, transaction) as context:
                work(Call(context, self._state), *arguments)
            transaction.commit()


def _count(call: Call, requests: int) -> None:
    usage = Usage.read(call)
    usage.today, usage.requests = max(0, usage.today + requests), usage.requests + requests
    usage.is_asking = requests > 0
    usage.write(call)
