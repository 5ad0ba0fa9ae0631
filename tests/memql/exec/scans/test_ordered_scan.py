"""An ordered index scan gives the rows of a full sort in every kind of view, and reads few entries."""

import random
from datetime import UTC, datetime, timedelta

import pytest

import memoradb
from memoradb.core.errors import MemQLError, WriteConflict
from memoradb.fuzz import thresholds
from memoradb.fuzz.oracles.metamorphic import SLOW_SORTS
from memoradb.memql.exec.scans.ordered_scan import OrderedIndexScan
from memoradb.memql.session import Options
from memoradb.storage.store.snapshot import Snapshot
from tests import campaigns

NAN = float("nan")
POOLS = (
    [*range(20), *[7] * 10, None],
    [0.5, 7.0, -1.5, float("inf"), NAN, None],
    ["", "a", "ab", "b", "é", None],
    [datetime(2024, 1, 1, tzinfo=UTC) + timedelta(days) for days in range(9)],
    [True, False, [1], [1, 2], [NAN], timedelta(1), NAN, None, 3, "a"],
)
QUERIES = (
    "RETURN id(n) ORDER BY n.x LIMIT $k",
    "RETURN n{.x, .y} ORDER BY n.x DESC SKIP $k LIMIT 3",
    "RETURN id(n) ORDER BY n.x NULLS FIRST, n.y DESC LIMIT $k",
    "WHERE n.y = 1 RETURN id(n) ORDER BY n.x DESC NULLS LAST LIMIT $k",
    "WHERE $v IS NULL OR n.x >= $v RETURN id(n) ORDER BY n.x LIMIT $k",
    "WHERE n.x < $v OR n.x = $v AND n.y > 0 RETURN id(n) ORDER BY n.x DESC, n.y LIMIT $k",
    "WHERE n.x STARTS WITH $v RETURN id(n) ORDER BY n.x DESC LIMIT $k",
    "WHERE n.x = $v RETURN id(n) LIMIT $k",
    "WHERE n.x = $v AND n.y = 1 RETURN id(n) LIMIT $k",
    "RETURN min(n.x), max(n.x)",
)
WRITES = (
    "UNWIND $values AS x CREATE (:A:Plain {x: x, y: $k % 3})",
    "UNWIND $values AS x CREATE (:A:Plain {x: x, y: 1, space: 'other'})",
    "MATCH (n:Plain) WHERE id(n) % 5 = $k % 5 SET n.x = $v",
    "MATCH (n:Plain) WITH n ORDER BY n.x LIMIT $k DELETE n",
    "MATCH (n:Plain) WHERE id(n) % 9 = $k REMOVE n:A:Plain",
    "MATCH (n) SET n:A:Plain",
)


def parameters(rng):
    pool = rng.choice(POOLS)
    return {"k": rng.choice((1, 2, 3, 8, 30)), "v": rng.choice(pool), "values": rng.choices(pool, k=20)}


def check(reader, rng, **options):
    """Compare the indexed label with one that has the same nodes and no index."""
    for query in QUERIES:
        given = parameters(rng)
        found, expected = (
            repr(reader.execute(f"MATCH (n:{label}) {query}", given, **options).rows) for label in ("A", "Plain")
        )
        assert found == expected, (query, given)


@pytest.fixture
def tiny_indexes():
    with thresholds.tiny(thresholds.under("storage.index.")):
        yield


@campaigns.seeds(quick=1, long=2, soak=500)
def test_every_view_gets_the_rows_of_a_full_sort(seeds, tiny_indexes):
    for rng in map(random.Random, seeds):
        with memoradb.open() as db:
            db.query_engine.preparation.costs = SLOW_SORTS
            db.execute("CREATE INDEX FOR (n:A) ON (n.x)")
            db.execute("CREATE INDEX FOR (n:A) ON (n.x, n.y)")
            for _ in range(5):
                db.execute(WRITES[0], parameters(rng))
            for _ in range(3):
                old = db.begin()
                for write in rng.choices(WRITES, k=3):
                    db.execute(write, parameters(rng))
                for reader in (db, db.restricted(""), old):
                    check(reader, rng)
                for write in rng.choices(WRITES, k=2):
                    old.execute(write, parameters(rng))
                    check(old, rng)
                old.rollback()
            check(db, rng, options=Options(as_of=8, batch_rows=7))


@pytest.fixture(params=[500, 6_000], ids=["dictionary", "run"])
def jobs(request):
    with memoradb.open() as db:
        db.execute("CREATE INDEX FOR (j:Job) ON (j.at)")
        db.execute("CREATE INDEX FOR (j:Job) ON (j.state)")
        for start in range(0, 6_000, request.param):
            db.execute(f"UNWIND range({start}, {start + request.param - 1}) AS i CREATE (:Job {{at: i, state: 1}})")
        yield db


def test_a_queue_reads_few_entries_after_many_deletions_at_its_head(jobs, monkeypatch):
    jobs.execute("MATCH (j:Job) WHERE j.at < 1500 DELETE j")
    first = "MATCH (j:Job) RETURN j.at ORDER BY j.at LIMIT 1"
    jobs.execute(first)
    found, search = [], Snapshot.index_search
    monkeypatch.setattr(Snapshot, "index_search", lambda *given: found.append(search(*given)) or found[-1])
    for reader in (jobs, jobs.restricted("")):
        assert reader.execute(first).rows[0][0] == 1500
    assert list(map(len, found)) == [1, 1]


def test_a_restricted_caller_does_not_pass_all_hidden_entries(jobs, monkeypatch):
    jobs.query_engine.preparation.costs = SLOW_SORTS
    jobs.execute("MATCH (j:Job) WHERE 5 < j.at < 5999 SET j.space = 'other'")
    found, search = [], Snapshot.index_search
    monkeypatch.setattr(Snapshot, "index_search", lambda *given: found.append(search(*given)) or found[-1])
    rows = jobs.restricted("").execute("MATCH (j:Job) RETURN j.at ORDER BY j.at DESC LIMIT 3").rows
    assert [row[0] for row in rows] == [5999, 5, 4]
    assert 0 < sum(map(len, found)) < 100


def test_a_filter_that_rejects_the_first_elements_falls_back_to_the_other_plan(jobs):
    jobs.execute("MATCH (j:Job) SET j.copy = j.at")
    query = "MATCH (j:Job) WHERE j.copy >= $least OR j.copy = 0 RETURN j.at ORDER BY j.at LIMIT 2"
    assert "OrderedIndexScan" in jobs.execute(f"EXPLAIN {query}", {"least": 1}).summary.plan
    for least in (1, 5_999):
        assert [row[0] for row in jobs.execute(query, {"least": least}).rows] == [0, least]


def test_an_alternative_on_another_property_lifts_the_bound_of_the_scan(jobs):
    jobs.execute("MATCH (j:Job) WHERE j.at IN [2, 4] SET j.urgent = true")
    query = "MATCH (j:Job) WHERE j.at > 5000 OR j.urgent = true RETURN j.at ORDER BY j.at LIMIT 2"
    assert "OrderedIndexScan" in jobs.execute(f"EXPLAIN {query}").summary.plan
    assert [row[0] for row in jobs.execute(query).rows] == [2, 4]


@pytest.mark.parametrize("test", ["1 / (j.at - 5000) < 9", "j.at > 1 / $zero", "j.state IN $zero"])
def test_errors_are_raised_as_without_the_index(jobs, test):
    with pytest.raises(MemQLError):
        jobs.execute(f"MATCH (j:Job) WHERE {test} RETURN j.at ORDER BY j.at LIMIT 1", {"zero": 0})


@pytest.mark.parametrize(
    ("write", "conflicts"),
    [
        ("CREATE (:Job {at: 9000})", True),
        ("CREATE (:Job {at: 0.0 / 0.0})", True),
        ("CREATE (:Job)", True),
        ("MATCH (j:Job {at: 5}) REMOVE j.at", True),
        ("MATCH (j:Job {at: 5999}) DELETE j", True),
        ("MATCH (j:Job {at: 5}) DELETE j", False),
        ("CREATE (:Job {at: 7})", False),
    ],
)
def test_a_transaction_conflicts_only_with_writes_to_the_part_that_it_scanned(jobs, write, conflicts):
    transaction = jobs.begin()
    transaction.execute("MATCH (j:Job) WITH j ORDER BY j.at DESC LIMIT 3 CREATE (:Seen)")
    jobs.execute(write)
    if conflicts:
        with pytest.raises(WriteConflict):
            transaction.commit()
    else:
        transaction.commit()


def test_a_limit_beyond_the_index_falls_back_to_the_other_plan(jobs):
    query = "MATCH (j:Job) RETURN j.at AS at ORDER BY at LIMIT $k"
    for limit in (2, 10**6):
        assert jobs.execute(query, {"k": limit}).column("at") == list(range(6_000))[:limit]


def test_a_second_sort_key_fails_also_for_a_row_beyond_the_limit(jobs):
    with pytest.raises(MemQLError, match="zero"):
        jobs.execute("MATCH (j:Job) RETURN j.at ORDER BY j.at, 1 / (j.at - 5000) LIMIT 1")


@pytest.fixture(scope="module")
def tagged():
    """Tag 0 has every second post. Only its newest post has the word "rare"."""
    with memoradb.open() as db:
        db.execute("CREATE CONSTRAINT FOR (t:Tag) REQUIRE t.id IS UNIQUE")
        db.execute("CREATE INDEX FOR (p:Post) ON (p.at)")
        db.execute("UNWIND range(0, 999) AS i CREATE (:Tag {id: i})")
        db.execute(
            "UNWIND range(0, 23999) AS i MATCH (t:Tag {id: CASE WHEN i % 2 = 0 THEN 0 ELSE i % 1000 END}) "
            "CREATE (:Post {at: i, text: CASE WHEN i = 23998 THEN 'Rare' ELSE 'Post ' + i END})-[:TAGGED]->(t)"
        )
        db.execute("CALL db.awaitIndexes()")
        yield db


def test_a_subquery_that_rejects_every_element_is_not_repeated_for_many_of_them(tagged, monkeypatch):
    query = (
        "MATCH (t:Tag)<-[:TAGGED]-(p:Post) WHERE t.id = 0 "
        "AND NOT EXISTS { (t)<-[:TAGGED]-(y:Post) WHERE toLower(y.text) CONTAINS 'rare' } RETURN max(p.at)"
    )
    assert "OrderedIndexScan" in tagged.execute(f"EXPLAIN {query}").summary.plan
    texts_read, read = [], Snapshot.property

    def counted(view, element, slots, key):
        if key == "text":
            texts_read.append(len(slots))
        return read(view, element, slots, key)

    monkeypatch.setattr(Snapshot, "property", counted)
    work = []
    for disabled in ((), ("ordered_index_scan",)):
        texts_read.clear()
        assert tagged.execute(query, options=Options(disabled_rules=frozenset(disabled))).value() is None
        work.append(sum(texts_read))
    assert 0 < work[0] <= 8 * work[1]


def test_a_subquery_that_most_elements_pass_leaves_the_scan_short(tagged, monkeypatch):
    query = (
        "MATCH (t:Tag)<-[:TAGGED]-(p:Post) WHERE EXISTS { (t)<-[:TAGGED]-(y:Post) WHERE y.text CONTAINS 'Post' } "
        "RETURN p.at ORDER BY p.at DESC LIMIT 3"
    )
    outcomes, scan = [], OrderedIndexScan._scan

    def recorded(*arguments):
        outcomes.append((yield from scan(*arguments)))
        return outcomes[-1]

    monkeypatch.setattr(OrderedIndexScan, "_scan", recorded)
    assert [row[0] for row in tagged.execute(query).rows] == [23999, 23998, 23997]
    assert outcomes == [True]
