"""SQLite with FTS5 and sqlite-vec, and tantivy, filled with the memories of ``data.py``.

Each keeps its files in the directory that it is given, and identifies a memory by its number.
"""

from __future__ import annotations

from importlib import import_module
from pathlib import Path
from typing import Any

from . import systems
from .data import DIMENSIONS, K, batches, bucket, embed, memories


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


class Tantivy(systems.Tantivy):
    NAME, MODULES = "tantivy", ("tantivy",)

    search = systems.Tantivy.matches

    def fill(self, count: int) -> None:
        self.add(item["content"] for item in memories(count))
