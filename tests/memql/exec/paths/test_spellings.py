"""However a repeated pattern is spelled, it reads each relationship of a dense graph only a few times."""

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import ArithmeticFault, DeadlineExceeded, QueryMemoryExceeded
from memoradb.memql.session import Options
from memoradb.storage.store.relationship_reads import RelationshipReads

RELATIONSHIPS = 4_000


@pytest.fixture(scope="module")
def db():
    """Twenty relationships leave each of 200 nodes. A start, a goal and a cycle of modules lie before them."""
    with memoradb.open() as found:
        found.execute("UNWIND range(0, 199) AS i CREATE (:N {id: i})")
        found.execute(
            "MATCH (a:N) UNWIND range(1, 20) AS k MATCH (b:N {id: (a.id * 7 + k * 9) % 200}) "
            "CREATE (a)-[:R {w: k}]->(b)"
        )
        found.execute(
            "MATCH (a:N {id: 0}) CREATE (a)<-[:R {w: 0}]-(:Start)-[:R {w: 1}]->(:Goal), "
            "(a)<-[:R]-(m:Module)-[:R]->(:Module)-[:R]->(m)"
        )
        yield found


def on_expansion(monkeypatch, action):
    expand = RelationshipReads.expand

    def watched(*arguments):
        found = expand(*arguments)
        action(len(found.node))
        return found

    monkeypatch.setattr(RelationshipReads, "expand", watched)


REPETITIONS = ("-[r:R*{}..{}]->", "-[r:R]->{{{},{}}}", "(()-[r:R]->()){{{},{}}}")

QUESTIONS = [
    ((1, 7), "(b) WHERE all(x IN relationships(p) WHERE x.w < 3) RETURN count(*)", 212),
    ((1, 7), "(b) WHERE none(x IN r WHERE x.w * 2 > 4) RETURN count(p)", 212),
    ((1, 7), "(b) WHERE NOT any(n IN nodes(p) WHERE n.id >= 25) RETURN count(*)", 646),
    ((1, ""), "(b) WHERE all(x IN r WHERE x.w % 2 = 0) RETURN count(DISTINCT b)", 100),
    ((1, ""), "(b) WHERE all(n IN nodes(p)[1..-1] WHERE n.id < 0) RETURN count(DISTINCT b)", 20),
    ((1, ""), "(b) WHERE length(p) <= 2 RETURN count(*)", 420),
    ((1, ""), "(b) WITH size(r) AS hops WHERE $two >= hops RETURN count(*)", 420),
    ((6, 6), "(b:N {id: 9}) RETURN count(*)", 318_780),
    ((1, 6), "(b:N {id: 9}) RETURN count(*)", 335_562),
    ((1, ""), "(b:Goal) RETURN count(*)", 0),
    ((1, 7), "(b) WITH b, min(length(p)) AS hops RETURN count(hops)", 200),
    ((1, 4), "(b) RETURN max(length(p))", 4),
    ((1, ""), "(b) RETURN count(DISTINCT b)", 200),
    ((2, 7), "(b) RETURN count(DISTINCT b)", 200),
    ((1, ""), "()-[:R]->()-[:R]->(b) RETURN count(DISTINCT b)", 200),
    ((3, ""), "(b:N {id: 9}) WITH p ORDER BY length(p) LIMIT 1 RETURN size(nodes(p))", 4),
]

OTHERS = [
    ("MATCH p = (:Start)-[:R*]-(:Goal) RETURN length(p) LIMIT 1", 1),
    ("MATCH p = (:Start)-[:R*]-(b) WHERE NOT b:N RETURN length(p) LIMIT 1", 1),
    ("MATCH p = (m:Module)-[:R*]->(m) RETURN count(p)", 2),
    ("MATCH (:N {id: 0})" + "-[:R]->()" * 5 + "-[:R]->(b) RETURN count(DISTINCT b)", 200),
    ("MATCH (a) WHERE NOT EXISTS { (:N {id: 0})-[:R*]->(a) } RETURN count(a)", 4),
    ("MATCH (:N)-[:R*]->(b) RETURN count(DISTINCT b)", 200),
    ("MATCH p = ACYCLIC (:N {id: 0})-[:R]->+() WHERE length(p) < 2 RETURN count(*)", 20),
]

SPELLED = [
    (f"MATCH p = (:N {{id: 0}}){repetition.format(*bounds)}{rest}", expected)
    for bounds, rest, expected in QUESTIONS
    for repetition in REPETITIONS
]


@pytest.mark.parametrize(("statement", "expected"), SPELLED + OTHERS)
def test_a_search_does_not_list_the_trails_that_it_does_not_need(db, monkeypatch, statement, expected):
    read = []

    def count(relationships):
        read.append(relationships)
        assert sum(read) < 10 * RELATIONSHIPS

    on_expansion(monkeypatch, count)
    assert db.execute(statement, {"two": 2}).value() == expected


def test_a_plan_for_one_bound_on_the_length_is_not_used_for_another(db):
    statement = "MATCH p = (:N {id: 0})-[:R*..2]->() WHERE length(p) <= $most RETURN count(*)"
    for most, expected in [(None, 0), (1, 20), (2, 420), (True, 0), (1.5, 20), (-1, 0), ("2", 0), (1, 20)]:
        assert db.execute(statement, {"most": most}).value() == expected


@pytest.mark.parametrize("shown", ["count(*)", "count(DISTINCT b)", "min(length(p))"])
def test_a_condition_on_each_hop_fails_only_for_a_complete_match(db, shown):
    statement = "MATCH p = (:Start)-[r:R*1..3]->(b:{}) WHERE all(x IN r WHERE 1 / x.w > 0) RETURN " + shown
    assert db.execute(statement.format("Goal")).value() == 1
    with pytest.raises(ArithmeticFault):
        db.execute(statement.format("N"))


ENDLESS = [f"MATCH (a:N {{id: 0}})-[:R*]->({end}) RETURN count(*)" for end in ("", "a", ":N {id: 9}")]


@pytest.mark.parametrize("statement", ENDLESS)
def test_an_endless_listing_stops_at_its_deadline_and_says_how_to_ask_instead(db, monkeypatch, statement):
    clock = ManualClock(0)
    on_expansion(monkeypatch, clock.advance)
    deadline = Cancellation(clock, clock.monotonic_ns() + RELATIONSHIPS)
    with pytest.raises(DeadlineExceeded) as stopped:
        db.execute(statement, options=Options(cancellation=deadline, batch_rows=64))
    assert "DISTINCT" in stopped.value.hint


@pytest.mark.parametrize("statement", ENDLESS)
def test_an_endless_listing_stays_within_the_memory_limit(db, statement):
    with pytest.raises(QueryMemoryExceeded):
        db.execute(statement, options=Options(memory_bytes_max=2_000_000))


def test_a_repetition_is_not_unrolled_when_that_rule_is_disabled(db):
    query = "EXPLAIN MATCH (a:N)-[:R*3]->(a) RETURN count(*)"
    assert "unroll_repetition" in db.execute(query).summary.plan
    options = Options(disabled_rules=("unroll_repetition",))
    assert "unroll_repetition" not in db.execute(query, options=options).summary.plan


def test_rows_with_the_same_value_in_a_condition_share_one_search(db, monkeypatch):
    query = """UNWIND $limits AS most MATCH (a:N) WITH a, most LIMIT 200
        MATCH (a)-[r:R WHERE r.w <= most]->+(b) RETURN count(DISTINCT b)"""
    read = []
    on_expansion(monkeypatch, read.append)
    assert db.execute(query, {"limits": [19]}).value() == 200
    assert sum(read) <= 5 * RELATIONSHIPS
