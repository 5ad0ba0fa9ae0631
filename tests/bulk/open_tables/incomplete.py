"""Tables with null and dangling foreign keys, for each engine."""

import pyarrow as pa
import pytest
from pyarrow import parquet

import memoradb
from memoradb.bulk.open_tables.describe import describe_tables
from memoradb.bulk.planning.links import Links
from memoradb.core.errors import ArgumentError
from tests.cli import command


def check_rows_without_both_ends(key, engine=None):
    """Write tables into the current folder, with keys of the type ``key``, and assert the answers on them."""

    def write(path, **columns):
        keys = {name: [value and key(value) for value in values] for name, values in columns.items()}
        parquet.write_table(pa.table(keys), path)

    def rows(query):
        with memoradb.tables("graph", engine) as tables:
            return [[int(value) for value in row] for row in tables.execute(query).rows]

    write("people", id=[1, 2, 3], boss=[None, 1, 2])
    write("cities", id=[1, 2])
    # With its offset, the first city has the id that a fourth person would have.
    write("knows", a=[1, 1, 4, 9, None, 3], b=[2, 4, 1, 9, 9, 3])
    line = "tables create graph --nodes Person=people --nodes City=cities"
    line += " --relationships BOSS=people --from BOSS=id:Person --to BOSS=boss:Person"
    line += " --relationships KNOWS=knows --from KNOWS=a:Person --to KNOWS=b:Person --skip-dangling"
    said = command.memoradb(*line.split()).output
    assert "5 nodes and 4 relationships" in said and "KNOWS: left out 3 rows in which an endpoint names no node" in said
    assert rows("MATCH ()-[r]->() RETURN count(*), count(DISTINCT r)") == [[4, 4]]
    assert rows("MATCH (a)-[:KNOWS]-(b) RETURN a.id, b.id ORDER BY a.id") == [[1, 2], [2, 1], [3, 3]]
    assert rows("MATCH (a:Person) RETURN COUNT { (a)-[:BOSS*1..3]->() } ORDER BY a.id") == [[0], [1], [2]]
    links = Links(sources=["a:Person"], targets=["b:Person"])
    with pytest.raises(ArgumentError, match="but no node") as raised:
        describe_tables("graph", [("Person", ["people"])], [("KNOWS", ["knows"])], links)
    assert "--skip-dangling" in raised.value.hint
