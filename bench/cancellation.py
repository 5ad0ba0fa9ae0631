"""Measures how long expensive statements keep running after they are cancelled.

    python bench/cancellation.py [--rows N] [--persons N] [--cancels N] [--seed N] [--where] [STATEMENT ...]

Each statement is measured in two ways:

* *looks*: it runs to completion while the thread's CPU time is recorded at every cancellation check. The latency
  distribution follows from the intervals between checks and is independent of machine load. ``--where`` prints the
  source locations around the longest interval.
* *cancels*: another thread repeatedly cancels it at a random point. The figure is the wall time from ``cancel()`` until
  ``Cancelled`` is raised.

The first row is a plain Python loop with frequent checks, which gives the lower bound set by the OS and interpreter.

In the generated graph each person follows ten others, and twenty hubs are each followed by a tenth of all persons.
"""

from __future__ import annotations

import argparse
import bisect
import itertools
import random
import threading
import time
import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

import memoradb
from memoradb.core.cancellation import Cancellation
from memoradb.core.clock import SystemClock
from memoradb.core.errors import Cancelled
from memoradb.memql.session import Options

_ROWS: Final = "UNWIND range(1, $rows / 1000) AS i UNWIND range(1, 1000) AS j WITH 1000 * i + j AS x"
_TWO_HOPS: Final = "MATCH (a:Person)-[:FOLLOWS]->(b:Person)-[:FOLLOWS]->(c:Person)"

GRAPH: Final = (
    "CREATE INDEX person_id FOR (n:Person) ON (n.id)",
    "UNWIND range(0, $persons - 1) AS i "
    "CREATE (:Person {id: i, age: 18 + i * 7919 % 60, name: 'person ' + toString(i * 104729 % 50021)})",
    "MATCH (a:Person) UNWIND range(1, 10) AS k "
    "MATCH (b:Person {id: (a.id * 7919 + k * k * 104729 + 31 * k) % $persons}) CREATE (a)-[:FOLLOWS {since: k}]->(b)",
    "MATCH (b:Person) WHERE b.id < 20 MATCH (a:Person) WHERE (a.id * 31 + b.id) % 10 = 0 "
    "CREATE (a)-[:FOLLOWS {since: 0}]->(b)",
)

STATEMENTS: Final = {
    "sort integers": f"{_ROWS} RETURN x ORDER BY x * 7919 % 10000019 SKIP $rows - 3",
    "sort two keys": f"{_ROWS} RETURN x ORDER BY x % 1000, x * 7919 % 10000019 DESC SKIP $rows - 3",
    "sort strings": f"{_ROWS} WHERE x % 10 = 0 RETURN x ORDER BY toString(x * 7919 % 10000019) SKIP $rows / 10 - 3",
    "sort lists": f"{_ROWS} WHERE x % 10 = 0 RETURN x ORDER BY [x % 7, x] SKIP $rows / 10 - 3",
    "top of many": f"{_ROWS} RETURN x ORDER BY x * 7919 % 10000019 SKIP 100000 LIMIT 3",
    "group, few": f"{_ROWS} WITH x % 1000 AS k, count(*) AS n, max(x) AS m RETURN max(n), max(m)",
    "group, many": f"{_ROWS} WITH x * 7919 % 3000017 AS k, sum(x) AS n RETURN max(n)",
    "group by strings": f"{_ROWS} WHERE x % 10 = 0 WITH toString(x % 300007) AS k, sum(x) AS n RETURN max(n)",
    "distinct": f"{_ROWS} WITH DISTINCT x * 7919 % 5000011 AS k RETURN sum(k)",
    "count distinct": f"{_ROWS} RETURN count(DISTINCT x * 7919 % 5000011)",
    "count distinct in groups": f"{_ROWS} WITH x % 1000 AS k, count(DISTINCT x % 70001) AS n RETURN max(n)",
    "collect": f"{_ROWS} WITH collect(x) AS xs RETURN xs[5]",
    "collect in groups": f"{_ROWS} WITH x % 1000 AS k, collect(x) AS xs RETURN max(xs[5])",
    "collect and unwind": f"{_ROWS} WITH collect(x) AS xs UNWIND xs AS y RETURN sum(y)",
    "collect and comprehend": f"{_ROWS} WITH collect(x) AS xs RETURN size([y IN xs WHERE y % 3 = 0 | y * 2])",
    "reduce": f"{_ROWS} WHERE x % 50 = 0 WITH collect(x) AS xs RETURN reduce(s = 0, y IN xs | (s * 31 + y) % 1000003)",
    "sort a list": f"{_ROWS} WITH collect(x * 7919 % 10000019) AS xs RETURN reverse(xs)[3], size(xs + xs)",
    "percentile": f"{_ROWS} RETURN percentileCont(x * 7919 % 10000019, 0.5)",
    "strings": (
        f"{_ROWS} WHERE x % 5 = 0 WITH toUpper(reverse(replace(toString(x), '1', 'one '))) AS s "
        "WHERE s CONTAINS 'ENO' AND s =~ '.*E.*O.*' RETURN count(*), max(size(split(s, ' ')))"
    ),
    "large rows": f"{_ROWS} WHERE x % 10 = 0 RETURN x, toString(x) AS s, [x, x + 1] AS xs",
    "two hops, one predicate": f"{_TWO_HOPS} WHERE a.age + c.age = 60 RETURN count(*)",
    "two hops, grouped by pairs of ages": f"{_TWO_HOPS} WITH a.age AS x, c.age AS y, count(*) AS n RETURN max(n)",
    "two hops, distinct pairs": f"{_TWO_HOPS} WHERE a.age < 20 WITH DISTINCT a, c RETURN count(*)",
    "two hops, collected": f"{_TWO_HOPS} WHERE a.age < 20 WITH a, collect(c.name) AS names RETURN max(size(names))",
    "two halves of a circle": (
        f"{_TWO_HOPS}-[:FOLLOWS]->(d:Person)-[:FOLLOWS]->(a) WHERE a.age = 30 AND c.age = 40 RETURN count(*)"
    ),
    "triangles": f"{_TWO_HOPS}-[:FOLLOWS]->(a) RETURN count(*)",
    "join of values": (
        "MATCH (a:Person)-[:FOLLOWS]->(b:Person) MATCH (c:Person)-[:FOLLOWS]->(d:Person) "
        "WHERE b.name = c.name AND a.age < 21 AND a.age + d.age = 50 RETURN count(*)"
    ),
    "join of all with all": "MATCH (a:Person), (b:Person) WHERE a.id < 1000 AND a.id * 7 + b.id = 9999 RETURN count(*)",
    "relationships sorted": (
        "MATCH (a:Person)-[r:FOLLOWS]->(b:Person) RETURN a.id ORDER BY b.name, r.since, a.id SKIP 500000 LIMIT 3"
    ),
    "optional match": (
        "MATCH (a:Person) OPTIONAL MATCH (a)-[:FOLLOWS]->(b:Person)-[:FOLLOWS]->(c:Person) WHERE a.age = c.age "
        "RETURN count(c), count(DISTINCT b)"
    ),
    "exists for each row": (
        "MATCH (a:Person)-[:FOLLOWS]->(b:Person) WHERE EXISTS { MATCH (b)-[:FOLLOWS]->(c) WHERE c.age + a.age = 50 } "
        "RETURN count(*)"
    ),
    "trails": "MATCH (a:Person {id: 7})-[:FOLLOWS*1..7]->(b:Person) RETURN count(*)",
    "paths": "MATCH p = (a:Person {id: 7})-[:FOLLOWS*1..5]->(b:Person) RETURN max(size([n IN nodes(p) | n.age]))",
    "reachability of all": "MATCH (a:Person)-[:FOLLOWS*1..4]->(b:Person) WHERE a.id % 100 = 0 RETURN count(DISTINCT b)",
    "reachable pairs": (
        "MATCH (a:Person)-[:FOLLOWS*1..6]->(b:Person) WHERE a.id < 300 AND b.id % 50 = 0 "
        "WITH DISTINCT a, b RETURN count(*)"
    ),
    "shortest paths": (
        "MATCH (a:Person), (b:Person) WHERE a.id < 30 AND b.id > $persons - 30 "
        "MATCH p = shortestPath((a)-[:FOLLOWS*]->(b)) RETURN max(length(p))"
    ),
    "all shortest paths": (
        "MATCH (a:Person), (b:Person) WHERE a.id < 30 AND b.id > $persons - 30 "
        "MATCH p = allShortestPaths((a)-[:FOLLOWS*]->(b)) RETURN count(p)"
    ),
    "create nodes": f"{_ROWS} WHERE x % 20 = 0 CREATE (:Made {{id: x, name: toString(x)}})",
    "create relationships": "MATCH (a:Person)-[:FOLLOWS]->(b:Person) WHERE a.age < 35 CREATE (b)-[:FOLLOWED]->(a)",
    "merge nodes": f"{_ROWS} WHERE x % 100 = 0 MERGE (m:Merged {{id: x % 50000}}) SET m.seen = x",
    "set": "UNWIND range(1, 5) AS i MATCH (a:Person) SET a.mark = a.id * i",
    "delete": "MATCH (a:Person)-[r:FOLLOWS]->(b:Person) WHERE a.age < 40 DELETE r",
}
"""The statements that write are run in transactions that are rolled back."""

_WRITING: Final = ("create nodes", "create relationships", "merge nodes", "set", "delete")


class Looks(Cancellation):
    """Records the thread's CPU time at each cancellation check and, with ``where``, the call site."""

    def __init__(self, where: bool = False) -> None:
        super().__init__(SystemClock())
        self.at_ns: list[int] = [time.thread_time_ns()]
        self._where = where
        self._last = "the beginning"
        self._longest = 0
        self.between = ""

    def check(self) -> None:
        self.at_ns.append(time.thread_time_ns())
        super().check()
        if self._where:
            self._note(_place())
            self.at_ns.append(time.thread_time_ns())

    def end(self) -> None:
        """Record the end of the statement."""
        self.at_ns.append(time.thread_time_ns())
        self._note("the end")

    def _note(self, place: str) -> None:
        interval = self.at_ns[-1] - self.at_ns[-2]
        if interval > self._longest:
            self._longest, self.between = interval, f"{self._last} -> {place}"
        self._last = place


def _place() -> str:
    """Describe the innermost stack frames of a check, skipping wrappers."""
    passing = ("context.py", "cancellation.py", "profile.py")
    frames = [frame for frame in traceback.extract_stack(limit=16) if not frame.filename.endswith(passing)]
    return " < ".join(f"{f.filename.rpartition('/')[2]}:{f.lineno}" for f in reversed(frames[-4:]))


def waits_ms(intervals: Sequence[int], shares: Sequence[float]) -> list[float]:
    """Return quantiles of the time from a uniformly random moment to the next check.

    A moment falls into an interval g with probability g / total, and then waits at most w with probability min(g, w) /
    g. Hence P(wait <= w) = sum(min(g, w)) / total.
    """
    ordered = sorted(intervals)
    below = [0, *itertools.accumulate(ordered)]
    total = max(below[-1], 1)

    def waiting_at_most(wait: float) -> float:
        place = bisect.bisect_left(ordered, wait)
        return (below[place] + wait * (len(ordered) - place)) / total

    found: list[float] = []
    for share in shares:
        low, high = 0.0, float(ordered[-1])
        for _ in range(60):
            middle = (low + high) / 2
            low, high = (middle, high) if waiting_at_most(middle) < share else (low, middle)
        found.append(high / 1e6)
    return found


Work = Callable[[Cancellation], object]
"""A function that checks for cancellation while it runs."""


def statement(database: memoradb.Database, text: str, parameters: dict[str, Any], writes: bool) -> Work:
    """Return a function that runs a statement and rolls back its writes."""

    def run(cancellation: Cancellation) -> None:
        options = Options(cancellation=cancellation)
        if not writes:
            database.execute(text, parameters, options=options)
            return
        with database.storage.begin() as transaction:
            try:
                database.query_engine.execute(text, parameters, transaction=transaction, options=options)
            finally:
                transaction.rollback()

    return run


def reference(cancellation: Cancellation) -> None:
    """Run a plain Python loop that checks for cancellation a few thousand times per second."""
    total = 0
    for i in range(20_000_000):
        total += i & 7
        if not i & 4_095:
            cancellation.check()


@dataclass(frozen=True)
class Measured:
    """The cancellation latencies of one statement, in milliseconds."""

    seconds: float
    looks: tuple[float, float, float]
    cancels: list[float]
    between: str

    def line(self, name: str) -> str:
        """Format one row of the table."""
        text = f"{name:36}{self.seconds:8.2f}" + "".join(f"{ms:9.1f}" for ms in self.looks) + "  "
        if self.cancels:
            text += "".join(f"{ms:9.1f}" for ms in (*quantiles(self.cancels), self.cancels[-1]))
        return text


def quantiles(ordered: Sequence[float]) -> tuple[float, float]:
    """Return the median and the 99th percentile of sorted values."""
    return ordered[len(ordered) // 2], ordered[int(len(ordered) * 0.99)]


def measured(work: Work, cancels: int, chance: random.Random, where: bool) -> Measured:
    """Run ``work`` once to completion, then cancel it ``cancels`` times."""
    looks = Looks(where)
    work(looks)
    looks.end()
    at = looks.at_ns
    intervals = [b - a for a, b in itertools.pairwise(at)]
    half, most = waits_ms(intervals, (0.5, 0.99))
    seconds = (at[-1] - at[0]) / 1e9
    tried = (cancelled_ms(work, chance.random() * seconds) for _ in range(cancels))
    found = sorted(ms for ms in tried if ms is not None)
    return Measured(seconds, (half, most, max(intervals) / 1e6), found, looks.between)


def cancelled_ms(work: Work, after_s: float) -> float | None:
    """Return the milliseconds from ``cancel()`` until the work stops, or None if it finished first."""
    cancellation = Cancellation(SystemClock())
    ended: list[float] = []

    def run() -> None:
        try:
            work(cancellation)
        except Cancelled:
            ended.append(time.perf_counter())

    thread = threading.Thread(target=run)
    thread.start()
    thread.join(after_s)
    asked = time.perf_counter()
    cancellation.cancel()
    thread.join()
    return (ended[0] - asked) * 1e3 if ended else None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=5_000_000)
    parser.add_argument("--persons", type=int, default=100_000)
    parser.add_argument("--cancels", type=int, default=10)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--where", action="store_true", help="name the places of the longest interval")
    parser.add_argument("statements", nargs="*")
    given = parser.parse_args()
    chance = random.Random(given.seed)
    parameters = {"rows": given.rows, "persons": given.persons}
    all_cancels: list[float] = []
    with memoradb.open(None) as database:
        for text in GRAPH:
            database.execute(text, {"persons": given.persons} if "$persons" in text else {})
        print(f"{'':36}{'':8}  waits by looks, ms:         cancels, ms:")
        print(f"{'':36}{'CPU s':>8}{'50 %':>9}{'99 %':>9}{'max':>9}  {'50 %':>9}{'99 %':>9}{'max':>9}")
        print(measured(reference, 4 * given.cancels, chance, False).line("reference: a loop that looks"), flush=True)
        for name, text in STATEMENTS.items():
            if given.statements and name not in given.statements:
                continue
            used = {key: value for key, value in parameters.items() if f"${key}" in text}
            found = measured(statement(database, text, used, name in _WRITING), given.cancels, chance, given.where)
            all_cancels += found.cancels
            print(found.line(name), flush=True)
            if given.where:
                print(f"    {found.between}", flush=True)
    if all_cancels:
        all_cancels.sort()
        half, most = quantiles(all_cancels)
        print(f"all {len(all_cancels)} cancels: median {half:.1f} ms, 99th percentile {most:.1f} ms")


if __name__ == "__main__":
    main()
