"""Loads ``graph.Tables`` into each engine. Opening and querying are inherited from ``bench/engine/adapters``."""

from __future__ import annotations

from pathlib import Path

import pyarrow.parquet as pq

from bench.engine.adapters import Engine, Parameters, Rows, duckdb, ladybug, memoradb

from .files import files, import_files, key_of

LADYBUG_TYPES = {"date32[day]": "date", "timestamp[us]": "timestamp", "list<element: string>": "string[]"}
"""The Arrow types that have another name in Ladybug."""


class MemoraDB(memoradb.Adapter):
    def load(self, data: Path) -> None:
        self.open()
        import_files(self.db, data)
        self.close()


class Ladybug(ladybug.Adapter):
    def load(self, data: Path) -> None:
        self.open()
        listed = files(data)
        for file, name, ends in listed:
            columns = [f"{c.name} {LADYBUG_TYPES.get(str(c.type), c.type)}" for c in pq.read_schema(file)]
            if ends:
                columns[:2] = [f"FROM {pair[0]} TO {pair[1]}" for _, kind, pair in listed if kind == name]
                self.connection.execute(f"CREATE REL TABLE IF NOT EXISTS {name}({', '.join(columns)})")
                self.connection.execute(f"COPY {name} FROM '{file}' (from='{ends[0]}', to='{ends[1]}')")
            else:
                self.connection.execute(f"CREATE NODE TABLE {name}({', '.join(columns)}, PRIMARY KEY({key_of(data)}))")
                self.connection.execute(f"COPY {name} FROM '{file}'")
        self.connection.execute("CHECKPOINT")
        self.close()


class DuckDB(duckdb.Adapter):
    def load(self, data: Path) -> None:
        self.open()
        for file, name, _ in files(data):
            self.connection.execute(f"CREATE TABLE {name} AS FROM '{file}'")
        self.close()

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        if fresh:
            self.connection.execute(f"PREPARE {operation} AS {self.texts[operation]}")
        return self.connection.execute(f"EXECUTE {operation}").fetchall()


def adapter_of(name: str) -> type[Engine]:
    if name == "lance_graph":
        from .lance import LanceGraph  # which only the public queries need installed

        return LanceGraph
    return {"memoradb": MemoraDB, "ladybug": Ladybug, "duckdb": DuckDB}[name]
