"""Compares hot statements with the same statements in batches, on the neighbours of one node."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import product
from typing import Any, Final

import memoradb
from bench.report import Row, alternate
from memoradb.core.limits import QUERY_MEMORY_BYTES
from memoradb.memql.options import Options

from .calls import graph

ROW_COUNTS: Final = (10, 50, 250)
LENGTHS: Final = {"short": 4, "long": 768}
"""The items of each list and vector, and the words of each text."""
JOBS: Final = 30_000

IN_BATCHES: Final = Options(memory_bytes_max=QUERY_MEMORY_BYTES)
"""Runs the same cached plan in batches. With the compiler's switch off, each run would be planned again."""
NEIGHBOURS: Final = "MATCH p = (o:Owner {id: 1})-[r:HAS]->(n)"

CLAUSES: Final = (
    "RETURN n.iso ORDER BY vector.similarity.cosine(n.list, $list) DESC LIMIT 5",
    "RETURN n.iso ORDER BY vector.similarity.cosine(n.vector, o.list) DESC LIMIT 5",
    "WHERE NOT n.iso IN $seen RETURN count(*)",
    "WHERE any(key IN $seen WHERE key = n.iso) RETURN count(*)",
    "WHERE n.at > datetime() - duration('P9000D') RETURN count(*)",
    "WHERE n.iso <> string.regexReplace(o.prefix, '[0-4]', 'x') RETURN count(*)",
    "OPTIONAL MATCH (n)-[:NONE]->(m) RETURN coalesce(m, n)",
    "WHERE n.list IS NOT NULL RETURN count(*)",
    "WHERE n.text IS NOT NULL RETURN count(*)",
    "WHERE n:Row|Job RETURN count(*)",
    "WHERE n.float * 2 + n.integer * 3 - 1 > 0 AND n.integer % 7 < 5 RETURN count(*)",
    "RETURN date.truncate('month', n.at), count(*)",
    "RETURN n.at.year, count(*)",
    "RETURN min(n.at), max(n.float)",
    "RETURN n.iso ORDER BY n.at DESC, n.float LIMIT 5",
    "RETURN count(DISTINCT n.list)",
    "WITH n, o.list AS list RETURN list, count(n)",
    "WITH n, $list AS list ORDER BY list, n.float RETURN n.iso LIMIT 5",
    "RETURN n.list, n.text, n.at",
    "RETURN n {.*}",
    "RETURN n",
    "RETURN p",
    "RETURN [n, r]",
    "RETURN collect(n)",
    "RETURN $list",
    "RETURN n.iso, COUNT { (n)-[:HAS]->() }, EXISTS { (n)-[:TO]->(o) }",
    "OPTIONAL MATCH (j:Job {name: n.iso}) RETURN count(j)",
    "RETURN n.iso, EXISTS { (j:Job) WHERE j.name STARTS WITH 'job1' }",
    "RETURN n.iso, EXISTS { (j:Job) WHERE j.name STARTS WITH o.prefix }",
    "RETURN n.iso, EXISTS { (j:Job) WHERE j.name > 'job2' AND j <> n }",
    "CALL () { MATCH (j:Job) WHERE j.name STARTS WITH 'job1' RETURN j LIMIT 1 } RETURN n.iso, j.name",
)
"""What follows ``NEIGHBOURS`` in the statements whose work is not that of a single function."""

_SETUP: Final = (
    "CREATE CONSTRAINT FOR (o:Owner) REQUIRE o.id IS UNIQUE",
    "CREATE (o:Owner {id: 1, list: $list, prefix: 'job1'}) WITH o MATCH (n:Row) CREATE (o)-[:HAS]->(n)",
    "MATCH (n:Row) SET n.list = [n.float] + $list[1..], n.text = n.text + $words",
    "MATCH (n:Row) SET n.vector = vector(n.list)",
    "UNWIND range(1, $jobs) AS i CREATE (:Job {name: 'job' + i})",
    "CREATE CONSTRAINT FOR (j:Job) REQUIRE j.name IS UNIQUE",
    "CALL db.awaitIndexes()",
)


def parameters(length: int) -> dict[str, Any]:
    return {"list": [item + 0.5 for item in range(length)], "seen": [f"key {item}" for item in range(length // 3)]}


def neighbourhood(rows: int, length: int, jobs: int = JOBS) -> memoradb.Database:
    """Return a database that compiles at once, in which one node has ``rows`` neighbours."""
    database = graph(rows)
    for text in _SETUP:
        database.execute(text, {"words": " Wörter" * length, "jobs": jobs, **parameters(length)})
    database.query_engine.compiler.hot_runs = 0
    return database


def clause_of(call: str) -> str:
    return f"WITH {call} AS v RETURN count(v)"


def misses_aim(row: Row) -> bool:
    """Return whether a hot run takes more than twice the time of batches, plus 0.2 ms."""
    return row.measured > 2 * row.reference + 0.2


def _milliseconds(database: memoradb.Database, text: str, given: dict[str, Any], options: Options, runs: int) -> float:
    started = time.process_time()
    for _ in range(runs):
        database.execute(text, given, options=options)
    return (time.process_time() - started) / runs * 1e3


def compare(clauses: Sequence[str], rounds: int) -> Iterator[Row]:
    """Time each clause at each size, from the run after the one that compiles it."""
    for rows, (kind, length) in product(ROW_COUNTS, LENGTHS.items()):
        with neighbourhood(rows, length) as database:
            for clause in clauses:
                given = {name: value for name, value in parameters(length).items() if f"${name}" in clause}
                mean = partial(_milliseconds, database, f"{NEIGHBOURS} {clause}", given)
                mean(IN_BATCHES, 1)
                mean(Options(), 1)
                works = {"hot": partial(mean, Options(), 1), "batches": partial(mean, IN_BATCHES, 1)}
                times = alternate(works, rounds)
                name = f"{clause} / {rows} {kind}".replace("|", r"\|")
                yield Row(name, times["hot"], times["batches"], "batches", "ms")
