"""Measures what a long statement costs a server while other clients are active, and how long lookups wait. Linux only.

    python -m bench mixed overlap [--against COMMIT] [--stores DIR] [--only grouping,paths]

The graph has 200,000 people with 1.6 million relationships, 4,000 long texts, 20,000 vectors without an index, and
20,000 memories. Each statement is sent by one client, by several, and by one beside lookups that arrive at random
times. The server's processor time for it is given as a multiple of its time alone, less the lookups' own cost.

``--against`` also runs a server of another commit, and prints the lookups' 99th percentile on both. Only
``make bench-manual ONLY=overlap`` saves results.
"""

from __future__ import annotations

import argparse
import shutil
import statistics
from collections import defaultdict
from collections.abc import Generator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import count, product
from pathlib import Path
from random import Random
from typing import Final

import numpy as np

import memoradb
from bench.against.commits import resolved, source_of
from bench.manual.pages import Table, show
from bench.report import ROUNDS, alternate
from bench.users.run import sentence

from .load import Load
from .servers import TOKEN, Memora, Meter, loaded, scratch, wait_until_idle
from .workload import Client, Operation, Parameters

PERSONS: Final = 200_000
DIMENSIONS: Final = 384
CLIENTS: Final = (2, 8, 64)
RATES: Final = (50, 500)
"""Lookups a second."""
LOOKUP_CLIENTS: Final = 8
NEW_TEXT_CLIENTS: Final = 20
ROUND_SECONDS: Final = 1.5

LOOKUP: Final = Operation(0, "MATCH (p:P {no: $no}) RETURN p.age, p.city")
NEW_TEXT: Final = "MATCH (p:P {no: 1})-[:K]->(f)-[:K]->(g) WHERE f.age < g.age RETURN count(*)"
_GROUPING: Final = "RETURN b.city AS c, count(DISTINCT a) AS n ORDER BY n DESC, c LIMIT 5"
READS: Final = {
    "grouping": f"MATCH (a:P)-[:K]->(b) WHERE a.age = 30 {_GROUPING}",
    "longer grouping": f"MATCH (a:P)-[:K]->(b) WHERE a.age < 30 {_GROUPING}",
    "long texts": "MATCH (d:Text) WHERE toLower(d.body) CONTAINS $word RETURN count(*)",
    "exact vector ranking": "MATCH (d:Point) RETURN d.no ORDER BY vector.similarity.cosine(d.v, $v) DESC LIMIT 10",
    "paths": "MATCH p = (:P {no: $no})-[:K*1..6]->(b) WHERE b.age = 30 RETURN max(length(p) + b.no)",
    "context": "CALL memory.context($question, {words: 1000}) YIELD text RETURN text",
}
COMMIT: Final = "large commit"
STATEMENTS: Final = READS | {COMMIT: "MATCH (p:P) WHERE p.age < 40 SET p.seen = $no"}


def fill(server: Memora, persons: int, folder: Path) -> None:
    """Create the database that ``STATEMENTS`` and ``LOOKUP`` read."""
    rng, words = np.random.default_rng(1), Random(1)
    people = np.column_stack([np.arange(persons), rng.integers(18, 90, persons), rng.integers(500, size=persons)])
    texts = [sentence(words, 1_000) for _ in range(persons // 50)]
    points = list(enumerate(rng.normal(size=(persons // 10, DIMENSIONS)).tolist()))
    with server.running(folder), memoradb.connect(server.url, token=TOKEN) as database:
        database.execute("CREATE CONSTRAINT FOR (p:P) REQUIRE p.no IS UNIQUE")
        for clauses, rows in (
            ("CREATE (:P {no: row[0], age: row[1], city: 'city ' + toString(row[2])})", people.tolist()),
            (
                "MATCH (a:P {no: row[0]}) MATCH (b:P {no: row[1]}) CREATE (a)-[:K]->(b)",
                rng.integers(persons, size=(8 * persons, 2)).tolist(),
            ),
            ("CREATE (:Text {body: row})", texts),
            ("CREATE (:Point {no: row[0], v: vector(row[1])})", list(map(list, points))),
        ):
            for first in range(0, len(rows), 10_000):
                database.execute(f"UNWIND $rows AS row {clauses}", {"rows": rows[first : first + 10_000]})
        for session in range(persons // 1_000):
            messages = [{"role": role, "content": sentence(words, 20)} for role in ("user", "assistant") * 50]
            database.memory.add(messages, session=str(session))
        database.execute("CALL db.checkpoint()")


class Overlap:
    """Measures the statements on our server, and the lookups beside them on all ``servers``. Ours is the first."""

    def __init__(self, servers: Sequence[Memora], scale: float) -> None:
        self._servers, self._scale = servers, scale
        self._persons = round(PERSONS * scale)
        self._vector = np.random.default_rng(2).normal(size=DIMENSIONS).tolist()
        self._seeds = count()
        self._lookups: dict[tuple[str, int, Memora], Load] = {}
        """The lookups beside each statement, by rate and server."""

    @contextmanager
    def running(self, stores: str) -> Generator[None]:
        with scratch(stores) as folder, ExitStack() as stack:
            for server in self._servers:
                name = f"overlap-{self._persons}-{server.name}"
                original = loaded(Path(stores or folder, name), partial(fill, server, self._persons))
                stack.enter_context(server.running(shutil.copytree(original, folder / server.name)))
            wait_until_idle()
            yield

    def _load(self, server: Memora, operation: Operation, clients: int, rate: int | None = None) -> Load:
        def choose(rng: Random) -> tuple[Operation, Parameters]:
            # The same start for all paths, or their number would differ between the loads.
            no = 1 if operation.cypher == READS["paths"] else rng.randrange(self._persons)
            values = {"no": no, "v": self._vector, "word": sentence(rng, 2), "question": sentence(rng, 8)}
            return operation, {name: value for name, value in values.items() if f"${name}" in operation.cypher}

        return Load(server, server.client, clients, choose, rate)

    def _run(self, load: Load, beside: Load | None = None) -> Load:
        seconds = ROUND_SECONDS * self._scale
        load.run(seconds, seconds / 10, next(self._seeds), beside)
        if errors := load.errors + (beside.errors if beside else []):
            raise errors[0]
        return load

    def costs(self, names: Sequence[str]) -> Table:
        """Return each statement's cost alone, its multiples under overlap, and the lookups' latency."""
        ours = self._servers[0]
        several = [f"{clients} clients" for clients in CLIENTS]
        beside = [f"Beside {rate} lookups a second" for rate in RATES]
        waits = [f"Lookups' 99th percentile at {rate}, ms" for rate in RATES]
        table: Table = [["", "Server CPU alone, ms", *several, *beside, f"Elapsed time beside {RATES[-1]}", *waits]]
        lookup_ms = {rate: self._run(self._load(ours, LOOKUP, LOOKUP_CLIENTS, rate)).processor_ms for rate in RATES}
        for name in names:
            rounds = [self._round(name, lookup_ms) for _ in range(ROUNDS)]
            medians = [statistics.median(figures) for figures in zip(*rounds, strict=True)]
            if name == COMMIT:  # writers run one at a time, and only queue
                medians[1:1] = [""] * len(CLIENTS)
            table.append([name, *medians, *(self._lookups[name, rate, ours].percentile_ms(99) for rate in RATES)])
        return table

    def _round(self, name: str, lookup_ms: dict[int, float]) -> list[float]:
        ours, statement = self._servers[0], Operation(0, STATEMENTS[name])
        alone = self._run(self._load(ours, statement, 1))
        figures, slowdowns = [alone.processor_ms], []
        for clients in CLIENTS if name in READS else ():
            figures.append(self._run(self._load(ours, statement, clients)).processor_ms / alone.processor_ms)
        for rate, server in product(RATES, self._servers):
            lookups = self._lookups.setdefault((name, rate, server), self._load(server, LOOKUP, LOOKUP_CLIENTS, rate))
            before = lookups.succeeded
            load = self._run(self._load(server, statement, 1), lookups)
            if server is ours:
                own_ms = load.processor_ms - (lookups.succeeded - before) * lookup_ms[rate] / load.succeeded
                figures.append(own_ms / alone.processor_ms)
                slowdowns.append(load.mean_ms / alone.mean_ms)
        return [*figures, slowdowns[-1]]

    def latencies(self) -> Table:
        """Return the latency of the lookups that ``costs`` has measured, on each server."""
        percentiles = {"Median": 50, "99th percentile": 99}
        head = [f"{words}, {server.name}, ms" for words in percentiles for server in self._servers]
        rows: dict[tuple[str, int], list[float]] = defaultdict(list)
        for percent, ((name, rate, _), lookups) in product(percentiles.values(), self._lookups.items()):
            rows[name, rate].append(lookups.percentile_ms(percent))
        return [["Beside", "Lookups a second", *head], *([*key, *times] for key, times in rows.items())]

    def new_text(self) -> list[object]:
        """Return a row with the cost of a text that clients send in turn, and its multiple if they do so together."""
        ours = self._servers[0]
        with ExitStack() as stack, ThreadPoolExecutor(NEW_TEXT_CLIENTS) as pool:
            clients = [stack.enter_context(ours.client()) for _ in range(NEW_TEXT_CLIENTS)]

            def processor_ms(is_together: bool) -> float:
                text = f"{NEW_TEXT} AS n{next(self._seeds)}"

                def send(ask: Client) -> object:
                    return ask(Operation(0, text), {})

                meter = Meter(ours.pid)
                list(pool.map(send, clients) if is_together else map(send, clients))
                return 1e3 * meter.seconds() / len(clients)

            works = {"in turn": lambda: processor_ms(False), "together": lambda: processor_ms(True)}
            in_turn, together = alternate(works, 5 * ROUNDS).values()
        return [in_turn, together / in_turn]


def table(stores: str, against: str = "", names: Sequence[str] = tuple(STATEMENTS), scale: float = 1.0) -> Table:
    """Measure on new copies of the database. The comparison with another commit and the new text are only printed."""
    servers = [Memora()]
    if against:
        servers.append(Memora(commit := resolved(against), source_of(commit)))
    overlap = Overlap(servers, scale)
    with overlap.running(stores):
        costs = overlap.costs(names)
        show([["Server CPU in turn, ms", f"A new text from {NEW_TEXT_CLIENTS} clients at once"], overlap.new_text()])
    if against:
        show(overlap.latencies())
    return costs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--stores", default="", help="a folder that keeps the filled store between runs")
    parser.add_argument("--against", default="", help="a commit whose server also answers the lookups")
    parser.add_argument("--only", default="", help="the names of some statements, with commas")
    options = parser.parse_args()
    names = options.only.split(",") if options.only else list(STATEMENTS)
    if not set(names) <= STATEMENTS.keys():
        parser.error(f"The statements are {', '.join(STATEMENTS)}.")
    show(table(options.stores, options.against, names))
