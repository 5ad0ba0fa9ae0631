"""Loads ``graph.Tables`` into each engine. Opening and querying are inherited from ``bench/engine/adapters``."""

from __future__ import annotations

import json
import re
from importlib.metadata import version
from pathlib import Path

import lance_graph
import pyarrow.parquet as pq

from bench.engine.adapters import Engine, Parameters, Rows, duckdb, ladybug, memoradb

from .graph import Tables


def save(tables: Tables, data: Path) -> None:
    """Write the files that ``load`` reads."""
    data.mkdir(parents=True)
    listed = []
    for i, (*names, table) in enumerate((*tables.nodes.items(), *tables.edges)):
        pq.write_table(table, data / f"{i}.parquet")
        listed.append(names)
    (data / "tables.json").write_text(json.dumps(listed))


def _files(data: Path) -> list[tuple[Path, str, list[str]]]:
    """Return each file with its label or type and, for relationships, the labels of their ends."""
    listed = json.loads((data / "tables.json").read_text())
    return [(data / f"{i}.parquet", name, ends) for i, (name, *ends) in enumerate(listed)]


class MemoraDB(memoradb.Adapter):
    def load(self, data: Path) -> None:
        self.open()
        for file, name, ends in _files(data):
            if ends:
                self.db.import_parquet(file, type=name, source=(ends[0], "ID", "src"), target=(ends[1], "ID", "dst"))
                continue
            label, _, second = name.partition(":")
            self.db.import_parquet(file, label=label, key="ID")
            if second:
                self.db.execute(f"MATCH (n:{label}) SET n:{second}")
        self.close()


class Ladybug(ladybug.Adapter):
    def load(self, data: Path) -> None:
        self.open()
        for file, name, ends in _files(data):
            if ends:
                self.connection.execute(f"CREATE REL TABLE {name}(FROM {ends[0]} TO {ends[1]})")
            else:
                columns = ", ".join(f"{c.name} {c.type}".replace("date32[day]", "date") for c in pq.read_schema(file))
                self.connection.execute(f"CREATE NODE TABLE {name}({columns}, PRIMARY KEY(ID))")
            self.connection.execute(f"COPY {name} FROM '{file}'")
        self.connection.execute("CHECKPOINT")
        self.close()


class DuckDB(duckdb.Adapter):
    def load(self, data: Path) -> None:
        self.open()
        for file, name, _ in _files(data):
            self.connection.execute(f"CREATE TABLE {name} AS FROM '{file}'")
        self.close()

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        if fresh:
            self.connection.execute(f"PREPARE {operation} AS {self.texts[operation]}")
        return self.connection.execute(f"EXECUTE {operation}").fetchall()


class LanceGraph(Engine):
    """Queries Arrow tables in memory, as in graph-benchmark-ldbc. It has no prepared statements."""

    version = version("lance-graph")

    def load(self, data: Path) -> None:
        data.rename(self.path / "db")

    def open(self) -> None:
        config, tables = lance_graph.GraphConfig.builder(), {}
        for file, name, ends in _files(self.path / "db"):
            config = config.with_relationship(name, "src", "dst") if ends else config.with_node_label(name, "id")
            table = pq.read_table(file)
            tables[name] = table.rename_columns([column.lower() for column in table.column_names])
        self.config, self.tables = config.build(), tables
        # Releases before 0.5, the only ones built for glibc older than 2.39, register the tables for every query.
        self.engine = lance_graph.CypherEngine(self.config, tables) if hasattr(lance_graph, "CypherEngine") else None

    def close(self) -> None:
        self.tables.clear()

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        text = self.texts[operation]
        if self.engine is None:
            used = {name: self.tables[name] for name in re.findall(r":(\w+)", text)}
            result = lance_graph.CypherQuery(text).with_config(self.config).execute(used)
        else:
            result = self.engine.execute(text)
        return list(zip(*result.to_pydict().values(), strict=True))


ADAPTERS = {"memoradb": MemoraDB, "ladybug": Ladybug, "duckdb": DuckDB, "lance_graph": LanceGraph}
