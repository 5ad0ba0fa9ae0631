"""The variables that a subquery imports stay visible to its end."""

import pytest

import memoradb
from memoradb.core.errors import AmbiguousAggregation, SemanticError, UndefinedVariable

GRAPH = """CREATE (a:P {n: 'a', k: 10})-[:HAS]->(:D {v: 1}), (a)-[:HAS]->(:D {v: 2}),
(:P {n: 'b', k: 20})-[:HAS]->(:D {v: 3}), (:P {n: 'c', k: 30})"""

BODIES = {
    "WITH 1 AS one MATCH (p)-->(d) RETURN count(d) AS x": [[2], [1], [0]],
    "WITH 1 AS one WITH one + 1 AS two RETURN p.k + two AS x": [[12], [22], [32]],
    "MATCH (p)-->(d) WITH count(d) AS c RETURN p.k + c AS x": [[12], [21], [30]],
    "MATCH (p)-->(d) WITH p, count(d) AS c RETURN p.k + c AS x": [[12], [21], []],
    "MATCH (p)-->(d) RETURN p.k + count(d) AS x": [[12], [21], [30]],
    "MATCH (p)-->(d) WITH d.v % 2 AS odd, count(*) AS c RETURN p.k + odd AS x ORDER BY x": [[10, 11], [21], []],
    "MATCH (p)-->(d) WITH DISTINCT 1 AS one RETURN p.n AS x": [["a"], ["b"], []],
    "MATCH (p)-->(d) WITH count(*) AS c WHERE p.k > 10 RETURN c AS x": [[], [1], [0]],
    "UNWIND [1, 2] AS i RETURN DISTINCT i AS x ORDER BY x * (15 - p.k) LIMIT 1": [[1], [2], [2]],
    "MATCH (p)-->(d) WITH d ORDER BY d.v DESC LIMIT 1 RETURN p.k + d.v AS x": [[12], [23], []],
    "WITH 1 AS one WITH * WITH *, p RETURN p.k AS x": [[10], [20], [30]],
    "WITH p AS q WITH count(q) AS c WITH p AS p RETURN p.k AS x": [[10], [20], [30]],
    "WITH 1 AS x WHERE p.k > 10 RETURN *": [[], [1], [1]],
    "WITH {} AS map RETURN map {p}.p.k AS x": [[10], [20], [30]],
    "WITH 1 AS one RETURN p.k AS x UNION ALL WITH count(*) AS c RETURN p.k AS x": [[10, 10], [20, 20], [30, 30]],
    "WITH count(*) AS c RETURN COUNT { WITH 2 AS two MATCH (p)-->() } + c AS x": [[3], [2], [1]],
    "WITH 1 AS one CALL (*) { WITH sum(one) AS s RETURN p.k + s + one AS y } RETURN y AS x": [[12], [22], [32]],
    "WITH 1 AS one CALL { WITH * RETURN p.k AS y } RETURN y AS x": [[10], [20], [30]],
    "WITH 1 AS one OPTIONAL MATCH (p)-->(d {v: 3}) RETURN d.v AS x": [[None], [3], [None]],
}


@pytest.mark.parametrize("body", BODIES)
def test_an_imported_variable_outlives_every_with(agreed_rows, body):
    lists = BODIES[body]
    forms = f"COLLECT {{ {body} }}, COUNT {{ {body} }}, EXISTS {{ {body} }}"
    assert agreed_rows(GRAPH, f"MATCH (p:P) RETURN {forms} ORDER BY p.n") == [(x, len(x), bool(x)) for x in lists]
    for imports in "p*":
        rows = agreed_rows(GRAPH, f"MATCH (p:P) CALL ({imports}) {{ {body} }} RETURN p.n, x ORDER BY p.n, x")
        assert rows == [(name, x) for name, found in zip("abc", lists, strict=True) for x in found]


@pytest.mark.parametrize("first", ["WITH 1 AS one", "WITH DISTINCT 1 AS one", "CREATE (:New) WITH count(*) AS one"])
@pytest.mark.parametrize("end", ["", "IN TRANSACTIONS"])
@pytest.mark.parametrize(
    ("update", "counts"),
    [
        ("MATCH (p)-[:HAS]->(d) DETACH DELETE d", (5, 2)),
        ("MERGE (p)-[:R]->(:X)", (7, 4)),
        ("FOREACH (i IN [1, 2] | CREATE (p)-[:R]->(p))", (6, 5)),
    ],
)
def test_a_write_after_with_changes_only_the_imported_node(first, end, update, counts):
    with memoradb.open() as db:
        db.execute(GRAPH)
        db.execute(f"MATCH (p:P {{n: 'b'}}) CALL (p) {{ {first} {update} }} {end}")
        found = db.execute("RETURN COUNT { (:!New) }, COUNT { ()-->() }, COUNT { (:P {n: 'a'})-->() }").rows[0]
    assert tuple(found) == (*counts, 2)


@pytest.mark.parametrize("form", ["CALL (p) {{ {} }} RETURN x", "CALL (*) {{ {} }} RETURN x", "RETURN EXISTS {{ {} }}"])
@pytest.mark.parametrize("body", ["WITH 1 AS p", "WITH 1 AS q WITH q AS p", "WITH 1 AS q UNWIND [1] AS p"])
def test_an_imported_variable_cannot_be_declared_again(form, body):
    with memoradb.open() as db, pytest.raises(SemanticError) as raised:
        db.execute("MATCH (p) " + form.format(f"{body} RETURN 1 AS x"))
    assert raised.value.detail == "VariableAlreadyBound"


@pytest.mark.parametrize(
    ("body", "found"),
    [
        ("WITH p WITH 1 AS one MATCH (p:P) RETURN count(p) AS x", [3]),
        ("WITH p WITH p.k AS p RETURN p AS x", [10]),
        ("WITH p RETURN 1 AS x UNION ALL MATCH (p:P) RETURN count(p) AS x", [1, 3]),
        ("WITH p RETURN 1 AS x UNION ALL WITH q MATCH (p:P) RETURN count(p) AS x", [1, 3]),
        ("WITH *, 5 AS five RETURN p.k + five AS x", [15]),
        ("WITH p SKIP 1 RETURN 1 AS x", []),
    ],
)
def test_the_older_form_imports_only_what_each_branch_lists_and_may_drop_it(agreed_rows, body, found):
    text = f"MATCH (p:P {{n: 'a'}}) WITH p, 0 AS q CALL {{ {body} }} RETURN x ORDER BY x"
    assert agreed_rows(GRAPH, text) == [(x,) for x in found]


def test_a_variable_that_is_not_imported_stays_undefined():
    with memoradb.open() as db, pytest.raises(UndefinedVariable):
        db.execute("MATCH (p), (q) CALL (p) { WITH 1 AS one RETURN q.k AS x } RETURN x")


@pytest.mark.parametrize("union", ["UNION", "UNION ALL"])
def test_a_union_without_return_passes_each_row_on_once(agreed_rows, union):
    text = f"MATCH (p:P) CALL (p) {{ MATCH (p)-->(d) SET d.a = 1 {union} MATCH (p)-->(d) SET d.b = 1 }} RETURN count(*)"
    assert agreed_rows(GRAPH, text, writes=True) == [(3,)]


def test_a_subquery_beside_an_aggregate_reads_only_grouping_keys(agreed_rows):
    assert agreed_rows(GRAPH, "MATCH (p:P {n: 'a'}) RETURN p, count(*) + COUNT { (p)-->() }")[0][1] == 3
    with memoradb.open() as db, pytest.raises(AmbiguousAggregation, match="`p` is neither"):
        db.execute("MATCH (p) RETURN count(*) + COUNT { (p)-->() }")


def test_collect_may_return_an_imported_variable(agreed_rows):
    assert agreed_rows("", "UNWIND [1, 2] AS x RETURN COLLECT { RETURN x }") == [([1],), ([2],)]
