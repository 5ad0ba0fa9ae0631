"""Exports of open tables: their rows, other readers, what a further export writes and deletes, and the manifest."""

from __future__ import annotations

import os
import tarfile
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

import memoradb
from memoradb.core.encoding.serde import decode
from memoradb.core.errors import (
    ArgumentError,
    ConfigurationError,
    CorruptionError,
    DatabaseLocked,
    ForeignDirectory,
    TablesChanged,
)
from tests.cli import command
from tests.sharing.elsewhere import open_elsewhere

pytest.importorskip("pyiceberg")
from pyarrow import parquet

from memoradb.bulk.open_tables import export, iceberg
from memoradb.bulk.open_tables.manifest import newest, read_manifest
from memoradb.bulk.open_tables.places import place_at
from memoradb.memql.lower.schema import Column, File, Id, VectorIndex
from tests.bulk.open_tables.lakes import field_ids
from tests.memql.lower.judge import duck

STORED = Path(__file__).parents[2] / "storage" / "stored"

GRAPH = """
CREATE (a:Person:person {name: 'Ana', Name: 1, `a b`: [1, 2], x: 0.0 / 0.0, born: date('1990-05-01'), _id: 'mine'}),
       (b:Person {name: 'Bo', `a b`: [], x: 9007199254740993, born: date('-0044-03-15'),
         at: datetime('2020-01-02T03:04Z')}),
       (c {v: vector([1.0, 2.0], 2, FLOAT32), d: duration('P1D'), seen: localdatetime('2020-01-02T03:04'), no: []}),
       (a)-[:KNOWS {since: 2020}]->(b), (b)-[:KNOWS]->(c)
"""
TIMES = """
CREATE (:Person {at: datetime('2024-05-17T11:30:15.123456789[Europe/Berlin]'), größe: 1, 名前: 'a', 住所: 'b',
                 seen: localdatetime('0001-01-01T00:00:00.000000001'), span: duration('P1M2DT3.5S'),
                 visits: [datetime('2020-01-01T01:00+01:00')]}),
       (:Person {at: datetime('2020-01-02T03:04Z'), visits: []})
"""
"""The graph of the stored ``tables-times``."""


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
    assert (str(ana["born"]), str(decode(bo["born_2"]))) == ("1990-05-01", "-0044-03-15")
    assert bo["at"].isoformat() == "2020-01-02T03:04:00+00:00"
    assert not rows_of(tmp_path, "person")[0]["_home"]
    (other,) = rows_of(tmp_path, "")
    assert (other["v"], other["no"], str(other["seen"])) == ([1.0, 2.0], [], "2020-01-02 03:04:00")
    assert [list(row.values()) for row in rows_of(tmp_path, "KNOWS")] == db.execute(
        "MATCH (a)-[r]->(b) WITH * ORDER BY id(r) RETURN collect([id(r), id(a), id(b), r.since])"
    ).value()
    assert (schema.relationships[0].start_labels, schema.relationships[0].end_labels) == (("Person",), ())


def test_a_time_is_a_timestamp_with_what_that_lacks_in_columns_beside_it(db, tmp_path):
    db.execute(TIMES)
    db.export_tables(tmp_path)
    first, second = rows_of(tmp_path, "Person")
    assert {name: value for name, value in first.items() if name[0] != "_"} == {
        "at": datetime(2024, 5, 17, 9, 30, 15, 123456, UTC),
        **{"at_nanos": 789, "at_offset": 7200, "at_zone": "Europe/Berlin"},
        **{"seen": datetime.min, "seen_nanos": 1},
        **{"span_months": 1, "span_days": 2, "span_seconds": 3, "span_nanos": 500_000_000},
        **{"visits": [datetime(2020, 1, 1, tzinfo=UTC)], "visits_offset": [3600]},
        **{"größe": 1, "名前": "a", "住所": "b"},
    }
    assert [second[name] for name in ("at_nanos", "at_offset", "at_zone", "visits")] == [0, 0, None, []]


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


def test_a_file_ends_at_a_size_and_a_new_key_reaches_all_files(db, tmp_path, small_files, monkeypatch):
    monkeypatch.setattr(export, "FILE_BYTES", 10_000)
    db.execute(
        "UNWIND range(0, 15) AS i CREATE (:A {i: i, text: CASE WHEN i < 8 THEN $long END})", {"long": "x" * 5000}
    )
    db.export_tables(tmp_path)
    assert [file.rows for file in read_manifest(tmp_path).nodes[0].files] == [4, 4, 8]
    db.execute("MATCH (a:A {i: 3}) SET a.new = true")
    assert len(db.export_tables(tmp_path).files) == 3
    assert [row["new"] for row in rows_of(tmp_path, "A")] == [True if i == 3 else None for i in range(16)]


def test_duckdb_polars_and_pyiceberg_read_the_tables_after_each_export(db, tmp_path, small_files, monkeypatch):
    monkeypatch.setenv("POLARS_ICEBERG_PLANNER", "pyiceberg")
    duckdb, polars = pytest.importorskip("duckdb"), pytest.importorskip("polars")
    from pyiceberg.table import StaticTable

    db.execute(GRAPH)
    db.execute(TIMES)
    for number in range(3):
        db.execute(f"UNWIND range(1, 5) AS i CREATE (:Person {{name: 'more', `a b`: [i], a{number}: i}})")
        lake = tmp_path / f"lake-{number // 2}"
        if number == 2:
            (tmp_path / "lake-0").rename(lake)  # Iceberg's paths are absolute
        db.export_tables(lake)
        for folder, name in (("nodes-Person", "Person"), ("nodes-unlabelled", ""), ("relationships-KNOWS", "KNOWS")):
            files, table = f"{lake / folder}/data/*.parquet", StaticTable.from_metadata(str(lake / folder))
            # DuckDB would have to download its reader of Iceberg.
            with duckdb.connect(config={"autoinstall_known_extensions": False}) as engine:
                engine.execute("SET TimeZone = 'UTC'")
                found = [engine.read_parquet(files).to_arrow_table(), table.scan().to_arrow()]
            found += [polars.read_parquet(files).to_arrow(), polars.scan_iceberg(table).collect().to_arrow()]
            for one in found:
                assert _comparable(one.sort_by("_id").to_pylist()) == _comparable(rows_of(lake, name))


def _comparable(rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [{name: "NaN" if value != value else value for name, value in row.items()} for row in rows]


def all_text(directory: Path) -> str:
    """Return the names and contents of all files, with rows and statistics decompressed."""
    found = []
    for path in directory.rglob("*"):
        found.append(path.relative_to(directory).as_posix())
        if path.is_file():
            found.append((data := path.read_bytes()).decode("latin-1"))
            if data.startswith(b"PAR1"):
                found.append(str(parquet.ParquetFile(path).read().to_pylist()))
    return " ".join(found)


class Stop(Exception):
    pass


def stop_after_a_file(phase: str, share: float) -> None:
    if phase == "writing":
        raise Stop


def test_after_an_erasure_no_file_holds_the_erased_text(db, tmp_path):
    db.execute("CREATE (:Note {text: 'plain'})-[:SECRET]->(:Note:Secret {text: 'a secret', secret: 1})")
    db.export_tables(tmp_path)
    db.execute("MATCH (n:Secret) SET n.text = 'another secret'")
    with pytest.raises(Stop):
        db.export_tables(tmp_path, progress=stop_after_a_file)
    (tmp_path / "nodes-Note" / "data" / f".{'0' * 32}.tmp").write_text("a secret that a killed export left")
    assert "another secret" in all_text(tmp_path)
    db.execute("MATCH (n:Secret) CALL db.erase(n) YIELD erasure RETURN erasure")
    db.export_tables(tmp_path)
    assert "secret" not in all_text(tmp_path).lower() and "plain" in all_text(tmp_path)
    kinds = sorted(path.suffix for path in tmp_path.rglob("*") if path.is_file())
    assert kinds == [".avro", ".avro", ".json", ".json", ".parquet", ".text"]


def test_a_reader_sees_whole_tables_at_every_step_of_an_export(db, tmp_path, small_files):
    def read(phase: str, share: float) -> None:
        seen.append({row["round"] for name in "AB" for row in rows_of(tmp_path, name)})

    seen: list[set[int]] = []
    db.execute("UNWIND range(1, 9) AS i CREATE (:A {round: 1}), (:B {round: 1})")
    with pytest.raises(Stop):
        db.export_tables(tmp_path, progress=stop_after_a_file)
    with pytest.raises(ArgumentError, match="no complete tables"):
        read_manifest(tmp_path)
    db.export_tables(tmp_path)
    db.execute("MATCH (n) SET n.round = 2")
    db.export_tables(tmp_path, progress=read)
    read("", 1)
    assert len(seen) > 4 and seen == [{1}] * (len(seen) - 1) + [{2}]


@pytest.mark.parametrize("overtakers", [1, 2])
def test_the_slower_of_two_exports_fails_and_harms_nothing(db, tmp_path, overtakers):
    def overtake(phase: str, share: float) -> None:
        if phase == "comparing":
            for _ in range(overtakers):
                db.execute("MATCH (a:A) SET a.x = a.x + 1")
                db.export_tables(tmp_path)

    db.execute("CREATE (:A {x: 0})")
    with pytest.raises(TablesChanged, match="Another process"):
        db.export_tables(tmp_path, progress=overtake)
    assert [row["x"] for row in rows_of(tmp_path, "A")] == [overtakers]


def test_the_next_export_completes_one_that_stopped_after_its_manifest(db, tmp_path):
    db.execute("CREATE (:A {x: 'old'})")
    db.export_tables(tmp_path)
    db.execute("MATCH (a) SET a.x = 'new'")
    with patch.object(iceberg, "describe", side_effect=Stop), pytest.raises(Stop):
        db.export_tables(tmp_path)
    assert db.export_tables(tmp_path).files == ()
    assert "'old'" not in all_text(tmp_path)
    assert (tmp_path / "nodes-A" / "metadata" / "version-hint.text").read_text() == "3"


@pytest.mark.parametrize(("damage", "message"), [(Path.unlink, "is missing"), (lambda p: p.write_text("x"), "1 bytes")])
def test_a_changed_file_is_noticed_and_written_again(db, tmp_path, damage, message):
    db.execute("CREATE (:A {x: 1}), (:B)")
    damage(tmp_path / db.export_tables(tmp_path).files[0])
    with pytest.raises(TablesChanged, match=message):
        read_manifest(tmp_path)
    assert len(db.export_tables(tmp_path).files) == 1 and rows_of(tmp_path, "A")[0]["x"] == 1


def test_an_export_of_spaces_holds_nothing_of_the_others(db, tmp_path):
    db.execute("CREATE (:Note {space: 'ada', text: 'hers'})-[:SECRET]->(:Secret {space: 'bo', secret: 'secret'})")
    db.execute("CREATE (:Note {text: 'secret of the default space'})")
    done = db.export_tables(tmp_path, spaces="ada")
    assert (done.nodes, done.relationships) == (1, 0) and "secret" not in all_text(tmp_path).lower()
    db.execute("MATCH (n {text: 'hers'}) SET n.space = 'bo'")
    assert db.export_tables(tmp_path, spaces=["ada"]).nodes == 0 and "hers" not in all_text(tmp_path)
    with pytest.raises(ArgumentError, match="restriction of spaces is empty"):
        db.export_tables(tmp_path, spaces=[])


def test_hidden_memories_and_restricted_callers_are_treated_as_by_other_exports(db, tmp_path):
    db.execute("CREATE (:Memory {content: 'hidden', withheld: true})")
    assert db.export_tables(tmp_path / "lake").nodes == db.export_jsonl(tmp_path / "all.jsonl").nodes == 1
    for method in ("export_tables", "export_parquet"):
        with pytest.raises(DatabaseLocked, match="restricted"):
            getattr(db.restricted("ada"), method)(tmp_path / "other")
    assert not (tmp_path / "other").exists()


def test_a_directory_holds_one_scope_of_one_database_and_nothing_else(db, tmp_path):
    db.export_tables(tmp_path / "lake", spaces="ada")
    for spaces in (None, "bo", ["ada", "bo"]):
        with pytest.raises(ForeignDirectory, match=r"holds an export of the spaces \['ada'\]"):
            db.export_tables(tmp_path / "lake", spaces=spaces)
    with memoradb.open(tmp_path / "db") as other:
        with pytest.raises(ForeignDirectory, match="of the database"):
            other.export_tables(tmp_path / "lake", spaces="ada")
        with pytest.raises(ForeignDirectory):
            other.export_tables(tmp_path / "db" / "lake")
    (tmp_path / "file").touch()
    for path, message in ((tmp_path, "is not empty"), (tmp_path / "file", "is a file")):
        with pytest.raises(ForeignDirectory, match=message):
            db.export_tables(path)


def test_the_holder_of_a_store_exports_for_another_process(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with memoradb.open("db") as holder, open_elsewhere("db") as joined:
        holder.execute("CREATE (:A {space: 'ada'}), (:A)")
        assert joined.backend.role and joined.export_tables("lake", spaces={"ada"}).nodes == 1
        line = "export --data db --tables lake --space ada"
        assert "1 node and 0 relationships to lake, writing 0 data files" in command.memoradb(*line.split()).output
        for wrong in (f"{line} --transaction 1", "export --data db all.jsonl --space ada"):
            assert command.memoradb(*wrong.split()).exit_code == 2
    assert len(rows_of(tmp_path / "lake", "A")) == 1


def test_an_object_store_holds_only_the_newest_export(tmp_path):
    pytest.importorskip("moto")
    from memoradb.fuzz.processes.store import environment
    from tests.backup.stores import moto

    url = "s3://bucket/lake"
    with moto() as port, patch.dict(os.environ, environment(port), clear=True):
        with memoradb.open(tmp_path) as holder, open_elsewhere(tmp_path) as joined:
            holder.execute("CREATE (:A {x: 1}), (:Gone)")
            assert [len(joined.export_tables(url).files) for _ in range(2)] == [2, 0]
            holder.execute("MATCH (a:A), (gone:Gone) SET a.x = 2 DELETE gone")
            (file,) = holder.export_tables(url).files
        assert read_manifest(url).nodes[0].files == (File(file, 1),)
        place = place_at(url)
        assert [name for name in place.stat("") if "Gone" in name or "/data/" in name] == [file]
        assert f"{url}/nodes-A/metadata/snap-".encode() in place.read("nodes-A/metadata/v3.metadata.json")


@pytest.fixture
def stored(tmp_path) -> Path:
    for name in ("tables", "tables-times"):
        with tarfile.open(STORED / f"{name}.tar.gz") as archive:
            archive.extractall(tmp_path)
    return tmp_path


def test_tables_of_format_1_are_read(stored):
    schema = read_manifest(stored / "exported")
    assert [(table.name, table.rows) for table in schema.nodes] == [("", 1), ("Person", 2), ("person", 1)]
    assert schema.nodes[1].columns[-1] == Column("x_2", "x", "INTEGER", large=True)
    assert schema.vector_indexes == (VectorIndex("near", "Person", "v", 2),)
    assert str(decode(rows_of(stored / "exported", "")[0]["d"])) == "P1D"
    assert [row["since"] for row in rows_of(stored / "exported", "KNOWS")] == [2020, None]
    # The files that it describes are in an object store, which this test does not ask.
    described = newest(place_at(str(stored / "described")))
    assert described.sources == ("s3://bucket/people", "s3://bucket/cities.parquet", "s3://bucket/lives.parquet")
    assert described.versions.keys() == described.sizes.keys()
    assert described.schema.nodes[0].files == (File("s3://bucket/people/year=2024/part-0.parquet", 2, {"year": 2024}),)
    (lives,) = described.schema.relationships
    assert (lives.id, lives.start, lives.end) == (None, Id("a"), Id("b", salt="City:"))


@pytest.mark.parametrize("folder", ["format-1", "format-2"])
def test_stored_times_are_read_and_can_be_exported_over(db, stored, folder):
    db.execute(TIMES)
    lake, query = stored / folder, "MATCH (p) RETURN properties(p) ORDER BY p.größe"
    assert duck().execute(read_manifest(lake), query).rows == list(map(list, db.execute(query).rows))
    before = field_ids(lake, "nodes-Person")
    (manifest,) = lake.glob("_memoradb/*.json")
    manifest.write_bytes(
        manifest.read_bytes().replace(read_manifest(lake).uuid.encode(), str(db.storage.uuid).encode())
    )
    db.execute("MATCH (p) SET p.a = [1]")
    db.export_tables(lake)
    after = field_ids(lake, "nodes-Person")
    kept = {old: new for old in before for new in after if before[old] == after[new]}
    own = {name: name for name in ("_id", "_labels", "_labels.element", "_home")}
    if folder == "format-1":  # the other columns held encoded times, or only empty lists
        assert kept == own | {"at_2": "at", "gr__e": "größe", "__": "住所", "___2": "名前"}
    else:
        assert kept == {name: name for name in before}
    assert duck().execute(read_manifest(lake), "MATCH (p) RETURN max(p.at).timezone").rows == [["Europe/Berlin"]]


@pytest.mark.parametrize(
    ("text", "error", "message"),
    [
        ('{"format": 4}', ConfigurationError, "format 4.*reads up to 3"),
        ('{"format": 1, "nu', CorruptionError, "damaged"),
    ],
)
def test_a_newer_or_damaged_manifest_is_refused_and_left_alone(db, stored, text, error, message):
    (stored / "exported" / "_memoradb" / "0000000009.json").write_text(text)
    before = all_text(stored)
    for use in (read_manifest, db.export_tables):
        with pytest.raises(error, match=message):
            use(stored / "exported")
    assert all_text(stored) == before
