"""Adds LDBC's indexes and precomputations to the adapters of ``bench/public``."""

from __future__ import annotations

import time
from pathlib import Path

from bench.engine.adapters import Engine
from bench.public import adapters

from . import queries


class MemoraDB(adapters.MemoraDB):
    def load(self, data: Path) -> None:
        super().load(data)
        self.open()
        for statement in queries.cypher_indexes():
            self.db.execute(statement)
        self.close()

    def open(self) -> None:
        super().open()
        for query in self.texts:
            if projection := queries.projection(query):
                self.db.execute(projection)


class DuckDB(adapters.DuckDB):
    def load(self, data: Path) -> None:
        super().load(data)
        self.open()
        self.connection.execute(queries.sql_preparation(suite=self.path.parent.name))
        self.close()

    def precomputation_ms(self, script: str) -> float:
        """Return the processor time of a script, which is then rolled back."""
        self.connection.begin()
        started = time.process_time()
        self.connection.execute(script)
        seconds = time.process_time() - started
        self.connection.rollback()
        return 1_000 * seconds


def adapter_of(name: str) -> type[Engine]:
    return {"memoradb": MemoraDB, "ladybug": adapters.Ladybug, "duckdb": DuckDB}[name]
