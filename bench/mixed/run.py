"""Measures a server under a mix of reads and writes, beside FalkorDB and PostgreSQL with pgvector. Linux only.

    make bench-mixed [ONLY=mixed,reports,chatbot,counter,each] [AGAINST=COMMIT] [STORES=DIR] [SERVERS=DIR]

Each server starts on the loopback address with a copy of one social graph, and the answers are compared. The peers are
left out unless ``make bench-servers`` has installed them. Only ``make bench-manual`` saves results.

- ``mixed`` sends four reads to one write, from 1, 8 and 64 clients. The servers take turns in each round.
- ``reports`` sends lookups and small writes beside statements of about 10 and 100 ms, also to ``serve --workers 2``.
- ``chatbot`` has MemoraDB answer the turns of a chatbot's users, each ``context`` and then ``add``.
- ``counter`` has eight clients add to one counter, each time in an explicit transaction.
- ``each`` gives the server's processor time for each operation, right after an unrelated write.

``AGAINST`` adds a server of another commit to all parts but ``counter``, and prints its figures or the ratios to it.

Clients are threads of this process with the usual drivers. They limit the quicker servers, so processor time is the
fair figure, and throughput and latency understate the differences.
"""

from __future__ import annotations

import argparse
import shutil
import statistics
import time
from collections.abc import Generator, Iterable
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import count, product
from pathlib import Path
from random import Random
from typing import Final

from bench.against.commits import resolved, source_of
from bench.manual.pages import Table, show
from bench.report import alternate

from . import peers
from .chats import ADD, CONTEXT, Chats
from .load import Load
from .servers import Connect, Memora, Meter, Server, loaded, scratch, wait_until_idle
from .workload import COUNTER, OPERATIONS, READS, REPORTS, WITH_REPORTS, WRITES, Graph, Operation

PERSONS: Final = 30_000
CLIENTS: Final = (1, 8, 64)
ROUNDS: Final = 5
ROUND_SECONDS: Final = 2.0
REPORTS_SECONDS: Final = 4.0
WORKERS: Final = 2
USERS: Final = 200
COUNTER_SECONDS: Final = 30.0
SAMPLES: Final = 10
"""Runs of one operation when answers are compared, and in a round of ``each``."""


class Benchmark:
    """Each part is a method that returns a table. ``scale`` multiplies the size of the graph and the durations."""

    PARTS: Final = ("mixed", "reports", "chatbot", "counter", "each")

    def __init__(self, servers: list[Server], against: str, scale: float) -> None:
        self._graph, self._scale = Graph(round(PERSONS * scale)), scale
        self._ours = Memora()
        self._shown = [self._ours, *servers]
        commit = against and resolved(against)
        self._other = Memora(commit, source_of(commit)) if commit else None
        self._servers = [self._other, *self._shown] if self._other else self._shown
        self._protocols: dict[str, tuple[Server, Connect]] = {}
        for server in self._servers:
            self._protocols |= {name: (server, connect) for name, connect in server.protocols().items()}
        self._seeds = count()

    @contextmanager
    def running(self, stores: str) -> Generator[None]:
        """Start the servers, compare their answers, and warm them up."""
        with scratch(stores) as folder, ExitStack() as stack:
            for server in self._servers:
                name = f"mixed-{self._graph.persons}-{server.name}"
                original = loaded(Path(stores or folder, name), partial(self._load, server))
                stack.enter_context(server.running(shutil.copytree(original, folder / server.name)))
            wait_until_idle()
            self._compare_answers(READS, SAMPLES)
            for server in self._servers:
                self._warm_up(server)
            yield

    def _warm_up(self, server: Server) -> None:
        """Run each operation, since the first runs make plans and read files."""
        rng = Random("warm-up")
        with server.client() as ask:
            for _, operation in product(range(SAMPLES), OPERATIONS.values()):
                ask(operation, self._graph.parameters(operation, rng))

    def _load(self, server: Server, folder: Path) -> None:
        with server.running(folder):
            server.load(self._graph)

    def _compare_answers(self, operations: dict[str, Operation], samples: int) -> None:
        expected = {}
        for protocol, (_, connect) in self._protocols.items():
            rng, found = Random("answers"), 0
            with connect() as ask:
                for turn, (name, operation) in product(range(samples), operations.items()):
                    values = self._graph.parameters(operation, rng)
                    rows = sorted(map(tuple, ask(operation, values)))
                    if name == "vector":
                        nearest = (self._graph.vectors @ values["v"]).argsort()[-10:]
                        found += sum(row[0] in nearest for row in rows)
                    elif expected.setdefault((name, turn), rows) != rows:
                        raise SystemExit(f"{protocol} disagrees on {name} with {values}: {rows}")
            if "vector" in operations:
                print(f"{protocol}: the answers agree, and {found} of {10 * samples} nearest vectors are found")

    def mixed(self) -> Table:
        loads: dict[tuple[str, int], Load] = {}
        for clients, (name, (server, connect)) in product(CLIENTS, self._protocols.items()):
            loads[name, clients] = Load(server, connect, clients, self._graph.request)
        # The two versions of a protocol run back to back, because the speed of a shared machine drifts.
        order = sorted(loads, key=lambda key: (key[1], key[0].rpartition(", ")[2]))
        self._run_rounds([loads[key] for key in order], ROUND_SECONDS)
        if self._other:
            show(_figures(loads, [self._other]))
            show(self._ratios(loads, self._other))
        return _figures(loads, self._shown)

    def _ratios(self, loads: dict[tuple[str, int], Load], other: Server) -> Table:
        headings = [f"CPU / {other.name}", f"Throughput / {other.name}", "CPU / one client", "99th percentile / mean"]
        table: Table = [["", "Clients", *headings, f"99th percentile / {other.name}"]]
        names = zip(self._ours.protocols(), other.protocols(), strict=True)
        for (name, other_name), clients in product(names, CLIENTS):
            load, reference = loads[name, clients], loads[other_name, clients]
            ratios = [
                load.processor_ms / reference.processor_ms,
                load.per_second / reference.per_second,
                load.processor_ms / loads[name, 1].processor_ms,
                load.percentile_ms(99) / load.mean_ms,
                load.percentile_ms(99) / reference.percentile_ms(99),
            ]
            table.append([name, clients, *ratios])
        return table

    def reports(self) -> Table:
        self._compare_answers(REPORTS, samples=1)
        short = [WITH_REPORTS["lookups"], WITH_REPORTS["writes"]]
        loads, deal = [], self._graph.dealt_requests
        for clients, server in product(CLIENTS, self._servers):
            loads.append(Load(server, server.client, clients, deal(WITH_REPORTS.values()), choose_warm_up=deal(short)))
        self._run_rounds(loads, REPORTS_SECONDS)
        head = [*(f"{kind.capitalize()} a second" for kind in WITH_REPORTS), "Short ones' 99th percentile, ms"]
        rows: dict[Load, list[object]] = {}
        for load in loads:
            throughputs = [load.only(operation).per_second for operation in WITH_REPORTS.values()]
            rows[load] = [*throughputs, load.only(*short).percentile_ms(99)]
        return self._table(head, rows)

    def chatbot(self) -> Table:
        loads = []
        for server in [self._other, self._ours] if self._other else [self._ours]:
            chats = Chats(server, round(USERS * self._scale))
            loads += [Load(server, chats.client, clients, chats.request) for clients in CLIENTS]
        loads.sort(key=lambda load: load.clients)
        self._run_rounds(loads, ROUND_SECONDS)
        head = ["Turns a second", "Server CPU for a turn, ms", "`context`, 99th percentile, ms", "`add`, the same"]
        rows: dict[Load, list[object]] = {}
        for load in loads:
            latencies = [load.only(operation).percentile_ms(99) for operation in (CONTEXT, ADD)]
            rows[load] = [load.per_second / 2, 2 * load.processor_ms, *latencies]
        return self._table(head, rows)

    def _run_rounds(self, loads: Iterable[Load], seconds: float) -> None:
        seconds *= self._scale
        for _, load in product(range(ROUNDS), loads):
            load.run(seconds, seconds / 5, next(self._seeds))  # with one seed, a MERGE would find its relationship

    def _table(self, head: list[str], rows: dict[Load, list[object]]) -> Table:
        """Return the rows with their labels and failures. Those of the other commit are only printed."""
        shown, printed = [["", *head, "Failed"]], [["", *head, "Failed"]]
        for load, figures in rows.items():
            row = [_label(load.clients, load.server.name), *figures, len(load.errors)]
            (printed if load.server is self._other else shown).append(row)
        if self._other:
            show(printed)
        return shown

    def counter(self) -> Table:
        times = ["Mean, ms", "99th percentile, ms", "Longest, ms"]
        table: Table = [["", "Commits a second", *times, "Attempts retried, %", "Failed", "Updates lost"]]
        for server in self._shown:
            for name, connect in server.transactions().items():
                before = _counter(server)
                server.retries.clear()
                load = Load(server, connect, 8, lambda _: (WRITES["set"], {"a": 0}))
                load.run(COUNTER_SECONDS * self._scale)
                lost = load.succeeded - (_counter(server) - before)
                retried = 100 * len(server.retries) / (len(server.retries) + len(load.answers))
                latencies = [load.mean_ms, load.percentile_ms(99), load.percentile_ms(100)]
                table.append([name, load.per_second, *latencies, retried, len(load.errors), lost])
        return table

    def each(self) -> Table:
        table: Table = [["Server CPU, ms", *self._protocols]]
        for name, operation in OPERATIONS.items():
            works = {key: partial(self._processor_ms, *way, operation) for key, way in self._protocols.items()}
            table.append([name, *alternate(works, ROUNDS).values()])
        return table

    def _processor_ms(self, server: Server, connect: Connect, operation: Operation) -> float:
        """Return a median, which leaves out background work such as linking new vectors."""
        rng, times = Random(next(self._seeds)), []
        with connect() as ask:
            meter = Meter(server.pid)

            def seconds_after(step: Operation) -> float:
                ask(step, self._graph.parameters(step, rng))
                time.sleep(0.0005)  # the kernel adds up a thread's time when it goes to sleep
                return meter.seconds()

            for _ in range(server.warm_up_requests + SAMPLES):
                began = seconds_after(WRITES["set"])
                times.append(seconds_after(operation) - began)
        return 1e3 * statistics.median(times[-SAMPLES:])


def _figures(loads: dict[tuple[str, int], Load], servers: list[Server]) -> Table:
    times = ["Mean, ms", "Median, ms", "99th percentile, ms"]
    table: Table = [["", "Server CPU, ms", "Operations a second", *times, "Failed"]]
    for (name, clients), load in loads.items():
        if load.server in servers:
            latencies = [load.mean_ms, load.percentile_ms(50), load.percentile_ms(99)]
            table.append([_label(clients, name), load.processor_ms, load.per_second, *latencies, len(load.errors)])
    return table


def _label(clients: int, name: str) -> str:
    return f"1 client: {name}" if clients == 1 else f"{clients} clients: {name}"


def _counter(server: Server) -> int:
    with server.client() as ask:
        return ask(COUNTER, {"a": 0})[0][0]


def table(part: str, stores: str, servers: Path, against: str = "", scale: float = 1.0) -> Table:
    """Measure one part on new copies of the databases."""
    others = [] if part == "chatbot" else peers.installed(servers)
    if part == "reports":
        others.insert(0, Memora(f"MemoraDB, {WORKERS} workers", workers=WORKERS))
    benchmark = Benchmark(others, against, scale)
    with benchmark.running(stores):
        return getattr(benchmark, part)()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--stores", default="", help="a folder that keeps the filled stores between runs")
    parser.add_argument("--servers", type=Path, default=peers.FOLDER, help=peers.FOLDER_HELP)
    parser.add_argument("--against", default="", help="a commit whose server also runs the mixed workload")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add_options(parser)
    parser.add_argument("--only", default="", help="the names of some parts, with commas")
    parser.add_argument("--scale", type=float, default=1.0, help="a factor for the graph's size and the durations")
    options = parser.parse_args()
    parts = options.only.replace(",", " ").split() or Benchmark.PARTS
    if not set(parts) <= set(Benchmark.PARTS):
        parser.error(f"The parts are {', '.join(Benchmark.PARTS)}.")
    for part in parts:
        show(table(part, options.stores, options.servers, options.against, options.scale))
