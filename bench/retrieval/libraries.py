"""Compare usearch with hnswlib (the ``hnsw`` extra) on the same quantised vectors, in processor time."""

from __future__ import annotations

import time
from importlib.util import find_spec

import numpy as np

from bench.manual.pages import Table
from bench.report import Row, publish
from memoradb.core.numeric.hnsw import Graph, Hnswlib, Settings, Usearch
from memoradb.storage.vector.quantiser import Quantiser

from .data import DIMENSIONS, embed, memories, questions

QUERIES = 200
EF = 48
FIGURES = {"insert": "us", "search": "us", "recall of ten after rescoring": "%", "stored per vector": "bytes"}


def rows(count: int = 20_000) -> list[Row]:
    """Measure both libraries on ``count`` vectors. The references are 0 if hnswlib is not installed."""
    points, queries = embed([item["content"] for item in memories(count)]), embed(questions(QUERIES, count))
    nearest = np.argpartition(-queries @ points.T, 10)[:, :10]
    settings = Settings(DIMENSIONS)
    quantiser = Quantiser.fitted(points[::20], settings.dtype)
    codes, probes = (quantiser.rounded(quantiser.scaled(matrix))[0] for matrix in (points, queries))

    def measured(library: type[Graph]) -> list[float]:
        graph = library(settings, room=count)
        began = time.process_time()
        graph.add(codes)
        built = time.process_time()
        found = [graph.search(probe[None], EF)[0][0] for probe in probes]
        search_us = (time.process_time() - built) / QUERIES * 1e6
        recall = float(np.mean(list(map(np.isin, nearest, found))))
        return [(built - began) / count * 1e6, search_us, 100 * recall, len(graph.image(codes)) / count]

    references = measured(Hnswlib) if find_spec("hnswlib") else [0.0] * len(FIGURES)
    return [
        Row(f"usearch, {count:,} vectors: {name}", figure, reference, "hnswlib", unit)
        for (name, unit), figure, reference in zip(FIGURES.items(), measured(Usearch), references, strict=True)
    ]


def table() -> Table:
    """Return the comparison for the manual."""
    figures = [[name, row.measured, row.reference, row.unit] for name, row in zip(FIGURES, rows(), strict=True)]
    return [["", "usearch", "hnswlib", "Unit"], *figures]


def main() -> None:
    publish("retrieval_libraries", "Vector graph libraries", rows(), write=False)
