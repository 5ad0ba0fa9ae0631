"""What outer rows share is computed once, with the same rows and errors."""

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemQLError
from memoradb.fuzz import thresholds
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.exec.subqueries import memoize
from memoradb.memql.explain.lines import physical_lines
from memoradb.memql.session import Options

OFF = ("memoize", "shared_join", "shared_hops")
WRITERS = "UNWIND [3, 4] AS d MATCH (t:Topic {id: 0})<-[:ON]-(:Note {day: d})<-[:WROTE]-(u) "
BRANCH = "(u)-[:FOLLOWS]-(v)-[:WROTE]->(n:Note)-[:ON]->(t)"


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None, clock=ManualClock(0)) as database:
        database.execute("UNWIND range(0, 198) AS i CREATE (:User {id: i})")
        database.execute("UNWIND range(0, 96) AS i CREATE (:Topic {id: i})")
        database.execute("MATCH (a:User), (b:User) WHERE (a.id * 7 + b.id) % 19 = 0 CREATE (a)-[:FOLLOWS]->(b)")
        database.execute(
            "UNWIND range(0, 5999) AS i WITH i, CASE i % 3 WHEN 0 THEN 0 ELSE i % 97 END AS topic "
            "MATCH (u:User {id: i % 199}), (t:Topic {id: topic}) CREATE (u)-[:WROTE]->(:Note {day: i % 20})-[:ON]->(t)"
        )
        yield database


@pytest.fixture
def always():
    with thresholds.tiny(thresholds.under("memql.optimize.sharing.")):
        yield


def plan_of(db, text):
    return db.query_engine.prepare(text, db.storage.snapshot()).plan


def outcome(db, text, off=(), **options):
    try:
        return list(map(repr, db.execute(text, options=Options(disabled_rules=off, **options))))
    except MemQLError as error:
        return str(error)


def rows_and_work(db, text, off=()):
    """Return the sorted result, and the number of rows that all operators have produced."""
    lengths, batches = [], Context.batches

    def counted(*arguments):
        for batch in batches(*arguments):
            lengths.append(batch.length)
            yield batch

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Context, "batches", counted)
        return sorted(outcome(db, text, off)), sum(lengths)


@pytest.mark.parametrize(
    "text",
    [
        WRITERS + f"OPTIONAL MATCH {BRANCH} WHERE n.day = d RETURN d, u.id, v.id",
        WRITERS + f"OPTIONAL MATCH {BRANCH} WHERE abs(n.day) = d RETURN d, u.id, v.id",
        WRITERS + f"RETURN u.id, COUNT {{ {BRANCH} WHERE n.day = d }}",
        WRITERS + f"CALL (u, t, d) {{ MATCH {BRANCH} WHERE n.day = d RETURN max(v.id) AS m }} RETURN u.id, m",
        "MATCH (n:Note)<--(u:User) CALL (u) { MATCH (u)-[:WROTE]->(o) RETURN max(o.day) AS m } RETURN sum(n.day * m)",
        "MATCH (n:Note)<--(u:User) RETURN sum(n.day * COUNT { (u)-[:WROTE]->(o) WHERE o.day > u.id })",
    ],
)
def test_shared_work_is_done_once_from_the_first_run_on(db, text):
    rows, work = rows_and_work(db, text)
    expected, unshared = rows_and_work(db, text, OFF)
    assert rows == expected
    assert 3 * work < unshared


@pytest.mark.parametrize("batch_rows", [None, 4])
@pytest.mark.parametrize(
    "values",
    [
        "[1, 1.0, true, '1', null]",
        "[0.0, -0.0, null, 0.0 / 0.0]",
        "[0, null, 9223372036854775807, -9223372036854775807]",
        "[[1], [1.0], {a: 1}, {a: 1.0}]",
        "['a', 'b', null, 1]",
        "[datetime('2020-01-01T01:00+01:00'), datetime('2020-01-01T00:00Z'), null]",
        "[duration('P1D'), duration('PT24H')]",
    ],
)
def test_equivalent_values_are_different_arguments(db, always, values, batch_rows):
    text = f"UNWIND {values} AS x UNWIND [1, 2, 3] AS i RETURN i, COLLECT {{ UNWIND [2, 1] AS j RETURN [j, x] }}"
    assert "memoize" in plan_of(db, text).rules
    assert outcome(db, text, batch_rows=batch_rows) == outcome(db, text, OFF)


def test_the_first_failing_row_decides_the_error(db, always):
    text = "UNWIND [1, 1, 0, 1, 'a', 0] AS x RETURN COLLECT { UNWIND [x * 2] AS y RETURN 1 / y }"
    assert "memoize" in plan_of(db, text).rules
    assert "zero" in outcome(db, text) == outcome(db, text, OFF)


@pytest.mark.parametrize(("user", "fails"), [(5, True), (150, False)])
def test_a_predicate_fails_only_for_a_match_of_an_outer_row(db, always, user, fails):
    text = (
        "MATCH (t:Topic {id: 0}), (u:User) WHERE u.id < 100 "
        f"RETURN u.id, COUNT {{ (u)-[:WROTE]->(n)-[:ON]->(t) WHERE n.day / (u.id - {user}) = 0 }}"
    )
    assert "shared_join" in plan_of(db, text).rules
    assert outcome(db, text) == outcome(db, text, OFF)
    assert isinstance(outcome(db, text), str) == fails


@pytest.mark.parametrize(
    "text",
    [
        "UNWIND range(1, 24) AS i WITH i % 3 AS x CALL (x) { UNWIND range(1, 900) AS j RETURN j * x AS y SKIP 1 } "
        "RETURN sum(y)",
        WRITERS + f"RETURN sum(COUNT {{ {BRANCH} WHERE n.day <> d AND n.day < u.id }})",
    ],
)
def test_results_beyond_the_memory_limit_are_not_kept(db, always, text):
    assert set(OFF) & set(plan_of(db, text).rules)
    assert outcome(db, text, memory_bytes_max=1_000_000, batch_rows=4_096) == outcome(db, text, OFF)


def test_shared_hops_need_no_more_memory_than_plain_ones(db):
    text = (
        "MATCH (u:User)-[:FOLLOWS]->(v) WITH u, v LIMIT 900 "
        "MATCH (v)-[:WROTE]->(n) WHERE n.day <> v.id RETURN sum(u.id * n.day)"
    )
    with thresholds.tiny(thresholds.under("memql.optimize.shar", "memql.optimize.physical.EAGER")):
        assert "shared_hops" in plan_of(db, text).rules
        assert outcome(db, text, memory_bytes_max=100_000) == outcome(db, text, OFF, memory_bytes_max=100_000)


def test_arguments_that_never_repeat_are_compared_ever_more_rarely(db, always, monkeypatch):
    looked, distinct = [], memoize.distinct_arguments
    monkeypatch.setattr(memoize, "distinct_arguments", lambda rows: looked.append(1) or distinct(rows))
    outcome(db, "UNWIND range(1, 1024) AS x RETURN sum(COUNT { UNWIND [x, x] AS y RETURN y })", batch_rows=8)
    assert 0 < len(looked) <= 10


@pytest.mark.parametrize(
    "tail",
    [
        f"RETURN COUNT {{ {BRANCH} WHERE rand() < 0.5 }}",
        "CALL (t) { MATCH (t)<--(n) WHERE rand() < 0.5 RETURN count(*) AS r } RETURN r",
        f"CALL (u, t) {{ MATCH {BRANCH} SET n.day = n.day + 1 }}",
        f"SET u.seen = COUNT {{ {BRANCH} WHERE v.seen > 0 }}",
    ],
)
def test_volatile_expressions_and_writes_share_nothing(db, always, tail):
    assert not set(OFF) & set(plan_of(db, WRITERS + tail).rules)


def estimate_of(db, text, operator):
    return next(line.rows_estimated for line in physical_lines(plan_of(db, text).root) if line.name == operator)


@pytest.mark.parametrize(
    ("head", "rows"),
    [
        ("MATCH (u:User) WITH collect(u) AS xs", 199),
        ("MATCH (u:User)-[:WROTE]->(n) WITH u, collect(n) AS xs", 6000),
        ("MATCH (u:User) WITH collect(u) AS us MATCH (t:Topic) WITH us, us + collect(t) AS xs", 296),
        ("CALL () { MATCH (u:User) RETURN collect(u) AS xs }", 199),
        ("WITH COLLECT { MATCH (u:User) RETURN u } AS xs", 199),
    ],
)
def test_an_unwound_collect_has_the_rows_that_were_collected(db, head, rows):
    assert estimate_of(db, f"{head} UNWIND xs AS x RETURN x", "Unwind") == pytest.approx(rows, rel=0.1)


def test_a_run_corrects_the_length_of_a_list(db):
    text = "MATCH (t:Topic) UNWIND range(t.id, t.id + 499) AS x RETURN sum(x)"
    db.execute(text)
    assert estimate_of(db, text, "Unwind") == pytest.approx(97 * 500)


def test_the_degree_that_a_run_has_seen_reaches_a_branch_that_did_not_run(db):
    text = (
        "MATCH (t:Topic) WITH t ORDER BY t.id LIMIT 1 MATCH (t)<-[:ON]-(n) WITH t, max(n.day) AS last WHERE last < 0 "
        "OPTIONAL MATCH (t)<-[:ON]-(other) RETURN other"
    )
    before = estimate_of(db, text, "OptionalApply")
    db.execute(text)
    assert estimate_of(db, text, "OptionalApply") > 20 * before
