"""Measures four operations on items with vectors: embedded, through the REST routes, and on three members. Linux only.

    python -m bench mixed items [--items 100000] [--stores DIR]

The database is built once, and each setup gets a copy. One client sends the requests, in a cluster to its leader.
Embedded and through ``/query``, statements find the same nodes as the routes. Times are medians of elapsed time.
"""

from __future__ import annotations

import argparse
import shutil
import time
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, nullcontext
from functools import partial
from http.client import HTTPConnection
from itertools import count, product
from pathlib import Path
from random import Random
from typing import Any, Final, NamedTuple

import numpy as np

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.manual.pages import Table, show
from bench.report import alternate, median_us
from memoradb.cluster.local import LocalCluster
from memoradb.server.items import SCHEMA, VECTORS

from .servers import HOST, TOKEN, Memora, fetch, loaded, scratch, wait_until_idle
from .workload import BATCH_ROWS, clustered_vectors

ITEMS: Final = 100_000
EDGES_PER_ITEM: Final = 3
REQUESTS: Final = 100
"""Requests for each operation, setup and round."""

START: Final = "MATCH (start:Item {id: $id})"
SIMILAR: Final = (
    f"{START} CALL db.index.vector.queryNodes('{VECTORS}', 11, start.embedding) YIELD node, score WHERE node <> start"
)
RELATED: Final = f"{START}-[*1..2]-(node:Item) WHERE node <> start WITH DISTINCT node"
SHOWN: Final = "RETURN node.id AS id, labels(node) AS labels, node.name AS name"


class Operation(NamedTuple):
    statement: str
    path: str
    body: Callable[[int], object] = lambda id: None
    nodes_field: str = ""
    """The field of the route's answer that lists the nodes. A write has none."""


OPERATIONS: Final = {
    "node insert": Operation(
        "MERGE (n:Item {id: $id}) SET n:Note, n.name = 'new'",
        "nodes",
        lambda id: {"id": id, "label": "Note", "name": "new"},
    ),
    "vector query, top ten": Operation(f"{SIMILAR} {SHOWN}, score", "vectors/{}/similar", nodes_field="similar"),
    "traversal, two hops": Operation(f"{RELATED} {SHOWN}", "nodes/{}/related?depth=2", nodes_field="related"),
    "hybrid query, both of these": Operation(
        f"CALL () {{ {SIMILAR} RETURN node, score UNION ALL {RELATED} RETURN node, null AS score }} "
        f"WITH node, count(*) AS sources, max(score) AS score {SHOWN}, score ORDER BY sources DESC, score DESC",
        "query/hybrid",
        lambda id: {"node_id": id, "depth": 2, "top_k": 10},
        "results",
    ),
}

Setup = Callable[[Operation, int], set[int]]
"""Runs an operation for an id, and returns the ids that it finds."""


def _load(items: int, folder: Path) -> None:
    rng = np.random.default_rng(1)
    vectors = clustered_vectors(items, rng).astype(np.float32)
    edges = rng.integers(items, size=(EDGES_PER_ITEM * items, 2))
    with memoradb.open(folder) as database:
        for first in range(0, items, BATCH_ROWS):
            database.execute(
                "UNWIND $rows AS row CREATE (:Item:Note {id: row[0], name: 'item ' + row[0], embedding: row[1]})",
                {"rows": list(enumerate(vectors[first : first + BATCH_ROWS], first))},
            )
        for statement in SCHEMA:
            database.execute(statement)
        database.execute("CALL db.awaitIndexes()")
        for first in range(0, len(edges), BATCH_ROWS):
            database.execute(
                "UNWIND $rows AS row MATCH (a:Item {id: row[0]}), (b:Item {id: row[1]}) CREATE (a)-[:RELATED]->(b)",
                {"rows": edges[first : first + BATCH_ROWS]},
            )
        database.checkpoint()


def _embedded(database: memoradb.Database, operation: Operation, id: int) -> set[Any]:
    return {row[0] for row in database.execute(operation.statement, {"id": id}).rows}


def _by_query(connection: HTTPConnection, operation: Operation, id: int) -> set[int]:
    answer = fetch(connection, "/query", {"query": operation.statement, "parameters": {"id": id}})
    return {row[0] for row in answer["rows"]}


def _by_route(connection: HTTPConnection, operation: Operation, id: int) -> set[int]:
    answer = fetch(connection, f"/api/v1/{operation.path.format(id)}", operation.body(id))
    return {node["id"] for node in answer.get(operation.nodes_field, ())}


def _measured(setups: dict[str, Setup], items: int, requests: int) -> Table:
    rng, new_ids = Random(1), count(items)

    def median_ms(setup: Setup, operation: Operation) -> float:
        next_id = partial(rng.randrange, items) if operation.nodes_field else partial(next, new_ids)
        return median_us(lambda: setup(operation, next_id()), requests) / 1e3

    rows: Table = [["", *(f"{name}, ms" for name in setups)]]
    for name, operation in OPERATIONS.items():
        first, *others = (setup(operation, 0) for setup in setups.values())
        if any(found != first for found in others):
            raise SystemExit(f"The setups disagree on the {name}: {first} and {others}")
        times = alternate({column: partial(median_ms, setup, operation) for column, setup in setups.items()})
        rows.append([name, *times.values()])
    return rows


@contextmanager
def _started(original: Path, folder: Path) -> Generator[dict[str, Setup]]:
    """Start all setups on copies of a database, with the version of MemoraDB that this process has imported."""
    with ExitStack() as stack:
        database = stack.enter_context(memoradb.open(shutil.copytree(original, folder / "embedded")))
        server = Memora(source=Path(memoradb.__file__).parents[1])
        stack.enter_context(server.running(shutil.copytree(original, folder / "served")))
        shutil.copytree(original, folder / "1" / "data")  # the first member, from which the others copy
        cluster = stack.enter_context(LocalCluster(folder, environment={"MEMORADB_TOKEN": TOKEN}))
        wait_until_idle()
        single = stack.enter_context(closing(HTTPConnection(HOST, server.http_port)))
        leader = stack.enter_context(closing(HTTPConnection(cluster.leader().http.removeprefix("http://"))))
        yield {
            "Embedded": partial(_embedded, database),
            "`/query`": partial(_by_query, single),
            "REST": partial(_by_route, single),
            "REST on three members": partial(_by_route, leader),
        }


def table(stores: str, items: int = ITEMS, requests: int = REQUESTS) -> Table:
    """Start all setups, and let them take turns."""
    with scratch(stores) as folder:
        original = loaded(Path(stores or folder, f"items-{items}"), partial(_load, items))
        with _started(original, folder) as setups:
            return _measured(setups, items, requests)


def workload(stores: Stores, scale: float) -> Workload:
    """Return each operation in each setup, for ``bench against``."""
    items = int(ITEMS * scale)
    original = stores.original(f"items-{items}", partial(_load, items))
    setups = stores.enter_context(_started(original, stores.scratch))
    new_ids = count(items)

    def prepared(setup: Setup, operation: Operation, rng: Random) -> AbstractContextManager[Run]:
        id = rng.randrange(items) if operation.nodes_field else next(new_ids)
        return nullcontext(partial(setup, operation, id))

    statements = {}
    for (name, operation), (column, setup) in product(OPERATIONS.items(), setups.items()):
        statements[f"{name} / {column}"] = partial(prepared, setup, operation, Random(1))
    # The vector search is approximate. All operations get the whole warm-up, so that both versions reach the same id.
    return Workload(statements, short_ms=100, compares_rows=False, clock=time.perf_counter)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--items", type=int, default=ITEMS)
    parser.add_argument("--requests", type=int, default=REQUESTS, help="for each operation, setup and round")
    parser.add_argument("--stores", default="", help="a folder that keeps the filled store between runs")
    options = parser.parse_args()
    show(table(options.stores, options.items, options.requests))
