"""Decide how long a caller waits for an embedding service that fails."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, Protocol

from memoradb.core.clock import Clock
from memoradb.core.retry import service_pause_seconds

from .embedder import Outage

ATTEMPTS: Final = 3
"""Requests to a failing service, unless it is only busy and a statement waits for it."""
STALL_SECONDS: Final = 120.0
"""How long a statement without a time limit waits for the next vector. Most rate limits count by the minute."""
BRIEF_SECONDS_MAX: Final = 60.0
"""The longest wait that a service may ask of other callers."""
_PAUSE_SECONDS: Final = 0.5, 15.0
"""The first and the longest pause, unless the service asks for more."""
_STEP_NS: Final = 250_000_000
"""The interval at which a pause checks that its statement still runs, and the time that is left for a last request."""


class Patience(Protocol):
    """A caller's rule for repeating requests."""

    def wait(self, outage: Outage, failures: int) -> None:
        """Pause after a request has failed ``failures`` times in a row, or raise ``Outage`` to give up."""


class BriefPatience:
    """For callers that can do without the vectors, or come back later: recall and the background work."""

    def __init__(self, sleep: Callable[[float], object]) -> None:
        self._sleep = sleep

    def wait(self, outage: Outage, failures: int) -> None:
        if failures >= ATTEMPTS or outage.retry_seconds > BRIEF_SECONDS_MAX:
            raise outage
        self._sleep(service_pause_seconds(failures, outage.retry_seconds, *_PAUSE_SECONDS))


class StatementPatience:
    """Waits for a busy service until the statement's time limit, or else for ``STALL_SECONDS`` without progress."""

    def __init__(self, clock: Clock, left_ms: int | None) -> None:
        self.is_abandoned = False
        """Set by the statement's thread when it no longer waits."""
        self._clock, self._has_limit = clock, left_ms is not None
        self._end_ns = clock.monotonic_ns() + (left_ms or 0) * 1_000_000 - _STEP_NS
        self._faults = 0
        """Failures in a row in which the service did not say that it is busy."""
        self.note_progress()

    def note_progress(self) -> None:
        """Record that a vector has arrived."""
        self._faults = 0
        if not self._has_limit:
            self._end_ns = self._clock.monotonic_ns() + int(STALL_SECONDS * 1e9)

    def wait(self, outage: Outage, failures: int) -> None:
        self._faults = 0 if outage.is_busy else self._faults + 1
        if self._faults >= ATTEMPTS:
            raise outage
        now_ns = self._clock.monotonic_ns()
        if now_ns + outage.retry_seconds * 1e9 >= self._end_ns:
            bound = "its time limit" if self._has_limit else f"{STALL_SECONDS:.0f} seconds without progress"
            raise Outage(f"{outage.message} The statement cannot wait beyond {bound}.")
        pause_ns = int(service_pause_seconds(failures, outage.retry_seconds, *_PAUSE_SECONDS) * 1e9)
        until_ns = min(now_ns + pause_ns, self._end_ns)
        while (left_ns := until_ns - self._clock.monotonic_ns()) > 0:
            self._clock.sleep(min(left_ns, _STEP_NS))
            if self.is_abandoned:
                raise outage
