"""WHEN, GROUP BY and NULLS FIRST or LAST, by the meaning that Neo4j's manual gives them."""

import pytest

import memoradb
from memoradb.core.errors import MemoraDBError

GRAPH = """
CREATE (a:P {n: 'a', age: 65, c: 'x'}), (b:P {n: 'b', age: 25, c: 'x'}), (c:P {n: 'c', c: 'y'}), (:P {n: 'd', age: 3}),
       (a)-[:W]->(b), (c)-[:W]->(b)
"""
ANSWERS = [
    ("WHEN false THEN RETURN 1 AS x WHEN true THEN RETURN 2 AS x WHEN true THEN RETURN 3 AS x", [(2,)]),
    ("WHEN null THEN RETURN 1 AS x ELSE RETURN 2 AS x", [(2,)]),
    ("WHEN false THEN RETURN 1 AS x", []),
    ("WHEN true THEN WITH 1 AS end, 2 AS set RETURN CASE WHEN true THEN set ELSE end END AS x", [(2,)]),
    ("WHEN true THEN RETURN 1 AS x ELSE RETURN 1 / 0 AS x", [(1,)]),
    ("WHEN true THEN RETURN 1 AS x, 2 AS y ELSE RETURN 3 AS y, 4 AS x", [(1, 2)]),
    ("WHEN CASE WHEN false THEN false ELSE true END THEN RETURN CASE WHEN true THEN 1 END AS x", [(1,)]),
    ("WHEN true THEN { RETURN 1 AS x UNION ALL RETURN 1 AS x } ELSE RETURN 2 AS x", [(1,), (1,)]),
    ("{ WHEN true THEN RETURN 1 AS x } UNION { WHEN false THEN RETURN 3 AS x ELSE RETURN 1 AS x }", [(1,)]),
    ("{ RETURN 1 AS x UNION RETURN 1 AS x } UNION ALL RETURN 1 AS x", [(1,), (1,)]),
    ("MATCH (n) CALL (n) { WHEN n.age > 30 THEN RETURN n.n AS m } RETURN m", [("a",)]),
    (
        "MATCH (n) CALL (n) { WHEN n.age < 30 THEN MATCH (n)<--() RETURN count(*) AS c } RETURN c ORDER BY c",
        [(0,), (2,)],
    ),
    ("MATCH (n {n: 'c'}) OPTIONAL CALL (n) { WHEN n.age > 30 THEN RETURN 1 AS m } RETURN m", [(None,)]),
    ("MATCH (n) WHERE EXISTS { WHEN n.age > 40 THEN MATCH (n)<--() ELSE MATCH (n)-->() } RETURN n.n", [("c",)]),
    ("MATCH (n {n: 'b'}) RETURN COUNT { WHEN n.age > 9 THEN MATCH (n)<--() }", [(2,)]),
    ("MATCH (n {n: 'b'}) RETURN COLLECT { WHEN n.age < 9 THEN RETURN 1 AS a }", [([],)]),
    (
        "MATCH (n) RETURN n.age AS a NEXT WHEN a > 30 THEN RETURN 'old' AS k ELSE RETURN 'not' AS k "
        "NEXT RETURN k, count(*) ORDER BY k",
        [("not", 3), ("old", 1)],
    ),
    ("MATCH (p) RETURN p.c AS c, count(*) GROUP BY c ORDER BY c DESC NULLS LAST", [("y", 1), ("x", 2), (None, 1)]),
    ("MATCH (p) RETURN count(*) GROUP BY p.c ORDER BY p.c NULLS FIRST", [(1,), (2,), (1,)]),
    ("MATCH (p) RETURN p.c AS c GROUP BY p.c ORDER BY c", [("x",), ("y",), (None,)]),
    ("MATCH (p) RETURN p.c AS c GROUP BY ALL ORDER BY c", [("x",), ("y",), (None,)]),
    ("MATCH (p {c: 'x'}) RETURN p.c, count(*) GROUP BY p", [("x", 1), ("x", 1)]),
    ("MATCH (p:None) RETURN 1, count(*) GROUP BY ()", [(1, 0)]),
    ("MATCH (p {n: 'a'}) RETURN p.age / 10 + 1, sum(p.age / 10) GROUP BY p.age / 10", [(7, 6)]),
    (
        "MATCH (p {n: 'a'}) RETURN min(COUNT { MATCH (p)-->() WHERE 1 / p.age = 0 RETURN 1 AS v }) GROUP BY size(p.n)",
        [(1,)],
    ),
    ("MATCH (p {n: 'a'}) RETURN [(p)-->(q) | size(p.n) + q.age], count(*) GROUP BY p, size(p.n)", [([26], 1)]),
    ("MATCH (p) WITH p.c AS c, count(*) AS k GROUP BY c WHERE k > 1 RETURN *", [("x", 2)]),
    ("MATCH (p) RETURN p.age ORDER BY p.age DESC NULLS LAST LIMIT 2", [(65,), (25,)]),
    ("MATCH (p) ORDER BY p.age NULLS FIRST LIMIT 2 RETURN p.n", [("c",), ("d",)]),
    ("WITH 1 AS group, 2 AS nulls RETURN group, nulls ORDER BY group, nulls", [(1, 2)]),
]
REFUSALS = [
    ("WHEN true THEN RETURN 1 AS x ELSE RETURN 2 AS y", "The first returns x; this one y"),
    ("WHEN true THEN CREATE (:Z) ELSE RETURN 1 AS x", "All branches of WHEN must return the same columns"),
    ("WHEN 1 THEN RETURN 1 AS x", "An integer cannot stand in WHEN"),
    ("MATCH (n) WHEN n.age > 1 THEN RETURN 1 AS x", r"write CALL \(\*\) \{ WHEN"),
    ("MATCH (p) RETURN p.c, p.n, count(*) GROUP BY p.c", "Add `p.n` to GROUP BY"),
    ("MATCH (p) RETURN p.age / 20 AS d, count(*) GROUP BY p.age / 10", "Add `d` to GROUP BY"),
    ("MATCH (p) RETURN count(*) AS k GROUP BY k", "GROUP BY cannot name an aggregate"),
    ("MATCH (p) RETURN p.c, count(*) GROUP BY 1", "takes no positions"),
    ("WHEN true THEN 'a' ELSE 'b'", "THEN RETURN"),
    ("MATCH (p) RETURN p LIMIT 2 OFFSET 1", "SKIP or OFFSET, LIMIT"),
    ("MATCH (p) RETURN count(*) -- all people", "A comment begins with //"),
    ("RETURN string.split('a b', ' ')", "Did you mean `split`"),
    ("RETURN YEAR(date())", "Write x.year"),
    ("RETURN CAST(1 AS STRING)", r"toString\(x\)"),
]


@pytest.mark.parametrize(("text", "rows"), ANSWERS)
def test_the_engine_and_the_reference_give_the_manuals_answer(agreed_rows, text, rows):
    assert agreed_rows(GRAPH, text) == rows


@pytest.mark.parametrize(("text", "cause"), REFUSALS)
def test_a_refusal_names_its_cause(text, cause):
    with memoradb.open() as database, pytest.raises(MemoraDBError, match=cause):
        database.execute(text)


def test_no_condition_sees_what_its_own_rows_branch_wrote(agreed_rows):
    text = """
    MATCH (n) CALL (n) { WHEN n.age > 60 THEN SET n.age = 20 WHEN n.age > 10 THEN SET n.age = 0 ELSE FINISH }
    RETURN n.age ORDER BY n.n
    """
    assert agreed_rows(GRAPH, text, writes=True) == [(20,), (0,), (None,), (3,)]


def test_a_later_row_sees_what_an_earlier_rows_branch_wrote(agreed_rows):
    text = "UNWIND [1, 2] AS i CALL (i) { WHEN NOT EXISTS { (:Z) } THEN CREATE (:Z) RETURN i AS made } RETURN made"
    assert agreed_rows(GRAPH, text, writes=True) == [(1,)]


@pytest.mark.parametrize(
    ("options", "committed"),
    [
        ("OF 1 ROW ON ERROR RETRY FOR 3 SECONDS THEN CONTINUE", [True, False, True]),
        ("OF 1 ROW DISJOINT BY (x) ON ERROR RETRY 2.5 SEC THEN BREAK", [True, False, False]),
        ("OF 1 ROW ON ERROR RETRY THEN CONTINUE DISJOINT BY AUTO", [True, False, True]),
    ],
)
def test_a_retry_ends_as_its_then_says(options, committed):
    text = f"UNWIND [1, 0, 2] AS x CALL (x) {{ CREATE ({{y: 1 / x}}) }} IN TRANSACTIONS {options} REPORT STATUS AS s"
    with memoradb.open() as database:
        assert [row[0] for row in database.execute(f"{text} RETURN s.committed").rows] == committed
