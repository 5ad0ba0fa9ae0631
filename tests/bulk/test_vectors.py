"""Vectors and float lists in tables."""

import pyarrow
import pytest

import memoradb
from memoradb.core.vector_columns import VectorColumn
from memoradb.core.vectors import Vector
from memoradb.storage.arrow import column_of


@pytest.mark.parametrize("size", [-1, 8])
@pytest.mark.parametrize("item", [pyarrow.float32(), pyarrow.float64()])
def test_float_lists_of_one_length_arrive_packed(item, size):
    array = pyarrow.array([[1.0] * 8, None, [0.1] * 8, [float("inf")] * 8, [2.0] * 8], pyarrow.list_(item, size))[1:]
    column = column_of(array, "e")
    assert isinstance(column, VectorColumn) and column.values() == array.to_pylist()


def test_vectors_and_lists_keep_their_types_in_parquet(tmp_path):
    columns = {
        "vectors": [Vector((0.1,) * 8), None, Vector((2,) * 8)],
        "lists": [[0.1] * 8, [0.5] * 8, None],
        "mixed": [Vector((1, 2)), [0.5] * 9, "a"],
    }
    with memoradb.open() as source, memoradb.open() as target:
        source.import_nodes("A", columns)
        source.export_parquet(tmp_path / "out")
        target.import_tables(nodes=list((tmp_path / "out").rglob("*.parquet")))
        for key, values in columns.items():
            assert [row[0] for row in target.execute(f"MATCH (n) RETURN n.{key}").rows] == values
