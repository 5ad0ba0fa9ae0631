"""The Parquet files from which each engine loads ``graph.Tables``. This module needs none of the peers."""

from __future__ import annotations

import json
from pathlib import Path

import pyarrow.parquet as pq

import memoradb

from .graph import Tables


def save(tables: Tables, data: Path) -> None:
    """Write the files that the engines load."""
    data.mkdir(parents=True)
    listed = []
    for i, (*names, table) in enumerate((*tables.nodes.items(), *tables.edges)):
        pq.write_table(table, data / f"{i}.parquet")
        listed.append(names)
    (data / "tables.json").write_text(json.dumps(listed))


def files(data: Path) -> list[tuple[Path, str, list[str]]]:
    """Return each file with its label or type and, for relationships, the labels of their ends."""
    listed = json.loads((data / "tables.json").read_text())
    return [(data / f"{i}.parquet", name, ends) for i, (name, *ends) in enumerate(listed)]


def key_of(data: Path) -> str:
    """Return the name of the nodes' key."""
    return pq.read_schema(data / "0.parquet").names[0]


def import_files(database: memoradb.Database, data: Path) -> None:
    key = key_of(data)
    for file, name, ends in files(data):
        if ends:
            database.import_parquet(file, type=name, source=(ends[0], key, "src"), target=(ends[1], key, "dst"))
            continue
        label, _, second = name.partition(":")
        database.import_parquet(file, label=label, key=key)
        if second:
            database.execute(f"MATCH (n:{label}) SET n:{second}")
