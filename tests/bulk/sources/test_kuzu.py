"""What ``EXPORT DATABASE`` writes. The archive holds exports of a made-up graph by Kuzu 0.11.3 and Ladybug 0.22."""

import re
import shutil
from pathlib import Path

import pytest

from memoradb.core.errors import ArgumentError, ConstraintError, MemQLSyntaxError

pytest.importorskip("pyarrow")

ANA = r"""RETURN {id: 1, name: 'Ana "A", \\ é', born: date('1990-05-01'), ok: true, tags: ['a', 'b c'], v: [1.5, 2.0],
    seen: localdatetime('2020-01-02T03:04:05.678'), tz: datetime('2020-01-02T01:04:05Z'), ll: '[[1],[2,3]]',
    span: duration('P1Y2M3DT4H0.005S'), u: '00000000-0000-0000-0000-000000000007', b: $bytes}"""
NESTED = {"home.city": "Lund", "home.zip": 22, "m": '{"a":1}'}
AS_TEXT = {"home": "{city: Lund, zip: 22}", "m": "{a=1}"}


@pytest.fixture
def exports(tmp_path):
    shutil.unpack_archive(Path(__file__).with_name("kuzu_exports.zip"), tmp_path)
    return tmp_path


@pytest.mark.parametrize("name", ["kuzu-parquet", "ladybug", "kuzu-csv", "kuzu-pipes"])
def test_an_export_comes_in_with_its_types(db, exports, name):
    is_csv = name in ("kuzu-csv", "kuzu-pipes")
    done = (db.import_csv if is_csv else db.import_tables)(exports / name)
    assert (done.nodes, done.relationships) == (4, 3)
    assert any("split at every comma" in note for note in done.notes) == is_csv
    ana, city, bo, note = db.execute(
        "MATCH (c:`Big City`)<-[:LIKES]-(a:Person)-[:KNOWS {since: 2015}]->(b)-->(n:Note) RETURN a, c, b, n"
    ).rows[0]
    assert ana.properties == db.execute(ANA, {"bytes": b"\xaab"}).value() | (AS_TEXT if is_csv else NESTED)
    assert (city["zip"], bo["name"], note.properties) == ("007", "", {"id": 1, "text": "two\nlines"})


@pytest.mark.parametrize("missing", ["copy.cypher", "Note.csv"])
def test_an_incomplete_export_loads_nothing(db, exports, missing):
    (exports / "kuzu-csv" / missing).unlink()
    with pytest.raises(ArgumentError, match=f"There is no file .*{missing}"):
        db.import_tables(exports / "kuzu-csv")
    assert db.execute("MATCH (n) RETURN count(*)").value() == 0


def test_primary_keys_become_constraints(db, exports):
    db.import_csv(exports / "kuzu-csv")
    assert len(db.execute("SHOW CONSTRAINTS").rows) == 4
    with pytest.raises(ConstraintError):
        db.execute("MATCH (n:Person) CREATE (copy:Person) SET copy = properties(n)")


@pytest.mark.parametrize(
    ("statement", "advised"),
    [
        ("CREATE NODE TABLE P(id INT64, PRIMARY KEY(id))", r"CREATE CONSTRAINT [^.]*\.id IS NODE KEY"),
        ("CREATE REL TABLE K(FROM P TO P)", r"CREATE CONSTRAINT [^.]*\.id IS NODE KEY"),
        ("COPY P FROM 'a.csv'", None),
        ("MATCH (a)-[:K* SHORTEST 1..3]->(b) RETURN b", r"MATCH p = .*\(b\)"),
        ("MATCH (a)-[e* ALL SHORTEST]->(b) RETURN b", r"MATCH p = .*\(b\)"),
    ],
)
def test_a_statement_of_kuzu_gets_a_hint_that_runs(db, statement, advised):
    with pytest.raises(MemQLSyntaxError) as raised:
        db.execute(statement)
    if advised is None:
        assert "memoradb import" in raised.value.hint
    else:
        found = re.search(advised, raised.value.hint)[0]
        db.execute(found + " RETURN p" * found.startswith("MATCH"))
