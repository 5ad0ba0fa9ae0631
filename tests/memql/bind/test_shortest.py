"""shortestPath() and allShortestPaths() find the shortest paths that satisfy the conditions of their MATCH."""

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import Cancelled
from memoradb.memql.session import Options

GRAPH = """CREATE (a:A {ok: true})-[:R {ok: false}]->(z:Z {ok: true}),
(a)-[:R {ok: true}]->({ok: false})-[:R {ok: true}]->(z), (a)-[:R {ok: true}]->()-[:R {ok: true}]->(z),
(a)-[:R {ok: true}]->({ok: true})-[:R]->(:Via {ok: true})-[:R {ok: true}]->(z)"""

LENGTHS = {
    "all(x IN relationships(p) WHERE x.ok)": [2, 2],
    "none(x IN r WHERE NOT x.ok)": [2, 2],
    "length(p) > 1": [2, 2],
    "size(r) = 3": [3],
    "length(p) < 3": [1],
    "length(p) < 1": [],
    "length(p) > 3": [],
    "length(p) > 1 AND all(n IN nodes(p) WHERE n.ok)": [3],
    "length(p) > 1 AND NOT any(n IN tail(nodes(p)) WHERE n.ok = false)": [3],
    "length(p) > 1 AND all(n IN nodes(p)[1..-1] WHERE n.ok IS NULL)": [2],
    "all(n IN nodes(p) WHERE NOT n:A)": [],
    "any(n IN nodes(p) WHERE n:Via)": [3],
    "any(n IN nodes(p) WHERE n:Via) AND length(p) <= 2": [],
    "all(x IN r WHERE x.ok = z.ok AND EXISTS { (a)-[x]->() } OR endNode(x) = z AND x.ok)": [2, 2],
    "length(p) > 2 OR a.ok IS NULL": [3],
}


@pytest.mark.parametrize("where", LENGTHS)
@pytest.mark.parametrize("pattern", ["(a:A)-[r*]->(z:Z)", "(z:Z)<-[r*..4]-(a:A)"])
def test_conditions_apply_before_the_shortest_is_chosen(agreed_rows, pattern, where):
    lengths = LENGTHS[where]
    every, one = (f"MATCH p = {word}({pattern}) WHERE {where}" for word in ("allShortestPaths", "shortestPath"))
    assert agreed_rows(GRAPH, f"{every} RETURN length(p)") == [(n,) for n in lengths]
    assert agreed_rows(GRAPH, f"OPTIONAL {one} RETURN size(r)") == [(min(lengths, default=None),)]


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("MATCH p = shortestPath((:A)-[*]->(:Z)) WITH p WHERE length(p) > 1 RETURN 1", []),
        ("MATCH p = ANY SHORTEST (:A)-[*]->(:Z) WHERE length(p) > 1 RETURN 1", []),
        ("MATCH p = shortestPath((:A)-[*2..]->(:Z)) RETURN length(p)", [(2,)]),
        ("MATCH (a:A), (z:Z) RETURN length(shortestPath((a)-[*3..]->(z)))", [(3,)]),
        ("MATCH (a:A) RETURN COUNT { p = allShortestPaths((a)-[*]->(:Z)) WHERE length(p) > 1 }", [(2,)]),
        ("MATCH p = shortestPath((:A)-[* {ok: true}]->(:Z)) WHERE length(p) <> 2 RETURN 1", []),
        ("MATCH p = shortestPath((a:A)-[*]-(a)) WHERE length(p) > 1 RETURN 1", []),
        ("MATCH p = shortestPath((:A)-[*]->(:Z)), (v:Via) WHERE v IN nodes(p) RETURN length(p)", [(3,)]),
        (
            "UNWIND [0, 1, 2] AS k MATCH p = shortestPath((:A)-[*]->(:Z)) WHERE length(p) > k RETURN sum(length(p))",
            [(6,)],
        ),
        (
            "MATCH p = shortestPath((z:Z)<-[r*]-(:A)) WHERE size(r) > 2 RETURN nodes(p)[0] = z, endNode(r[0]) = z",
            [(True, True)],
        ),
    ],
)
def test_other_forms(agreed_rows, text, rows):
    assert agreed_rows(GRAPH, text) == rows


@pytest.fixture
def clique():
    with memoradb.open() as db:
        db.execute("UNWIND range(1, 12) AS i CREATE (:N {i: i})")
        db.execute("MATCH (a:N), (b:N) WHERE a <> b CREATE (a)-[:R {to: b.i}]->(b)")
        yield db


CLIQUE = "MATCH p = shortestPath((:N {{i: 1}})-[r*]->(:N {{i: 2}})) WHERE {} RETURN count(*)"


@pytest.mark.parametrize(
    "where",
    [
        "all(x IN r WHERE x.to <> 2)",
        "none(n IN nodes(p) WHERE n.i = 2)",
        "length(p) > 1 AND all(n IN nodes(p)[1..-1] WHERE n.i > 12) AND length(p) < 9",
        "any(n IN nodes(p) WHERE n.i > 12) AND length(p) <= 2",
    ],
)
def test_conditions_on_steps_and_upper_bounds_end_a_hopeless_search(clique, where):
    assert clique.execute(CLIQUE.format(where)).value() == 0


def test_an_exhaustive_search_can_be_cancelled(clique):
    cancellation = Cancellation(ManualClock(0))
    clique.register_procedure("test.cancel", [], [], cancellation.cancel)
    where = "length(p) > 3 AND COUNT { CALL test.cancel() RETURN p } = 0"
    with pytest.raises(Cancelled):
        clique.execute(CLIQUE.format(where), options=Options(cancellation=cancellation))


TO_FOUR = "MATCH p = shortestPath((a:P {id: 0})-[r:R*]->(b:P {id: 4}))"


@pytest.mark.parametrize(
    ("where", "lengths"),
    [
        ("length(p) > 2", [3]),
        ("length(p) = 3", [3]),
        ("all(x IN r WHERE x.w <> 3) AND length(p) <= 3", [3]),
        ("all(x IN r WHERE x.w <> length(p) + 1)", [3]),
        ("all(x IN r[..1] WHERE x.w = 2)", [3]),
        ("size([x IN r WHERE x.w = 3]) < 1", [3]),
        ("length(p) < 2 * size(r) - 2", [3]),
    ],
)
def test_a_condition_that_only_resembles_a_step_test_or_a_bound_applies_to_whole_paths(people, where, lengths):
    assert people.db.execute(f"{TO_FOUR} WHERE {where} RETURN collect(length(p))").value() == lengths


def test_step_tests_and_an_upper_bound_need_no_test_of_whole_paths(people):
    text = f"{TO_FOUR} WHERE all(x IN r WHERE x.w <> 3) AND length(p) <= 3 RETURN length(p)"
    assert "Reach" in people.physical(text)


@pytest.mark.parametrize(("length", "more"), [("2..7", ""), ("..7", "AND length(p) > 1")])
def test_a_detour_through_the_last_node_tests_it_as_an_inner_node(length, more):
    with memoradb.open() as db:
        db.execute("CREATE (:A)-[:R]->(z:Z)-[:R]->()-[:R]->(z)")
        where = f"all(n IN nodes(p)[1..-1] WHERE NOT n:Z) {more}"
        assert db.execute(f"MATCH p = shortestPath((:A)-[*{length}]->(:Z)) WHERE {where} RETURN p").rows == []


def test_a_node_reaches_itself_by_the_empty_path(people):
    assert people.db.execute("MATCH p = shortestPath((a:City)-[*0..]->(b)) RETURN length(p)").rows == [(0,)]
