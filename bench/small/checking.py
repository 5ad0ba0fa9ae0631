"""The time of ``memoradb check`` for each element, which should not grow with the size of any kind of index."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

from bench.report import Row, alternate
from memoradb.storage.opening.check import check

from .sizes import milliseconds
from .table import open_unsynced

INDEXES: Final = {
    "range": ("CREATE INDEX FOR (j:Job) ON (j.x)", "x: 'done'"),
    "composite": ("CREATE INDEX FOR (j:Job) ON (j.x, j.y)", "x: 'done', y: i % 2"),
    "unique": ("CREATE CONSTRAINT FOR (j:Job) REQUIRE j.x IS UNIQUE", "x: i"),
    "text": ("CREATE TEXT INDEX FOR (j:Job) ON (j.x)", "x: 'done'"),
    "point": ("CREATE POINT INDEX FOR (j:Job) ON (j.x)", "x: point({x: 1, y: 2})"),
    "full-text": ("CREATE FULLTEXT INDEX words FOR (j:Job) ON EACH [j.x]", "x: 'job finished'"),
    "vector": ("CREATE VECTOR INDEX near FOR (j:Job) ON (j.x)", "x: [1.0, sin(i), cos(i)]"),
}
"""For each kind of index, its statement and the properties of the job number ``i``."""


def _verify(path: Path) -> None:
    report = check(str(path))
    assert report.ok, report.text()


def checking(folder: Path, scale: float) -> Iterator[Row]:
    """Check 50,000 indexed nodes, most of them with the same value, beside ten checks of 5,000."""
    few = max(1, int(5_000 * scale))
    for kind, (index, properties) in INDEXES.items():
        samplers = {}
        for size, count in (("large", 10 * few), ("small", few)):
            path = folder / f"{kind}-{size}"
            with open_unsynced(path) as database:
                database.execute(index)
                database.execute(f"UNWIND range(1, $count) AS i CREATE (:Job {{{properties}}})", {"count": count})
            samplers[size] = partial(milliseconds, partial(_verify, path))
        times = alternate(samplers)
        yield Row(f"check 50,000 nodes: {kind} index", times["large"], 10 * times["small"], "10 checks of 5,000", "ms")
