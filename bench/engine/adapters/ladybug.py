"""Ladybug, the successor of Kuzu: an embedded columnar graph database queried in Cypher."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import ladybug

from . import Engine, Parameters, Rows
from .queries import CYPHER, EDGES, NODES

COLUMNS = {
    "Person": "id INT64, name STRING, gender STRING, birthday DATE, age INT64, isMarried BOOLEAN",
    "City": "id INT64, city STRING, state STRING, country STRING, lat DOUBLE, lon DOUBLE, population INT32",
    "State": "id INT64, state STRING, country STRING",
    "Country": "id INT64, country STRING",
    "Interest": "id INT64, interest STRING",
}


class Adapter(Engine):
    version = ladybug.__version__
    texts = CYPHER | {
        "sp": "MATCH p = (a:Person {id: $a})-[:FOLLOWS* SHORTEST 1..6]->(b:Person {id: $b}) RETURN length(p)",
        # TRAIL gives openCypher's semantics: no relationship is used twice.
        "paths13": "MATCH p = (a:Person {id: $id})-[:FOLLOWS* TRAIL 1..3]->(b:Person) RETURN p",
        # With a comma between the patterns Ladybug plans a cross product, which is 60 times slower.
        "batch_edges": """UNWIND $rows AS r MATCH (a:Person {id: r.a}) MATCH (b:Person {id: r.b})
                          CREATE (a)-[:FOLLOWS]->(b)""",
    }

    def load(self, data: Path) -> None:
        self.open()
        for label, columns in COLUMNS.items():
            self.connection.execute(f"CREATE NODE TABLE {label}({columns}, PRIMARY KEY(id))")
        for kind, _, source, target in EDGES:
            self.connection.execute(f"CREATE REL TABLE {kind}(FROM {source} TO {target})")
        for table, file, *_ in (*NODES, *EDGES):
            self.connection.execute(f"COPY {table} FROM '{data}/{file}.parquet'")
        self.connection.execute("CHECKPOINT")
        self.close()

    def open(self) -> None:
        self.db = ladybug.Database(str(self.path / "db"))
        self.connection = ladybug.Connection(self.db, num_threads=1)
        self.prepared: dict[str, Any] = {}

    def use_threads(self, count: int) -> None:
        self.connection.set_max_threads_for_exec(count)

    def close(self) -> None:
        self.prepared.clear()
        self.connection.close()
        self.db.close()

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        statement = self.text(operation, True) if fresh else self.prepared.get(operation)
        if statement is None:
            # The planner needs the values to infer the types of list parameters.
            statement = self.prepared[operation] = self.connection.prepare(self.texts[operation], values)
        result = self.connection.execute(statement, values)
        rows = result.get_all()
        result.close()
        return rows

    def comparable(self, value: Any) -> Any:
        return tuple(node["id"] for node in value["_NODES"]) if isinstance(value, dict) else value
