"""Results as tables, pictures, data frames and NetworkX graphs, and how mistakes reach the caller."""

import traceback
import warnings
from xml.etree import ElementTree

import pandas
import pytest

import memoradb
from memoradb.display.notation import notation
from memoradb.memql.options import Options
from memoradb.server.mcp.replies import model_value


@pytest.fixture
def db():
    with memoradb.open() as database:
        database.execute(
            "CREATE (a:Person {name: '<b>Ada'})-[:KNOWS {type: 'well'}]->(b:Person {v: $v}), (a)-[:KNOWS]->(b), "
            "(b)-[:IS]->(b)",
            {"v": [0.5] * 20},
        )
        yield database


def test_print_shows_a_table_in_the_short_form(db):
    text = str(db.execute("MATCH p = ()<-[{type: 'well'}]-() RETURN p"))
    assert "(:Person {v: <20 floats>})<-[:KNOWS {type: 'well'}]-(:Person {name: '<b>Ada'})" in text
    assert text.endswith("\n1 row.")
    assert str(db.execute("UNWIND range(1, 5000) AS n RETURN n")).endswith("5,000 rows; the first 40 are shown.")
    assert str(db.execute("CREATE (), ()")) == "2 nodes created."


def test_the_notation_of_values_is_memql(db):
    value = db.execute(
        r"RETURN {`a b`: ['it\'s\n', null, 1e300, date(), time(), localtime(), localdatetime(), duration('P1M-2D')], "
        "p: point({x: 1, y: 2}), at: datetime({timezone: 'Asia/Tokyo'})}"
    ).value()
    assert db.execute(f"RETURN {notation(value)}").value() == value


def test_a_notebook_shows_a_picture_and_text_stays_text(db):
    page = ElementTree.fromstring(f"<div>{db.execute('MATCH p = ()-->() RETURN p AS `<b>`')._repr_html_()}</div>")
    assert len(page.findall(".//{*}circle")) == 2 and len(page.findall(".//td")) == 3
    assert len({path.get("d") for path in page.findall("{*}svg/{*}path")}) == 3
    assert not page.findall(".//{*}b")
    assert "<svg" not in db.execute("RETURN 1")._repr_html_()
    assert "Only a part" in db.execute("UNWIND range(1, 200) AS i CREATE (n) RETURN n")._repr_html_()


def test_networkx_gets_parallel_relationships_and_all_properties(db):
    graph = db.execute("MATCH (a)-[r]->() RETURN {edges: collect(r)}, collect(a)").to_networkx()
    assert [labels for _, labels in graph.nodes(data="labels")] == [("Person",)] * 2
    assert graph.number_of_edges() == 3
    assert {"_type": "KNOWS", "type": "well"} in [data for *_, data in graph.edges(data=True)]


@pytest.mark.parametrize(
    ("values", "type"),
    [
        ("9007199254740993, null", "Int64"),
        ("9007199254740993, 2.5", "object"),
        ("1, 2.5", "float64"),
        ("true, null", "boolean"),
        ("[1], [2]", "object"),
        ("localdatetime('9999-12-31T00:00'), null", "datetime64[us]"),
        ("localdatetime('2020-01-01T00:00:00.000000001')", "datetime64[ns]"),
        ("localdatetime('9999-01-01T00:00:00.000000001')", "object"),
        ("datetime('2020-06-01T12:00[Europe/Oslo]'), null", "datetime64[us, Europe/Oslo]"),
        ("duration('P1DT0.000000001S'), null", "timedelta64[ns]"),
        ("duration('P1M')", "object"),
    ],
)
def test_a_data_frame_has_pandas_types_and_loses_nothing(db, values, type):
    result = db.execute(f"UNWIND [{values}] AS x RETURN x")
    column = result.to_df()["x"]
    assert str(column.dtype) == type
    back = [None if value is pandas.NA or value is pandas.NaT else value for value in column]
    assert db.execute("RETURN $back", {"back": back}).value() == result.column("x")


def test_dates_in_a_data_frame_have_components(db):
    assert db.execute("RETURN date('1989-03-01') AS d").to_df().d.dt.year.tolist() == [1989]


def test_a_misspelt_name_warns_once_at_the_callers_line(db):
    with warnings.catch_warnings(record=True) as caught, db.begin() as transaction:
        warnings.simplefilter("always")
        for runner in (db, transaction):
            runner.execute("MATCH (p:Persn) RETURN p")
            runner.execute("MATCH (p:Invoice) RETURN p")
    assert [(one.category, one.filename) for one in caught] == [(memoradb.QueryWarning, __file__)] * 2
    assert "Did you mean `Person`?" in str(caught[0].message)


@pytest.mark.parametrize("query", ["MATCH (n RETURN n", "RETURN x", "RETURN 1 / 0", "RETURN date('x')", "RETURN $p"])
def test_a_mistake_has_a_short_traceback(db, query):
    with pytest.raises(memoradb.MemoraDBError) as caught:
        db.execute(query)
    assert "".join(traceback.format_exception(caught.value)).count('  File "') == 2


@pytest.mark.parametrize(
    ("node", "shown"),
    [
        (":Customer {City: 'Lund', `Company Name`: 'Acme', `Customer ID`: 7}", "Acme"),
        (":Products {brand_name: 'Acme', productName: 'Tea'}", "Tea"),
        (":Order {Status: 'open', OrderID: 10248}", "10248"),
        (":Stadt {einwohner: 9, ort: 'Ulm', name: ''}", "Ulm"),
        (":Point {x: 1}", "Point"),
    ],
)
def test_a_caption_is_guessed_or_chosen(db, node, shown):
    result = db.execute(f"CREATE (n{node}) SET n.size = 55 RETURN n")
    assert f">{shown}</text>" in result._repr_html_()
    assert ">55</text>" in result.draw({result.value().labels[0]: "size"})._repr_html_()


def test_the_bookkeeping_of_sync_is_shown_by_its_length():
    with memoradb.open() as db:
        ((node,),) = db.backend.execute("CREATE (n {synced: $bytes}) RETURN n", {"bytes": b"abc"}, Options()).rows()
    assert (notation(node), model_value(node)["properties"]) == ("({synced: <3 bytes>})", {"synced": "[3 bytes]"})
