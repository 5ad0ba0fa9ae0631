"""Times threads on one client, a handle for each request, and plain values, each beside its usual alternative.

The two sides alternate, and each figure is the median of five. Times are elapsed, with the server in another process.
"""

from __future__ import annotations

import argparse
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import memoradb
from bench.report import Row, alternate, publish

THREADS: Final = 4
TRANSACTIONS: Final = 24
PAUSE_SECONDS: Final = 0.002
"""The application's own work inside each transaction."""
ROWS: Final = 100_000
COLUMNS: Final = {
    "numbers and strings": "n.number, n.name",
    "a date and a local datetime": "n.day, n.local",
    "a zoned datetime": "n.zoned",
    "nodes with all of these": "n",
}


def seconds(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


@contextmanager
def server(folder: Path) -> Iterator[dict[str, str]]:
    """Yield the addresses of a server by protocol."""
    wire, http = free_port(), free_port()
    command = [sys.executable, "-m", "memoradb", "serve", "--data", str(folder), "--mcp-port", "0"]
    command += ["--wire-port", str(wire), "--http-port", str(http)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield {"wire": f"memoradb://127.0.0.1:{wire}", "HTTP": f"http://127.0.0.1:{http}"}
        finally:
            process.terminate()


def increment(transaction: memoradb.Transaction) -> None:
    transaction.execute("MATCH (c:Counter) SET c.n = c.n + 1")
    time.sleep(PAUSE_SECONDS)


def in_threads(databases: list[memoradb.Database]) -> None:
    def work(database: memoradb.Database) -> None:
        for _ in range(TRANSACTIONS // THREADS):
            database.transaction(increment)

    with ThreadPoolExecutor(THREADS) as threads:
        list(threads.map(work, databases))


def clients(folder: Path) -> Iterator[Row]:
    with server(folder) as addresses, ExitStack() as stack:
        first = stack.enter_context(memoradb.connect(addresses["wire"], retry_seconds=60))
        first.execute("CREATE (:Counter {n: 0})")
        for protocol, address in addresses.items():
            shared, *own = (stack.enter_context(memoradb.connect(address)) for _ in range(1 + THREADS))
            sides = {"shared": [shared] * THREADS, "own": own}
            times = alternate({name: partial(seconds, partial(in_threads, side)) for name, side in sides.items()})
            name = f"{THREADS} threads on one client, {protocol}"
            yield Row(name, 1e3 * times["shared"], 1e3 * times["own"], "a client each", "ms")


def handles(folder: Path) -> Iterator[Row]:
    def with_a_new_handle() -> None:
        with memoradb.open(folder) as handle:
            handle.execute("CREATE ()")

    def thousand(request: Callable[[], object]) -> float:
        return seconds(lambda: [request() for _ in range(1_000)])

    with memoradb.open(folder) as database:
        sides = {"new": with_a_new_handle, "kept": partial(database.execute, "CREATE ()")}
        times = alternate({name: partial(thousand, request) for name, request in sides.items()})
    yield Row("a write with a handle of its own", times["new"], times["kept"], "one handle", "ms")


def values(folder: Path) -> Iterator[Row]:
    def read(text: str, kind: str) -> float:
        return 1e6 / ROWS * seconds(lambda: database.execute(text).to_dicts(values=kind))

    with memoradb.open(folder) as database:
        database.execute(
            """UNWIND range(1, $rows) AS i WITH i, datetime({epochSeconds: i * 997, timezone: 'Europe/Oslo'}) AS at
            CREATE (:Row {number: i, name: 'row ' + i, day: date(at), local: localdatetime(at), zoned: at})""",
            {"rows": ROWS},
        )
        for name, columns in COLUMNS.items():
            text = f"MATCH (n:Row) RETURN {columns}"
            times = alternate({kind: partial(read, text, kind) for kind in ("python", "memoradb")})
            yield Row(f"a row of plain values: {name}", times["python"], times["memoradb"], "the default classes")


MEASURES: Final = {measure.__name__: measure for measure in (clients, handles, values)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=["", *MEASURES], default="", help="one group of rows")
    options = parser.parse_args()
    rows: list[Row] = []
    for name in [options.only] if options.only else MEASURES:
        with tempfile.TemporaryDirectory() as folder:
            rows += MEASURES[name](Path(folder))
    publish("application", "Inside an application", rows, partial=bool(options.only))
