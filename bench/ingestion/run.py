"""Loads batches as frameworks and connectors do, beside FalkorDB where it accepts the statement.

    make bench-ingestion [ONLY=procedures,bodies+skewed] [SERVERS=DIR]
    make bench-against COMMIT=main ONLY=ingestion [STATEMENTS=procedures,bodies+skewed]

Each run gets a new graph, and a statement that has run once before. Times are processor time, which leaves out waiting
for the disk: that of the calling thread for MemoraDB, and that of the server for FalkorDB.
"""

from __future__ import annotations

import argparse
import gc
import json
import time
from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.against.versions import ONLY_HELP, is_chosen
from bench.manual.pages import Table, show
from bench.mixed import peers
from bench.mixed.servers import Meter, scratch, wait_until_idle
from bench.report import ROUNDS, alternate

from .statements import GRAPH, KEYS, STATEMENTS, Row, Statement

SCHEMA: Final = tuple(f"CREATE INDEX FOR (n:{label}) ON (n.id)" for label in KEYS)
NOT_ACCEPTED: Final = "not accepted"


def _first_rows(statement: Statement) -> list[Row]:
    """Return a batch of the same size with keys that nothing has, for which the statement gets planned."""
    return [row | {"id": -1 - row["number"]} for row in statement.rows(seed=2)]


@contextmanager
def prepared(statement: Statement, folder: Path) -> Generator[Run]:
    """Yield what runs a statement on a new graph in MemoraDB."""
    with scratch(str(folder)) as directory, memoradb.open(directory, durability="relaxed") as db:
        for text in (*SCHEMA, "CALL db.awaitIndexes()", *GRAPH):
            db.execute(text)
        db.execute(statement.text, {"rows": _first_rows(statement)})
        parameters = {"rows": statement.rows()}
        gc.collect()  # or the run would pay for the graph before this one

        def run() -> list[tuple[object, ...]]:
            result = db.execute(statement.text, parameters)
            return [(result.summary.counters,), *result.rows]

        yield run


def workload(stores: Stores, scale: float) -> Workload:
    """Return the statements, for ``bench against``."""
    statements = {name: partial(prepared, statement, stores.scratch) for name, statement in STATEMENTS.items()}
    return Workload(statements, short_ms=0.1)  # every run needs a new graph, so none counts as short


def _our_seconds(statement: Statement, folder: Path) -> float:
    with prepared(statement, folder) as run:
        started = time.thread_time()
        run()
        return time.thread_time() - started


def _literal(value: Any) -> str:
    """Write a parameter as FalkorDB takes it: in the text, with bare keys."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key}: {_literal(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_literal, value)) + "]"
    return json.dumps(value)


def _falkor_seconds(statement: Statement, server: peers.Falkor) -> float:
    with server.connect() as connection:
        ask = partial(connection.execute_command, "GRAPH.QUERY", "ingestion")
        connection.flushall()
        for text in (*SCHEMA, *GRAPH):
            ask(text)
        wait_until_idle()  # its indexes come online in the background
        ask(f"CYPHER rows={_literal(_first_rows(statement))} {statement.text}")
        request = f"CYPHER rows={_literal(statement.rows())} {statement.text}"
        meter = Meter(server.pid)
        ask(request)
        return meter.seconds()


def _accepts(server: peers.Falkor, statement: Statement) -> bool:
    with server.connect() as connection:
        try:
            connection.execute_command("GRAPH.QUERY", "trial", f"CYPHER rows=[] {statement.text}")
        except import_module("redis").ResponseError:
            return False
    return True


def table(servers: Path, only: str = "", rounds: int = ROUNDS) -> Table:
    """Measure the processor time for each row."""
    falkor = next((server for server in peers.installed(servers) if isinstance(server, peers.Falkor)), None)
    rows: Table = [["Statement", "MemoraDB, µs a row", "FalkorDB, µs a row"]]
    with ExitStack() as stack:
        folder = stack.enter_context(scratch(""))
        if falkor is not None:
            stack.enter_context(falkor.running(stack.enter_context(scratch(""))))
        for name, statement in STATEMENTS.items():
            if not is_chosen(name, only):
                continue
            works = {"ours": partial(_our_seconds, statement, folder)}
            if falkor is not None and _accepts(falkor, statement):
                works["theirs"] = partial(_falkor_seconds, statement, falkor)
            times = {side: 1e6 * seconds / statement.count for side, seconds in alternate(works, rounds).items()}
            rows.append([name, times["ours"], times.get("theirs", "" if falkor is None else NOT_ACCEPTED)])
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help=ONLY_HELP)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--servers", type=Path, default=peers.FOLDER, help=peers.FOLDER_HELP)
    options = parser.parse_args()
    show(table(options.servers, options.only, options.rounds))
