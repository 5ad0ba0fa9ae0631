"""Path selectors, path modes, match modes and quantified paths: their meaning, and the work that they take."""

import itertools
import random

import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.fuzz.oracles.engine import Bench, Prepared
from memoradb.fuzz.oracles.outcomes import same
from memoradb.fuzz.oracles.reference.run import Exhausted
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.queries import Query
from memoradb.fuzz.strategies.searched_paths import searched_match
from memoradb.memql.exec.paths import automaton, path_search, selection, trails


def random_graph(seed):
    rng = random.Random(seed)
    nodes = [f"(n{i}:{rng.choice('ABC')} {{x: {rng.choice((1, 1, 2, 3, 'null'))}}})" for i in range(5)]
    hops = [
        f"(n{rng.randrange(5)})-[:{rng.choice('RST')} {{x: {rng.randint(1, 2)}}}]->(n{rng.randrange(5)})"
        for _ in range(rng.randint(4, 7))
    ]
    return "CREATE " + ", ".join(nodes + hops)


@pytest.mark.parametrize("seed", range(6))
def test_generated_patterns_agree_with_the_reference(seed, monkeypatch):
    if seed % 3 == 1:  # hand over to the best-first search early
        monkeypatch.setattr(selection, "ROUNDS", seed % 2)
        monkeypatch.setattr(selection, "EMPTY_ROUNDS", seed % 2)
    if seed % 3 == 2:
        monkeypatch.setattr(trails, "CHUNK_HOPS", 24)
        monkeypatch.setattr(path_search, "DISTANCES_MAX", 40)
    bench, draw, numbers = Bench(random_graph(seed)), RandomDraw(str(seed)), itertools.count()
    with_rows = 0
    for _ in range(25):
        before, held = draw.choice((("", ""), ("", ""), ("MATCH (a) OPTIONAL", "a"), ("MATCH (a {x: 1}), (b)", "ab")))
        clause, items = searched_match(draw, lambda letter: f"{letter}{next(numbers)}", tuple(held))
        query = Query(f"{before} {clause} RETURN {', '.join(dict.fromkeys([*held, *items]))}")
        try:
            expected = bench.reference(Prepared.of(query))
        except Exhausted:
            continue
        assert expected.error is None, query.text
        assert same(expected, bench.engine(query)), f"{bench.graph}\n{query.text}"
        with_rows += bool(expected.rows)
    bench.close()
    assert with_rows >= 5


@pytest.fixture
def db():
    """From a to d: directly, through b, through c, and through both. One relationship leads back."""
    with memoradb.open() as found:
        found.execute(
            "CREATE (a:A {n: 'a'}), (b {n: 'b'}), (c {n: 'c'}), (d:D {n: 'd'}), (a)-[:T {toll: true}]->(d), "
            "(a)-[:T]->(b)-[:T]->(d), (a)-[:T]->(c)-[:T]->(d), (b)-[:T]->(c), (d)-[:BACK]->(a)"
        )
        yield found


@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        ("p = ANY SHORTEST (:A)-->+(:D)", "ad"),
        ("p = ANY (:D)<-[*]-(:A)", "da"),
        ("p = SHORTEST $k PATHS (:A)-->+(:D)", "abd acd ad"),
        ("p = SHORTEST 2 ACYCLIC PATH GROUPS (:A)-->+(:D)", "abd acd ad"),
        ("p = ALL PATHS (:A)-[:T]->+(:D)", "abcd abd acd ad"),
        ("p = ALL SHORTEST ({n: 'a'})-[r WHERE r.toll IS NULL]->+({n: 'd'})", "abd acd"),
        ("p = ALL SHORTEST (:A)-->+(:D) WHERE length(p) > 1", ""),
        ("ALL SHORTEST (p = (:A)-->+(:D) WHERE length(p) > 1)", "abd acd"),
        ("p = SHORTEST 1 (:A)-->+(m {n: 'c'})-->+(:D)", "acd"),
        ("p = ALL SHORTEST (:A)-->*(m)-->(:D) WHERE m.n = 'c'", ""),
        ("p = ALL SHORTEST (:A)((x)-->(y) WHERE y.n <> 'b'){2,}(:D)", "acd"),
        ("p = ((:A)-->()-->(:D))+", "abd acd"),
        ("p = ANY SHORTEST (a:A)-->+(a)", "ada"),
        ("p = ANY SHORTEST (a:A)-->*(a)", "a"),
        ("p = ACYCLIC (a:A)-->+(a)", ""),
        ("p = SIMPLE (a:A)-->{1,3}(a)", "abda acda ada"),
        ("p = WALK (:A)-->{3}(:D)", "abcd"),
        ("REPEATABLE ELEMENTS p = (:A)-->{3}(:D)", "abcd adad"),
        ("REPEATABLE ELEMENTS p = TRAIL (:A)-->{3}(:D)", "abcd"),
        ("REPEATABLE ELEMENTS p = (:A)-[r]->()-->()-[r]->()", "adad"),
        ("REPEATABLE ELEMENTS p = SHORTEST 3 (:A)-[:BACK]-+(:D)", "ad adad adadad"),
        ("p = ANY SHORTEST (a:A)-->+(d:D), (a)-->(d)", ""),
        ("REPEATABLE ELEMENTS p = ANY SHORTEST (a:A)-->+(d:D), (a)-->(d)", "ad"),
        ("p = (a) WHERE COUNT { ALL SHORTEST (a)-[:T]->{2,}(:D) } = 2", "a"),
        ("p = (a) WHERE (a)-[:T]->{3}()", "a"),
        ("(d:D) OPTIONAL MATCH (z:Z) MATCH p = ANY (d)--+(z)", ""),
        ("(d:D) CREATE (d)-[:T]->({n: 'e'}) WITH d MATCH p = ANY (:A)-->+({n: 'e'})", "ade"),
        ("()-[r {toll: true}]->() DELETE r WITH 1 AS x MATCH p = ALL SHORTEST (:A)-->+(:D)", "abd acd"),
    ],
)
def test_patterns_match_these_paths(db, pattern, expected):
    rows = db.execute(f"MATCH {pattern} RETURN [x IN nodes(p) | x.n]", {"k": 3}).rows
    assert sorted("".join(row[0]) for row in rows) == expected.split()


@pytest.mark.parametrize(
    ("pattern", "message"),
    [
        ("SHORTEST 0 (a)-->+(b)", "1 or more"),
        ("ANY $k (a)-->+(b)", "1 or more"),
        ("(a)-->{3,2}(b)", "lower bound"),
        ("(a)-[*]->+(b)", "not both"),
        ("((a)-->+(b))+", "single relationships"),
        ("(b)((a))+", "needs a relationship"),
        ("(a)((a)-->(b))+", "bound already"),
        ("((a)-->(b))+(b)", "stands here for a node"),
        ("()-->(m)((a)-->(b) WHERE b.n > m.n)+()", "other parts"),
        ("ANY ()-->(m)-->(), (m)-->()", "only its endpoints"),
        ("REPEATABLE ELEMENTS (a)-->+(b)", "infinitely many"),
        ("REPEATABLE ELEMENTS ANY (p = (a)-->+(b) WHERE length(p) < 0)", "infinitely many"),
    ],
)
def test_meaningless_patterns_are_refused(db, pattern, message):
    with pytest.raises(MemQLError, match=message):
        db.execute(f"MATCH {pattern} RETURN 1", {"k": 1.5})


@pytest.fixture(scope="module")
def grid():
    """A 20 by 20 grid, with 35 billion shortest paths between opposite corners, and the leaf -1 at corner 0."""
    with memoradb.open() as found:
        pairs = [[i, i + 1] for i in range(399) if i % 20 < 19] + [[i, i + 20] for i in range(380)] + [[-1, 0]]
        found.execute(
            "UNWIND range(-1, 399) AS i CREATE (n {i: i}) WITH collect(n) AS made UNWIND $pairs AS e "
            "WITH made[e[0] + 1] AS a, made[e[1] + 1] AS b CREATE (a)-[:T]->(b)",
            {"pairs": pairs},
        )
        yield found


@pytest.mark.parametrize(
    ("pattern", "count"),
    [
        ("ANY SHORTEST ({i: 0})--+({i: 399})", 1),
        ("SHORTEST 10 (a)--+(b) WHERE a.i = 0 AND b.i = 399", 10),
        ("ANY SHORTEST ({i: -1})--+()", 400),
        ("SHORTEST 3 ()--+({i: 210})", 1203),
        ("SHORTEST 2 ACYCLIC ({i: -1})--+({i: 0})", 1),
        ("SHORTEST 2 GROUPS ({i: 0})--+({i: 19})", 191),
        ("SHORTEST 30 ACYCLIC GROUPS ({i: -1})--+({i: 0})", 1),
        ("SHORTEST 30 ACYCLIC GROUPS ({i: 0})--+({i: -1})", 1),
        ("ALL SHORTEST (a {i: -1})--+(a)", 0),
        ("ALL SHORTEST ({i: 0})--+() WITH p LIMIT 5", 5),
        ("ANY 2 ({i: 0})--{1,37}({i: 399})", 0),
        ("ANY ({i: 0})--+({i: 210})--+({i: 399})", 1),
        ("ANY ({i: 0})--{1,3}({i: 210})--+({i: 399})", 0),
    ],
)
def test_selectors_do_not_enumerate_paths(grid, pattern, count, monkeypatch):
    joined, built = automaton.Automaton.joined, [0]

    def counted(self, walks, moves, state):
        built[0] += len(walks)
        assert built[0] < 300_000
        return joined(self, walks, moves, state)

    monkeypatch.setattr(automaton.Automaton, "joined", counted)
    assert grid.execute(f"MATCH p = {pattern} RETURN count(p)").rows[0][0] == count


def test_many_targets_share_one_search(grid, monkeypatch):
    monkeypatch.delattr(path_search, "Bidirectional")
    query = "MATCH p = ANY SHORTEST ({i: 0})--+(b) WHERE b.i % 2 = 1 RETURN count(p), max(length(p))"
    assert grid.execute(query).rows == [(200, 38)]
