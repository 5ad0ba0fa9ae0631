"""Vectors and float lists in tables."""

import pyarrow
import pytest

import memoradb
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.errors import ArgumentError
from memoradb.core.scalars.vectors import Vector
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


NEO4J_HEADER = "e:vector{coordinateType:float,dimensions:3}"


@pytest.mark.parametrize("form", ["csv", "table"])
def test_the_vector_header_of_neo4j_is_read_and_its_dimensions_are_checked(tmp_path, form):
    (tmp_path / "n.csv").write_text(f'"{NEO4J_HEADER}"\n0.5;0.5;0.1\n0.5;0.5\n')
    table = pyarrow.table({NEO4J_HEADER: [[0.5, 0.5, 0.1], [0.5, 0.5]]})
    with memoradb.open() as db:
        done = db.import_csv(nodes={"A": tmp_path / "n.csv" if form == "csv" else table}, bad_tolerance=1)
        assert db.execute("MATCH (n) RETURN n.e AS e").column("e") == [Vector((0.5, 0.5, 0.1))]
    assert "the vector has 2 dimensions, but the header declares 3" in done.reasons[0]


def test_packed_vectors_are_checked_against_the_declared_dimensions():
    with memoradb.open() as db:
        done = db.import_tables(nodes={"A": pyarrow.table({NEO4J_HEADER: [[0.5] * 8] * 2})}, bad_tolerance=2)
    assert (done.nodes, done.bad_rows) == (0, 2)


def test_a_vector_header_that_is_split_gets_a_note(tmp_path):
    (tmp_path / "n.csv").write_text(f":ID,{NEO4J_HEADER}\na,0.5;0.5;0.1\n")
    with memoradb.open() as db:
        done = db.import_csv(nodes={"A": tmp_path / "n.csv"}, bad_tolerance=1)
    assert any("put it in double quotes" in note for note in done.notes)


@pytest.mark.parametrize("kind", ["int", "long", "double"])
def test_coordinates_that_a_vector_would_round_are_refused_with_the_type_that_keeps_them(tmp_path, kind):
    (tmp_path / "n.csv").write_text(f"e:vector{{coordinateType:{kind}}}\n1;16777217\n")
    with memoradb.open() as db:
        with pytest.raises(ArgumentError, match="32-bit floats") as refusal:
            db.import_csv(nodes={"A": tmp_path / "n.csv"})
        assert f"`{kind}[]`" in refusal.value.hint
        (tmp_path / "n.csv").write_text(f"e:{kind}[]\n1;16777217\n")
        db.import_csv(nodes={"A": tmp_path / "n.csv"})
        assert db.execute("MATCH (n) RETURN n.e AS e").column("e") == [[1, 16777217]]


@pytest.mark.parametrize("option", ["dimensions:0", "dimensions:three", "coordinateType:text"])
def test_a_wrong_vector_option_is_refused(tmp_path, option):
    (tmp_path / "n.csv").write_text(f"e:vector{{{option}}}\n1;2\n")
    with memoradb.open() as db, pytest.raises(ArgumentError, match=f"`{option.partition(':')[2]}`"):
        db.import_csv(nodes={"A": tmp_path / "n.csv"})
