"""``memoradb tables create``: what it makes of foreign Parquet files, and what it refuses."""

from __future__ import annotations

import os
import shutil
from datetime import UTC, date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Any
from unittest.mock import patch
from uuid import UUID

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, ForeignDirectory, TablesChanged
from tests.bulk.graph_content import content
from tests.cli import command

pytest.importorskip("duckdb")
import pyarrow as pa
from pyarrow import parquet

from memoradb.bulk.open_tables.describe import describe_tables
from memoradb.bulk.open_tables.manifest import read_manifest
from memoradb.bulk.open_tables.places import place_at
from memoradb.bulk.planning.links import Links
from memoradb.bulk.readers.arrow.parquet import ParquetParts
from memoradb.memql.lower.schema import Id, Schema
from tests.bulk.open_tables.incomplete import check_rows_without_both_ends


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(path: str, columns: dict[str, Any], **options: Any) -> None:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    parquet.write_table(pa.table(columns), path, **options)


def described(nodes: dict[str, str], relationships: dict[str, str] | None = None, **options: Any) -> Schema:
    groups = ([(name, [path]) for name, path in some.items()] for some in (nodes, relationships or {}))
    ignored = options.pop("ignored", ())
    describe_tables("graph", *groups, Links(**options), ignored)
    return read_manifest("graph")


def write_as_spark() -> None:
    write("people/year=2023/town=S%C3%A3o/part-0.snappy.parquet", {"id": [1, 2], "score": [0.5, float("nan")]})
    write("people/year=2024/town=__HIVE_DEFAULT_PARTITION__/part-0.snappy.parquet", {"id": [3], "big": [1 << 60]})
    write("knows/part-0.parquet", {"a": [1, 1], "b": [2, 2], "since": pa.array([2020, None], pa.int32())})
    write("knows/part-1.parquet", {"a": [3], "b": [3], "since": pa.array([2021], pa.int32())})
    for name in ("people/_SUCCESS", "knows/_SUCCESS", "knows/.part-0.parquet.crc", "knows/._SUCCESS.crc"):
        Path(name).write_bytes(b"crc")


def check_sparks(schema: Schema) -> None:
    (people,), (knows,) = schema.nodes, schema.relationships
    assert [file.fixed for file in people.files] == [
        {"town": "São", "year": 2023, "big": None},
        {"town": None, "year": 2024, "score": None},
    ]
    assert {one.key: (one.type, one.nan, one.large) for one in people.columns} == {
        "id": ("INTEGER", False, False),
        "score": ("FLOAT", True, False),
        "big": ("INTEGER", False, True),
        "town": ("STRING", False, False),
        "year": ("INTEGER", False, False),
    }
    assert (people.id, knows.id, knows.start, knows.end) == (Id("id"), None, Id("a"), Id("b"))
    assert (knows.rows, knows.start_labels, [one.key for one in knows.columns]) == (3, ("Person",), ["since"])


@pytest.mark.parametrize("knows", ["knows", "knows/part-*.parquet", "knows/part-0.parquet,knows/part-1.parquet"])
def test_the_command_describes_the_folders_of_spark_without_copying_them(knows):
    write_as_spark()
    line = f"tables create graph --nodes Person=people --relationships KNOWS={knows} --from a --to b"
    for _ in range(2):
        assert "Described 3 nodes and 3 relationships" in command.memoradb(*line.split()).output
    check_sparks(read_manifest("graph"))
    assert [path.name for path in Path("graph").rglob("*.*")] == ["0000000002.json"]


def test_files_in_an_object_store_are_described():
    pytest.importorskip("moto")
    from memoradb.fuzz.processes.store import environment
    from tests.backup.stores import moto

    write_as_spark()
    ends = {"sources": ["a"], "targets": ["b"]}
    with moto() as port, patch.dict(os.environ, environment(port), clear=True):
        bucket, people = place_at("s3://bucket"), {"Person": "s3://bucket/people"}
        for path in Path().rglob("*"):
            bucket.write(path.as_posix(), path.read_bytes()) if path.is_file() else None
        assert described(people, {"KNOWS": "s3://bucket/knows/part-1.parquet"}, **ends).relationships[0].rows == 1
        check_sparks(described(people, {"KNOWS": "s3://bucket/knows/*"}, **ends))
        bucket.write("knows/part-2.parquet", b"more")
        with pytest.raises(TablesChanged, match=r"part-2\.parquet is new"):
            read_manifest("graph")
        with pytest.raises(ArgumentError, match="There is no file s3://bucket/peo"):
            described({"Person": "s3://bucket/peo"})


def test_labels_whose_keys_overlap_get_distinct_ids():
    write("people", {"id": [-5, 1, 2]})
    write("cities", {"id": pa.array([1, 2], pa.int8())})
    write("tags", {"name": ["1", "x"]})
    write("hashes", {"id": [-(1 << 63), (1 << 63) - 1]})
    write("lives", {"person_id": [1], "city": [1]})
    write("has", {"city": [2, 2], "tag": ["1", "x"]})
    nodes = {"Person": "people", "City": "cities", "Tag": "tags", "Hash": "hashes"}
    schema = described(nodes, {"LIVES": "lives", "HAS": "has"})
    assert [table.id for table in schema.nodes] == [Id("id"), Id("id", 2), Id("name", salt="Tag:"), Id("id")]
    assert [(one.first_id, one.start, one.end, one.end_labels) for one in schema.relationships] == [
        (0, Id("person_id"), Id("city", 2), ("City",)),
        (1, Id("city", 2), Id("tag", salt="Tag:"), ("Tag",)),
    ]
    write("hashes", {"id": [-(1 << 63), 2, (1 << 63) - 1]})
    with pytest.raises(ArgumentError, match=r"'2' of `Person`.*cannot be told from '2' of `Hash`"):
        described(nodes)


def test_ends_without_a_label_need_keys_that_no_two_labels_share():
    write("people", {"id": [1, 2]})
    write("cities", {"id": [3]})
    write("near", {"src": [1, 2], "dst": [2, 3]})
    (near,) = described({"Person": "people", "City": "cities"}, {"NEAR": "near"}).relationships
    assert (near.start_labels, near.end_labels) == (("Person",), ())
    write("cities", {"id": [2, 3]})
    with pytest.raises(ArgumentError, match="cannot be told") as raised:
        described({"Person": "people", "City": "cities"}, {"NEAR": "near"})
    assert '--from "COLUMN:Person"' in raised.value.hint


@pytest.mark.parametrize(
    ("keys", "ends", "message"),
    [
        ([1, 2, 2], [1], r"people: two nodes of `Person` have the key '2' in `id`"),
        (["a", "a"], ["a"], r"two nodes of `Person` have the key 'a'"),
        ([1, None], [1], r"people, row 2: the key in `id` is null"),
        ([1], [1, 8, 7], r"knows: `src` is 7, but no node of `Person` has the `id` 7. Such rows of `KNOWS`: 2"),
        (["a"], ["A"], r"`src` is 'A', but no node"),
        (pa.array([], pa.int64()), [1], r"`src` is 1, but no node"),
        ([1], ["1"], r"`src` of `KNOWS` are text, but those in `id` of `Person` are integers"),
        ([1.5], [1], r"the keys in `id` are of type double"),
        (pa.array([1 << 63], pa.uint64()), [1], r"beyond 64 bits"),
    ],
)
def test_bad_keys_are_refused_with_their_file(keys, ends, message):
    write("people", {"id": keys})
    write("knows", {"src": ends, "dst": ends})
    with pytest.raises(ArgumentError, match=message):
        described({"Person": "people"}, {"KNOWS": "knows"})
    assert not Path("graph").exists()


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ([{"a": 1}], "of type struct"),
        ([[[1]]], "of type list"),
        ([[1, None]], "a list with a null"),
        (pa.array([1], pa.duration("s")), "of type duration"),
        (pa.array([1], pa.timestamp("us", "Europe/Lisbon")), "of type timestamp"),
        (pa.array([1], pa.timestamp("ns")), "not in whole microseconds"),
        ([date(1500, 1, 1)], "before 1582"),
        (pa.array([1 << 63], pa.uint64()), "beyond 64 bits"),
        (pa.array([b"\xff"]).view(pa.string()), "not UTF-8"),
    ],
)
def test_a_column_that_engines_read_otherwise_is_refused_unless_it_is_ignored(values, message):
    write("people", {"id": [1], "x": values})
    with pytest.raises(ArgumentError, match=f"people: the column `x` .*{message}"):
        described({"Person": "people"})
    assert [one.key for one in described({"Person": "people"}, ignored=["x"]).nodes[0].columns] == ["id"]


@pytest.mark.parametrize(
    ("other", "message"),
    [
        ({"id": [2], "x": ["1"]}, r"1\.parquet: the column `x` is of type string, but double in .*0\.parquet"),
        ({"id": [2], "x": [1]}, "of type int64, but double"),
        ({"id": [2], "X": [1.0]}, "cannot tell the column `X`"),
        ({"x": [2.0]}, r"has its keys in `id`, but .*1\.parquet in `x`"),
        ({"id": [1]}, r"0\.parquet and .*1\.parquet: two nodes"),
        ({"id": [2], ":LABEL": ["A"]}, "cannot choose labels"),
    ],
)
def test_files_that_do_not_fit_together_are_refused(other, message):
    write("people/0.parquet", {"id": [1], "x": [1.0]})
    write("people/1.parquet", other)
    with pytest.raises(ArgumentError, match=message):
        described({"Person": "people"})


@pytest.mark.parametrize(
    ("name", "message"),
    [("_temporary/0", "still being written"), (".hoodie/0.commit", "Hudi"), ("1.parquet", "cannot be read as Parq")],
)
def test_a_folder_that_is_half_written_or_no_plain_table_is_refused(name, message):
    write("people/0.parquet", {"id": [1]})
    (path := Path("people", name)).parent.mkdir(exist_ok=True)
    path.write_bytes(Path("people/0.parquet").read_bytes()[:-20])
    with pytest.raises(ArgumentError, match=message):
        described({"Person": "people"})


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda: write("people/2.parquet", {"id": [3]}), r"2\.parquet is new"),
        (lambda: os.remove("people/1.parquet"), "is missing"),
        (lambda: write("people/1.parquet", {"id": [2, 3]}), "bytes instead of"),
        (lambda: write("people/1.parquet", {"id": [1]}), "was written again"),
        (lambda: os.rename("people", "others"), "There is no file"),
    ],
)
def test_a_reader_notices_files_that_changed(change, message):
    for number in range(2):
        write(f"people/{number}.parquet", {"id": [number + 1]})
        os.utime(f"people/{number}.parquet", (0, 0))
    described({"Person": "people"})
    change()
    with pytest.raises(TablesChanged, match=message):
        read_manifest("graph")


def test_files_that_change_while_they_are_checked_are_not_described():
    write("people/0.parquet", {"id": [1]})
    with pytest.raises(TablesChanged, match="while they were checked"):
        describe_tables(
            "graph", [("P", ["people"])], [], Links(), (), lambda *_: write("people/1.parquet", {"id": [1]})
        )


def test_a_description_and_an_export_do_not_share_a_directory(db):
    pytest.importorskip("pyiceberg")
    write("people", {"id": [1]})
    described({"Person": "people"})
    with pytest.raises(ForeignDirectory, match="holds a description"):
        db.export_tables("graph")
    db.export_tables("lake")
    with pytest.raises(ForeignDirectory, match="holds an export"):
        describe_tables("lake", [("Person", ["people"])], [], Links())


def write_many_types() -> None:
    moment = datetime(2020, 1, 2, 3, 4, 5, 6000)
    people = {
        "id": pa.array([1, 2], pa.uint64()),
        "a name": pa.array(["Ana", None]).dictionary_encode(),
        "single": pa.array([0.1, float("inf")], pa.float32()),
        "price": [Decimal("0.10"), Decimal("123456.78")],
        "whole": [Decimal(7), None],
        "born": [date(1990, 5, 1), None],
        "coarse": pa.array([moment, None], pa.timestamp("ms")),
        "fine": pa.array([moment, None], pa.timestamp("ns")),
        "zoned": [moment.replace(tzinfo=UTC), None],
        "raw": pa.array([b"\xff\0", None], pa.binary(2)),
        "tags": pa.array([["a"], []], pa.large_list(pa.large_string())),
        "numbers": pa.array([[1, 2], [3, 4]], pa.list_(pa.int16(), 2)),
        "v:vector": pa.array([[0.1, 0.2], None], pa.list_(pa.float32())),
        "nothing": [None, None],
    }
    write("people/on=true/day=2024-01-31/zip=007/0.parquet", people)
    write("people/on=false/day=2024-02-01/zip=a%20b/0.parquet", {"nothing": [5], "id": pa.array([3], pa.uint64())})
    write("cities[1]/0.parquet", {"id": [1, 2], "at": [moment, datetime.max]}, use_deprecated_int96_timestamps=True)
    write("cities[1]/1.parquet", {"id": pa.array([], pa.int64())})
    write("lives/city=2/0.parquet", {"person_id": pa.array([1, 1, 3], pa.int8()), "id": [9, 9, 9]})


def test_a_timestamp_as_spark_writes_it_gets_a_note():
    write("people", {"id": [1], "seen": [datetime(2024, 1, 1, tzinfo=UTC)]}, use_deprecated_int96_timestamps=True)
    (note,) = (n for n in describe_tables("graph", [("Person", ["people"])], [], Links()).notes if "INT96" in n)
    assert "`seen`" in note and "localdatetime()" in note


def write_annotated() -> None:
    write("people", {"number:ID(P)": [1, 2], "age:long": [30, 40], "x:IGNORE": [{"a": 1}, None]})
    write("cities[1]", {":ID(C)": ["1", "São"], "name": ["one", "two"]})
    write("lives", {":START_ID(P)": [1, 2], ":END_ID(C)": ["São", "1"]})


def write_widened() -> None:
    widths = [
        (pa.int8(), pa.float32(), pa.decimal128(38, 18), pa.timestamp("ms", "Etc/UTC")),
        (pa.int64(), pa.float64(), pa.decimal128(4, 2), pa.timestamp("us", "+00:00")),
        (pa.uint32(), pa.float32(), pa.decimal128(38, 30), pa.timestamp("us", "GMT")),
    ]
    for number, (integer, real, decimal, zoned) in enumerate(widths):
        people = {
            "id": pa.array([number, (100, 1 << 40, 1 << 31)[number]], integer),
            "score": pa.array([0.1, None], real),
            "price": pa.array([Decimal("19.99"), Decimal("-0.07")], decimal),
            "long": [Decimal("0.12345678901234566000"), None],
            "seen": pa.array([1_000, None], zoned),
        }
        write(f"people/{number}.parquet", people)
    write("cities[1]", {"id": [1]})
    write("lives/0.parquet", {"person_id": pa.array([1], pa.int8()), "city": [1]})
    write("lives/1.parquet", {"person_id": [1 << 40], "city": [1]})


def write_uuids() -> None:
    keys = [UUID(int=number * 0x0123_4567_89AB_CDEF_0F1E_2D3C_4B5A_6900) for number in range(3)]
    uuids = pa.array([key.bytes for key in keys], pa.uuid())
    write("people", {"id": uuids, "twin": pa.array([keys[1].bytes, None, None], pa.uuid())}, store_schema=False)
    write("cities[1]", {"id": uuids})
    write("lives", {"person_id": uuids[1:], "city": [str(key) for key in keys[:2]]})


@pytest.mark.parametrize("write_files", [write_many_types, write_annotated, write_widened, write_uuids])
def test_a_description_gives_the_same_graph_as_an_import(db, write_files):
    pytest.importorskip("sqlglot")
    write_files()
    nodes, relationships = {"Person": "people", "City": "cities[1]"}, {"LIVES_IN": "lives"}
    assert not db.import_tables(nodes=nodes, relationships=relationships).bad_rows
    assert described(nodes, relationships) == described(nodes, relationships)
    with memoradb.tables("graph") as tables:
        for query in ("MATCH (n) RETURN n AS x", "MATCH ()-[x]->() RETURN x"):
            assert len({one.id for one in tables.execute(query).column("x")}) == len(db.execute(query).rows)
        assert content(tables) == content(db)
        if write_files is write_widened:
            query = "MATCH (n:Person) RETURN n.seen.timezone, n.seen IS NULL, n.price = 19.99 ORDER BY n.id"
            assert tables.execute(query).rows == db.execute(query).rows


def test_uuids_are_refused_for_spark_before_anything_runs():
    pytest.importorskip("sqlglot")
    from memoradb.memql.lower.statement import NotLowered, lower

    write_uuids()
    with pytest.raises(NotLowered, match=r"On Spark, `Person`.*UUID"):
        lower("MATCH (n) RETURN count(n)", {}, described({"Person": "people"}), "spark")


@pytest.mark.parametrize("key", [int, str])
def test_rows_without_both_ends_are_no_relationships(key):
    pytest.importorskip("sqlglot")
    check_rows_without_both_ends(key)


def test_a_new_partition_is_checked_alone_and_stops_only_the_queries_on_its_table():
    pytest.importorskip("sqlglot")
    write("people/day=1/0.parquet", {"id": [1, 2], "score": [float("nan"), 1]})
    write("knows/src=1/0.parquet", {"dst": [2, None], "big": [1 << 60, 1]})
    nodes, relationships = {"Person": "people"}, {"KNOWS": "knows"}
    described(nodes, relationships)

    def columns_read() -> dict[str, list[str] | None]:
        """Describe the files again, and check that a first description gives the same."""
        with patch.object(ParquetParts, "_read", autospec=True, side_effect=ParquetParts._read) as read:
            schema = described(nodes, relationships)
        shutil.rmtree("graph")
        assert described(nodes, relationships) == schema
        return {
            Path(file.where).parent.name: next(iter(names), None) for (file, _, _, *names), _ in read.call_args_list
        }

    write("knows/src=2/0.parquet", {"dst": [1]})
    with memoradb.tables("graph") as tables:
        assert tables.execute("MATCH (p:Person) RETURN count(p)").value() == 2
        with pytest.raises(TablesChanged, match="is new"):
            tables.execute("MATCH ()-->() RETURN count(*)")
        assert columns_read() == {"day=1": ["id"], "src=2": None}
        assert tables.execute("MATCH ()-->() RETURN count(*)").value() == 2
    write("people/day=2/0.parquet", {"id": [3]})
    assert columns_read() == {"day=1": ["id"], "day=2": None}
    os.remove("people/day=2/0.parquet")
    assert columns_read() == {"day=1": ["id"], "src=1": ["dst"], "src=2": ["dst"]}

    write("people/day=2/0.parquet", {"id": [2]})
    with pytest.raises(ArgumentError, match="two nodes"):
        described(nodes, relationships)
    os.remove("people/day=1/0.parquet")
    with pytest.raises(ArgumentError, match="`src` is 1, but no node"):
        described(nodes, relationships)
