"""SQLite, with relationships in tables clustered by (src, dst) and recursive CTEs for paths."""

from __future__ import annotations

import sqlite3
from pathlib import Path

import pyarrow.parquet as parquet

from . import Engine, Parameters, Rows
from .queries import SQL, TABLES

PRAGMAS = ("journal_mode=WAL", "synchronous=FULL", "cache_size=-524288", "mmap_size=1073741824", "temp_store=MEMORY")


class Adapter(Engine):
    version = sqlite3.sqlite_version
    texts = SQL | {
        # SQLite allows only one reference to a recursive table in its own step, so LIMIT ends the search instead.
        "sp": """WITH RECURSIVE r(v, d) AS (SELECT dst, 1 FROM follows WHERE src = $a UNION
                 SELECT f.dst, r.d + 1 FROM r JOIN follows f ON f.src = r.v WHERE r.d < 6)
                 SELECT d FROM r WHERE v = $b LIMIT 1""",
        "create1": "INSERT INTO person VALUES ($id, $name, $gender, '1990-01-01', $age, 0)",
        "batch_nodes": "INSERT INTO person VALUES (:id, :name, :gender, NULL, :age, 0)",
        "batch_edges": "INSERT INTO follows SELECT a.id, b.id FROM person a, person b WHERE a.id = :a AND b.id = :b",
        "update1k": "UPDATE person SET age = :age WHERE id = :id",
    }

    def load(self, data: Path) -> None:
        self.open()
        execute = self.connection.execute
        execute("PRAGMA synchronous=OFF")
        execute("BEGIN")
        for name, (file, columns) in TABLES.items():
            table = parquet.read_table(f"{data}/{file}.parquet")
            if file.startswith("edges"):
                execute(f"CREATE TABLE {name} (src INTEGER, dst INTEGER, PRIMARY KEY (src, dst)) WITHOUT ROWID")
                table = table.sort_by([("from", "ascending"), ("to", "ascending")])
            else:
                execute(f"CREATE TABLE {name} ({columns.replace('BIGINT PRIMARY KEY', 'INTEGER PRIMARY KEY')})")
            lists = [[str(v) if hasattr(v, "isoformat") else v for v in column.to_pylist()] for column in table.columns]
            insert = f"INSERT INTO {name} VALUES ({','.join('?' * len(lists))})"
            self.connection.executemany(insert, zip(*lists, strict=True))
        for name in ("follows", "lives_in", "has_interest"):
            execute(f"CREATE INDEX {name}_rev ON {name}(dst, src)")
        execute("COMMIT")
        execute("ANALYZE")
        execute("PRAGMA wal_checkpoint(TRUNCATE)")
        self.close()

    def open(self) -> None:
        self.connection = sqlite3.connect(self.path / "db.sqlite", isolation_level=None)
        for pragma in PRAGMAS:
            self.connection.execute(f"PRAGMA {pragma}")

    def close(self) -> None:
        self.connection.close()

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        if "rows" in values:
            self.connection.execute("BEGIN")
            self.connection.executemany(self.texts[operation], values["rows"])
            self.connection.execute("COMMIT")
            return []
        return self.connection.execute(self.text(operation, fresh), values).fetchall()
