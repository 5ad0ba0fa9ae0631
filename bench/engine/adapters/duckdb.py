"""DuckDB, with one sorted table per relationship type."""

from __future__ import annotations

from pathlib import Path

import duckdb
import pyarrow as pa

from . import Engine, Parameters, Rows
from .queries import SQL, TABLES


class Adapter(Engine):
    version = duckdb.__version__
    texts = SQL | {
        "create1": "INSERT INTO person VALUES ($id, $name, $gender, DATE '1990-01-01', $age, false)",
        "batch_nodes": "INSERT INTO person SELECT id, name, gender, NULL, age, false FROM batch",
        "batch_edges": """INSERT INTO follows SELECT a.id, b.id FROM batch r
                          JOIN person a ON a.id = r.a JOIN person b ON b.id = r.b""",
        "update1k": "UPDATE person SET age = batch.age FROM batch WHERE person.id = batch.id",
    }

    def load(self, data: Path) -> None:
        self.open()
        for table, (file, columns) in TABLES.items():
            self.connection.execute(f"CREATE TABLE {table} ({columns})")
            order = ' ORDER BY "from", "to"' if file.startswith("edges") else ""
            self.connection.execute(f"INSERT INTO {table} SELECT * FROM read_parquet('{data}/{file}.parquet'){order}")
        self.connection.execute("CREATE INDEX follows_src ON follows(src)")
        self.connection.execute("CREATE INDEX lives_dst ON lives_in(dst)")
        self.connection.execute("CHECKPOINT")
        self.close()

    def open(self) -> None:
        self.connection = duckdb.connect(str(self.path / "db.duckdb"), config={"threads": 1})

    def use_threads(self, count: int) -> None:
        self.connection.execute(f"SET threads = {count}")

    def close(self) -> None:
        self.connection.close()

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        if "rows" in values:
            # An Arrow table is the fastest public way in. DuckDB finds the local variable by its name.
            batch = pa.Table.from_pylist(values["rows"])  # noqa: F841
            self.connection.execute(self.texts[operation])
            return []
        return self.connection.execute(self.text(operation, fresh), values or None).fetchall()
