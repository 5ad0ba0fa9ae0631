"""Exports of open tables: their rows, other readers, what a further export writes and deletes, and the manifest."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import memoradb
from memoradb.core.serde import decode

pytest.importorskip("pyiceberg")
from pyarrow import parquet

from memoradb.bulk.open_tables import export
from memoradb.bulk.open_tables.manifest import read_manifest

GRAPH = """
CREATE (a:Person:person {name: 'Ana', Name: 1, `a b`: [1, 2], x: 0.0 / 0.0, born: date('1990-05-01'), _id: 'mine'}),
       (b:Person {name: 'Bo', `a b`: [], x: 9007199254740993, born: date('0001-01-01'),
         at: datetime('2020-01-02T03:04Z')}),
       (c {v: vector([1.0, 2.0], 2, FLOAT32), d: duration('P1D'), seen: localdatetime('2020-01-02T03:04'), no: []}),
       (a)-[:KNOWS {since: 2020}]->(b), (b)-[:KNOWS]->(c)
"""


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database


@pytest.fixture
def small_files(monkeypatch):
    """Cut files every eight ids."""
    monkeypatch.setattr(export, "BATCH_IDS", 4)
    monkeypatch.setattr(export, "FILE_BATCHES", 2)


def rows_of(directory: Path, name: str) -> list[dict[str, Any]]:
    schema = read_manifest(directory)
    table = next(table for table in (*schema.nodes, *schema.relationships) if table.name == name)
    return [row for file in table.files for row in parquet.read_table(directory / file.path).to_pylist()]


def test_each_label_and_type_has_a_table_with_a_column_for_each_key_and_type(db, tmp_path):
    db.execute(GRAPH)
    done = db.export_tables(tmp_path)
    assert (done.nodes, done.relationships, len(done.files)) == (3, 2, 4)
    schema = read_manifest(tmp_path)
    assert [(table.name, table.rows, table.home) for table in schema.nodes] == [
        ("", 1, None),
        ("Person", 2, "_home"),
        ("person", 1, "_home"),
    ]
    assert [(one.name, one.key, one.type, one.nan, one.large) for one in schema.nodes[1].columns] == [
        ("Name", "Name", "INTEGER", False, False),
        ("_id_2", "_id", "STRING", False, False),
        ("a_b", "a b", "LIST<INTEGER>", False, False),
        ("at", "at", "ZONED DATETIME", False, False),
        ("born", "born", "DATE", False, False),
        ("born_2", "born", "ENCODED", False, False),
        ("name_2", "name", "STRING", False, False),
        ("x", "x", "FLOAT", True, False),
        ("x_2", "x", "INTEGER", False, True),
    ]
    ana, bo = rows_of(tmp_path, "Person")
    assert (ana["_labels"], ana["_home"], ana["a_b"], bo["a_b"]) == (["Person", "person"], True, [1, 2], [])
    assert (str(ana["born"]), str(decode(bo["born_2"]))) == ("1990-05-01", "0001-01-01")
    assert bo["at"].isoformat() == "2020-01-02T03:04:00+00:00"
    assert not rows_of(tmp_path, "person")[0]["_home"]
    (other,) = rows_of(tmp_path, "")
    assert (other["v"], other["no"], str(other["seen"])) == ([1.0, 2.0], [], "2020-01-02 03:04:00")
    assert [list(row.values()) for row in rows_of(tmp_path, "KNOWS")] == db.execute(
        "MATCH (a)-[r]->(b) WITH * ORDER BY id(r) RETURN collect([id(r), id(a), id(b), r.since])"
    ).value()
    assert (schema.relationships[0].start_labels, schema.relationships[0].end_labels) == (("Person",), ())


def test_a_further_export_writes_only_the_files_whose_rows_changed(tmp_path, small_files):
    lake = tmp_path / "lake"
    with memoradb.open(tmp_path / "db") as db:
        db.execute("UNWIND range(0, 23) AS i CREATE (:A {i: i, text: toString(i), odd: i})-[:R]->(:B)")
        db.execute("MATCH (a:A) WHERE a.i % 2 = 0 REMOVE a.odd")
        first = db.export_tables(lake).files
    with memoradb.open(tmp_path / "db") as db:
        db.checkpoint()
        assert len(first) > 8 and db.export_tables(lake).files == ()
        db.execute("MATCH (a:A {i: 9}) SET a.text = 'new'")
        (written,) = db.export_tables(lake).files
    assert [row["text"] for row in rows_of(lake, "A")] == ["new" if i == 9 else str(i) for i in range(24)]
    present = {file.relative_to(lake).as_posix() for file in lake.rglob("*.parquet")}
    assert len(present) == len(first) and present - set(first) == {written}
