"""A plan that is compiled at once gives exactly what it gives in batches, and conflicts where it must."""

from __future__ import annotations

import builtins
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any, Final
from zlib import crc32

from memoradb.core.errors import MemoraDBError, WriteConflict
from memoradb.core.rng import SeededRandom
from memoradb.memql.compiled.runner import HOT_RUNS
from memoradb.memql.compiled.tier import FAILED, FIRST_CREDIT, SWITCH, Engines, Tier
from memoradb.memql.notifications import NotificationKind
from memoradb.memql.options import Options
from memoradb.memql.parameters import normalise_parameters
from memoradb.memql.plan.restart import Restart
from memoradb.result import Result, changes
from memoradb.storage.transactions.transaction import Transaction

from ..strategies.queries import Query
from .agreement import Finding
from .engine import CHANGES, Bench
from .outcomes import Outcome, contrasted
from .steps import Steps

FINISHED, GAVE_UP, NOT_COMPILED = "finished", "gave up", "were not compiled"

CONCURRENT: Final = (
    "MATCH (n) WHERE n.id % 2 = 0 SET n.x = 7, n.y = 7, n.s = 'later'",
    "MATCH (n) WHERE n.id % 2 = 1 SET n:B REMOVE n:A",
    "MATCH ()-[r]->() SET r.x = 7",
    "MATCH ()-[r]->() WITH r ORDER BY r LIMIT 2 DELETE r",
    "MATCH (a), (b) WHERE a.id + 1 = b.id CREATE (a)-[:R]->(b)",
    "CREATE (:A:B {id: 1, x: 1})",
)
"""What another transaction may commit meanwhile. Each touches one kind of thing that a read depends on."""

_WHOLE: Final = "MATCH (n) OPTIONAL MATCH (n)-[r]->(m) RETURN n, keys(n), r, m"


@dataclass
class _Seen:
    """All that a caller can see of a run. ``notes`` are its update counters and notifications."""

    outcome: Outcome
    notes: list[str] = field(default_factory=list)
    stored: list[Any] = field(default_factory=list)
    """The graph after a write, with the order of its elements and keys."""

    def key(self) -> tuple[object, ...]:
        return self.outcome.error, self.outcome.rows, self.notes, self.stored

    def text(self, other: _Seen) -> str:
        notes = self.notes if self.notes != other.notes else []
        return "\n".join([self.outcome.text(other.outcome), *notes])


def compiled_and_in_batches(bench: Bench, query: Query, runs: Counter[str]) -> Finding | None:
    """Compare the engines on a snapshot, in transactions, and beside another writer. Count the compiled ``runs``."""
    try:
        plan = bench.database.query_engine.prepare(query.text, bench.database.snapshot()).plan
    except MemoraDBError:
        return None
    if plan.logical.restart is not Restart.ANY_TIME:
        runs[NOT_COMPILED] += 1
        return None
    for earlier in ((), CHANGES) if query.writes else (None, CHANGES):
        if (finding := _difference(bench, query, earlier, runs)) is not None:
            return _with_fewest_writes(bench, query, earlier or (), finding)
    return None if query.writes else _missed_conflict(bench.graph, query)


def _difference(bench: Bench, query: Query, earlier: Sequence[str] | None, runs: Counter[str]) -> Finding | None:
    expected, found = (_alone(bench, query, earlier, engines, runs) for engines in (Engines.BATCH, Engines.BOTH))
    if expected.key() == found.key():
        return None
    place = " after the transaction's own writes" if earlier else ""
    what = f"The compiled function differs{place}. A statement is compiled after {HOT_RUNS} runs."
    return Finding("compiled", what, expected.text(found), found.text(expected), _heating(query, earlier))


def _with_fewest_writes(bench: Bench, query: Query, earlier: Sequence[str], finding: Finding) -> Finding:
    """Return the finding without those of the ``earlier`` writes that it does not need."""
    for write in tuple(earlier):
        others = [text for text in earlier if text != write]
        if (simpler := _difference(bench, query, others, Counter())) is not None:
            earlier, finding = others, simpler
    return finding


def _heating(query: Query, earlier: Sequence[str] | None) -> Steps:
    """Return the steps that run a query until it is compiled, each time on the same graph."""
    line = query.text.replace("\n", " ")
    if earlier is None:
        return Steps((line,) * HOT_RUNS)
    opening = (":begin", *earlier)
    if query.writes:
        undone = "; ".join((*opening, line, ":rollback"))
        return Steps((undone,) * HOT_RUNS + opening, (":rollback",))
    return Steps(opening + (line,) * HOT_RUNS, (":rollback",))


def _alone(bench: Bench, query: Query, earlier: Sequence[str] | None, engines: Engines, runs: Counter[str]) -> _Seen:
    """Return all that can be seen of a run on a snapshot or, after some ``earlier`` writes, in a transaction."""
    if earlier is None:
        return _observed(bench, query, None, engines, runs)
    engine, transaction = bench.database.query_engine, bench.database.storage.begin()
    try:
        for text in earlier:
            engine.execute(text, transaction=transaction)
        seen = _observed(bench, query, transaction, engines, runs)
        if query.writes and seen.outcome.error is None:
            seen.stored = bench.forms(list(engine.execute(_WHOLE, transaction=transaction).rows()))
            bench.add_graph(seen.outcome, transaction)
        return seen
    finally:
        transaction.rollback()


def _observed(
    bench: Bench, query: Query, transaction: Transaction | None, engines: Engines, runs: Counter[str]
) -> _Seen:
    engine, given = bench.database.query_engine, normalise_parameters(query.parameters)
    overlay = transaction and transaction.overlay
    view = transaction.view if transaction else bench.database.snapshot()
    compiler, engine.random = engine.compiler, SeededRandom(0)
    hot_runs, compiler.hot_runs = compiler.hot_runs, 0
    finished, given_up = compiler.runs, compiler.give_ups
    try:
        prepared = engine.prepare(query.text, overlay or view, given=given)
        prepared.plan.runs.watched = False  # feedback could give the second run another plan
        prepared.plan.tier.credit = FIRST_CREDIT
        try:
            result = engine.run(query.text, prepared, given, view, Options(), overlay, None, engines)
        finally:
            check_for_bugs(prepared.plan.tier)
    except MemoraDBError as error:
        return _Seen(Outcome(str(error)))
    finally:
        compiler.hot_runs = hot_runs
        if engines is Engines.BOTH:
            outcome = (
                FINISHED if compiler.runs > finished else GAVE_UP if compiler.give_ups > given_up else NOT_COMPILED
            )
            runs[outcome] += 1
            if outcome == FINISHED:
                bench.fired.add(SWITCH)
    rate_limited = NotificationKind.OTHER_SPELLING.value.code
    notifications = [note.description for note in result.summary.notifications if note.code != rate_limited]
    return _Seen(bench.outcome_of(Result(result)), changes(result.summary) + notifications)


def check_for_bugs(tier: Tier) -> None:
    """Raise if the compiler or its function has met a Python error, which the batch engine's answer would hide."""
    if tier.refusal.startswith(FAILED):
        raise AssertionError(tier.refusal)
    if hasattr(builtins, tier.last_cause) and tier.last_cause != "RecursionError":
        raise AssertionError(f"The compiled function has raised {tier.last_cause}.")


def _missed_conflict(graph: str, query: Query) -> Finding | None:
    """Run a read in two transactions while a third commits. They may differ in a conflict only if it is a false one."""
    change = CONCURRENT[crc32(query.text.encode()) % len(CONCURRENT)]
    with closing(Bench(graph)) as bench:
        storage, ignored = bench.database.storage, Counter[str]()
        transactions = {engines: storage.begin() for engines in (Engines.BATCH, Engines.BOTH)}
        _, before = [
            _observed(bench, query, transaction, engines, ignored).outcome
            for engines, transaction in transactions.items()
        ]
        bench.database.execute(change)
        in_batches, compiled = (_conflicts(transaction) for transaction in transactions.values())
        if compiled or not in_batches or before.error is not None:
            return None
        after = _observed(bench, query, None, Engines.BATCH, ignored).outcome
        if after.error is not None or Counter(before.rows) == Counter(after.rows):
            return None
        return Finding(
            "compiled", f"The compiled function misses a conflict with {change}.", *contrasted(after, before)
        )


def _conflicts(transaction: Transaction) -> bool:
    transaction.overlay.put_note("fuzz", 1)  # a transaction that only reads is never validated
    try:
        transaction.commit()
    except WriteConflict:
        return True
    return False
