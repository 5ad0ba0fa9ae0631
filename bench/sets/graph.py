"""Generates ``(:Doc)-[:HAS]->(:Tag)``, in which a few tags have most of the documents."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
import pyarrow as pa

import memoradb
from bench.public.files import import_files, save
from bench.public.graph import Tables

DOCUMENTS: Final = 300_000
TAGS: Final = 2_000
DRAWS: Final = 8
"""How often each document draws a tag. A tag that it draws twice gives one relationship."""
DIMENSIONS: Final = 32
SPACE: Final = "shared"
"""The space of all tags, and of nine documents in ten."""


def tagged(documents: int = DOCUMENTS, tags: int = TAGS, skew: float = 1.0) -> Tables:
    """Return a graph in which the n-th tag is drawn with a weight of ``1 / n ** skew``."""
    weights = 1 / np.arange(1, tags + 1) ** skew
    drawn = np.random.default_rng(0).choice(tags, (documents, DRAWS), p=weights / weights.sum())
    drawn.sort()
    sources, places = np.nonzero(np.diff(drawn, prepend=-1))
    ids = np.arange(documents)
    nodes = {
        "Doc": pa.table({"ID": ids, "space": np.where(ids % 10, SPACE, "private")}),
        "Tag": pa.table({"ID": np.arange(tags), "space": [SPACE] * tags}),
    }
    return Tables(nodes, [("HAS", "Doc", "Tag", pa.table({"src": sources, "dst": drawn[sources, places]}))])


def write_with_hubs(documents: int, folder: Path) -> None:
    _write(tagged(documents), folder)


def write_with_many_tags(documents: int, folder: Path) -> None:
    _write(tagged(documents, 6 * TAGS), folder)


def write_without_hubs(documents: int, folder: Path) -> None:
    _write(tagged(documents, documents // 10, skew=0.0), folder)


def write_searchable(documents: int, folder: Path) -> None:
    """Write a graph with hubs whose documents have an indexed vector and text, both independent of their tags."""
    tables, random = tagged(documents), np.random.default_rng(1)
    vectors = pa.FixedSizeListArray.from_arrays(random.standard_normal(documents * DIMENSIONS, np.float32), DIMENSIONS)
    texts = [" ".join(f"w{word}" for word in words) for words in random.integers(500, size=(documents, 8)).tolist()]
    tables.nodes["Doc"] = tables.nodes["Doc"].append_column("v", vectors).append_column("text", pa.array(texts))
    _write(
        tables,
        folder,
        "CREATE VECTOR INDEX meaning FOR (d:Doc) ON (d.v)",
        "CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.text]",
    )


def _write(tables: Tables, folder: Path, *indexes: str) -> None:
    with TemporaryDirectory() as scratch, memoradb.open(folder, durability="relaxed") as database:
        save(tables, Path(scratch, "files"))
        import_files(database, Path(scratch, "files"))
        for statement in (*indexes, "CALL db.awaitIndexes()"):
            database.execute(statement)
