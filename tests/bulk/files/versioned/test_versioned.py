"""Delta and Iceberg tables give the rows that their own libraries read, in imports and as open tables."""

import json
import os
import shutil
import sys
from pathlib import Path
from unittest.mock import patch

import pytest

import memoradb
from memoradb.bulk.files.file_groups import files_at
from memoradb.core.errors import ArgumentError, BackupError, MissingExtra, TablesChanged
from tests.cli import command

pytest.importorskip("deltalake")
pytest.importorskip("pyiceberg")
import pyarrow as pa
from pyarrow import parquet

from memoradb.backup.object_store import ObjectStore
from memoradb.bulk.open_tables.describe import describe_tables
from memoradb.bulk.open_tables.places import place_at
from memoradb.bulk.open_tables.sources import files_of
from memoradb.bulk.planning.links import Links
from tests.bulk.files.versioned.written import Delta, Iceberg, people, rows_in, rows_of, with_history

each_format = pytest.mark.parametrize("writer", [Delta, Iceberg])


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="module", params=[(Delta, False), (Delta, True), (Iceberg, False), (Iceberg, True)])
def table(request, tmp_path_factory):
    writer, is_partitioned = request.param
    return with_history(writer, tmp_path_factory.mktemp("lake") / "year=1" / "people", is_partitioned)


def imported(path):
    with memoradb.open() as db:
        db.import_tables(nodes={"People": path})
        return rows_in(db)


def queried(path):
    describe_tables("graph", [("People", [str(path)])], [], Links())
    with memoradb.tables("graph") as tables:
        return rows_in(tables)


each_reader = pytest.mark.parametrize("read", [imported, queried])


def test_a_table_gives_its_current_rows_by_any_path(table):
    shutil.copytree(table.folder, "copy")
    Path("link").symlink_to(table.folder)
    expected = rows_of(table)
    assert len(expected) == 11 and queried(table.folder) == expected
    for path in (table.folder, f"{table.folder}/**/*.parquet", f"{table.folder.parent}/p*", "copy", "link"):
        assert imported(path) == expected, path


def rows_or_refusal(path):
    try:
        return imported(path)
    except ArgumentError as error:
        if "no current rows" not in error.message:
            raise
        return []


def test_each_path_inside_a_table_gives_current_rows_or_is_refused(table):
    expected = rows_of(table)
    in_files = []
    for path in table.folder.rglob("*"):
        if path.is_dir() or path.suffix == ".parquet":
            Path("link").symlink_to(path)
            rows = rows_or_refusal(path)
            assert all(row in expected for row in rows) and rows_or_refusal("link") == rows
            in_files += rows if path.is_file() else []
            Path("link").unlink()
    assert sorted(in_files, key=lambda row: row["id"]) == expected


def test_a_table_in_an_object_store_gives_its_current_rows(table, tmp_path):
    pytest.importorskip("moto")
    from memoradb.fuzz.processes.store import environment
    from tests.backup.stores import moto

    stat = ObjectStore.stat
    prefix = f"{tmp_path.name}/people"  # moto keeps its objects from one test to the next

    def stat_with_few_rights(store, folder):
        if not folder.startswith(prefix):
            raise BackupError("s3://bucket answered 403 Forbidden (AccessDenied).")
        return stat(store, folder)

    with moto() as port, patch.dict(os.environ, environment(port), clear=True):
        bucket = place_at("s3://bucket")
        for path in filter(Path.is_file, table.folder.rglob("*")):
            bucket.write(f"{prefix}/{path.relative_to(table.folder).as_posix()}", path.read_bytes())
        expected = rows_of(table)
        assert queried(f"s3://bucket/{prefix}") == expected
        inner = "data" if isinstance(table, Iceberg) else "*"
        with patch.object(ObjectStore, "stat", stat_with_few_rights):
            assert files_of(f"s3://bucket/{prefix}/{inner}").keys() == files_of(f"s3://bucket/{prefix}").keys()


@each_format
def test_the_command_imports_tables_among_other_files_and_a_plan_follows_them(writer):
    table = writer("in/people")
    parquet.write_table(pa.table({"name": ["Lund"]}), "in/towns.parquet")
    assert "left out" not in command.memoradb("import", "--data", "db", "in", "--save-plan", "plan.toml").output
    table.overwrite([1, 2])
    for number, source in enumerate(["in", "in/people", "plan.toml"]):
        command.memoradb("import", "--data", f"db-{number}", source)
        with memoradb.open(f"db-{number}") as db:
            assert rows_in(db) == rows_of(table)


@each_format
def test_a_commit_during_an_import_is_not_mixed_in(db, writer):
    table = writer("people", is_partitioned=True)
    before = rows_of(table)
    commits = iter([lambda: table.overwrite([1, 2])])
    db.import_tables(nodes={"People": "people"}, progress=lambda *_: next(commits, lambda: None)())
    assert rows_in(db) == before != rows_of(table)


@pytest.mark.parametrize(
    ("change", "message"), [(os.remove, "removed"), (lambda path: parquet.write_table(people([7, 8]), path), "written")]
)
def test_a_file_that_changes_during_an_import_stops_it(db, change, message):
    Delta("people", is_partitioned=True)
    changes = iter([lambda: change(files_at("people")[-1])])
    with pytest.raises(ArgumentError, match=f"was {message}.* while it was read"):
        db.import_tables(nodes={"People": "people"}, progress=lambda *_: next(changes, lambda: None)())
    assert all(row["id"] >= 100 for row in rows_in(db))


def test_an_import_starts_over_on_another_version(db):
    table = Delta("people", is_partitioned=True)

    def stop_after_a_part(*_):
        if rows_in(db):
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        db.import_tables(nodes={"People": "people"}, progress=stop_after_a_part)
    table.overwrite([1, 2])
    db.import_tables(nodes={"People": "people"})
    assert rows_in(db) == rows_of(table)


@each_format
def test_open_tables_notice_a_commit(writer):
    table = writer("people")
    queried("people")
    table.delete("id = 100")
    with pytest.raises(TablesChanged), memoradb.tables("graph") as tables:
        rows_in(tables)
    assert queried("people") == rows_of(table)


@each_reader
def test_a_missing_file_is_named(table, read):
    shutil.copytree(table.folder, "copy")
    missing = files_at("copy")[0]
    os.remove(missing)
    for path in ("copy", "copy/**/*.parquet"):
        with pytest.raises(ArgumentError, match=f"{Path(missing).name}, which is missing"):
            read(path)


@pytest.mark.parametrize("contents", [None, b"{damaged"])
def test_damaged_metadata_is_refused(table, contents):
    shutil.copytree(table.folder, "copy")
    for path in [*Path("copy").glob("metadata/*-m0.avro"), *Path("copy").glob("_delta_log/*1.*")]:
        if contents is None:
            path.unlink()
        else:
            path.write_bytes(contents)
    with pytest.raises(ArgumentError, match=r"The metadata of the table .*copy cannot be read"):
        imported("copy")


@each_reader
def test_columns_of_iceberg_may_be_dropped_added_and_renamed(read):
    from pyiceberg.types import StringType

    table = Iceberg("people")
    with table.table.update_schema() as schema:
        schema.delete_column("town")
    with table.table.update_schema() as schema:
        schema.add_column("town", StringType())
    table.append([4])
    assert read("people") == rows_of(table)
    with table.table.update_schema() as schema:
        schema.rename_column("born", "birthday")
    table.table.append(people([20, 21]).rename_columns({"born": "birthday"}))
    assert read("people") == rows_of(table)


@each_reader
def test_a_name_that_iceberg_escapes_in_its_files_comes_in_as_it_is(read):
    table = Iceberg("people")
    with table.table.update_schema() as schema:
        schema.rename_column("town", "home town")
    table.table.overwrite(people([1, 2]).rename_columns({"town": "home town"}))
    assert read("people") == rows_of(table) and "home town" in rows_of(table)[0]


def test_open_tables_follow_keys_whose_names_iceberg_escapes():
    catalog, places = Iceberg("people").catalog, {}
    for name, columns in {"n": {"user no": [1, 2]}, "r": {"from user": [1], "to user": [2]}}.items():
        table = catalog.create_table(f"test.{name}", pa.table(columns).schema)
        table.append(pa.table(columns))
        places[name] = [table.location().removeprefix("file://")]
    links = Links(("user no",), ("from user",), ("to user",))
    describe_tables("graph", [("User", places["n"])], [("KNOWS", places["r"])], links)
    with memoradb.tables("graph") as tables:
        assert tables.execute("MATCH (a)-->(b) RETURN a.`user no`, b.`user no`").rows == [(1, 2)]


def test_the_members_of_a_struct_are_found_by_their_ids():
    table = Iceberg("people").catalog.create_table(
        "test.t", pa.schema({"s": pa.struct({"a b": "int64", "c": "int64"})})
    )
    table.append(pa.Table.from_pylist([{"s": {"a b": 1, "c": 2}}], table.schema().as_arrow()))
    with table.update_schema() as schema:
        schema.delete_column("s.c")
    assert imported(table.location().removeprefix("file://")) == [{"s.a b": 1}]


@each_reader
def test_a_timestamp_that_spark_stores_as_int96_keeps_the_zone_that_delta_declares(read):
    table = Delta("people")
    expected = rows_of(table)
    (file,) = Path("people").glob("*.parquet")
    parquet.write_table(parquet.read_table(file), file, use_deprecated_int96_timestamps=True, store_schema=False)
    table.append([200])
    assert read("people") == [*expected, people([200]).to_pylist()[0]]


def test_a_dropped_table_that_had_cleaned_up_its_metadata_does_not_come_back():
    dropped = Iceberg("people")
    for _ in range(4):
        dropped.append([20, 21])
    for file in Path("people/metadata").glob("0000[0-3]-*.json"):
        file.unlink()
    table = Iceberg("people")
    with pytest.raises(ArgumentError, match="dropped table") as raised:
        imported("people")
    assert Path(table.table.metadata_location).name in raised.value.hint


@each_reader
def test_data_files_of_iceberg_without_their_metadata_are_refused(read):
    with_history(Iceberg, "people", False)
    shutil.move("people/metadata", "elsewhere")
    with pytest.raises(ArgumentError, match="whose metadata lies elsewhere"):
        read("people")


def test_an_iceberg_table_that_was_created_twice_needs_its_metadata_file():
    Iceberg("people").append([1])
    table = Iceberg("people")
    with pytest.raises(ArgumentError, match="the files of a dropped table"):
        imported("people")
    path = table.table.metadata_location.removeprefix("file://")
    assert imported(path) == queried(path) == rows_of(table)


def test_delete_files_of_iceberg_are_refused():
    from pyiceberg.manifest import DataFile, DataFileContent

    table = Iceberg("people").table
    data = next(iter(table.scan().plan_files())).file
    deletes = DataFile.from_args(
        content=DataFileContent.POSITION_DELETES,
        file_path=f"{data.file_path}.deletes",
        file_format=data.file_format,
        partition=data.partition,
        record_count=1,
        file_size_in_bytes=1,
    )
    deletes.spec_id = data.spec_id
    with table.transaction() as transaction, transaction.update_snapshot().fast_append() as append:
        append.append_data_file(deletes)
    with pytest.raises(ArgumentError, match="delete files"):
        imported("people")


def test_deletion_vectors_are_refused_only_where_a_file_has_one():
    table = Delta("people", configuration={"delta.enableDeletionVectors": "true"})
    assert imported("people") == rows_of(table)
    log = Path("people/_delta_log")
    actions = map(json.loads, (log / f"{0:020}.json").read_text().splitlines())
    added = next(action["add"] for action in actions if "add" in action)
    vector = {"storageType": "u", "pathOrInlineDv": "0" * 20, "offset": 1, "sizeInBytes": 34, "cardinality": 1}
    commit = [{"remove": {"path": added["path"], "dataChange": True}}, {"add": added | {"deletionVector": vector}}]
    (log / f"{1:020}.json").write_text("\n".join(map(json.dumps, commit)))
    with pytest.raises(ArgumentError, match="deletion vectors"):
        imported("people")


def test_column_mapping_is_refused():
    Delta("people", configuration={"delta.columnMapping.mode": "name"})
    with pytest.raises(ArgumentError, match="column mapping"):
        imported("people")


@each_format
def test_a_table_needs_its_library_and_is_not_read_in_an_archive(writer):
    writer("people")
    with patch.dict(sys.modules, deltalake=None, pyiceberg=None), pytest.raises(MissingExtra):
        imported("people")
    shutil.make_archive("lake", "zip", base_dir="people")
    for path in ("lake.zip", "lake.zip/people"):
        with pytest.raises(ArgumentError, match="in an archive"):
            imported(path)


@each_reader
def test_hudi_is_refused_and_other_metadata_means_nothing(read):
    for folder in ("lake/people/day=1", "lake/metadata"):
        Path(folder).mkdir(parents=True)
    Path("lake/metadata/people.metadata.json").write_text("{}")
    parquet.write_table(people([1]), "lake/people/day=1/0.parquet")
    assert len(read("lake/people")) == 1
    Path("lake/people/.hoodie").mkdir()
    for path in ("lake/people", "lake/people/day=1", "lake/people/*/*.parquet"):
        with pytest.raises(ArgumentError, match="is a Hudi table"):
            read(path)


def test_a_table_of_our_own_export_is_read(db):
    db.execute("CREATE (:People {id: 1})")
    db.export_tables("lake")
    for path in ("lake/nodes-People", "lake/nodes-People/data/*.parquet"):
        assert [row["id"] for row in imported(path)] == [1]
    with pytest.raises(ArgumentError, match="export --tables"):
        db.import_tables("lake")
