"""Tables as Spark, DuckDB and pandas write them, and data frames."""

import datetime as dt
import uuid

import pytest

from memoradb.core.errors import TypeMismatch

pyarrow = pytest.importorskip("pyarrow")
parquet = pytest.importorskip("pyarrow.parquet")
pandas = pytest.importorskip("pandas")


@pytest.fixture(params=["import_tables", "import_parquet"])
def load(db, request):
    if request.param == "import_tables":
        return lambda given: db.import_tables(nodes={"P": given})
    return lambda given: db.import_parquet(given, label="P")


def properties(db):
    return db.execute("MATCH (n:P) RETURN properties(n) AS p ORDER BY id(n)").column("p")


def test_int96_keeps_far_years_and_nanoseconds(db, load, tmp_path):
    far = [dt.datetime(9999, 12, 31, microsecond=1), dt.datetime(1, 1, 1)]
    table = pyarrow.table({"far": far, "list": [far, None], "fine": pyarrow.array([1, None], "timestamp[ns]")})
    parquet.write_table(table, tmp_path / "t.parquet", use_deprecated_int96_timestamps=True)
    load(tmp_path / "t.parquet")
    first, second = properties(db)
    assert [first["far"], second["far"]] == first["list"] == far
    assert str(first["fine"]) == "1970-01-01T00:00:00.000000001"


def test_uuids_are_text_also_as_ids_and_in_lists(db, tmp_path):
    one = uuid.UUID(int=7)
    ids = pyarrow.array([one.bytes], pyarrow.uuid())
    table = pyarrow.table({"all": pyarrow.ListArray.from_arrays([0, 1], ids), "id:ID": ids})
    parquet.write_table(table, tmp_path / "t.parquet")
    ends = pyarrow.table({":START_ID": [str(one)], ":END_ID": ids})
    assert db.import_tables(nodes={"P": tmp_path / "t.parquet"}, relationships={"R": ends}).relationships == 1
    assert properties(db) == [{"id": str(one), "all": [str(one)]}]


def test_a_folder_of_parts_gets_its_partition_columns(db, load, tmp_path):
    table = pyarrow.table({"n": [1, 2], "year": [2024, None], "zip": ["007", "12"], "town": ["São/P", "a=b"]})
    parquet.write_to_dataset(table, tmp_path / "t.parquet", partition_cols=["year", "zip", "town"])
    for name in ("_SUCCESS", ".part-0.parquet.crc"):
        (tmp_path / "t.parquet" / name).touch()
    load(tmp_path / "t.parquet")
    assert properties(db) == [table.to_pylist()[0], {"n": 2, "zip": "12", "town": "a=b"}]


def test_what_pandas_keeps_in_metadata_is_restored(db, load, tmp_path):
    months = [pandas.Period("2024-02"), None]
    pandas.DataFrame({"a": months}, pandas.RangeIndex(10, 30, 10, name="n")).to_parquet(tmp_path / "t.parquet")
    load(tmp_path / "t.parquet")
    assert properties(db) == [{"a": "2024-02", "n": 10}, {"n": 20}]


def test_tables_are_flattened_like_json(db):
    rows = [{"home": {"geo": {"x": 1}}, "pets": [{"a": 1}], "x": [1, None]}, {"x": [2]}]
    done = db.import_tables(nodes={"P": pyarrow.Table.from_pylist(rows)})
    assert properties(db) == [{"home.geo.x": 1, "pets": '[{"a":1}]', "x": "[1,null]"}, {"x": [2]}]
    assert sum("JSON text" in note for note in done.notes) == 2


@pytest.mark.parametrize(
    "bring",
    [
        lambda db, frame: db.import_nodes("P", frame, key="name"),
        lambda db, frame: db.import_nodes("P", dict(frame.reset_index())),
        lambda db, frame: db.import_arrow(frame, label="P"),
        lambda db, frame: db.import_parquet(frame, label="P"),
        lambda db, frame: db.import_tables(nodes={"P": [frame[:1], frame[1:]]}),
        lambda db, frame: db.import_csv(nodes={"P": frame}),
    ],
)
def test_every_import_of_tables_takes_a_data_frame(db, bring):
    frame = pandas.DataFrame({"name": ["Ana", "Bo"], "n": pandas.array([2**60 + 1, None]), "town": [None, "Lund"]})
    bring(db, frame.set_index("name"))
    assert properties(db) == [{"name": "Ana", "n": 2**60 + 1}, {"name": "Bo", "town": "Lund"}]


def test_a_frame_of_relationships_leaves_its_row_numbers_out(db):
    ids = db.import_nodes("P", {"n": [1]})
    db.import_relationships("R", ids, ids, pandas.DataFrame({0: [pandas.Period("2024-02")]}, [7]))
    assert db.execute("MATCH ()-[r]->() RETURN properties(r)").value() == {"0": "2024-02"}


def test_a_column_of_mixed_types_is_named(db):
    with pytest.raises(TypeMismatch, match="column age"):
        db.import_nodes("P", pandas.DataFrame({"age": [1, "old"]}))


def test_the_categories_of_polars_are_text(db):
    names = pyarrow.DictionaryArray.from_arrays([0], pyarrow.array(["a"], pyarrow.string_view()))
    db.import_tables(nodes={"P": pyarrow.table({"id:ID": names, "kind": names})})
    assert properties(db) == [{"id": "a", "kind": "a"}]
