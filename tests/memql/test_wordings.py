"""Forms that people bring from other graph databases give the same results as MemQL's own."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

import memoradb
from memoradb import Database
from memoradb.core.errors import MemQLError, SchemaError


@pytest.fixture
def db() -> Iterator[Database]:
    with memoradb.open() as database:
        database.execute("CREATE (a:A {k: 1})-[:T]->(:B {k: 2})-[:U]->(c:A:B {k: 3}), (a)-[:T]->(c)")
        yield database


def column(db: Database, text: str, **given: object) -> list[object]:
    return sorted(row[0] for row in db.execute(text, given).rows)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("MATCH (start {k: 1}), (end {k: 3}) MATCH p = shortestPath((start)-[*]-(end)) RETURN length(p)", [1]),
        ("MERGE (order:Order {number: 7}) SET order.total = 5 RETURN order.total", [5]),
        ("match (end:A) with end, 1 as limit where end.k > limit return end.k order by end.k limit 1", [3]),
        ("MATCH (a) RETURN size((a)-->())", [0, 1, 2]),
        ("MATCH (a) WHERE size((a)-[:T]->(:B)) > 1 RETURN a.k", [1]),
        ("MATCH (a), (b) RETURN size((a)-->(b))", [0] * 6 + [1] * 3),
        ("MATCH (a), (b) RETURN sum(size((a)-->(b)))", [3]),
        ("MATCH (a) RETURN a.k ORDER BY size((a)<--()) DESC LIMIT 1", [3]),
        ("MATCH (a:A) USING INDEX a:A(k) WHERE a.k = 1 RETURN a.k", [1]),
        ("MATCH (order:Order) USING INDEX order:Order(k) RETURN order", []),
        ("MATCH (a:B)-[r]->(b) USING SCAN a:B USING TEXT INDEX SEEK r:U(x, y) USING JOIN ON a, b RETURN b.k", [3]),
        ("AS OF TRANSACTION 1 MATCH (end:A) RETURN end.k", [1, 3]),
        ("CYPHER 5 runtime=slotted planner=cost RETURN 1", [1]),
        ("RETURN vector([1, 2, 3], 3, FLOAT32) = vector([1, 2, 3])", [True]),
        ("RETURN vector_distance([0, 0], [3, 4], MANHATTAN) + vector_norm([3, 4], euclidean)", [12.0]),
        ("WITH 'MANHATTAN' AS euclidean RETURN vector_norm([3, 4], euclidean)", [7.0]),
        ("RETURN normalize('a', NFKC)", ["a"]),
    ],
)
def test_a_usual_wording_is_accepted(db: Database, text: str, expected: list[object]) -> None:
    assert column(db, text) == expected


def test_a_keyword_variable_leaves_the_names_of_columns_alone(db: Database) -> None:
    names = ["set", "x=1", "2 *  limit + (1)", "index  +  (1)"]
    result = db.execute(f"WITH 1 AS set, 1 AS x, 1 AS limit, 1 AS index RETURN {', '.join(names)}")
    assert list(result.columns) == names


@pytest.mark.parametrize(
    "definition",
    [
        "INDEX ON :A(k)",
        "INDEX ON :Order(end, key)",
        "INDEX ON :Node(k)",
        "CONSTRAINT ON (a:A) ASSERT a.k IS UNIQUE",
        "CONSTRAINT ON (order:Order) ASSERT order.k IS UNIQUE",
        "CONSTRAINT ON (node:C) ASSERT node.k IS UNIQUE",
        "CONSTRAINT ON (a:C) ASSERT (a.k) IS UNIQUE",
        "CONSTRAINT ON (a:C) ASSERT (a.k, a.j) IS NODE KEY",
        "CONSTRAINT ON (a:A) ASSERT exists(a.k)",
        "CONSTRAINT ON ()-[r:V]-() ASSERT r.k IS NOT NULL",
    ],
)
def test_the_older_schema_commands_create_and_drop(db: Database, definition: str) -> None:
    show = f"SHOW {definition.split()[0]} YIELD name"
    before = column(db, show)
    db.execute(f"CREATE {definition}")
    assert len(column(db, show)) == len(before) + 1
    db.execute(f"DROP {definition}")
    assert column(db, show) == before
    with pytest.raises(SchemaError):
        db.execute(f"DROP {definition}")


@pytest.mark.parametrize("source", ["$x", "x"])
def test_dynamic_labels_and_types_are_matched(db: Database, source: str) -> None:
    for pattern, x, expected in [
        ("(n:$(@))", "A", [1, 3]),
        ("(n:$(@))", "B", [2, 3]),
        ("(n:$(@))", [], [1, 2, 3]),
        ("(n:$all(@))", ["A", "B"], [3]),
        ("(n:$any(@))", ["A", "C"], [1, 3]),
        ("(n:$any(@))", "A", [1, 3]),
        ("(n:$any(@))", [], []),
        ("(n) WHERE n:B&!$(@)", "A", [2]),
        ("(n)-[:$(@)]->()", "U", [2]),
        ("(n)-[:$(@)]->()", ["T", "U"], []),
        ("(n)-[:$any(@)*2]->()", ["T", "U"], [1]),
        ("(n) WHERE (n)-[:$(@)]->()", "T", [1]),
    ]:
        assert column(db, f"WITH $x AS x MATCH {pattern.replace('@', source)} RETURN n.k", x=x) == expected


def test_a_label_in_a_parameter_uses_its_index(db: Database) -> None:
    db.execute("UNWIND range(1, 500) AS k CREATE (:A {k: k})")
    db.execute("CREATE INDEX ON :A(k)")
    plans = [db.execute(f"EXPLAIN MERGE (n:{x} {{k: 1}})", {"x": "A"}).summary.plan for x in ("A", "$($x)")]
    assert plans[0] == plans[1]


def test_only_dynamic_labels_stay_pinned_beyond_the_limit(db: Database, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.memql.preparation.VARIANTS_MAX", 2)
    db.execute("UNWIND range(0, 4) AS k CREATE (:$('L' + k) {k: k})-[:$('T' + k)]->()")
    text = "MATCH (n:$($x))-[r]->() WHERE type(r) = $t RETURN n.k"
    for label, kind in [(0, 0), (1, 1), (0, 1), (2, 2), (2, 3), (3, 3), (4, 4)] * 2:
        assert column(db, text, x=f"L{label}", t=f"T{kind}") == [label] * (label == kind)
    plans = [db.query_engine.prepare(text, db.snapshot(), given={"x": "L4", "t": t}).plan for t in "UV"]
    assert plans[0] is plans[1]
    assert plans[0].pinned == {"x": "L4", "t": None}


def test_one_instant_in_two_zones_is_ordered_by_zone_until_converted(db: Database) -> None:
    pair = "WITH datetime('2026-01-11T00:00Z') AS a, datetime('2026-01-11T00:00Z[UTC]') AS b "
    assert column(db, pair + "RETURN [a = b, a < b, a = datetime({datetime: b, timezone: 'Z'})]") == [
        [False, True, True]
    ]


@pytest.mark.parametrize(("verb", "made"), [("CREATE", 20), ("MERGE", 1)])
def test_each_row_writes_its_own_labels_and_type(db: Database, verb: str, made: int) -> None:
    text = f"MATCH (a {{k: 1}}) UNWIND $xs AS x {verb} (n:N:$(x) {{k: 0}}) {verb} (a)-[:$(x)]->(n) SET n:$([x + '2'])"
    db.execute(text, {"xs": ["X", "Y"] * 20})
    for x in "XY":
        assert column(db, f"MATCH ()-[:{x}]->(n:N:{x}:{x}2) RETURN size(labels(n))") == [3] * made
    assert column(db, "MATCH (n:N) REMOVE n:$(labels(n)) RETURN DISTINCT labels(n)") == [[]]


@pytest.mark.parametrize("value", [None, 1, "", ["A", None]])
@pytest.mark.parametrize(
    "text", ["MATCH (n:$($x)) RETURN n", "CREATE (:$($x))", "MERGE ()-[:$($x)]->()", "MATCH (n) SET n:$($x)"]
)
def test_a_dynamic_label_must_be_a_name(db: Database, text: str, value: object) -> None:
    with pytest.raises(MemQLError, match="dynamic label"):
        db.execute(text, {"x": value})


@pytest.mark.parametrize("names", [[], ["T", "U"]])
def test_a_new_relationship_has_one_type(db: Database, names: list[str]) -> None:
    with pytest.raises(MemQLError, match="exactly one type"):
        db.execute("CREATE ()-[:$($x)]->()", {"x": names})
