"""Times statements beside their twins, which ask the same in the words that are easiest to plan.

    python -m bench real twins

The graph has 200 nodes with 20 relationships from each, so listing all trails never ends. Every statement gets a new
database, and its time is the median processor time of its first five runs there. This command only prints its table;
``make bench-manual ONLY=twins`` saves it.
"""

from __future__ import annotations

import time
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from statistics import median
from typing import Final, NamedTuple

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.first_run import first_run_ms
from bench.forms.run import built
from bench.manual.pages import Table, markdown
from bench.report import ROUNDS, rounded
from memoradb.core.errors import DeadlineExceeded

LIMIT_SECONDS: Final = 2

GRAPH: Final = (
    "UNWIND range(0, 199) AS i CREATE (:N {id: i, kind: 'common'})",
    "MATCH (a:N) UNWIND range(1, 20) AS k MATCH (b:N {id: (a.id * 7 + k * 9) % 200}) CREATE (a)-[:R {w: k}]->(b)",
)


@dataclass(frozen=True)
class Case:
    name: str
    statement: str
    twin: str | None = None
    setup: tuple[str, ...] = ()
    """Statements that add to the graph."""
    earlier: str | None = None
    """A statement that runs before ``statement``, but not before its twin."""


def _mirrored(name: str, hops: str) -> list[Case]:
    """Return a statement after the one with swapped values, in both orders. Its twin is itself."""
    texts = {
        first: f"MATCH (:N {{kind: '{first}'}}){hops}(:N {{kind: '{last}'}}) RETURN count(*)"
        for first, last in (("rare", "common"), ("common", "rare"))
    }
    setup = ("CREATE (:N {kind: 'rare'})",)
    return [
        Case(
            f"{name} from a {first} value to a {last} one, after the reverse",
            texts[first],
            texts[first],
            setup,
            texts[last],
        )
        for first, last in (("rare", "common"), ("common", "rare"))
    ]


_START: Final = "MATCH p = (:N {id: 0})"
_SIX_HOPS: Final = "()".join(["-[:R]->"] * 6)

CASES: Final = (
    Case(
        "`all()` over `relationships(p)`; an inline condition",
        _START + "-[:R*1..7]->(b) WHERE all(r IN relationships(p) WHERE r.w < 3) RETURN count(*)",
        _START + "-[r:R WHERE r.w < 3]->{1,7}(b) RETURN count(*)",
    ),
    Case(
        "`all()` over `nodes(p)`; an inline condition",
        _START + "-[:R*1..7]->(b) WHERE all(n IN nodes(p) WHERE n.id < 25) RETURN count(*)",
        _START + "(()-[:R]->(n WHERE n.id < 25)){1,7}(b) RETURN count(*)",
    ),
    Case(
        "`length(p) <= 2`; `*..2`",
        _START + "-[:R*]->(b) WHERE length(p) <= 2 RETURN count(*)",
        _START + "-[:R*..2]->(b) RETURN count(*)",
    ),
    Case(
        "`*6` between two nodes; six single hops",
        _START + "-[:R*6]->(b:N {id: 9}) RETURN count(*)",
        _START + _SIX_HOPS + "(b:N {id: 9}) RETURN count(*)",
    ),
    Case(
        "`min(length(p))`; `ANY SHORTEST`",
        _START + "-[:R*1..7]->(b) RETURN b.id, min(length(p))",
        "MATCH p = ANY SHORTEST (:N {id: 0})-[:R]->{1,7}(b) RETURN b.id, length(p)",
    ),
    Case(
        "distinct ends of a quantified path; of a quantified relationship",
        _START + "(()-[:R]->())+(b) RETURN count(DISTINCT b)",
        _START + "-[:R]->+(b) RETURN count(DISTINCT b)",
    ),
    Case("distinct ends of `*2..7`", _START + "-[:R*2..7]->(b) RETURN count(DISTINCT b)"),
    Case(
        "`LIMIT 1` after `*`; after a quantified path",
        "MATCH p = (:Start)-[:R*]-(:Goal) RETURN length(p) LIMIT 1",
        "MATCH p = (:Start)(()-[:R]-())+(:Goal) RETURN length(p) LIMIT 1",
        ("MATCH (a:N {id: 0}) CREATE (s:Start)-[:R]->(a), (s)-[:R]->(:Goal)",),
    ),
    Case(
        "five cycles, from nodes that also lead into the dense part",
        "MATCH p = (m:Module)-[:R*]->(m) RETURN length(p) LIMIT 5",
        setup=(
            "MATCH (n:N) WHERE n.id < 10 CREATE (:Module {id: n.id})-[:R]->(n)",
            "MATCH (a:Module), (b:Module) WHERE b.id = a.id % 9 + 1 CREATE (a)-[:R]->(b)",
        ),
    ),
    Case(
        "distinct ends of six hops; `WITH DISTINCT` after each",
        "MATCH (:N {id: 0})" + _SIX_HOPS + "(b) RETURN count(DISTINCT b)",
        "MATCH (a:N {id: 0}) " + "MATCH (a)-[:R]->(b) WITH DISTINCT b AS a " * 6 + "RETURN count(a)",
    ),
    Case(
        "three optional branches; three subqueries",
        """MATCH (a:N) OPTIONAL MATCH (a)-->(x) OPTIONAL MATCH (a)<--(y) OPTIONAL MATCH (a)--(z)
           RETURN a.id, count(DISTINCT x), count(DISTINCT y), count(DISTINCT z)""",
        """MATCH (a:N) RETURN a.id, COUNT { MATCH (a)-->(x) RETURN DISTINCT x },
           COUNT { MATCH (a)<--(y) RETURN DISTINCT y }, COUNT { MATCH (a)--(z) RETURN DISTINCT z }""",
    ),
    *_mirrored("`*1..5`", "-[:R*1..5]->"),
    *_mirrored("three hops", "-[:R]->()-[:R]->()-[:R]->"),
)


class Measured(NamedTuple):
    ms: float
    rows: list[str]
    first_run_ms: float


def measure(statement: str, setup: tuple[str, ...], earlier: str | None = None) -> Measured | None:
    """Measure a statement. Return None as soon as a run exceeds the limit."""
    times, rows = [], []
    with built((*GRAPH, *setup), {}) as database:
        try:
            for _ in range(ROUNDS):
                if earlier is not None:
                    database.execute(earlier, timeout_ms=1_000 * LIMIT_SECONDS)
                started = time.process_time()
                rows = database.execute(statement, timeout_ms=1_000 * LIMIT_SECONDS).rows
                times.append(time.process_time() - started)
            first = first_run_ms(partial(database.execute, statement, timeout_ms=1_000 * LIMIT_SECONDS), [database])
        except DeadlineExceeded:
            return None
    return Measured(1e3 * median(times), sorted(repr(tuple(row)) for row in rows), first)


def table() -> Table:
    """Measure all cases. Exit if a statement and its twin return different rows."""
    rows: Table = [["Statement; its twin", "Statement, ms", "Twin, ms", "Statement's first run, ms"]]
    for case in CASES:
        found = measure(case.statement, case.setup, case.earlier)
        expected = measure(case.twin, case.setup) if case.twin else None
        if found and expected and found.rows != expected.rows:
            raise SystemExit(f"{case.name}: the statement and its twin return different rows.")
        own, twin = (rounded(result.ms) if result else f"over {LIMIT_SECONDS} s" for result in (found, expected))
        rows.append([case.name, own, twin if case.twin else "has none", rounded(found.first_run_ms) if found else ""])
    return rows


def workload(stores: Stores) -> Workload:
    """Return the statements and their twins, for ``bench against``. Each has a database of its own."""
    databases: dict[str, memoradb.Database] = {}

    @contextmanager
    def prepared(name: str, text: str, setup: tuple[str, ...], earlier: str | None) -> Generator[Run]:
        if name not in databases:
            databases[name] = stores.enter_context(built((*GRAPH, *setup), {}))
        execute = partial(databases[name].execute, timeout_ms=stores.timeout_ms)
        if earlier is not None:
            execute(earlier)
        yield lambda: execute(text).rows

    statements = {}
    for case in CASES:
        statements[case.name] = partial(prepared, case.name, case.statement, case.setup, case.earlier)
        if case.twin:
            name = f"{case.name} (the twin)"
            statements[name] = partial(prepared, name, case.twin, case.setup, None)
    return Workload(statements)


def main() -> None:
    print(markdown(table()))
