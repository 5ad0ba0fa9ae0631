"""Joins by value return what nested loops return, without looking at all pairs."""

import pytest

import memoradb
from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.core.errors import MemQLError
from memoradb.memql.exec.rows.hash_join import hash_column
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.optimize.catalog import PlanningCatalog

SIZE = 200
P, PQ, SAME = "MATCH (p:P) ", "MATCH (p:P), (q:Q) ", "(q:Q {i: p.i + 1})"
ODD = [1, 1.0, None, float("nan"), -0.0, 0, True, "1", [1], [1.0], 2**53 + 1, float(2**53), 1.5]


def outcome(query, hashed=True, memory=None):
    """Return the rows and the graph afterwards (or the error's class), and the rows that all operators produced."""
    rows, batches = [], Context.batches

    def counted(context, operator, frame):
        context.batch_rows = 64
        if memory:
            context.memory_bytes_max = memory
        for batch in batches(context, operator, frame):
            rows.append(batch.length)
            yield batch

    with memoradb.open() as db:
        db.execute(
            """UNWIND range(0, $size - 1) AS i
            CREATE (:P {i: i, name: 'n' + i, odd: $odd[i], list: [i, i, i + 1]}),
                   (:Q {i: i, name: 'N' + i, odd: $odd[i % 13]})-[:R {i: i}]->(:Z {i: i})""",
            {"size": SIZE, "odd": ODD},
        )
        with pytest.MonkeyPatch.context() as patch:
            if hashed:
                patch.setattr(Context, "batches", counted)
            else:
                patch.setattr(PlanningCatalog, "enabled", lambda _, name: name != "hash_join")
            try:
                found = db.execute(query).rows
            except MemQLError as error:
                return type(error), 0
        graph = db.execute("MATCH (n) RETURN labels(n), n.i, n.c").rows
    return (sorted(map(repr, found)), sorted(map(repr, graph))), sum(rows)


@pytest.mark.parametrize(
    "query",
    [
        PQ + "WHERE toLower(p.name) = toLower(q.name) AND p.i * 1.0 = q.i RETURN p.i, q.i",
        PQ + "WHERE p.odd = q.odd RETURN p.i, q.i",
        PQ + "WHERE q.i = p.i + 195 RETURN p.i LIMIT 10",
        PQ + "WITH p.i + 1 AS a, q.i * 2 AS b WHERE a = b RETURN a",
        PQ + ", (z:Z) WHERE p.i = z.i + 1 AND q.i = z.i - 1 RETURN p.i, q.i",
        P + ", (:Q)-[r]->(z) WHERE r.i + 1 = p.i RETURN p.i, z.i",
        P + "RETURN p.i, COUNT { (q:Q) WHERE q.i IN p.list }",
        "MATCH (q:Q) RETURN q.i, COUNT { (p:P) WHERE q.i IN p.list }",
        P + "UNWIND range(0, 199) AS x WITH p, x WHERE x + 1 = p.i RETURN collect(x)",
        P + "CALL () { MATCH (q:Q) RETURN q.i AS i, count(*) AS n } WITH * WHERE i = p.i RETURN i, n",
        P + f"OPTIONAL MATCH {SAME} RETURN p.i, q.i",
        P + f"WHERE NOT EXISTS {{ {SAME} }} RETURN p.i",
        P + "WHERE EXISTS { (q:Q) WHERE q.i % 2 = p.i % 2 AND q.i <> p.i } RETURN p.i",
        P + "RETURN p.i, COUNT { (q:Q) WHERE q.i % 2 = p.i % 3 }, COUNT { (q:Q {odd: p.odd}) }",
        P + f"RETURN p.i, COLLECT {{ MATCH {SAME} RETURN q.i }}, [{SAME}-->(z) | z.i]",
        P + f"CALL (p) {{ MATCH {SAME} RETURN q.i AS i LIMIT 1 }} RETURN p.i, i",
        P + f"WHERE NOT EXISTS {{ {SAME} }} CREATE (:Q {{i: p.i + 1}})",
        P + "CALL (p) { MATCH (q:Q {i: p.i % 7}) SET q.c = p.i }",
        P + f"SET p.c = COUNT {{ {SAME} }}",
        P + f"CALL (p) {{ MATCH {SAME} SET q.c = p.i }}",
        P + f"CREATE (:Q {{i: p.i}}) WITH p MATCH {SAME} RETURN count(*)",
        P + "SET p.c = 1 WITH p MATCH (q:Missing {i: p.i}) RETURN q",
        P + f"WITH p, COUNT {{ {SAME} }} AS n CREATE (:Q {{i: p.i}}) RETURN n, COUNT {{ {SAME} }}",
    ],
)
def test_a_join_by_value_takes_linear_work(query):
    found, rows = outcome(query)
    assert isinstance(found, tuple) and found == outcome(query, hashed=False)[0]
    assert rows < 30 * SIZE


def test_a_pattern_too_large_for_dynamic_programming_is_hashed_too():
    parts = ", ".join(f"(q{n}:Q {{i: x + {n}}})" for n in range(14))
    found, rows = outcome(f"UNWIND range(0, 199) AS x MATCH {parts} RETURN count(*)")
    assert found[0] == ["(187,)"] and rows < SIZE * SIZE


@pytest.mark.parametrize(
    ("query", "fails"),
    [
        (PQ + "WHERE 1000 / q.i = p.i RETURN count(*)", True),
        (PQ + "WHERE q.i = 1000 / p.i RETURN count(*)", True),
        (PQ + "WHERE q.i IN p.odd RETURN count(*)", True),
        (PQ + "WHERE q.i > p.i AND 1000 / q.i = p.i RETURN count(*)", False),
        (PQ + "WHERE p.i > q.i AND 1000 / p.i = q.i RETURN count(*)", False),
        (P + "RETURN COUNT { (q:Missing {i: 1 / p.i}) }", False),
        (P + "WHERE EXISTS { (q:Q) WHERE 0 / (199 - q.i) = p.i * 0 } RETURN count(*)", False),
        ("UNWIND range(50, 0, -1) AS x MATCH (q:Q {i: 50 / x}) RETURN x LIMIT 50", False),
        (P + f"DELETE p WITH p MATCH {SAME} RETURN count(*)", True),
        (P + "CALL (p) { MATCH (q:Q {i: p.i + 199}) CREATE (:Q {i: q.i + 1}) }", False),
        (P + f"CREATE (:Q {{i: p.i + 2, c: COUNT {{ {SAME} }}}})", False),
    ],
)
def test_errors_and_own_writes_are_those_of_nested_loops(query, fails):
    found = outcome(query)[0]
    assert found == outcome(query, hashed=False)[0] and isinstance(found, type) == fails


@pytest.mark.parametrize("test", ["q.i = x + 1", "x > q.i AND q.i = 1000 / x", "q.i = 1000 / x", "q.i IN [x, x + 1]"])
def test_a_right_side_that_does_not_fit_is_partitioned(test):
    query = f"UNWIND range(0, 199) AS x MATCH (q:Q) WHERE {test} RETURN sum(q.i * x)"
    assert outcome(query, memory=5_000)[0] == outcome(query, hashed=False)[0]


@pytest.mark.parametrize("values", [[1.0, -0.0, 1.5, 2.0**63, -(2.0**63), float("inf"), float("nan")], ["", "é\ud800"]])
def test_uniform_columns_hash_like_mixed_ones(values):
    mixed = hash_column(ListColumn([*values, None, True]))
    assert hash_column(lift([*values, None])).data.tolist() == mixed.data[:-1].tolist()
