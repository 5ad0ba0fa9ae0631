"""Walks a linked list beside SQLite's and DuckDB's recursive queries, and Ladybug.

    python -m bench paths --linked-list

The peers run on one thread, and SQLite has an index of the edges by their source. Ladybug is left out if it is not
installed. Times are medians of processor time, and memory is the peak of the allocations during a statement.
"""

from __future__ import annotations

import csv
import sqlite3
import time
import tracemalloc
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import memoradb
from bench import first_run
from bench.manual.pages import Table
from bench.report import ROUNDS, alternate

from .graphs import Graph, chain

NODES: Final = 20_000
LADYBUG_TIMEOUT_MS: Final = 10_000

Answer = Callable[[], Sequence[Any]]


@dataclass(frozen=True)
class Question:
    memql: str
    """With ``HOPS`` for the repetition, and ``LAST`` for the id of the last node."""
    sql: str
    """Reads ``walk(node, hops)``."""
    ladybug: str | None = None
    """Its spelling, if that differs."""


_WALK: Final = """WITH RECURSIVE walk(node, hops) AS (
    SELECT 0, 0 UNION ALL SELECT target, hops + 1 FROM walk JOIN edge ON source = node)"""

QUESTIONS: Final = {
    "walk": Question("MATCH (:N {id: 0})-[:R HOPS]->(b:N) RETURN sum(b.id)", "SELECT sum(node) FROM walk"),
    "count": Question("MATCH (:N {id: 0})-[:R HOPS]->(b:N) RETURN count(*)", "SELECT count(*) - 1 FROM walk"),
    "distinct ends": Question(
        "MATCH (:N {id: 0})-[:R HOPS]->(b:N) RETURN count(DISTINCT b.id)", "SELECT count(DISTINCT node) - 1 FROM walk"
    ),
    "last node": Question(
        "MATCH (:N {id: 0})-[:R HOPS]->(b:N) WHERE NOT (b)-[:R]->() RETURN b.id",
        "SELECT node FROM walk WHERE NOT EXISTS (SELECT 1 FROM edge WHERE source = node)",
    ),
    "shortest path": Question(
        "MATCH p = shortestPath((:N {id: 0})-[:R HOPS]->(:N {id: LAST})) RETURN size(nodes(p)) - 1",
        "SELECT min(hops) FROM walk WHERE node = LAST",
        "MATCH p = (:N {id: 0})-[:R* SHORTEST 1..LAST]->(:N {id: LAST}) RETURN length(p)",
    ),
}


def _opened(stack: ExitStack, nodes: int) -> memoradb.Database:
    folder = Path(stack.enter_context(TemporaryDirectory()))
    Graph(chain, nodes).write(folder)
    return stack.enter_context(memoradb.open(folder))


def _memoradb(database: memoradb.Database, nodes: int) -> Callable[[Question], Sequence[Any]]:
    return lambda asked: database.execute(asked.memql.replace("HOPS", "*").replace("LAST", str(nodes - 1))).rows[0]


def _sql(connection: Any, nodes: int) -> Callable[[Question], Sequence[Any]]:
    return lambda asked: connection.execute(f"{_WALK} {asked.sql}".replace("LAST", str(nodes - 1))).fetchone()


def _sqlite(stack: ExitStack, nodes: int) -> Callable[[Question], Sequence[Any]]:
    connection = stack.enter_context(closing(sqlite3.connect(":memory:")))
    connection.execute("CREATE TABLE edge(source INTEGER, target INTEGER)")
    connection.executemany("INSERT INTO edge VALUES (?, ?)", chain(nodes))
    connection.execute("CREATE INDEX by_source ON edge(source, target)")
    return _sql(connection, nodes)


def _duckdb(stack: ExitStack, nodes: int) -> Callable[[Question], Sequence[Any]]:
    connection = stack.enter_context(import_module("duckdb").connect(config={"threads": 1}))
    connection.execute(f"CREATE TABLE edge AS SELECT i AS source, i + 1 AS target FROM range({nodes - 1}) AS ids(i)")
    return _sql(connection, nodes)


def _ladybug(stack: ExitStack, nodes: int) -> Callable[[Question], Sequence[Any]]:
    ladybug = import_module("ladybug")
    folder = Path(stack.enter_context(TemporaryDirectory()))
    database = stack.enter_context(closing(ladybug.Database(str(folder / "graph"), buffer_pool_size=1 << 30)))
    connection = stack.enter_context(closing(ladybug.Connection(database, num_threads=1)))
    connection.execute("CREATE NODE TABLE N(id INT64, PRIMARY KEY(id))")
    connection.execute("CREATE REL TABLE R(FROM N TO N)")
    for name, rows in {"N": zip(range(nodes)), "R": chain(nodes)}.items():
        with (folder / f"{name}.csv").open("w", newline="") as file:
            csv.writer(file).writerows(rows)
        connection.execute(f"COPY {name} FROM '{folder.as_posix()}/{name}.csv' (header = false)")
    connection.execute(f"CALL var_length_extend_max_depth = {nodes}")
    connection.set_query_timeout(LADYBUG_TIMEOUT_MS)

    def answer(asked: Question) -> Sequence[Any]:
        text = (asked.ladybug or asked.memql).replace("HOPS", "*1..LAST").replace("LAST", str(nodes - 1))
        return connection.execute(text).get_next()

    return answer


def _time_ms(answer: Answer) -> float:
    started = time.process_time()
    answer()
    return 1e3 * (time.process_time() - started)


def _peak_mb(answer: Answer) -> float:
    tracemalloc.start()
    try:
        answer()
        return tracemalloc.get_traced_memory()[1] / 1e6
    finally:
        tracemalloc.stop()


def _slow_peer(answer: Answer, expected: Sequence[Any]) -> float | str:
    """Time a single run, which takes seconds."""
    started = time.process_time()
    try:
        found = answer()
    except RuntimeError:  # Ladybug has run out of time or memory
        return "failed"
    return 1e3 * (time.process_time() - started) if tuple(found) == tuple(expected) else "wrong answer"


def table(nodes: int = NODES, rounds: int = ROUNDS, with_slow_peers: bool = True) -> Table:
    """Measure each question on a list of ``nodes`` nodes, and on one that is ten times as long."""
    with ExitStack() as stack:
        database = _opened(stack, nodes)
        systems = {"MemoraDB": _memoradb(database, nodes), "SQLite": _sqlite(stack, nodes)}
        systems["Tenfold"] = _memoradb(_opened(stack, 10 * nodes), 10 * nodes)
        slow = {"DuckDB": _duckdb(stack, nodes)} if with_slow_peers else {}
        if with_slow_peers and find_spec("ladybug") is not None:
            slow["Ladybug"] = _ladybug(stack, nodes)
        rows: Table = [["Question", *(f"{name}, ms" for name in (*systems, *slow)), "Tenfold, MB", first_run.TITLE]]
        for name, question in QUESTIONS.items():
            expected = systems["SQLite"](question)
            if tuple(systems["MemoraDB"](question)) != expected:
                raise SystemExit(f"MemoraDB and SQLite disagree about {name}.")
            works = {system: partial(_time_ms, partial(ask, question)) for system, ask in systems.items()}
            times = alternate(works, rounds)
            others = [_slow_peer(partial(ask, question), expected) for ask in slow.values()]
            first = first_run.first_run_ms(partial(systems["MemoraDB"], question), [database])
            rows.append([name, *times.values(), *others, _peak_mb(partial(systems["Tenfold"], question)), first])
    return rows
