"""Joins on inequalities and on OR return what nested loops return, in their order, without looking at all pairs."""

import random
from contextlib import ExitStack, nullcontext
from datetime import UTC, date, datetime, timedelta, timezone

import pytest

import memoradb
from memoradb.core.errors import MemQLError, QueryMemoryExceeded, WriteConflict
from memoradb.fuzz.thresholds import tiny, under
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.optimize.patterns import ranges
from memoradb.memql.session import Options
from tests import campaigns

SIZE = 400
LOOPS = ("range_join", "index_union")
E, ER = "MATCH (e:E) ", "MATCH (e:E), (r:R) "
PERIOD = "r.lo <= e.t AND e.t < r.hi"
BEFORE = "MATCH (r:R) WHERE r.lo <= e.t"
INDEX = "CREATE INDEX FOR (r:R) ON (r.lo)"


def events_and_periods(index=False):
    db = memoradb.open()
    db.execute(
        """UNWIND range(0, $size - 1) AS i
        CREATE (:E {id: i, t: i * 7919 % ($size * 10), k: i % 3}),
               (:R {id: i, lo: i * 10, hi: i * 10 + 10, k: i % 3})""",
        {"size": SIZE},
    )
    if index:
        db.execute(INDEX)
    return db


def run(db, query, disabled=(), **options):
    """Return the rows or the error's class, and the rows that all operators produced."""
    counts, batches = [], Context.batches

    def counted(context, operator, frame):
        for batch in batches(context, operator, frame):
            counts.append(batch.length)
            yield batch

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Context, "batches", counted)
        try:
            rows = db.query_engine.execute(query, options=Options(disabled_rules=disabled, **options)).rows()
        except MemQLError as error:
            return type(error), 0
    return [repr(row).replace("-0.0", "0.0") for row in rows], sum(counts)  # `max` may return either


@pytest.fixture(scope="module", params=["no index", "index"])
def db(request):
    with events_and_periods(request.param == "index") as db:
        yield db


@pytest.mark.parametrize(
    "query",
    [
        ER + f"WHERE {PERIOD} RETURN e.id, r.id",
        ER + f"WHERE r.k = e.k AND {PERIOD} RETURN e.id, r.id",
        ER + "WHERE r.lo > e.t - 15 AND r.lo <= e.t + 15 RETURN e.id, r.id",
        ER + "WHERE e.id <> r.id AND r.lo < e.t + 5 AND e.t - 5 < r.hi RETURN e.id, r.id",
        ER + "WHERE r.lo <= e.t RETURN count(*)",
        ER + "WHERE r.lo <= e.t RETURN e.id, max(r.lo)",
        ER + "WHERE r.lo <= e.t RETURN r.id, min(e.t)",
        E + f"OPTIONAL MATCH (r:R) WHERE {PERIOD} AND r.k = 1 RETURN e.id, r.id",
        E + f"OPTIONAL {BEFORE} RETURN e.id, max(r.lo)",
        E + "WHERE NOT EXISTS { (r:R) WHERE r.lo > e.t AND r.k <> e.k } RETURN e.id",
        E + f"RETURN e.id, COUNT {{ {BEFORE} }}, COUNT {{ {BEFORE} AND r.k = e.k }}",
        E + f"CALL (e) {{ {BEFORE} RETURN r ORDER BY r.lo DESC LIMIT 1 }} RETURN e.id, r.id",
        E + f"CALL (e) {{ {BEFORE} - 5 AND r.k = e.k RETURN r ORDER BY r.lo DESC SKIP 1 LIMIT 2 }} RETURN e.id, r.id",
        E + f"CALL (e) {{ {BEFORE} AND r.k <> e.k RETURN max(r.lo) AS lo }} RETURN e.id, lo",
        E + f"CALL (e) {{ {BEFORE} RETURN r LIMIT 1 }} RETURN e.id, r.id",
        E + "RETURN e.id, COLLECT { MATCH (r:R) WHERE r.lo > e.t RETURN r.id ORDER BY r.lo, r.id LIMIT 1 }",
        E + "UNWIND range(0, 3999, 10) AS lo WITH * WHERE lo <= e.t AND e.t < lo + 10 RETURN e.id, lo",
        ER + "WHERE e.id = r.id OR e.t = r.lo RETURN e.id, r.id",
        ER + f"WHERE e.id <> r.id AND (e.t = r.hi OR {PERIOD}) RETURN e.id, r.id",
        E + "OPTIONAL MATCH (r:R) WHERE e.id = r.id OR e.t = r.hi RETURN e.id, r.id",
    ],
)
def test_a_join_without_an_equality_takes_linear_work(db, query):
    rows, work = run(db, query)
    assert rows and sorted(rows) == sorted(run(db, query, LOOPS)[0])
    assert work < 50 * SIZE


def test_one_period_that_covers_all_others_adds_only_its_own_matches():
    with events_and_periods() as db:
        db.execute("CREATE (:R {id: -1, lo: -1, hi: 1000000})")
        query = E + f"OPTIONAL MATCH (r:R) WHERE {PERIOD} RETURN e.id, r.id"
        rows, work = run(db, query)
        assert rows == run(db, query, LOOPS)[0] and len(rows) == 2 * SIZE
        assert work < 30 * SIZE


NOON = datetime(2020, 1, 1, 12, tzinfo=UTC)
VALUES = {
    "integers": [-2, 0, 1, 2, 5, 2**53, 2**53 + 1, 2**63 - 1, -(2**63)],
    "floats": [-0.0, 0.0, 1.0, 1.5, float(2**53), float("nan"), float("inf"), -float("inf")],
    "texts": ["", "a", "a\0", "ab", "é", "\U0001f600", "\uffff"],
    "dates": [date(2020, 1, day) for day in range(1, 5)],
    "datetimes": [
        (NOON + timedelta(microseconds=step)).astimezone(timezone(timedelta(hours=hours)))
        for step in (0, 1, 1_000_000)
        for hours in (-1, 0, 2)
    ],
    "others": [True, False, [], [1], [1, 2], [1.5], timedelta(1), timedelta(2)],
}
OPERATORS = ("<", "<=", ">", ">=")
FORMS = (
    "OPTIONAL MATCH (r:R) WHERE {test} RETURN e.id, r.id",
    "RETURN e.id, COUNT {{ (r:R) WHERE {test} }}, EXISTS {{ (r:R) WHERE {test} }}",
    "CALL (e) {{ MATCH (r:R) WHERE {test} RETURN r LIMIT 3 }} RETURN e.id, r.id",
    "CALL (e) {{ MATCH (r:R) WHERE {test} RETURN r ORDER BY r.lo {direction} LIMIT 2 }} RETURN e.id, r.id",
    "CALL (e) {{ MATCH (r:R) WHERE {test} RETURN r ORDER BY r.lo {direction}, r.id DESC LIMIT 1 }} RETURN e.id, r.id",
    "OPTIONAL MATCH (r:R) WHERE {test} RETURN e.id, {extreme}(r.lo)",
    "MATCH (r:R) WHERE {test} RETURN e.id, count(*) ORDER BY e.id",
    "MATCH (r:R) WHERE {test} RETURN e.id, r.id ORDER BY e.id, r.id",
)
COUNTS = [ER + f"WHERE r.lo {operator} e.lo RETURN count(*)" for operator in OPERATORS]
"""These add up the sizes of ranges, so no filter above the join corrects a range that is too wide."""
SOME = "UNWIND $rows AS row MATCH (n) WHERE n.id = row.id"
CHANGES = (
    f"{SOME} SET n = row",
    f"{SOME} REMOVE n.lo",
    f"{SOME} DELETE n",
    f"{SOME} AND n:R REMOVE n:R SET n:E, n.id = -1 - n.id",
    "UNWIND $rows AS row CREATE (r:R) SET r = row, r.id = 100 + row.id",
)
FAILING = f"{SOME} SET n = row REMOVE n:R WITH count(*) AS count RETURN count / 0"
STEPS = (*CHANGES, FAILING, "checkpoint", "reopen")


def random_rows(rng, kind, ids):
    """Return properties with values of one kind, or sometimes of two."""
    kinds = [kind, rng.choice(list(VALUES))] if rng.random() < 0.2 else [kind]
    pool = [None, *(value for name in kinds for value in VALUES[name])]
    return [{"id": id, "k": rng.randrange(2), "lo": rng.choice(pool), "hi": rng.choice(pool)} for id in ids]


def random_join(rng, form):
    operator = rng.choice(OPERATORS)
    further = [f"r.{rng.choice(('lo', 'hi'))} {rng.choice(OPERATORS)} e.hi", "r.k = e.k", "r.id <> e.id"]
    test = " AND ".join([f"r.lo {operator} e.lo", *rng.sample(further, rng.randrange(3))])
    direction, extreme = ("DESC", "max") if "<" in operator else ("ASC", "min")
    return E + form.format(test=test, direction=direction, extreme=extreme)


def answer(reader, query, **arguments):
    return repr(reader.execute(query, **arguments).rows).replace("-0.0", "0.0")  # `max` may return either


def assert_like_nested_loops(db, query):
    expected = answer(db, query, options=Options(disabled_rules=LOOPS))
    assert answer(db, query) == expected, query
    assert answer(db, query, options=Options(batch_rows=1)) == expected, query


@pytest.mark.gate
@pytest.mark.parametrize("kind", VALUES)
@campaigns.seeds(quick=1, soak=100)
def test_values_of_any_type_give_the_rows_of_nested_loops_after_any_step(kind, seeds, tmp_path, monkeypatch):
    monkeypatch.setattr(ranges, "PAIRS_MIN", 0)
    for seed in seeds:
        rng = random.Random(f"{kind} {seed}")
        with tiny(rng.sample(under("memql.exec.ranges."), rng.randrange(3))):
            play(rng, kind, tmp_path / str(seed))


def play(rng, kind, path):
    """Take each step once. Some statements are repeated, so that their plans outlive the changes."""
    with ExitStack() as stack:
        db = stack.enter_context(memoradb.open(path, durability="relaxed"))
        db.execute("UNWIND $rows AS row CREATE (e:E) SET e = row", {"rows": random_rows(rng, kind, range(20))})
        db.execute("UNWIND $rows AS row CREATE (r:R) SET r = row", {"rows": random_rows(rng, kind, range(50))})
        if rng.random() < 0.3:
            db.execute(INDEX)
        joins = [random_join(rng, form) for form in FORMS]
        for query in (*COUNTS, *joins):
            assert "RangeJoin" in str(db.execute("EXPLAIN " + query).summary.plan), query
            assert_like_nested_loops(db, query)

        for step in rng.sample(STEPS, len(STEPS)):
            queries = [rng.choice(COUNTS), rng.choice(joins), random_join(rng, rng.choice(FORMS))]
            if step == "checkpoint":
                db.checkpoint()
            elif step == "reopen":
                db.close()
                db = stack.enter_context(memoradb.open(path, durability="relaxed"))
            else:
                with db.transaction() as transaction:
                    with pytest.raises(MemQLError, match="zero") if step == FAILING else nullcontext():
                        transaction.execute(step, {"rows": random_rows(rng, kind, rng.sample(range(50), 8))})
                    uncommitted = [answer(transaction, query) for query in queries]
                assert uncommitted == [answer(db, query) for query in queries], queries
            for query in queries:
                assert_like_nested_loops(db, query)


def test_a_count_leaves_out_nan_on_both_sides():
    with memoradb.open() as db:
        db.execute("UNWIND range(0, 999) AS i WITH CASE i WHEN 0 THEN 0.0 / 0 ELSE 1.0 * i END AS t CREATE (:A {t: t})")
        query = "MATCH (a:A), (b:A) WHERE b.t > a.t RETURN count(*)"
        assert "RangeJoin" in str(db.execute("EXPLAIN " + query).summary.plan)
        assert db.execute(query).value() == 999 * 998 // 2


@pytest.mark.parametrize(
    ("query", "fails"),
    [
        (ER + "WHERE r.lo <= 1000 / e.id RETURN count(*)", True),
        (ER + "WHERE 1000 / r.id <= e.t RETURN count(*)", True),
        (ER + "WHERE r.id < e.id AND r.lo <= 1000 / e.id RETURN count(*)", False),
        (ER + "WHERE r.id > e.id AND 1000 / r.id <= e.t RETURN count(*)", False),
        (E + f"CALL (e) {{ {BEFORE} AND r.id > 0 AND 9 / r.id < e.t RETURN max(r.lo) AS lo }} RETURN sum(lo)", False),
        (E + f"CALL (e) {{ {BEFORE} AND 9 / r.id >= 0 RETURN max(r.lo) AS lo }} RETURN sum(lo)", True),
        (E + "RETURN sum(COUNT { (r:Missing) WHERE r.lo < 1 / e.id })", False),
    ],
)
def test_errors_are_those_of_nested_loops(db, query, fails):
    found = run(db, query)[0]
    assert found == run(db, query, LOOPS)[0] and isinstance(found, type) == fails


def test_a_join_hides_no_error_of_an_earlier_condition():
    with events_and_periods() as db:
        assert isinstance(run(db, ER + "WHERE 9 / e.id >= 0 AND r.id < e.id RETURN count(*)")[0], type)


@pytest.mark.parametrize(
    "query",
    [
        E + f"MATCH (r:R) WHERE {PERIOD} CREATE (e)-[:IN]->(r)",
        E + f"CALL (e) {{ {BEFORE} RETURN r ORDER BY r.lo DESC LIMIT 1 }} SET e.c = r.id",
        E + f"SET e.c = COUNT {{ {BEFORE} }}",
        E + f"CALL (e) {{ MATCH (r:R) WHERE {PERIOD} SET r.hi = e.t, r.c = e.id }}",
        E + "CALL (e) { WITH e WHERE NOT EXISTS { (r:R) WHERE r.lo > e.t + 900 } CREATE (:R {lo: e.t + 1000}) }",
    ],
)
@pytest.mark.parametrize("index", [False, True])
def test_writes_are_those_of_nested_loops(query, index):
    graphs = []
    for disabled in ((), LOOPS):
        with events_and_periods(index) as db:
            assert run(db, query, disabled)[0] == []
            graphs.append(sorted(run(db, "MATCH (n) RETURN properties(n), [(n)-->(r) | r.id]")[0]))
    assert graphs[0] == graphs[1]


@pytest.mark.parametrize("memory", [30_000, 100_000])
@pytest.mark.parametrize("test", [PERIOD, f"r.k = e.k AND {PERIOD}"])
def test_a_right_side_that_does_not_fit_gives_the_same_rows(db, test, memory):
    query = (
        f"UNWIND range(0, 99) AS i WITH {{t: i * 39, k: i % 3}} AS e MATCH (r:R) WHERE {test} RETURN sum(e.t * r.id)"
    )
    assert run(db, query, batch_rows=64, memory_bytes_max=memory)[0] == run(db, query, LOOPS)[0]


def test_a_result_that_does_not_fit_is_refused(db):
    with pytest.raises(QueryMemoryExceeded):
        run(db, ER + "WHERE r.lo <= e.t RETURN collect([e.id, r.id])", memory_bytes_max=500_000)


LATEST = "UNWIND $times AS t CALL (t) { MATCH (r:R) WHERE r.lo <= t RETURN r ORDER BY r.lo DESC LIMIT 1 } "


def test_few_rows_read_only_the_nearest_entries_of_an_index():
    with events_and_periods(index=True) as db:
        rows, work = run(db, LATEST.replace("$times", "[2005]") + "RETURN r.lo")
        assert rows == ["(2000,)"] and work < 20


@pytest.mark.parametrize(("added", "conflicts"), [(2003, True), (2005, True), (2006, False), (500, False)])
def test_a_transaction_depends_on_the_range_from_the_nearest_entry_to_the_bound(added, conflicts):
    with events_and_periods(index=True) as db:
        tx = db.transaction()
        tx.execute(LATEST + "CREATE (:Seen {lo: r.lo})", {"times": [2005]})
        db.execute("CREATE (:R {lo: $lo})", {"lo": added})
        if conflicts:
            with pytest.raises(WriteConflict):
                tx.commit()
        else:
            tx.commit()


@pytest.mark.parametrize("times", ["[2005]", "range(0, 3999, 7)"])
def test_a_restricted_caller_gets_the_nearest_visible_row(times):
    with events_and_periods(index=True) as db:
        db.execute("MATCH (r:R) SET r.space = CASE r.id % 7 WHEN 0 THEN 'mine' ELSE 'theirs' END")
        with db.restricted(spaces=["mine"]) as mine:
            rows = mine.execute(LATEST.replace("$times", times) + "RETURN t, r.lo").rows
        assert rows and all(lo == t // 70 * 70 for t, lo in rows)
