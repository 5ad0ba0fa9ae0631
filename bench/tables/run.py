"""MemQL on Parquet tables with 10 million nodes and 50 million relationships, against hand-written SQL.

The graph is written as Parquet, described by `tables create`, and queried on DuckDB within 2 GB. At a tenth of the
size it is also imported, queried by MemoraDB itself, and exported. Every step has a process of its own, and times are
processor seconds. It needs Linux, and 1 GB in .cache until it ends.
"""

from __future__ import annotations

import argparse
import math
import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np

import memoradb

from ..parts import alone, home, part
from ..report import Row, publish

MEMORY_LIMIT = "2GB"
FILE_ROWS = 2_000_000
NODES = {"Person": 5_000_000, "Doc": 4_800_000, "City": 200_000}
RELATIONSHIPS = {"KNOWS": ("Person", 30_000_000), "LIKES": ("Doc", 15_000_000), "LIVES_IN": ("City", 5_000_000)}
"""The label of the ends, and the count. All start at a person."""
SOURCES, TARGETS = ["a:Person"], [f"{type}=b:{label}" for type, (label, _) in RELATIONSHIPS.items()]

QUERIES = {
    "people of a name, one hop, count": (
        "MATCH (p:Person {name: 'name17'})-[:KNOWS]->(q) RETURN count(q) AS n",
        "SELECT count(*) FROM Person p JOIN KNOWS k ON k.a = p.id WHERE p.name = 'name17'",
    ),
    "one hop, filters, mean by group": (
        """MATCH (p:Person)-[k:KNOWS]->(q:Person) WHERE p.age > 60 AND k.since >= 2010
        RETURN q.age AS age, count(*) AS n, avg(p.score) AS mean ORDER BY age""",
        """SELECT q.age, count(*), avg(p.score) FROM Person p JOIN KNOWS k ON k.a = p.id JOIN Person q ON q.id = k.b
        WHERE p.age > 60 AND k.since >= 2010 GROUP BY 1 ORDER BY 1""",
    ),
    "three hops over three types, top 10": (
        """MATCH (c:City)<-[:LIVES_IN]-(p:Person)-[:KNOWS]->(q:Person)-[:LIKES]->(d:Doc)
        WHERE d.topic = 'topic7' AND c.name STARTS WITH 'city1'
        RETURN d.title AS title, count(DISTINCT p) AS n ORDER BY n DESC, title LIMIT 10""",
        """SELECT d.title, count(DISTINCT k.a) FROM City c JOIN LIVES_IN i ON i.b = c.id JOIN KNOWS k ON k.a = i.a
        JOIN LIKES l ON l.a = k.b JOIN Doc d ON d.id = l.b WHERE d.topic = 'topic7' AND starts_with(c.name, 'city1')
        GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10""",
    ),
    "one hop, count(DISTINCT) by two keys": (
        """MATCH (p:Person)-[l:LIKES]->(d:Doc)
        RETURN d.topic AS topic, p.age AS age, count(DISTINCT p.name) AS n, avg(l.stars) AS stars
        ORDER BY n DESC, topic, age LIMIT 20""",
        """SELECT d.topic, p.age, count(DISTINCT p.name), avg(l.stars) FROM Person p JOIN LIKES l ON l.a = p.id
        JOIN Doc d ON d.id = l.b GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 20""",
    ),
}


def columns(name: str, ids: Any, share: float, random: np.random.Generator) -> dict[str, Any]:
    """Make some rows of a table. The keys of every label start at 0, and low keys get most relationships."""
    import pyarrow as pa
    import pyarrow.compute as pc

    def texts(prefix: str, numbers: Any) -> Any:
        return pc.binary_join_element_wise(prefix, pa.array(numbers).cast(pa.string()), "")

    def between(low: float, high: float) -> Any:
        return random.integers(low, high, len(ids))

    match name:
        case "Person":
            born = pa.array(between(-10_000, 12_000).astype(np.int32), pa.date32())
            own = {"age": between(16, 95), "score": random.random(len(ids)) * 100, "born": born}
            return {"id": ids, "name": texts("name", between(0, 5000)), **own}
        case "Doc":
            own = {"topic": texts("topic", between(0, 200)), "words": between(10, 5000)}
            return {"id": ids, "title": texts("doc ", ids), **own}
        case "City":
            return {"id": ids, "name": texts("city", ids)}
    ends = (int(NODES[RELATIONSHIPS[name][0]] * share) * random.random(len(ids)) ** 2).astype(np.int64)
    if name == "LIVES_IN":
        return {"a": ids, "b": ends}
    own = {"since": between(1990, 2026)} if name == "KNOWS" else {"stars": between(1, 6)}
    return {"a": between(0, int(NODES["Person"] * share)), "b": ends, **own}


def generate(folder: Path, share: float) -> None:
    import pyarrow as pa
    from pyarrow import parquet

    random = np.random.default_rng(7)
    for name, count in (NODES | {type: count for type, (_, count) in RELATIONSHIPS.items()}).items():
        (folder / name).mkdir(parents=True)
        for first in range(0, rows := int(count * share), FILE_ROWS):
            table = pa.table(columns(name, np.arange(first, min(rows, first + FILE_ROWS)), share, random))
            parquet.write_table(table, folder / name / f"part-{first}.parquet", 250_000, compression="zstd")


def megabytes(field: str) -> float:
    lines = Path("/proc/self/status").read_text("ascii").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(field)) * 1024 / 1e6


def measured(work: Callable[[], Any]) -> dict[str, Any]:
    began = time.process_time()
    result = work()
    return {"result": result, "s": time.process_time() - began, "MB": megabytes("VmHWM")}


@part
def describe(folder: str) -> dict[str, Any]:
    from memoradb.bulk.open_tables.describe import describe_tables
    from memoradb.bulk.planning.links import Links

    groups = ([(name, [f"{folder}/{name}"]) for name in names] for names in (NODES, RELATIONSHIPS))
    return measured(lambda: describe_tables(f"{folder}/graph", *groups, Links((), SOURCES, TARGETS)).relationships)


@part
def on_tables(folder: str, name: str) -> dict[str, Any]:
    with memoradb.tables(f"{folder}/graph", memory_limit=MEMORY_LIMIT) as tables:
        tables.execute("MATCH (c:City) RETURN count(c)")  # loads the modules
        return measured(lambda: tables.execute(QUERIES[name][0]).rows)


def on_spark(folder: Path, engine: str, name: str) -> dict[str, Any]:
    """Time a query's second run by the clock, since other processes do the work."""
    with memoradb.tables(folder / "graph", engine) as tables:
        tables.execute(QUERIES[name][0])
        result = tables.execute(QUERIES[name][0])
    return {"result": result.rows, "s": result.summary.time_ns / 1e9}


@part
def by_hand(folder: str, name: str) -> dict[str, Any]:
    import duckdb

    engine = duckdb.connect(config={"memory_limit": MEMORY_LIMIT, "temp_directory": f"{folder}/spills"})
    engine.execute("SET enable_progress_bar = false")
    for table in (*NODES, *RELATIONSHIPS):
        engine.read_parquet(f"{folder}/{table}/*.parquet").create_view(table)
    return measured(lambda: engine.execute(QUERIES[name][1]).fetchall())


@part
def in_memoradb(folder: str) -> dict[str, Any]:
    """Import the files, and run each query twice, since the first run builds what later ones use."""
    nodes, relationships = ({name: f"{folder}/{name}" for name in names} for names in (NODES, RELATIONSHIPS))
    with memoradb.open(f"{folder}/db", durability="relaxed", history="1MB") as db:
        db.import_tables(nodes=nodes, relationships=relationships, source=SOURCES, target=TARGETS)
        return {name: measured(lambda q=query: db.execute(q).rows) for name, (query, _) in [*QUERIES.items()] * 2}


@part
def export(folder: str, method: str) -> dict[str, Any]:
    """Measure an export, and the growth of memory that is not mapped from the database's files."""
    import pyarrow  # noqa: F401 - so that its size does not count

    with memoradb.open(f"{folder}/db") as db:
        sizes = [megabytes("RssAnon")]
        write = getattr(db, method)
        found = measured(lambda: write(f"{folder}/{method}", progress=lambda *_: sizes.append(megabytes("RssAnon"))))
    return found | {"result": len(found["result"].files), "MB": max(sizes) - sizes[0]}


def compared(name: str, ours: dict[str, Any], other: dict[str, Any], other_name: str, *units: str) -> list[Row]:
    """Return a row for each unit, after checking that the answers are equal."""
    for rows in zip(ours["result"], other["result"], strict=True):
        for a, b in zip(*rows, strict=True):
            assert a == b or (type(a) is float and math.isclose(a, b, rel_tol=1e-9)), (name, other_name, rows)
    return [Row(name, ours[unit], other[unit], other_name, unit) for unit in units]


def run(folder: Path, share: float, with_memoradb: bool, engine: str | None) -> list[Row]:
    def step(name: str, *arguments: str) -> dict[str, Any]:
        return alone(__name__, name, str(folder), *arguments)

    generate(folder, share)
    described, own = step("describe"), step("in_memoradb") if with_memoradb else None
    size = f"{described['result']:,} relationships"
    rows = [Row(f"{size}: tables create", described[unit], 0, "none", unit) for unit in ("s", "MB")]
    for name in QUERIES:
        ours = step("on_tables", name)
        rows += compared(f"{size}: {name}", ours, step("by_hand", name), "hand-written SQL", "s", "MB")
        if own:
            rows += compared(f"{size}: {name}", ours, own[name], "MemoraDB", "s")
        if own and engine:
            rows += compared(f"{size}: {name}, on Spark", on_spark(folder, engine, name), ours, "DuckDB", "s")
    if own:
        plain = step("export", "export_parquet")
        for name in ("first export", "export without changes"):
            found = step("export", "export_tables")
            rows += [Row(f"{size}: {name}", found[unit], plain[unit], "export_parquet", unit) for unit in ("s", "MB")]
        assert found["result"] == 0
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=float, default=1.0, help="a share of the full size; then nothing is saved")
    parser.add_argument("--engine", help="a Spark Connect server on this machine, for the smaller size")
    given, rows = parser.parse_args(), []
    scale = given.scale
    for share in (scale / 10, scale):
        folder = home("tables")
        try:
            rows += run(folder, share, share < scale, given.engine)
        finally:
            shutil.rmtree(folder, ignore_errors=True)
    publish("tables", "MemQL on open tables: processor time and peak memory", rows, write=scale == 1)
