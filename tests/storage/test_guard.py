"""A restricted caller's view, and the answers to generated queries, are the same with and without hidden spaces."""

from collections import Counter
from contextlib import closing
from random import Random

import pytest

import memoradb
from memoradb.core.clock import SystemClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import DeadlineExceeded, LimitError, MemoraDBError
from memoradb.core.spaces import Spaces
from memoradb.fuzz import thresholds
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.oracles.metamorphic import INDEXES
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.graphs import GraphSpec, generate_graph
from memoradb.fuzz.strategies.queries import generate_query
from memoradb.memql.options import Options
from memoradb.storage import guard
from memoradb.storage.view import Direction, Element
from tests import campaigns

QUERIES_PER_GRAPH = 20
CLOCK, LIMIT_NS = SystemClock(), 5 * 10**9
"""A query that takes longer is not compared."""
HIDDEN = "MATCH (n {space: 'other'})"
HIDDEN_WRITE = (
    "CREATE (h:A:B:Unheard {space: 'other', x: 1, s: 'a', unheard: 1}) WITH h"
    " MATCH (n) WHERE n.space IS NULL WITH h, n ORDER BY n LIMIT 1 CREATE (h)-[:R {x: 1}]->(n)-[:UNHEARD]->(h)"
)


ADA = Spaces.of("ada")
SOME = "MATCH (n) WHERE id(n) % 4 = $number"
EDITS = [
    "UNWIND range(0, 6 * $number) AS i CREATE (:A {space: $space})",
    "CREATE (:B {space: $space, b: 1})-[:R {r: 1}]->({space: 'ada', a: 1})-[:S]->({space: $space})",
    f"{SOME} AND n.space = $space SET n.a = 1, n.c = 1",
    f"{SOME} REMOVE n.a, n.b, n.c, n:B",
    f"{SOME} SET n.space = $space",
    f"{SOME} MATCH (n)-[r]->() DELETE r",
    f"{SOME} DETACH DELETE n",
]


def names_and_counts(view):
    counts = {type: view.statistics.relationships(type) for type in ("R", "S", None)}
    return [sorted(view.keys_of(element)) for element in Element], list(view.labels()), counts


def expected_names_and_counts(db):
    nodes = db.execute("MATCH (n {space: 'ada'}) RETURN keys(n), labels(n)").rows
    links = db.execute("MATCH ({space: 'ada'})-[r]->({space: 'ada'}) RETURN keys(r), type(r)").rows
    keys = [sorted({key for keys, _ in rows for key in keys}) for rows in (nodes, links)]
    types = Counter(type for _, type in links)
    labels = sorted({label for _, labels in nodes for label in labels})
    return keys, labels, {"R": types["R"], "S": types["S"], None: len(links)}


@campaigns.seeds(quick=2, long=6, soak=300)
def test_names_and_counts_are_those_of_the_visible_elements_in_each_state_whichever_is_asked_first(seeds):
    for seed in seeds:
        with thresholds.for_seed(seed):
            chance, states = Random(seed), []
            with memoradb.open() as db:
                for edit in chance.choices(EDITS, [3, 3, 2, 2, 1, 1, 1], k=25):
                    db.execute(edit, {"number": chance.randrange(4), "space": chance.choice(["ada", "bo"])})
                    states.append((db.storage.snapshot(), expected_names_and_counts(db)))
                    for plain, expected in (chance.choice(states), states[-1]):
                        assert names_and_counts(plain.guarded(ADA)) == expected, (seed, edit)


@pytest.mark.parametrize("change", ["REMOVE n.key", "DELETE n"])
def test_a_snapshot_that_is_guarded_after_a_later_one_has_its_own_keys(change):
    with memoradb.open() as db:
        db.execute("CREATE (:User {space: 'ada', key: 1}), ({space: 'ada'}), ({space: 'bo', key: 2})")
        earlier = db.storage.snapshot()
        db.execute(f"MATCH (n:User) {change}")
        assert "key" not in db.storage.snapshot(ADA).property_keys()
        assert "key" in earlier.guarded(ADA).property_keys()


@pytest.mark.parametrize("place", [0, 1, 2, 16, 17, 18, 39])
def test_a_key_is_known_wherever_its_only_visible_user_is(place):
    with memoradb.open() as db:
        db.execute("CREATE ({space: 'bo', key: 1})")
        for start, stop in ((0, place), (place, place + 1), (place + 1, 40)):
            create = "UNWIND range($start, $stop - 1) AS i CREATE ({space: 'ada', key: CASE i WHEN $place THEN 1 END})"
            db.execute(create, {"start": start, "stop": stop, "place": place})
            assert ("key" in db.storage.snapshot(ADA).keys_of(Element.NODE)) == (stop > place)


@pytest.mark.parametrize(
    "query",
    [
        *(f"MATCH (n:N) WHERE {test} RETURN n.space" for test in ("n.s = 'ab'", "n.s IN ['ab', 'c']", "n.s > 'a'")),
        "MATCH (n:N) WHERE n.s STARTS WITH 'a' RETURN n.space",
        "MATCH ()-[r:R]->() WHERE r.s = 'ab' RETURN r.of",
        "CALL db.index.vector.queryNodes('near', 3, [1.0, 0.0]) YIELD node RETURN node.space",
        "CALL db.index.vector.queryRelationships('close', 3, [1.0, 0.0]) YIELD relationship AS r RETURN r.of",
        "CALL db.index.fulltext.queryNodes('words', 'ab') YIELD node RETURN node.space",
    ],
)
def test_an_index_finds_the_visible_elements_and_no_others(query):
    vectors = "OPTIONS {indexConfig: {`vector.dimensions`: 2}}"
    with memoradb.open() as db:
        for index in (
            "INDEX FOR (n:N) ON (n.s)",
            "INDEX FOR ()-[r:R]-() ON (r.s)",
            f"VECTOR INDEX near FOR (n:N) ON (n.v) {vectors}",
            f"VECTOR INDEX close FOR ()-[r:R]-() ON (r.v) {vectors}",
            "FULLTEXT INDEX words FOR (n:N) ON EACH [n.s]",
        ):
            db.execute(f"CREATE {index}")
        db.execute(
            "UNWIND ['ada', 'bo', 'bo', 'bo', 'ada'] AS space CREATE (n:N {space: space, s: 'ab', v: [1.0, 0.0]})"
            " WITH n UNWIND range(1, CASE n.space WHEN 'bo' THEN 3 ELSE 1 END) AS i"
            " CREATE (n)-[:R {of: n.space, s: n.s, v: n.v}]->(n)"
        )
        assert list(db.restricted("ada").execute(query).rows) == [("ada",)] * 2


def test_the_planner_learns_nothing_that_hidden_elements_decide():
    with memoradb.open() as db:
        db.execute("CREATE INDEX numbers FOR (n:N) ON (n.x)")
        db.execute("CREATE (:N {space: 'bo', x: 1})-[:R]->(:N {space: 'ada', x: 2})")
        view = db.storage.snapshot(ADA)
        assert (view.index_size("numbers"), view.degree_max(None, Direction.BOTH)) == ((0, 0), None)


def test_plans_are_made_anew_whenever_the_visible_nodes_or_relationships_have_doubled():
    generations = []
    with memoradb.open() as db:
        for edit in ("CREATE ({space: 'ada'})", "MATCH (n {space: 'ada'}) LIMIT 1 CREATE (n)-[:R]->(n)") * 2:
            db.execute(edit)
            generations.append(db.storage.snapshot(ADA).statistics.generation())
            db.execute("UNWIND range(1, 9) AS i CREATE (n {space: 'bo'})-[:R]->(n)")
            assert db.storage.snapshot(ADA).statistics.generation() == generations[-1]
    assert len(set(generations)) == 4


def test_a_store_remembers_the_latest_state_of_only_so_many_callers(monkeypatch):
    monkeypatch.setattr("memoradb.core.limits.SPACES_CACHE_BYTES", 3 * guard.STATE_BYTES)
    with memoradb.open() as db:
        empty = db.storage.snapshot()
        assert empty.guarded(ADA).hidden is empty.guarded(ADA).hidden
        db.execute("CREATE ()")
        hidden = db.storage.snapshot(ADA).hidden
        empty.guarded(ADA)
        db.storage.snapshot(Spaces.of("bo"))
        assert db.storage.snapshot(ADA).hidden is hidden
        for name in ("bo", "cy"):
            db.storage.snapshot(Spaces.of(name))
        assert db.storage.snapshot(ADA).hidden is not hidden


def graphs(draw):
    """Return a graph with hidden nodes, and one with blanks in their places, so that the ids agree."""
    graph = generate_graph(draw, 5, 14)
    hidden = {i for i in range(len(graph.nodes)) if draw.chance(40)}
    nodes = list(enumerate(graph.nodes))
    full = [(labels, own | {"space": "other"}) if i in hidden else (labels, own) for i, (labels, own) in nodes]
    blank = [((), {"space": "other"}) if i in hidden else node for i, node in nodes]
    links = [(*link[:2], "BLANK", {}) if hidden & set(link[:2]) else link for link in graph.relationships]
    return GraphSpec(tuple(full), graph.relationships), GraphSpec(tuple(blank), tuple(links))


def answer(bench, text, parameters, is_restricted, bytes_max):
    """Return all that the caller learns, including the order of rows, notifications and the plan."""
    database = bench.database.restricted("") if is_restricted else bench.database
    limit = Cancellation(CLOCK, CLOCK.monotonic_ns() + LIMIT_NS)  # the bench's own clock stands still
    try:
        result = database.execute(text, parameters, options=Options(cancellation=limit, memory_bytes_max=bytes_max))
    except DeadlineExceeded, LimitError:
        raise
    except MemoraDBError as error:
        return repr(error.to_dict())
    rows = [[bench.known.form(value) for value in row] for row in result.rows]
    told = rows, result.summary.counters, result.summary.notifications, result.summary.plan
    return repr(told).replace(bench.database.storage.uuid, "")


def differences(seed, is_restricted=True):
    draw = RandomDraw(f"guard {seed}")
    full, blank = graphs(draw)
    with closing(Bench(full.statement())) as one, closing(Bench(blank.statement())) as other:
        for index in INDEXES if seed % 2 else ():
            for bench in (one, other):
                bench.database.execute(index)
        other.database.execute(f"{HIDDEN} DETACH DELETE n")
        for number in range(QUERIES_PER_GRAPH):
            if draw.chance(15):
                one.database.execute(HIDDEN_WRITE)
                other.database.execute(HIDDEN_WRITE)
                other.database.execute(f"{HIDDEN} DETACH DELETE n")
            query = generate_query(draw)
            while "LOAD CSV" in query.text:  # it is refused
                query = generate_query(draw)
            bytes_max = 8 << 20 if len(query.text) > 80 else None  # a limit turns off the plans of point statements
            hidden = query.writes and repr(one.database.execute(f"{HIDDEN} RETURN n").rows)
            for text in (f"EXPLAIN {query.text}", query.text)[number % 10 > 0 :]:
                try:
                    found = [answer(bench, text, query.parameters, is_restricted, bytes_max) for bench in (one, other)]
                except DeadlineExceeded, LimitError:
                    return
                if found[0] != found[1]:
                    yield seed, text, *found
                    return
            if hidden and repr(one.database.execute(f"{HIDDEN} RETURN n").rows) != hidden:
                yield seed, query.text, "changed hidden nodes"
            if one.database.snapshot().node_count() > 40:  # or later queries would take too long
                for bench in (one, other):
                    bench.database.restricted("").execute("MATCH (n) WITH n ORDER BY n SKIP 8 DETACH DELETE n")


@campaigns.seeds(quick=2, long=6, soak=5_200)
def test_hidden_spaces_change_no_answer(seeds):
    for seed in seeds:
        with thresholds.for_seed(seed):
            assert list(differences(seed)) == []


def test_they_do_change_the_owners_answers():
    assert all(any(differences(seed, is_restricted=False)) for seed in range(3))


def test_an_older_snapshot_with_the_same_slots_still_hides_what_was_deleted_since():
    with memoradb.open() as db:
        db.execute("CREATE ({space: 'ours'})-[:R]->({space: 'theirs'})")
        older, spaces = db.snapshot(), Spaces.of("ours")
        db.execute("MATCH (n {space: 'theirs'}) DETACH DELETE n")
        for view in (db.snapshot().guarded(spaces), older.guarded(spaces)):
            assert (view.node_count(), view.relationship_count()) == (1, 0)
