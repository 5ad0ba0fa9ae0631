"""SQLite with FTS5 and sqlite-vec, tantivy and hnswlib, filled with the memories of ``data.py``.

Each keeps its files in the directory that it is given, and identifies a memory by its number.
"""

from __future__ import annotations

from importlib import import_module
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .data import BUCKETS, DIMENSIONS, K, batches, bucket, embed, memories, vectors


class Sqlite:
    """A table with the same unique keys as a memory, its FTS5 index, and a sqlite-vec table."""

    NAME, MODULES = "SQLite", ("apsw", "sqlite_vec")  # many builds of ``sqlite3`` cannot load extensions

    def __init__(self, path: Path) -> None:
        apsw, sqlite_vec = map(import_module, self.MODULES)
        self._db = apsw.Connection(str(path / "memories.db"))
        self._db.enable_load_extension(True)
        self._db.load_extension(sqlite_vec.loadable_path())
        self._db.execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL").fetchall()

    def fill(self, count: int) -> None:
        self._db.execute(f"""
            CREATE TABLE memory (id UNIQUE, key UNIQUE, content, speaker, session);
            CREATE VIRTUAL TABLE words USING fts5(content, content = memory, tokenize = porter);
            CREATE VIRTUAL TABLE meaning USING vec0(embedding float[{DIMENSIONS}], bucket integer)""")
        for batch in batches(count, 5_000):
            self.store(batch)
        self._db.close()

    def store(self, items: list[dict[str, Any]]) -> None:
        run = self._db.execute
        with self._db:
            for item, vector in zip(items, embed([item["content"] for item in items]), strict=True):
                run("INSERT INTO memory VALUES (random(), random(), :content, :speaker, :session)", item)
                row = self._db.last_insert_rowid()
                run("INSERT INTO words (rowid, content) VALUES (?, ?)", (row, item["content"]))
                values = row, vector.tobytes(), bucket(row - 1)
                run("INSERT INTO meaning (rowid, embedding, bucket) VALUES (?, ?, ?)", values)

    def search(self, text: str) -> list[Any]:
        query = f"SELECT rowid FROM words WHERE words MATCH ? ORDER BY rank LIMIT {K}"
        return self._db.execute(query, (" OR ".join(text.split()),)).fetchall()

    def nearest(self, vector: NDArray[np.float32], buckets: int) -> list[int]:
        query = f"SELECT rowid FROM meaning WHERE embedding MATCH ? AND k = {K} AND bucket < ?"
        return [row - 1 for (row,) in self._db.execute(query, (vector.tobytes(), buckets))]


class Tantivy:
    """One stemmed text field."""

    NAME, MODULES = "tantivy", ("tantivy",)

    def __init__(self, path: Path) -> None:
        self._module = import_module("tantivy")
        schema = self._module.SchemaBuilder().add_text_field("content", tokenizer_name="en_stem").build()
        self._index = self._module.Index(schema, str(path))

    def fill(self, count: int) -> None:
        writer = self._index.writer(num_threads=1)
        for item in memories(count):
            writer.add_document(self._module.Document(content=item["content"]))
        writer.commit()
        writer.wait_merging_threads()

    def search(self, text: str) -> list[Any]:
        return self._index.searcher().search(self._index.parse_query(text, ["content"]), K, count=False).hits


class Hnswlib:
    """One graph with M = 16. Filters are Python callbacks, the only kind that it offers."""

    NAME, MODULES = "hnswlib", ("hnswlib",)

    def __init__(self, path: Path) -> None:
        self._file = path / "graph"
        self._index = import_module("hnswlib").Index("ip", DIMENSIONS)
        if self._file.exists():
            self._index.load_index(str(self._file))
            self._index.set_ef(64)

    def fill(self, count: int) -> None:
        self._index.init_index(count, M=16, ef_construction=100)
        self._index.add_items(vectors(count))
        self._index.save_index(str(self._file))

    def nearest(self, vector: NDArray[np.float32], buckets: int) -> list[int]:
        admits = None if buckets == BUCKETS else lambda number: bucket(number) < buckets
        return self._index.knn_query(vector, K, num_threads=1, filter=admits)[0][0].tolist()
