"""Time the public queries on exported tables against their hand-written SQL, both on DuckDB over Parquet.

    python -m bench.public.tables ldbc|lsqb CLONE FOLDER

FOLDER keeps the generated files for the next run. Times are processor seconds with one thread, the best of three.
"""

from __future__ import annotations

import sys
import time
from pathlib import Path

import duckdb
import pyarrow.parquet as pq

import memoradb
from memoradb.bulk.open_tables.manifest import read_manifest
from memoradb.memql.lower.statement import lower

from . import queries
from .graph import Graph


def generate(suite: str, texts: queries.Texts, folder: Path) -> None:
    graph = Graph(map(queries.parse, texts["memoradb"].values()) if suite == "ldbc" else ())
    ours, theirs = (graph.ldbc() if suite == "ldbc" else graph.lsqb(engine) for engine in ("memoradb", "duckdb"))
    folder.mkdir(parents=True)
    for name, table in [*theirs.nodes.items(), *((name, table) for name, _, _, table in theirs.edges)]:
        pq.write_table(table, folder / f"{name}.parquet", compression="zstd")
    with memoradb.open(None) as db:
        file = folder / "imported"
        for name, table in ours.nodes.items():
            label, _, second = name.partition(":")
            pq.write_table(table, file)
            db.import_parquet(file, label=label, key="ID")
            if second:
                db.execute(f"MATCH (n:{label}) SET n:{second}")
        for name, source, target, table in ours.edges:
            pq.write_table(table, file)
            db.import_parquet(file, type=name, source=(source, "ID", "src"), target=(target, "ID", "dst"))
        db.export_tables(folder / "tables")


def main(suite: str, clone: str, folder: Path) -> None:
    texts = getattr(queries, suite)(clone)
    if not folder.exists():
        generate(suite, texts, folder)
    schema, connection = read_manifest(str(folder / "tables")), duckdb.connect(config={"threads": 1})
    for file in folder.glob("*.parquet"):
        connection.read_parquet(str(file)).create_view(file.stem)

    def timed(sql: str) -> tuple[float, int]:
        started = time.process_time()
        rows = connection.execute(sql).fetchall()
        return time.process_time() - started, rows[0][0] if suite == "lsqb" else len(rows)

    for name, text in texts["memoradb"].items():
        pair = lower(text, {}, schema, "duckdb").sql, texts["duckdb"][name]
        (ours, found), (theirs, expected) = map(
            min, zip(*([timed(sql) for sql in pair] for _ in range(3)), strict=True)
        )
        note = "" if found == expected else f"  {found}, not {expected}"
        print(f"{name:8} {ours:7.3f} {theirs:7.3f} {ours / theirs:5.2f}{note}", flush=True)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], Path(sys.argv[3]).resolve())
