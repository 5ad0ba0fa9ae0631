"""Send a large result in parts, each encoded when the client has taken the one before it.

A read hands over its rows while it runs, and its thread sleeps while the client lags. Other statements finish first, so
that no lock waits for a client. A waiting result gives way to whatever it could hold up: it ends with an error.

It gets ``TransactionLost`` if its database erases anything, closes or moves, or if too many results wait and it has
waited longest. It gets ``QueryMemoryExceeded`` if it is the largest when the memory limit is exceeded.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol, TypeVar

from memoradb.core import limits
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation, check_cancelled
from memoradb.core.errors import Cancelled, LimitError, MemoraDBError, QueryMemoryExceeded, TransactionLost
from memoradb.core.outcomes import COMMITTED
from memoradb.core.ram.heap import give_back_freed_memory
from memoradb.core.values import Value
from memoradb.memql.result import Shown, StatementResult, values_of
from memoradb.storage.erasure.receipts import latest

from ..transport.runs import estimated_bytes, runs

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine
    from memoradb.storage.transactions.transaction import Transaction

    from .scheduler import Task

T = TypeVar("T")

REVIEW_SECONDS: Final = 0.05
"""Interval at which a waiting result looks whether it must end."""

PAUSED_NS: Final = 500_000_000
"""Total wait for its client after which a result counts as paused, and so against the memory limit."""

UNWIND_SECONDS: Final = 0.25
"""Time in which a statement that was ended has freed its values."""

CLIENT_PAUSED_MAX: Final = 128
"""Paused results of one client. Each has a thread, and its other statements need the rest of its share."""

PAUSED_MAX: Final = 1_024

_paused: Final[dict[ResultStream[Any], None]] = {}
"""The paused results of the process. Copy it before iterating, because there may be several loops."""


class Stopping(Protocol):
    """What a result needs to know of its endpoint."""

    is_draining: bool
    is_stopped: bool


class ResultStream[Part]:
    """The way of one statement's rows to its client. A protocol supplies ``encode`` and ``send``."""

    takes_running = True
    """Whether the format can begin before the statement has ended."""
    has_begun = False
    """Whether the rows go this way. The result that is presented then has only their count."""
    has_committed = False
    columns: Sequence[str] = ()
    buffered_bytes = 0
    """What the protocol keeps beyond the current part."""
    _held_bytes = _waited_ns = _idle_ns = _erasure = 0
    _endpoint: Stopping | None = None
    _statement: Cancellation | None = None

    def __init__(self, task: Task) -> None:
        self.task, self._loop = task, asyncio.get_running_loop()

    def encode(self, run: list[list[Value]], is_light: bool) -> Part:
        """Encode one of the ``runs`` of a result, in a worker."""
        raise NotImplementedError

    async def send(self, part: Part) -> None:
        """Pass on a part, and return when the client is ready for the next."""
        raise NotImplementedError

    def attach(
        self, endpoint: Stopping, storage: Engine, present: Callable[[StatementResult], T]
    ) -> Callable[[StatementResult], T]:
        """Note where the statement runs. Return a ``present`` that first sends the rows of a large result."""
        self._endpoint, self._storage = endpoint, storage
        self._erasure = self._latest_erasure()
        return partial(self._finish, present)

    def reads_in(self, transaction: Transaction) -> None:
        """Note that the statement reads an older state, which may hold what has been erased since."""
        self._erasure = latest(transaction.overlay.base.notes)

    def _latest_erasure(self) -> int:
        return latest(self._storage.store.snapshot().notes)

    # --- in the statement's thread

    def put(self, columns: Sequence[str], pieces: Sequence[Sequence[Shown]], held_bytes: int) -> None:
        """Send rows of a running read; see ``RowSink``."""
        self._send_all(columns, self.parts(pieces), held_bytes)

    def parts(self, pieces: Sequence[Sequence[Shown]]) -> Iterable[Part]:
        """Encode rows lazily."""
        return (self.encode(*run) for piece in pieces for run in runs(list(map(values_of, piece))))

    def parts_of_whole(self, result: StatementResult) -> Iterable[Part]:
        """Encode the rows of a finished statement lazily."""
        return self.parts(result.pieces())

    def _finish(self, present: Callable[[StatementResult], T], result: StatementResult) -> T:
        if result.summary.position is not None:  # the erasure may be its own
            self.has_committed, self._erasure = True, self._latest_erasure()
        if self.task.thread is None or self.has_begun or result.row_count <= 1:  # the loop must not sleep
            return present(result)
        if (size := estimated_bytes(result)) < limits.STREAMED_BYTES_MIN:
            return present(result)
        try:
            self._send_all(result.columns, self.parts_of_whole(result), size)
        except MemoraDBError as error:
            raise self.reported(error) from None
        return present(StatementResult(result.columns, [], result.row_count, result.summary, []))

    def _send_all(self, columns: Sequence[str], parts: Iterable[Part], held_bytes: int) -> None:
        self.has_begun, self.columns, self._held_bytes = True, columns, held_bytes
        self._statement = CURRENT.get()
        try:
            for part in parts:
                check_cancelled()
                with self.task.asleep():
                    asyncio.run_coroutine_threadsafe(self.deliver(part), self._loop).result()
        finally:
            self._statement, self._held_bytes = None, 0

    # --- on the loop

    async def deliver(self, part: Part, check_source: Callable[[], None] = lambda: None) -> None:
        """Send a part, or raise why the result has ended. The wait does not count towards the time limit."""
        with self.task.untimed():
            self._check()
            await self.wait_for(self.send(part), check_source)

    async def wait_for(self, client: Awaitable[object], check_source: Callable[[], None] = lambda: None) -> None:
        """Wait for the client, or raise why the result has ended."""
        waiting, clock = asyncio.ensure_future(client), self.task.clock
        self.note_progress()
        try:
            while not waiting.done():
                if self._waited_ns >= PAUSED_NS or self.buffered_bytes:
                    _paused[self] = None
                    self._check_paused()
                self._check()
                check_source()
                before_ns = clock.monotonic_ns()
                await asyncio.wait([waiting], timeout=REVIEW_SECONDS)
                elapsed_ns = clock.monotonic_ns() - before_ns
                self._waited_ns += elapsed_ns
                self._idle_ns += elapsed_ns
            waiting.result()
        finally:
            if waiting.cancel():  # it still fails if the client leaves just now, and asyncio would log that
                waiting.add_done_callback(lambda ended: ended.cancelled() or ended.exception())
            _paused.pop(self, None)

    def note_progress(self) -> None:
        """Note that the client has taken some rows."""
        self._idle_ns = 0

    @property
    def purged(self) -> int:
        """The number of the latest erasure that the statement's database has purged."""
        return 0 if self._endpoint is None else self._storage.purger.purged

    def check_not_purged(self, since: int) -> None:
        """Raise if rows that are already encoded may hold what was purged after the erasure ``since``."""
        if self.purged > max(since, self._erasure):
            raise self.reported(_erased())

    def reported(self, error: MemoraDBError) -> MemoraDBError:
        """Return the error for a result that breaks off. A client must not repeat a write because of it."""
        if not self.has_committed or error.detail == COMMITTED:
            return error
        message = f"The statement has committed, but the rest of its result is lost. {error.message}"
        return MemoraDBError(message, detail=COMMITTED, hint="Do not run it again.")

    def _check(self) -> None:
        assert self._endpoint is not None, "the session has attached it"
        if self._endpoint.is_stopped or (self._endpoint.is_draining and self._idle_ns >= PAUSED_NS):
            raise broken_off("its database is closing or moving")
        if self.task.is_cancelled:
            raise Cancelled("The statement was cancelled.")
        if self._statement is not None:
            self._statement.check()
        if self._latest_erasure() > self._erasure:
            raise _erased()

    def _check_paused(self) -> None:
        if self._idle_ns > (seconds := limits.RESULT_IDLE_SECONDS) * 1e9:
            raise LimitError(f"The result was not read for {seconds} s.", limit="RESULT_IDLE_SECONDS", value=seconds)
        paused, pool = list(_paused), self._storage.memory
        own = [stream for stream in paused if stream.task.client == self.task.client]
        if (len(own) > CLIENT_PAUSED_MAX and own[0] is self) or (len(paused) > PAUSED_MAX and paused[0] is self):
            raise broken_off("too many results are paused")
        sizes = {stream: stream._held_bytes + stream.buffered_bytes for stream in paused}
        room = pool.free_bytes + limits.RESULT_OVERHEAD_BYTES
        if sum(sizes.values()) > room and sizes[self] == max(sizes.values()):
            self._loop.call_later(UNWIND_SECONDS, give_back_freed_memory)
            raise QueryMemoryExceeded(
                f"The result holds {sizes[self]:,} bytes while it waits for its reader, and memory is short.",
                limit="memory_limit",
                value=pool.limit or 0,
                hint="Read it without pauses, leave out ORDER BY or DISTINCT, or return fewer rows.",
            )


def broken_off(reason: str) -> MemoraDBError:
    """Return the error for a result that the server ends."""
    return TransactionLost(f"The result was ended, because {reason}.", hint="Run the statement again.")


def _erased() -> MemoraDBError:
    return broken_off("it may hold what has been erased")
