"""Changes all values of a property in one statement, beside DuckDB and FalkorDB.

    make bench-updates [ONLY=integers+index,dates] [SCALE=10] [SERVERS=DIR]
    make bench-against COMMIT=main ONLY=updates [STATEMENTS=integers+index,dates]

Each run gets a new graph. Times are processor time, which leaves out waiting for the disk: that of the calling thread
for MemoraDB, that of the process for DuckDB on one thread, and that of the server for FalkorDB. MemoraDB links new
vectors into its search graph in the background, which is not counted.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Final

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.against.versions import ONLY_HELP, is_chosen
from bench.manual.pages import Table, show
from bench.mixed import peers
from bench.mixed.servers import Meter, scratch, wait_until_idle
from bench.parts import require_peers
from bench.report import ROUNDS, alternate

from .cases import CASES, Case

PACKAGES: Final = ("duckdb",)
SYSTEMS: Final = ("MemoraDB", "DuckDB", "FalkorDB")


@contextmanager
def prepared(case: Case, folder: Path, scale: float) -> Generator[Run]:
    """Yield what changes a new graph in MemoraDB."""
    with scratch(str(folder)) as directory, memoradb.open(directory, durability="relaxed") as db:
        db.execute(case.creation(case.value.memql, scale))
        if case.index is not None:
            db.execute(case.index.memql)
            db.execute("CALL db.awaitIndexes()")
        statement = case.statement(case.change.memql)
        yield lambda: [(db.execute(statement).summary.counters,)]


def workload(stores: Stores, scale: float) -> Workload:
    """Return the changes, for ``bench against``."""
    statements = {name: partial(prepared, case, stores.scratch, scale) for name, case in CASES.items()}
    return Workload(statements, short_ms=0.1)  # every run needs a new graph, so none counts as short


def _our_seconds(case: Case, folder: Path, scale: float) -> float:
    with prepared(case, folder, scale) as run:
        started = time.thread_time()
        run()
        return time.thread_time() - started


def _duckdb_seconds(case: Case, folder: Path, scale: float) -> float:
    with scratch(str(folder)) as directory, import_module("duckdb").connect(str(directory / "db")) as connection:
        connection.execute("SET threads = 1")
        connection.execute(
            f"CREATE TABLE a AS SELECT {case.value.sql} AS v FROM range(1, {case.count(scale) + 1}) t(i)"
        )
        if case.index is not None:
            connection.execute(case.index.sql)
        started = time.process_time()
        connection.execute(case.change.sql)
        return time.process_time() - started


def _falkor_seconds(case: Case, server: peers.Falkor, scale: float) -> float:
    assert case.value.cypher is not None and case.change.cypher is not None
    with server.connect() as connection:
        ask = partial(connection.execute_command, "GRAPH.QUERY", "updates")
        connection.flushall()
        ask(case.creation(case.value.cypher, scale))
        if case.index is not None:
            ask(case.index.cypher)
        wait_until_idle()  # its indexes come online in the background
        meter = Meter(server.pid)
        ask(case.statement(case.change.cypher))
        return meter.seconds()


def table(servers: Path, only: str = "", scale: float = 1, rounds: int = ROUNDS) -> Table:
    """Measure the processor time of each change."""
    falkor = next((server for server in peers.installed(servers) if isinstance(server, peers.Falkor)), None)
    rows: Table = [["Values", "Count", *(f"{system}, ms" for system in SYSTEMS)]]
    with ExitStack() as stack:
        folder = stack.enter_context(scratch(""))
        if falkor is not None:
            stack.enter_context(falkor.running(stack.enter_context(scratch(""))))
        for name, case in CASES.items():
            if not is_chosen(name, only):
                continue
            pieces = [piece for piece in (case.value, case.change, case.index) if piece is not None]
            works = {"MemoraDB": partial(_our_seconds, case, folder, scale)}
            if all(piece.sql for piece in pieces):
                works["DuckDB"] = partial(_duckdb_seconds, case, folder, scale)
            if falkor is not None and all(piece.cypher for piece in pieces):
                works["FalkorDB"] = partial(_falkor_seconds, case, falkor, scale)
            times = {system: 1e3 * seconds for system, seconds in alternate(works, rounds).items()}
            rows.append([name, case.count(scale), *(times.get(system, "") for system in SYSTEMS)])
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help=ONLY_HELP)
    parser.add_argument("--scale", type=float, default=1, help="a factor for the number of values")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--servers", type=Path, default=peers.FOLDER, help=peers.FOLDER_HELP)
    options = parser.parse_args()
    require_peers(list(PACKAGES))
    show(table(options.servers, options.only, options.scale, options.rounds))
