"""The graphs of people and of events in MemoraDB, DuckDB and Ladybug, each on one thread."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from bench.engine.adapters import duckdb, ladybug, memoradb

from . import events
from .people import import_files


class MemoraDB(memoradb.Adapter):
    def copy(self, data: Path, format: str) -> None:
        import_files(self.db, data, format)

    def copy_events(self, data: Path) -> None:
        events.import_files(self.db, data)

    def fetch(self, cypher: str, sql: str, form: str) -> Any:
        result = self.db.execute(cypher)
        return {"rows": lambda: result.rows, "pandas": result.to_df, "Arrow": result.to_arrow}[form]()


class DuckDB(duckdb.Adapter):
    def copy(self, data: Path, format: str) -> None:
        for name in "PK":
            self.connection.execute(f"CREATE TABLE {name} AS FROM '{data / name}.{format}'")

    def copy_events(self, data: Path) -> None:
        for name in (*events.LABELS, "PAYS"):
            self.connection.execute(f"CREATE TABLE {name} AS FROM '{data / name}.parquet'")

    def fetch(self, cypher: str, sql: str, form: str) -> Any:
        result = self.connection.execute(sql) if form == "rows" else self.connection.sql(sql)  # which saves a copy
        return {"rows": result.fetchall, "pandas": result.df, "Arrow": result.to_arrow_table}[form]()


class Ladybug(ladybug.Adapter):
    def copy(self, data: Path, format: str) -> None:
        execute = self.connection.execute
        execute("CREATE NODE TABLE P(id INT64 PRIMARY KEY, score DOUBLE, name STRING, url STRING, seen TIMESTAMP)")
        execute("CREATE REL TABLE K(FROM P TO P, w INT64, share DOUBLE)")
        for name in "PK":
            execute(f"COPY {name} FROM '{data / name}.{format}' {'(header=true)' if format == 'csv' else ''}")

    def copy_events(self, data: Path) -> None:
        for label, columns in events.LABELS.items():
            self.connection.execute(f"CREATE NODE TABLE {label}(id INT64 PRIMARY KEY, {columns})")
            self.connection.execute(f"COPY {label} FROM '{data / label}.parquet'")
        self.connection.execute("CREATE REL TABLE PAYS(FROM Account TO Account, amount DOUBLE)")
        self.connection.execute(f"COPY PAYS FROM '{data}/PAYS.parquet'")

    def fetch(self, cypher: str, sql: str, form: str) -> Any:
        with self.connection.execute(cypher) as result:
            return {"rows": result.get_all, "pandas": result.get_as_df, "Arrow": result.get_as_arrow}[form]()


SYSTEMS = {system.__name__: system for system in (MemoraDB, DuckDB, Ladybug)}
