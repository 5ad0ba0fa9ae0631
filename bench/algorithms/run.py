"""Graph algorithms on a projection, against SciPy on a ready matrix.

Our times are whole statements that stream every node's result into an aggregate. Times are processor time.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable

import numpy as np
from scipy.sparse import csr_array
from scipy.sparse.csgraph import connected_components, dijkstra

import memoradb

from ..report import Row, alternate, publish


def timed(work: Callable[[], object]) -> Callable[[], float]:
    def measure() -> float:
        started = time.process_time()
        work()
        return (time.process_time() - started) * 1e3

    return measure


def page_rank(matrix: csr_array) -> np.ndarray:
    """Run the 19 rounds that the default of `maxIterations` gives."""
    share, ranks = 0.85 / np.maximum(matrix @ np.ones(matrix.shape[0]), 1), np.full(matrix.shape[0], 0.15)
    for _ in range(19):
        ranks = 0.15 + matrix.T @ (ranks * share)
    return ranks


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, default=200_000, help="with ten relationships each")
    size, chance = parser.parse_args().nodes, np.random.default_rng(1)
    source, target = chance.integers(size, size=10 * size), (size * chance.random(10 * size) ** 3).astype(np.int64)
    matrix = csr_array((np.ones(len(source)), (source.astype(np.int32), target.astype(np.int32))), shape=(size, size))
    with memoradb.open() as db:
        db.execute("UNWIND range(1, $size) AS i CREATE (:N)", {"size": size})
        with db.query_engine.storage.begin() as transaction:
            transaction.overlay.create_relationships("R", source, target, {})
            transaction.commit()
        project_ms = timed(lambda: db.execute("CALL gds.graph.project('g', 'N', 'R')"))()
        first_ms = timed(lambda: db.execute("CALL gds.wcc.stats('g')"))()
        print(
            f"Projecting takes {project_ms:,.0f} ms, and the first call, which builds the matrix, {first_ms:,.0f} ms."
        )
        rows = []
        for name, options, column, reference in (
            ("wcc", "", "componentId", lambda: connected_components(matrix)),
            ("scc", "", "componentId", lambda: connected_components(matrix, connection="strong")),
            ("pageRank", "", "score", lambda: page_rank(matrix)),
            ("allShortestPaths.dijkstra", "sourceNode: 0", "totalCost", lambda: dijkstra(matrix, indices=0)),
        ):
            text = f"CALL gds.{name}.stream('g', {{{options}}}) YIELD {column} RETURN max({column})"
            found = alternate({"ours": timed(lambda text=text: db.execute(text)), "scipy": timed(reference)}, 7)
            rows.append(Row(name, found["ours"], found["scipy"], "SciPy", "ms"))
    publish("algorithms", f"Graph algorithms on {size:,} nodes and {len(source):,} relationships", rows)
