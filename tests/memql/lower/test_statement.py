"""Refusals, errors, plain columns, and the SQL for Spark."""

import datetime
import re

import duckdb
import pytest
import sqlglot

from memoradb.core.clock import ManualClock
from memoradb.core.errors import DivisionByZero, MemQLSyntaxError, ParameterMissing, UndefinedVariable
from memoradb.memql.lower.schema import Column, File, Id, NodeTable, RelationshipTable, Schema, VectorIndex
from memoradb.memql.lower.statement import NotLowered, lower
from tests.golden import DIRECTORY, check
from tests.memql.lower.judge import duck
from tests.memql.lower.traps import SPELLINGS

PERSON = (Column("name", "name", "STRING"), Column("age", "age", "INTEGER"), Column("e", "e", "VECTOR"))
PERSON += (Column("score", "score", "FLOAT", nan=True),)
AT = Column("at", "at", "ZONED DATETIME", parts={"nanos": "at_nanos", "offset": "at_offset"})
SCHEMA = Schema(
    (
        NodeTable(name="Person", files=(File("p/1.parquet"), File("p/2.parquet")), columns=PERSON, home=None),
        NodeTable(name="City", files=(File("s3://b/{1}*"),), id=Id("code", salt="City"), labels=None, home=None),
    ),
    (
        RelationshipTable(name="KNOWS", files=(File("k.parquet"),), start_labels=("Person",), end_labels=("Person",)),
        RelationshipTable(
            name="IN",
            files=(File("a.parquet", 5), File("b.parquet", 7)),
            id=None,
            end=Id("city", salt="City"),
            columns=(AT,),
        ),
    ),
    (VectorIndex("people", "Person", "e", 2),),
    location="/tables",
)


def test_the_sql_for_spark_is_as_recorded():
    check(DIRECTORY / "lowering" / "spark.txt", lambda case: _lines(lower(case.text, {}, SCHEMA, "spark").sql))


def _lines(sql):
    return re.sub(r"\), (t\d+ AS)", r"),\n\1", sql).replace(") SELECT", ")\nSELECT")


@pytest.mark.parametrize(
    ("text", "place", "reason"),
    [
        ("MATCH (n) SET n.a = 1", "SET n.a = 1", "writes"),
        ("MATCH (n)-[*2..]->(m) RETURN m", "*2..", "without a bound"),
        ("MATCH p = shortestPath((n)-[*..3]->(m)) RETURN p", "p = shortestPath", "shortest"),
        ("MATCH (n) CALL db.labels() YIELD label RETURN label", "db.labels()", "procedure"),
        ("MATCH (n:Person) RETURN 1, n.name =~ 'a'", "n.name =~ 'a'", "`=~` of STRING and STRING"),
        ("MATCH (n:Person) RETURN percentileDisc(n.age, 0.5)", "percentileDisc(", "percentile"),
        ("MATCH (n:Person) RETURN n.age AS age ORDER BY age, n DESC", "n DESC", "Sorting by NODE"),
        ("MATCH (n) SEARCH n IN (FULLTEXT INDEX f FOR 'a') RETURN n", "FULLTEXT INDEX", "full-text"),
        ("AS OF TRANSACTION 1 MATCH (n) RETURN n", "AS OF", "AS OF"),
        ("SHOW INDEXES", "SHOW INDEXES", "indexes"),
        ("EXPLAIN RETURN 1", "EXPLAIN", "EXPLAIN"),
    ],
)
def test_a_refusal_names_its_place_and_reason(text, place, reason):
    with pytest.raises(NotLowered, match=reason) as raised:
        lower(text, {}, SCHEMA, "duckdb")
    assert text[raised.value.position.offset :].startswith(place)


@pytest.mark.parametrize(
    ("text", "error"),
    [("RETURN", MemQLSyntaxError), ("RETURN n", UndefinedVariable), ("RETURN $n", ParameterMissing)],
)
def test_an_invalid_statement_raises_the_usual_error(text, error):
    with pytest.raises(error) as raised:
        lower(text, {}, SCHEMA, "spark")
    assert raised.value.position is not None


def test_a_statement_whose_sql_would_be_enormous_is_refused(monkeypatch):
    monkeypatch.setattr("memoradb.memql.lower.sql.NODES_MAX", 10_000)
    with pytest.raises(NotLowered, match="so long"):
        lower(f"MATCH (n:Person) RETURN {'round(' * 30}n.score{')' * 30}", {}, SCHEMA, "duckdb")


def test_spark_does_not_join_by_a_sum_that_it_may_compute_twice():
    text = "MATCH (n:Person) WITH avg(n.score) AS m CALL (m) { MATCH (p:Person) WHERE p.score > m RETURN p } RETURN p"
    assert "MATERIALIZED" in lower(text, {}, SCHEMA, "duckdb").sql
    with pytest.raises(NotLowered, match="sum or mean"):
        lower(text, {}, SCHEMA, "spark")


def test_an_error_at_run_time_has_its_place_and_is_not_confused_with_a_value():
    with pytest.raises(DivisionByZero) as raised:
        duck().execute(SCHEMA, "UNWIND [0] AS n RETURN 1, 7 / n")
    assert raised.value.position.column == 27
    lowered = lower("UNWIND [0] AS n RETURN 7 / n", {}, SCHEMA, "duckdb")
    assert lowered.error("IO Error: no file\nLINE 1: 'Invalid Input Error: MemoraDB error 0.'") is None


def test_the_present_is_read_from_the_clock():
    lowered = lower("RETURN timestamp()", {}, SCHEMA, "duckdb", clock=(clock := ManualClock()))
    assert lowered.decode(duck().run(lowered.sql)) == [[clock.now_ns() // 1_000_000]]


def test_a_pattern_joins_only_the_tables_that_it_needs():
    sql = lower("MATCH (a:Person)-[:KNOWS]->(b:Person) RETURN b.age, count(a)", {}, SCHEMA, "duckdb").sql
    assert sql.count("read_parquet") == 2
    assert '"name"' not in sql


def test_flat_columns_have_the_names_and_types_of_the_result():
    text = "UNWIND [1.5] AS x RETURN sum(x) AS `a\"b`, date('2020-01-31') AS c1, [1, null] AS l, null AS n"
    found = duckdb.connect().sql(lower(text, {}, SCHEMA, "duckdb", flat=True).sql)
    assert found.columns == ['a"b', "c1", "l", "n"]
    assert found.fetchall() == [(1.5, datetime.date(2020, 1, 31), [1, None], None)]


def test_a_flat_time_has_the_columns_of_an_export():
    text = "UNWIND [datetime('2020-01-01T00:00:00.000000001[Asia/Tokyo]')] AS at RETURN at, duration('P1D') AS span"
    found = duckdb.connect().sql(lower(text, {}, SCHEMA, "duckdb", flat=True).sql).to_arrow_table()
    assert found.to_pylist() == [
        {
            "at": datetime.datetime(2019, 12, 31, 15, tzinfo=datetime.UTC),
            **{"at_nanos": 1, "at_offset": 32_400, "at_zone": "Asia/Tokyo", "span_seconds": 0, "span_days": 1},
        }
    ]


@pytest.mark.parametrize("items", ["n", "1 AS a, 2 AS A", "1 AS `${a}`", "[1, 'a']"])
def test_what_a_plain_column_cannot_hold_is_refused(items):
    with pytest.raises(NotLowered):
        lower(f"MATCH (n:Person) RETURN {items}", {}, SCHEMA, "spark", flat=True)


@pytest.mark.parametrize("spelling", SPELLINGS)
def test_spark_gets_no_text_whose_meaning_depends_on_its_settings(spelling):
    sql = lower("MATCH (n:Person {name: $a}) RETURN n.age", {"a": spelling}, SCHEMA, "spark").sql
    assert sql.isprintable()
    assert "\\" not in sql
    assert "${" not in sql
    texts = [text.this for text in sqlglot.parse_one(sql, "spark").find_all(sqlglot.exp.Literal)]
    assert spelling in texts or spelling.encode().hex() in texts
