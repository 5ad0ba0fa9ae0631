"""Apply the rules of retention of a server's closed databases, one after the other. An open one has its own job.

All of this runs on the server's loop.
"""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import MemoraDBError
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.database import Database

from ..observing.metrics_help import Metrics
from .due_times import DueTimes, state_with_rules

if TYPE_CHECKING:
    from .databases import Databases

SURVEY_NS: Final = DAY_NS
"""Interval at which all records are checked, to find the databases that something else has changed or added."""

PAUSE_NS: Final = 3_600 * 10**9
"""The least time between two attempts at one database, as between the runs in an open one."""

_log = logging.getLogger("memoradb.server")


class Retaining:
    """The schedule of the closed databases that this server owns."""

    def __init__(self, databases: Databases, due_times: DueTimes) -> None:
        self._databases = databases
        self._due_times = due_times
        self._clock = due_times.clock
        self._checks: dict[str, int] = {}
        """The time of day at which to read a database's record again. One that is never due has none."""
        self._due: set[str] = set()
        """The databases that the running review has yet to open."""
        self._failing: set[str] = set()
        self._surveyed: set[str] = set()
        self._surveyed_ns = 0
        self._needs_listing = True

    def metrics(self) -> Metrics:
        """Return how many databases wait, and how many have failed."""
        return {
            "databases_retention_due": len(self._due | self._failing),
            "databases_retention_failing": len(self._failing),
        }

    def check_soon(self, name: str) -> None:
        """Have the next review read the record of a database that has closed or come back."""
        self._checks[name] = 0

    def owners_changed(self) -> None:
        """Have the next review find the databases that this server has gained."""
        self._surveyed = set(filter(self._databases.owns, self._surveyed))
        self._needs_listing = True

    async def review(self) -> None:
        """Apply the rules of all databases that are due. A failure is logged, and stops no other database."""
        try:
            await asyncio.to_thread(self._due_times.store_time)
            await self._survey()
        except MemoraDBError as error:
            _log.warning("The closed databases cannot be checked for retention: %s", error.message)
        now_ns = self._clock.now_ns()
        due_times: dict[str, int] = {}
        for name in [name for name, check_ns in self._checks.items() if check_ns <= now_ns]:
            if (due_ns := await self._check(name)) is not None:
                due_times[name] = due_ns
                self._due.add(name)
        for name in sorted(due_times, key=due_times.__getitem__):
            await self._attempt(name)
            self._due.discard(name)

    async def _survey(self) -> None:
        now_ns = self._clock.now_ns()
        if abs(now_ns - self._surveyed_ns) >= SURVEY_NS:  # also if the clock was put back
            self._surveyed.clear()
            self._surveyed_ns = now_ns
            self._needs_listing = True
        if not self._needs_listing:
            return
        names = await asyncio.to_thread(self._databases.names)
        self._needs_listing = False
        owned = set(filter(self._databases.owns, names))
        for name in sorted(owned - self._surveyed):
            self.check_soon(name)
        self._surveyed = owned

    async def _check(self, name: str) -> int | None:
        """Return since when a database is due. If it is not, schedule its next check and return None."""
        del self._checks[name]
        due_ns = None
        if self._databases.owns(name) and not self._databases.is_open(name):
            try:
                due_ns = await asyncio.to_thread(self._due_times.due_ns, name)
            except MemoraDBError:
                due_ns = 0  # the attempt reports the failure, or finds that the database is gone
        if due_ns is not None and due_ns <= self._clock.now_ns():
            return due_ns
        self._failing.discard(name)
        if due_ns is not None:
            self._checks.setdefault(name, due_ns)  # unless it has been open meanwhile
        return None

    async def _attempt(self, name: str) -> None:
        try:
            async with self._databases.visit(name) as database:
                if database is not None:
                    await asyncio.to_thread(_apply_rules, database)
            self._failing.discard(name)
            if database is None:
                return
        except Exception as error:  # not even a bug that one database meets may stop the others
            is_expected = isinstance(error, MemoraDBError)
            message = "Retention in the closed database %s is put off for an hour: %s"
            _log.warning(message, name, error.message if is_expected else repr(error), exc_info=not is_expected)
            self._failing.add(name)
        self._checks[name] = self._clock.now_ns() + PAUSE_NS


def _apply_rules(database: Database) -> None:
    if (state := state_with_rules(database)) is not None:
        from memoradb.memory.retention.running import Retainer

        state.service(Retainer).run()
