"""One table of nodes in MemoraDB, DuckDB and Ladybug, each on one thread."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import pyarrow.parquet

from bench.engine.adapters import duckdb, ladybug, memoradb

from .tagged import Question

_LADYBUG_TYPES: Final = {"int64": "INT64", "string": "STRING"}


class MemoraDB(memoradb.Adapter):
    def copy(self, file: Path) -> None:
        if file.suffix == ".csv":
            self.db.import_csv(nodes={"T": file})
        else:
            self.db.import_parquet(file, label="T", key="id")

    def ask(self, question: Question) -> Any:
        return self.db.execute(question.cypher).rows


class DuckDB(duckdb.Adapter):
    def copy(self, file: Path) -> None:
        self.connection.execute(f"CREATE TABLE T AS FROM '{file}'")

    def ask(self, question: Question) -> Any:
        return self.connection.execute(question.sql).fetchall()


class Ladybug(ladybug.Adapter):
    def copy(self, file: Path) -> None:
        columns = []
        for field in pyarrow.parquet.read_schema(file):
            if pyarrow.types.is_list(field.type):
                columns.append(f"{field.name} {_LADYBUG_TYPES[str(field.type.value_type)]}[]")
            else:
                columns.append(f"{field.name} {_LADYBUG_TYPES[str(field.type)]}")
        self.connection.execute(f"CREATE NODE TABLE T({', '.join(columns)}, PRIMARY KEY(id))")
        self.connection.execute(f"COPY T FROM '{file}'")

    def ask(self, question: Question) -> Any:
        with self.connection.execute(question.ladybug or question.cypher) as result:
            return result.get_all()


SYSTEMS: Final = {system.__name__: system for system in (MemoraDB, DuckDB, Ladybug)}
