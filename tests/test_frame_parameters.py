"""Data frames as parameters."""

from datetime import datetime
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


def test_dir_lists_the_public_names():
    assert set(memoradb.__all__) <= set(memoradb.__dir__())
