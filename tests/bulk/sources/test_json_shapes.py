"""JSON that is one whole table or graph."""

import json
import math
from itertools import permutations

import networkx
import pandas
import pytest

from memoradb.core.errors import ArgumentError

ROWS = [{"name": "Zoë", "age": 34}, {"name": "Bo", "age": 29}]


def load(db, tmp_path, text):
    (tmp_path / "my_people.json").write_text(text if isinstance(text, str) else json.dumps(text), "utf-8")
    notes = "\n".join(db.import_jsonl(tmp_path / "my_people.json").notes)
    return db.execute("MATCH (n:MyPeople) RETURN properties(n) AS p ORDER BY id(n)").column("p"), notes


@pytest.mark.parametrize("index", [[0, 1], ["z", "b"]])
@pytest.mark.parametrize("indent", [0, 2])
@pytest.mark.parametrize("orient", ["columns", "index", "split", "table", "records", "values"])
def test_each_orient_of_pandas_gives_a_node_per_row(db, tmp_path, orient, indent, index):
    found, _ = load(db, tmp_path, pandas.DataFrame(ROWS, index).to_json(orient=orient, indent=indent))
    if orient == "table" or (index[0] and orient not in ("records", "values")):
        assert [row.pop("index") for row in found] == index
    assert found == ([{"column_1": r["name"], "column_2": r["age"]} for r in ROWS] if orient == "values" else ROWS)


@pytest.mark.parametrize(
    ("tree", "said"),
    [
        ({"a": {"x": 1, "y": 2}, "b": {"x": 3, "y": 4}}, "could name columns or rows"),
        ({"at": {"0": 1742515200000}, "sum": {"0": "$5"}}, "n.at}); for `sum`, pass guess_types=True"),
    ],
)
def test_what_is_unclear_or_untyped_is_said(db, tmp_path, tree, said):
    assert said in load(db, tmp_path, tree)[1]


@pytest.mark.parametrize(
    "tree",
    [
        {"nodes": [{"id": "a"}, {"id": "b"}], "links": [{"source": "b", "target": "a", "value": 2}]},
        {"links": [{"source": 1, "target": 0, "value": 2}], "nodes": [{"name": "a"}, {"name": "b"}]},
        {"nodes": [{"id": 1, "name": "a"}, {"id": 0, "name": "b"}], "edges": [{"from": 0, "to": 1, "value": 2}]},
        {"nodes": [{"id": "a"}, {"id": "b"}], "links": [{"source": {"id": "b"}, "target": {"id": "a"}, "value": 2}]},
        networkx.cytoscape_data(networkx.DiGraph([("b", "a", {"value": 2})])),
        networkx.node_link_data(networkx.DiGraph([("b", "a", {"value": 2})]), edges="edges"),
    ],
)
def test_nodes_and_links_are_a_graph(db, tmp_path, tree):
    assert len(load(db, tmp_path, tree)[0]) == 2
    query = "MATCH (a)-[r:RELATED]->(b) RETURN coalesce(a.name, a.id), properties(r), coalesce(b.name, b.id)"
    assert db.execute(query).rows == [("b", {"value": 2}, "a")]


def test_an_empty_export_of_apoc_is_no_record(db, tmp_path):
    assert load(db, tmp_path, {"nodes": [], "rels": []})[0] == []


def test_links_are_never_left_out(db, tmp_path):
    with pytest.raises(ArgumentError, match="without trailing commas"):
        load(db, tmp_path, '{"nodes": [{"id": 1}], "links": [{"source": 1, "target": 1, "value": 2}],}')


@pytest.mark.parametrize("number", [math.nan, math.inf, -math.inf])
@pytest.mark.parametrize("shape", ["array", "lines", "columns", "graph"])
def test_a_row_with_a_number_that_only_python_writes_stays(db, tmp_path, shape, number):
    rows = [{"id": 1, "size": number}, {"id": 2, "size": 0.5}]
    shapes = {
        "array": rows,
        "lines": "\n".join(map(json.dumps, rows)),
        "columns": {"id": [1, 2], "size": [number, 0.5]},
        "graph": {"nodes": rows, "links": [{"source": 1, "target": 2, "value": number}]},
    }
    assert repr(load(db, tmp_path, shapes[shape])[0]) == repr(rows)
    assert db.execute("MATCH ()-->() RETURN count(*)").value() == (shape == "graph")


@pytest.mark.parametrize("indent", [None, 2])
@pytest.mark.parametrize(
    "tree",
    [
        {"count": 2, "errors": [], "stations": ROWS},
        {"type": "FeatureCollection", "name": "stops", "bbox": [0, 0, 1, 1], "features": ROWS},
    ],
)
def test_the_only_array_is_the_table_wherever_it_stands(db, tmp_path, tree, indent):
    for members in permutations(tree.items()):
        found, notes = load(db, tmp_path, json.dumps(dict(members), indent=indent))
        assert found == ROWS and "left out beside the records" in notes
        assert db.import_jsonl(tmp_path / "my_people.json", label="Stop").nodes == 2
        db.execute("MATCH (n) DELETE n")


@pytest.mark.parametrize("tree", [{"id": 7, "guests": ROWS}, {"type": "car", "name": "T", "features": ROWS}])
def test_an_object_with_an_identity_of_its_own_stays_one_node(db, tmp_path, tree):
    found, notes = load(db, tmp_path, tree)
    assert len(found) == 1 and "name each one" in notes
