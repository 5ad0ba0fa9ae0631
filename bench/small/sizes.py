"""The cases that need larger graphs than the table: times, memory and disk space, each beside its easy case."""

from __future__ import annotations

import itertools
import statistics
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Final

import numpy as np

import memoradb
from bench.parts import alone, part, resident_bytes
from bench.report import ROUNDS, Row, alternate

from .table import NAMES, open_unsynced

RUNS: Final = 7
"""The runs of a statement whose median is one sample."""

_UNTYPED: Final = {
    "one hop of any type": "MATCH (e:Entity {id: $a})-[r]-(o) RETURN type(r), o.id",
    "two hops of any type": "MATCH (e:Entity {id: $a})-[*1..2]-(o) RETURN DISTINCT o.id",
}


def milliseconds(run: Callable[[], object]) -> float:
    """Return the processor time of a call, without the background threads of the databases that are open."""
    started = time.thread_time()
    run()
    return 1e3 * (time.thread_time() - started)


def _sampler(database: memoradb.Database, text: str, before: str | None = None) -> Callable[[], float]:
    """Return a function that times a statement, with a new ``$a`` in each run. ``before`` is not timed."""
    numbers = itertools.count(1)

    def once() -> float:
        parameters = {"a": next(numbers)}
        if before:
            database.execute(before, parameters)
        return milliseconds(lambda: database.execute(text, parameters).rows)

    return lambda: statistics.median(once() for _ in range(RUNS))


def _compared(name: str, hard: Callable[[], float], easy_name: str, easy: Callable[[], float]) -> Row:
    times = alternate({"hard": hard, "easy": easy})
    return Row(name, times["hard"], times["easy"], easy_name, "ms")


def _create(database: memoradb.Database, label: str, count: int, properties: str = "") -> None:
    """Create nodes with an indexed ``id``, which ``properties`` can read as ``i``."""
    database.execute(f"UNWIND range(0, $count - 1) AS i CREATE (:{label} {{id: i{properties}}})", {"count": count})
    database.execute(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE")


def _megabytes(path: Path) -> float:
    """Return the size of a data directory without its log."""
    files = (file for file in path.rglob("*") if file.is_file() and file.relative_to(path).parts[0] != "log")
    return sum(file.stat().st_size for file in files) / 1e6


@part
def build_entities(path: str, count: int, types: int) -> float:
    """Build and query a graph with type frequencies 1, 1/2, 1/3 and so on. Return the resident megabytes."""
    random = np.random.default_rng(0)
    pairs = random.integers(count, size=(2 * count, 2))
    weights = 1 / np.arange(1, types + 1)
    codes = random.choice(types, len(pairs), p=weights / weights.sum())
    link = "UNWIND $pairs AS p MATCH (a:Entity {id: p[0]}), (b:Entity {id: p[1]}) CREATE (a)-[:$($type)]->(b)"
    with open_unsynced(Path(path)) as database:
        _create(database, "Entity", count)
        for code in range(types):
            database.execute(link, {"pairs": pairs[codes == code].tolist(), "type": f"TYPE{code}"})
        database.checkpoint()
        for text in _UNTYPED.values():
            _sampler(database, text)()
        return resident_bytes() / 1e6


def names(folder: Path, scale: float) -> Iterator[Row]:
    """Measure 50,000 nodes and 100,000 relationships with many types, and then with many keys."""
    many, few, count = folder / "many", folder / "few", int(50_000 * scale)
    resident = [alone(__name__, "build_entities", str(path), count, types) for path, types in ((many, NAMES), (few, 5))]
    yield Row("1,000 types: resident memory", resident[0], resident[1], "5 types", "MB")
    yield Row("1,000 types: directory", _megabytes(many), _megabytes(few), "5 types", "MB")
    with open_unsynced(many) as hard, open_unsynced(few) as easy:
        for name, text in (_UNTYPED | {"DETACH DELETE": "MATCH (e:Entity {id: $a}) DETACH DELETE e"}).items():
            yield _compared(f"1,000 types: {name}", _sampler(hard, text), "5 types", _sampler(easy, text))
        hard.execute("UNWIND range(1, 300) AS i CREATE (n:Other) SET n['key' + toString(i)] = i")
        text = "MATCH (e:Entity) RETURN e LIMIT 10"
        yield _compared("300 unrelated keys: ten whole nodes", _sampler(hard, text), "none", _sampler(easy, text))


def common_values(folder: Path, scale: float) -> Iterator[Row]:
    """Load and query 200,000 jobs. ``state`` has an index, and ``plain`` has the same values without one."""
    with open_unsynced(folder) as database:
        database.execute("CREATE INDEX FOR (j:Job) ON (j.id)")
        database.execute("CREATE INDEX FOR (j:Job) ON (j.state)")
        load = "UNWIND $rows AS r CREATE (:Job {id: r.id, state: r.state, plain: r.state})"
        times = []
        for start in range(0, int(200_000 * scale), 500):
            rows = [{"id": number, "state": "open"} for number in range(start, start + 500)]
            times.append(milliseconds(partial(database.execute, load, {"rows": rows})))
        first, last = statistics.median(times[:ROUNDS]), statistics.median(times[-ROUNDS:])
        yield Row("indexed common value: last batches of 200,000 rows", last, first, "first batches", "ms")
        database.execute("MATCH (j:Job) WHERE j.id % 2 = 1 SET j.state = 'done', j.plain = 'done'")
        for name, text in (
            ("set it", "MATCH (j:Job {id: 2 * $a}) SET j.state = 'done'"),
            ("find one", "MATCH (j:Job {state: 'open'}) RETURN j.id LIMIT 1"),
        ):
            plain = _sampler(database, text.replace("state", "plain"))
            yield _compared(f"indexed common value: {name}", _sampler(database, text), "no index", plain)


def ordered_scans(folder: Path, scale: float) -> Iterator[Row]:
    """Read the first rows in the order of an index."""
    with open_unsynced(folder / "large") as hard, open_unsynced(folder / "small") as easy:
        _create(hard, "Post", int(500_000 * scale))
        _create(easy, "Post", int(10_000 * scale))
        for name, text in (
            ("next page", "MATCH (p:Post) WHERE p.id > $a RETURN p.id ORDER BY p.id LIMIT 10"),
            ("newest ten", "MATCH (p:Post) RETURN p.id ORDER BY p.id DESC LIMIT 10"),
            ("maximum", "MATCH (p:Post) RETURN max(p.id)"),
        ):
            yield _compared(f"500,000 nodes: {name}", _sampler(hard, text), "10,000 nodes", _sampler(easy, text))


def commits(folder: Path, scale: float) -> Iterator[Row]:
    """Read right after a commit, among 500,000 people who know ten others each."""
    count = int(500_000 * scale)
    link = "MATCH (p:Person) MATCH (q:Person {id: (p.id * 31 + $k * $k * 7919) % $count}) CREATE (p)-[:KNOWS]->(q)"
    with open_unsynced(folder) as database:
        _create(database, "Person", count, ", name: 'person ' + toString(i)")
        for k in range(1, 11):
            database.execute(link, {"k": k, "count": count})
        database.checkpoint()
        for name, rest in (
            ("count neighbours", "(f:Person) RETURN count(f.name)"),
            ("two hops, distinct count", "(:Person)-[:KNOWS]->(f:Person) RETURN count(DISTINCT f.id)"),
            ("two hops, whole nodes", "(:Person)-[:KNOWS]->(f:Person) RETURN f"),
        ):
            text = "MATCH (p:Person {id: $a})-[:KNOWS]->" + rest
            written = _sampler(database, text, before="MATCH (p:Person {id: 0}) SET p.seen = $a")
            yield _compared(f"after a commit: {name}", written, "no commit", _sampler(database, text))


def changed_supernode(folder: Path, scale: float) -> Iterator[Row]:
    """Read at a tag with 500,000 posts, after deletes of another type and after new posts."""
    with open_unsynced(folder / "changed") as hard, open_unsynced(folder / "unchanged") as easy:
        for database in (hard, easy):
            _create(database, "Post", int(500_000 * scale))
            database.execute("CREATE (t:Tag) WITH t MATCH (p:Post) CREATE (p)-[:TAGGED]->(t)")
            database.execute("MATCH (p:Post) WHERE p.id < 30 CREATE (p)-[:CITES]->(p)")
            database.checkpoint()
        hard.execute("MATCH ()-[r:CITES]->() DELETE r")
        text = "MATCH (t:Tag) RETURN COUNT { (t)<-[:TAGGED]-() }"
        yield _compared("supernode: degree after deletes", _sampler(hard, text), "unchanged", _sampler(easy, text))
        hard.execute("MATCH (t:Tag) UNWIND range(1, 5) AS i CREATE (:Post {id: -i})-[:TAGGED]->(t)")
        text = "MATCH (:Tag)<-[:TAGGED]-(p) RETURN p.id LIMIT 5"
        yield _compared("supernode: LIMIT 5 after inserts", _sampler(hard, text), "unchanged", _sampler(easy, text))


def churn(folder: Path, scale: float) -> Iterator[Row]:
    """Give a user 20,000 sessions with a token of 200 characters and delete them, ten times."""
    random, count = np.random.default_rng(0), int(20_000 * scale)
    churned, fresh = folder / "churned", folder / "fresh"
    log_in = "MATCH (u:User) UNWIND $tokens AS token CREATE (u)-[:HAS]->(:Session {token: token})"
    for path, rounds in ((churned, 10), (fresh, 0)):
        with open_unsynced(path, history="1MB") as database:
            database.execute("CREATE (:User)-[:HAS]->(:Profile {id: 0})")
            for _ in range(rounds):
                database.execute(log_in, {"tokens": [random.bytes(100).hex() for _ in range(count)]})
                database.execute("MATCH (s:Session) DETACH DELETE s")
                database.checkpoint()
            for _ in range(3):
                database.execute("CREATE (:Note)")
                database.checkpoint()
    yield Row("200,000 deleted sessions: directory", _megabytes(churned), 10 * count * 200 / 1e6, "their tokens", "MB")
    with open_unsynced(churned, history="1MB") as hard, open_unsynced(fresh) as easy:
        text = "MATCH (:User)-[:HAS]->(p) RETURN p.id"
        yield _compared("200,000 deleted sessions: one hop", _sampler(hard, text), "none", _sampler(easy, text))


MEASURES: Final = {
    measure.__name__: measure for measure in (names, common_values, ordered_scans, commits, changed_supernode, churn)
}
