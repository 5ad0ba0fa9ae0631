"""Measures the processor time and memory of statements without their planning, each from an empty plan cache."""

from __future__ import annotations

import time
import tracemalloc
from collections import Counter
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from typing import Final, Literal, NamedTuple

import memoradb
from memoradb.core.errors import DeadlineExceeded
from memoradb.memql.explain.report import report
from memoradb.memql.explain.text import text_of
from memoradb.memql.optimize.draft_budget import DraftStopped
from memoradb.memql.optimize.planner import PhysicalPlan
from memoradb.memql.parameters import normalise_parameters
from memoradb.memql.session import Options, StatementResult
from memoradb.result import Result

from ..oracles.drafts import drafted
from ..oracles.engine import Bench
from ..oracles.outcomes import Known
from ..strategies.queries import Query
from .loads import SETUP

FLOOR_MS: Final = 5.0
"""Shorter times count as this, since the fixed costs of operators dominate them."""

LIMIT_MS: Final = 2_000
"""A read is stopped after this time, and counts with what it has used."""

QUICK_MS: Final = 2.0
"""A run that takes less is not repeated, since it cannot be a cliff."""

_NEVER: Final = 10**9
_NO_ELEMENTS: Final = Known(frozenset(), frozenset())


class Way(NamedTuple):
    """One way to run a statement."""

    query: Query
    without: tuple[str, ...] = ()
    """The rules that are switched off."""
    is_compiled: bool = False
    draft: Literal["", "whole", "stopped"] = ""
    """Whether it runs on a draft, and whether that is made to stop early."""


class Timing(NamedTuple):
    """The least time of a way, its rows or resulting graph (None if it was stopped), its last plan and row count."""

    ms: float
    answer: object
    plan: PhysicalPlan
    rows: int = 0

    @property
    def plan_text(self) -> str:
        """The plan as EXPLAIN shows it."""
        return text_of(report(self.plan))


class Stopwatch:
    """Runs reads on one database, and each write on a new one. ``clock`` tells the thread's processor seconds."""

    def __init__(self, database: memoradb.Database, clock: Callable[[], float] = time.thread_time) -> None:
        self._database, self._clock = database, clock

    def measure(self, way: Way) -> Timing:
        """Measure a way. Feedback gets its chance: a run that leads to a new plan earns another."""
        if way.query.writes:
            return self._written(way.query)
        engine = self._database.query_engine
        engine.preparation.forget()
        engine.compiler.hot_runs = 0 if way.is_compiled else _NEVER
        timings = [self._read(way)]
        if way.is_compiled:  # a function that gives up is soon left out, so the least time would hide its waste
            timings = [self._read(way) for _ in range(3)]
            return timings[-1]._replace(ms=sum(timing.ms for timing in timings) / len(timings))
        while not way.without and timings[-1].ms > QUICK_MS and len(timings) < 2 + timings[-1].plan.revision:
            timings.append(self._read(way))
        return min(timings, key=lambda timing: timing.ms)

    def measure_draft(self, way: Way) -> Timing | None:
        """Measure a read's draft, or return None if it gets none. If it stops, the rows are the full plan's."""
        prepared = drafted(self._database, way.query, way.draft == "stopped")
        if prepared is None:
            return None
        given, options = normalise_parameters(way.query.parameters), Options(timeout_ms=LIMIT_MS)
        engine, view = self._database.query_engine, self._database.snapshot()
        engine.compiler.hot_runs = _NEVER
        began = self._clock()
        try:
            return self._timed(partial(engine.run, way.query.text, prepared, given, view, options), prepared.plan)
        except DraftStopped:
            wasted_ms = 1e3 * (self._clock() - began)
        full = self._read(way)
        # The full plan has had no feedback yet, so its time would not tell of the draft.
        return full._replace(ms=wasted_ms, plan=prepared.plan)

    def peak_bytes(self, way: Way) -> int:
        """Return the most memory that a read allocates. Tracing slows it, so this is a run of its own."""
        run, _ = self._prepared(way)
        tracemalloc.start()
        try:
            with suppress(DeadlineExceeded):
                run()
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    def _prepared(self, way: Way) -> tuple[Callable[[], StatementResult], PhysicalPlan]:
        """Plan a read. Return the function that runs it, and the plan."""
        engine, view, text = self._database.query_engine, self._database.snapshot(), way.query.text
        given = normalise_parameters(way.query.parameters)
        prepared = engine.prepare(text, view, way.without, given=given)
        options = Options(timeout_ms=LIMIT_MS, disabled_rules=way.without)
        return partial(engine.run, text, prepared, given, view, options), prepared.plan

    def _read(self, way: Way) -> Timing:
        return self._timed(*self._prepared(way))

    def _timed(self, run: Callable[[], StatementResult], plan: PhysicalPlan) -> Timing:
        began = self._clock()
        try:
            result = run()
        except DeadlineExceeded:
            return Timing(1e3 * (self._clock() - began), None, plan)
        ms = 1e3 * (self._clock() - began)
        rows = Counter(_NO_ELEMENTS.form(list(row), loose=True) for row in Result(result).rows)
        return Timing(ms, rows, plan, rows.total())

    def _written(self, query: Query) -> Timing:
        with closing(Bench("")) as bench:
            database = bench.database
            for statement in SETUP:
                database.execute(statement)
            given = normalise_parameters(query.parameters)
            prepared = database.query_engine.prepare(query.text, database.snapshot(), given=given)
            began = self._clock()
            database.execute(query.text, query.parameters)
            return Timing(1e3 * (self._clock() - began), bench.fingerprint(), prepared.plan)
