"""A null map or a NaN key gives one warning with the number of rows, however the write is wrapped."""

from math import nan

import pytest

import memoradb

pytestmark = pytest.mark.filterwarnings("error::memoradb.QueryWarning")

WRAPPERS = [
    "UNWIND $rows AS row WRITE",
    "UNWIND $rows AS row CALL (row) { WRITE }",
    "UNWIND $rows AS row CALL (row) { WRITE } IN TRANSACTIONS OF 7 ROWS",
    "UNWIND $rows AS row CALL apoc.cypher.doIt('WITH $r AS row WRITE', {r: row}) YIELD value FINISH",
]


@pytest.fixture(params=["batches", "compiled"])
def db(request):
    with memoradb.open() as db:
        if request.param == "compiled":
            db.query_engine.compiler.hot_runs = 0
        yield db


def warning_of(db, text, rows):
    with pytest.warns(memoradb.QueryWarning) as caught:
        db.execute(text, {"rows": rows})
    (warning,) = caught
    return str(warning.message)


@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize("pattern", ["(x:User)", "()-[x:KNOWS]->()"])
@pytest.mark.parametrize(
    ("rows", "start"),
    [
        ([{"id": 0}], "In 1 row,"),
        ([{"id": i % 10} for i in range(30)], "In 10 rows,"),
        ([{"id": 0}, {"id": 0, "map": {"a": 1}}, {"id": 0}, {"id": 1, "map": {"a": None}}, {"id": 1}], "In 2 rows,"),
    ],
)
def test_the_rows_whose_null_removed_properties_are_counted(db, wrapper, pattern, rows, start):
    db.execute("UNWIND range(1, 10) AS i CREATE (u:User {a: i})-[:KNOWS {a: i}]->(u)")
    write = f"MATCH {pattern} WHERE id(x) = row.id SET x = row.map"
    assert warning_of(db, wrapper.replace("WRITE", write), rows).startswith(start)
    assert db.execute(f"MATCH {pattern} WHERE id(x) = 0 RETURN properties(x)").value() == {}


@pytest.mark.parametrize(
    ("write", "left"),
    [
        ("SET n += $map", {"a": 1}),
        ("SET n = coalesce($map, properties(n))", {"a": 1}),
        ("SET n = coalesce($map, {})", {}),
        ("CREATE (m) SET m = $map", {"a": 1}),
    ],
)
def test_a_null_without_damage_and_the_advised_spellings_are_silent(db, write, left):
    db.execute("CREATE ({a: 1})")
    assert db.execute(f"MATCH (n) {write} RETURN properties(n)", {"map": None}).value() == left


@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize(
    "write",
    [
        "MERGE (:City {name: row})",
        "MERGE (c:City {name: [row], code: row}) ON CREATE SET c.code = 1",
        "MERGE (c:City) MERGE (c)-[:NEAR {name: row}]->(c)",
        'CALL apoc.merge.node(["City"], {name: row}) YIELD node FINISH',
    ],
)
@pytest.mark.parametrize(("rows", "start"), [([nan], "In 1 row,"), ([nan, "Lund", 1.5] * 8, "In 8 rows,")])
def test_the_rows_that_merge_on_nan_are_counted(db, wrapper, write, rows, start):
    assert warning_of(db, wrapper.replace("WRITE", write), rows).startswith(f"{start} MERGE had NaN in `")


def test_the_advised_filter_skips_nan_and_null(db):
    db.execute("UNWIND $rows AS value FILTER value = value MERGE (:City {name: value})", {"rows": [nan, "Lund", None]})
    assert db.execute("MATCH (c:City) RETURN c.name").value() == "Lund"


def test_a_batch_that_is_rolled_back_does_not_count(db):
    body = "MERGE (c:City {name: 0.0 / 0.0}) SET c.share = 1 / row"
    text = f"UNWIND $rows AS row CALL (row) {{ {body} }} IN TRANSACTIONS OF 1 ROW ON ERROR CONTINUE"
    assert warning_of(db, text, [1, 0, 1]).startswith("In 2 rows,")
