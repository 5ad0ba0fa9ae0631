"""Data frames as parameters."""

from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pandas
import pyarrow
import pytest

import memoradb
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port

ROWS = [
    {"name": "Ana", "age": 34, "sum": 1.5, "at": datetime(2025, 3, 4, 9), "tags": ["a"]},
    {"name": "Bo", "age": None, "sum": None, "at": None, "tags": None},
]
TABLE = pyarrow.Table.from_pylist([ROWS[0] | {"sum": Decimal("1.5")}, ROWS[1]])


def echo(db, value):
    return db.execute("RETURN $value", {"value": value}).value()


def test_a_frame_is_a_list_of_maps_also_over_a_connection():
    frame = TABLE.to_pandas().astype({"age": "Int64"}).set_index("name")
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    with memoradb.open() as db, running(db, config), memoradb.connect(f"http://127.0.0.1:{config.http_port}") as client:
        for target in (db, client):
            assert [echo(target, given) for given in (frame, TABLE, TABLE.to_reader())] == [ROWS] * 3
            assert echo(target, frame["age"]) == echo(target, TABLE["age"]) == [34, None]
        with pytest.raises(memoradb.MemoraDBError, match="two columns of the same name"):
            echo(db, pandas.DataFrame([[1, 2]], columns=["a", "a"]))


def test_the_missing_values_of_pandas_are_null_wherever_they_stand():
    with memoradb.open() as db:
        assert echo(db, TABLE.to_pandas()[["at"]].to_dict("records")) == [{"at": ROWS[0]["at"]}, {"at": None}]
        for missing in (pandas.NaT, pandas.NA):
            assert echo(db, missing) is None
            assert echo(db, [1, missing, {"a": (missing,)}]) == [1, None, {"a": [None]}]


@pytest.mark.parametrize(
    ("item", "dtype"),
    [
        ("Lund", "string[pyarrow]"),
        ("Lund", "string[python]"),
        ("Lund", "category"),
        (2**60 + 1, "Int64"),
        (7, "int64[pyarrow]"),
        (1.5, "Float64"),
        (1.5, "Sparse[float]"),
        (True, "boolean"),
        (datetime(2025, 3, 4, 9), "datetime64[ns]"),
        (datetime(2025, 3, 4, 9, tzinfo=UTC), "datetime64[us, UTC]"),
        (timedelta(hours=2), "timedelta64[ns]"),
        ("2025-03", "period[M]"),
    ],
)
def test_an_array_or_index_of_pandas_is_a_list(item, dtype):
    series = pandas.Series([item, None], dtype=dtype)
    with memoradb.open() as db:
        for given in (series, series.array, series.unique(), pandas.Index(series)):
            assert echo(db, given) == [item, None]


def test_an_index_of_several_levels_is_a_list_of_lists():
    with memoradb.open() as db:
        assert echo(db, pandas.MultiIndex.from_tuples([("a", 1), (None, 2)])) == [["a", 1], [None, 2]]


def test_an_array_of_arrow_or_polars_is_a_list():
    polars = pytest.importorskip("polars")
    towns = ["Lund", None]
    array, series = pyarrow.array(towns), polars.Series(towns)
    with memoradb.open() as db:
        for given in (array, array.dictionary_encode(), list(array), series, series.cast(polars.Categorical)):
            assert echo(db, given) == towns


def test_dir_lists_the_public_names():
    assert set(memoradb.__all__) <= set(memoradb.__dir__())
