"""Collected lists and maps stay in columns, and give the rows of Python objects."""

import tracemalloc

import pytest

import memoradb
from memoradb.core.columnar.columns import MapColumn, RaggedColumn
from memoradb.core.errors import QueryMemoryExceeded
from memoradb.fuzz import thresholds
from memoradb.fuzz.oracles.agreement import Comparison, Prepared, Verdict
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.graphs import generate_graph
from memoradb.fuzz.strategies.queries import generate_list_query
from memoradb.memql.session import Options

RATED = "MATCH (v:Viewer)-[r:RATED]->(m:Movie)"
SCALAR = Options(kernels="never")


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as database:
        database.execute("UNWIND range(0, 99) AS i CREATE (:Viewer {id: i}), (:Movie {id: i, title: 't' + i})")
        database.execute(
            "MATCH (v:Viewer), (m:Movie) WHERE (v.id * 7 + m.id * m.id) % 3 > 0 "
            "CREATE (v)-[:RATED {rating: (v.id + m.id) % 10 / 2.0}]->(m)"
        )
        yield database


@pytest.mark.parametrize("seed", range(4))
def test_generated_statements_give_the_rows_of_the_reference(seed):
    with thresholds.tiny(thresholds.completed(thresholds.under("core.", "memql.kernels."))):
        bench = Bench(generate_graph(RandomDraw(f"graph {seed}"), 4, 7).statement())
        for number in range(40):
            query = generate_list_query(RandomDraw(f"{seed} {number}"))
            found = bench.engine(query, Options(batch_rows=(None, 5)[number % 2]))
            assert Comparison(bench, Prepared.of(query)).judge(found) is not Verdict.WRONG, query


@pytest.mark.parametrize(
    "rest",
    [
        "UNWIND xs AS x RETURN sum(x.s), count(DISTINCT x.m.title)",
        "RETURN sum(head(xs).s), sum(size(xs[1..])), sum(last(xs).m.id)",
        "UNWIND xs[..3] AS x RETURN sum(x.m.id)",
        "MATCH (v)-->(n) RETURN sum(xs[n.id % 7].s), sum(size(xs))",
        "MATCH (v)-->(n) WHERE n IN ms RETURN count(*)",
        "MATCH (v)-->(n) WITH v, xs, count(*) AS c UNWIND xs AS x RETURN sum(x.s * c)",
        "OPTIONAL MATCH (v)-->(n) WHERE n.id < v.id RETURN sum(size([x IN xs WHERE x.s > 2]))",
    ],
)
@pytest.mark.parametrize("item", ["{m: m, s: r.rating}", "m {.id, m, s: r.rating}"])
def test_no_list_or_map_is_built_between_operators(db, monkeypatch, item, rest):
    text = f"{RATED} WITH v, collect({item}) AS xs, collect(m) AS ms {rest}"
    expected = db.execute(text, options=SCALAR).rows
    monkeypatch.setattr(RaggedColumn, "values", None)
    monkeypatch.setattr(MapColumn, "items", None)
    assert db.execute(text).rows == expected


@pytest.mark.parametrize("item", ["m.id", "m.title", "{id: m.id}", "[m.id, m.title][m.id % 2]"])
def test_rows_that_repeat_a_list_are_returned_with_copies_of_their_own(db, item):
    text = f"{RATED} WITH v, collect([{item}])[..3] AS xs MATCH (v)-->() RETURN xs"
    rows = db.execute(text).rows
    assert rows == db.execute(text, options=SCALAR).rows
    assert len({id(xs) for (xs,) in rows}) == len({id(xs[0]) for (xs,) in rows}) == len(rows)


@pytest.mark.parametrize("value", ["size(xs)", "xs[j]", "CASE WHEN j IN xs THEN 1 END", "size(reverse(xs))"])
@pytest.mark.parametrize("order", ["", "WITH xs, j ORDER BY j"])
def test_repeating_a_long_list_does_not_copy_it(db, value, order):
    text = f"UNWIND range(1, 8000) AS i WITH i % 4 AS k, collect(i) AS xs UNWIND range(1, 500) AS j {order} "
    db.execute(f"{text} RETURN sum({value})")
    tracemalloc.start()
    db.execute(f"{text} RETURN sum({value})")
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 4_000_000, "copies would take 32 MB"


@pytest.mark.parametrize("item", ["i", "{i: i, s: 's' + i}", "[i, null]"])
def test_collected_values_count_against_the_limit_and_spill(db, item):
    text = f"UNWIND range(1, 14000) AS i WITH i % $groups AS k, collect({item}) AS xs RETURN k, xs[k % 3] ORDER BY k"
    tight = Options(memory_bytes_max=200_000, batch_rows=256)
    with pytest.raises(QueryMemoryExceeded):
        db.execute(text, {"groups": 1}, options=tight)
    assert db.execute(text, {"groups": 200}, options=tight).rows == db.execute(text, {"groups": 200}).rows


def test_a_weight_of_a_billion_is_refused_before_it_is_repeated(db):
    text = "MATCH (v:Viewer), (), (), (), () RETURN v.id < 0, collect(v.id)"
    with pytest.raises(QueryMemoryExceeded):
        db.execute(text, options=Options(memory_bytes_max=2_000_000))
