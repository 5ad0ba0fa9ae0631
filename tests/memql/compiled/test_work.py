"""A hot statement never does much more work than it does in batches."""

import pytest

from bench.functions.hot import IN_BATCHES, NEIGHBOURS, neighbourhood, parameters
from memoradb.memql.compiled import prices, searches, tier
from memoradb.memql.exec.runtime.materialise import node_value
from memoradb.memql.functions.registry import lookup
from tests.storage.work import calls_to

ROWS, LENGTH = 100, 768
GIVEN = parameters(LENGTH)


@pytest.fixture(scope="module")
def db():
    with neighbourhood(ROWS, LENGTH, jobs=2_000) as database:
        yield database


def is_finished(db, text, given=GIVEN):
    """Run a statement, compare its rows with those of batches, and return whether its function has finished."""
    before = db.query_engine.compiler.runs
    assert db.execute(text, given).rows == db.execute(text, given, options=IN_BATCHES).rows
    return db.query_engine.compiler.runs > before


@pytest.mark.parametrize(
    "clause",
    [
        "RETURN n.iso ORDER BY vector.similarity.cosine(n.list, $list) DESC LIMIT 5",
        "WHERE NOT n.iso IN $seen RETURN count(*)",
        "WHERE n.at > datetime() - duration('P9000D') RETURN count(*)",
        "WHERE n.list IS NOT NULL RETURN count(*)",
        "WHERE n.vector IS NOT NULL RETURN count(*)",
        "WHERE n.text CONTAINS 'x' RETURN count(*)",
        "WHERE [n.integer, {a: $list}] = [1, {a: o.list}] RETURN count(*)",
        "WHERE n:Row|Job RETURN count(*)",
        "RETURN date.truncate('month', n.at), count(*)",
        "RETURN count(keys(n))",
        "WITH n, $list AS list ORDER BY list, n.float RETURN n.iso LIMIT 5",
        "WITH p LIMIT 20 RETURN p",
    ],
)
def test_costly_work_for_many_rows_is_left_to_batches(db, clause):
    assert not is_finished(db, f"{NEIGHBOURS} {clause}")


def test_little_work_is_wasted_before_giving_up(db):
    text = f"{NEIGHBOURS} RETURN max(vector.similarity.cosine(n.list, $list))"
    assert calls_to(lookup("vector.similarity.cosine").evaluate, db.execute, text, GIVEN) <= 2


def test_an_element_in_many_rows_of_the_result_is_read_once(db):
    text = f"{NEIGHBOURS} RETURN startNode(r)"
    assert is_finished(db, text)
    assert calls_to(node_value, db.execute, text) <= 1


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (o:Owner {id: 1}) WHERE o.list IS NOT NULL RETURN vector.similarity.cosine(o.list, $list) > 0.9",
        f"{NEIGHBOURS} RETURN $list[n.integer], size($seen)",
    ],
)
def test_a_long_value_is_no_reason_to_give_up_unless_it_is_read_again_and_again(db, text):
    assert is_finished(db, text)


@pytest.mark.parametrize(
    ("clause", "function", "count"),
    [
        ("RETURN n.integer + (datetime() - duration('P1D')).year * 0", lookup("datetime").evaluate, 1),
        ("RETURN n.iso, reverse(o.prefix)", lookup("reverse").evaluate, 1),
        ("RETURN CASE WHEN n.integer > 9 THEN reverse(o.prefix) END", lookup("reverse").evaluate, 0),
        ("RETURN ['a', 'b', 'c', 'd'][n.integer] =~ 'b+'", lookup("=~").evaluate, 3),
        ("WITH n LIMIT 20 RETURN n.iso, rand() < 2", lookup("rand").evaluate, 20),
        ("RETURN n.iso, EXISTS { (j:Job) WHERE j.name STARTS WITH 'job1' }", searches.with_prefix, 1),
        ("RETURN n.iso, EXISTS { (j:Job) WHERE j.name STARTS WITH o.prefix }", searches.with_prefix, 1),
        ("CALL () { MATCH (j:Job) WHERE j.name > 'job99' RETURN count(j) AS c } RETURN n.iso, c", searches.in_range, 1),
    ],
)
def test_what_does_not_depend_on_the_row_is_computed_once(db, clause, function, count):
    text = f"{NEIGHBOURS} {clause}"
    assert is_finished(db, text)
    assert calls_to(function, db.execute, text) == count


@pytest.mark.parametrize(
    "text",
    [
        "UNWIND [1, 2] AS a UNWIND [3, 4] AS b UNWIND [5, 6] AS c RETURN (a * 2 + b) * c, [x IN [b, c] | x + -a]",
        "UNWIND [1, 2] AS a RETURN reduce(s = a, x IN [1, 2] | s * 2 + reduce(t = 0, y IN [1, 2] | t + s * x))",
        "UNWIND [0, 1] AS a UNWIND range(1, a) AS b RETURN 1 / a",
    ],
)
def test_a_value_is_computed_again_for_each_outer_row_that_needs_it(db, text):
    assert is_finished(db, text)


def test_a_write_reads_what_it_has_written_for_earlier_matches():
    with neighbourhood(3, 4, jobs=1) as db:
        db.execute("MATCH (o:Owner {id: 1}) MERGE (n:Row) ON MATCH SET o.hits = coalesce(o.hits, 0) + 1")
        assert db.query_engine.compiler.runs == 1
        assert db.execute("MATCH (o:Owner) RETURN o.hits").value() == 3


def test_short_arguments_stay_compiled_between_long_ones(db):
    text = f"{NEIGHBOURS} WHERE n.iso IN $seen RETURN count(*)"
    for _ in range(2 * tier.FIRST_CREDIT):
        assert not is_finished(db, text) and is_finished(db, text, {"seen": ["a"]})


def test_weighing_stops_early_in_lists_that_share_their_parts():
    value = ["a"]
    for _ in range(100):
        value = [value, value]
    assert 50 < prices.of_value(value, 50) < 60
