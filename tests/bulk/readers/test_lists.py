"""Lists of strings or integers reach the write as arrays, and mean the same as lists of Python values."""

import pytest

from memoradb.bulk.loading.engine_graph import _EngineWriter
from memoradb.core.columnar.columns import RaggedColumn
from memoradb.core.scalars.vectors import Vector

pyarrow = pytest.importorskip("pyarrow")
parquet = pytest.importorskip("pyarrow.parquet")

ROWS = [(1, ["a", "b"], [7, -1]), (2, None, []), (3, [], None), (4, ["b"], [2**63 - 1])]
CSV = 'id:long,tags:string[],sizes:long[]\n1,a;b,7;-1\n2,,""\n3,"",\n4,b,9223372036854775807\n'


def table_of(rows, names=("id", "tags", "sizes")):
    return pyarrow.table(list(map(list, zip(*rows, strict=True))), names=names)


def stored(db):
    return db.execute("MATCH (n:T) RETURN n.id, n.tags, n.sizes ORDER BY n.id").rows


WAYS = {
    "one table": lambda db: db.import_parquet("plain.parquet", label="T", key="id"),
    "a graph": lambda db: db.import_tables(nodes={"T": "plain.parquet"}),
    "declared types": lambda db: db.import_tables(nodes={"T": "declared.parquet"}),
    "chunks": lambda db: db.import_nodes("T", pyarrow.concat_tables([table_of(ROWS)[:1], table_of(ROWS)[1:]])),
    "CSV": lambda db: db.import_csv(nodes={"T": "declared.csv"}),
}


@pytest.mark.parametrize("way", WAYS)
def test_lists_stay_arrays_until_they_are_written(way, db, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    parquet.write_table(table_of(ROWS), "plain.parquet")
    parquet.write_table(table_of(ROWS, ("id", "tags:string[]", "sizes:long[]")), "declared.parquet")
    (tmp_path / "declared.csv").write_text(CSV)
    written, create_nodes = [], _EngineWriter.create_nodes

    def record(writer, labels, count, columns):
        written.extend((columns["tags"], columns["sizes"]))
        return create_nodes(writer, labels, count, columns)

    monkeypatch.setattr(_EngineWriter, "create_nodes", record)
    WAYS[way](db)
    assert written and all(isinstance(column, RaggedColumn) for column in written)
    assert stored(db) == ROWS


def test_a_declared_type_converts_the_items(db, tmp_path):
    parquet.write_table(
        table_of([(1, ["1", "2"], [3, 4])], ("id", "tags:long[]", "sizes:vector")), tmp_path / "t.parquet"
    )
    db.import_tables(nodes={"T": tmp_path / "t.parquet"})
    assert stored(db) == [(1, [1, 2], Vector((3.0, 4.0)))]


def test_an_update_writes_only_the_lists_that_differ(db, tmp_path):
    # The strings come in another order, so that equal lists have other codes.
    changed = [(5, ["c", "b"], [1]), ROWS[0], (2, [], None), ROWS[2], (4, ["b", "a"], [2**63 - 1])]
    for rows in (ROWS, changed):
        parquet.write_table(table_of(rows), tmp_path / "t.parquet")
        done = db.import_tables(nodes={"T": tmp_path / "t.parquet"}, key="id", update=True)
    assert stored(db) == sorted(changed)
    assert (done.nodes, done.update.changed_nodes) == (1, 2)
