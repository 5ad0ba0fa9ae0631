"""The distinct ends of a path search are those of its listed paths, and cost no more than listing them."""

import random
from functools import partial

import pytest

import memoradb
from memoradb.fuzz.thresholds import tiny, under
from memoradb.memql.session import Options
from tests import campaigns
from tests.memql.work import calls

MODES = ("WALK", "TRAIL", "ACYCLIC", "SIMPLE")
PAIRS = "(()-[:R]->()-[:R]->())"
LISTED = Options(disabled_rules=("reachability",))


def graph(size, pairs):
    db = memoradb.open()
    db.execute("UNWIND range(0, $size - 1) AS id CREATE (:V {id: id})", {"size": size})
    link = "UNWIND $pairs AS pair MATCH (a:V {id: pair[0]}), (b:V {id: pair[1]}) CREATE (a)-[:R]->(b)"
    db.execute(link, {"pairs": pairs})
    return db


def work(db, text):
    run = partial(db.execute, text)
    run()
    return min(calls(run) for _ in range(2))  # one of them may plan again


@pytest.fixture(scope="module", params=[1, 6], ids=["chain", "tree"])
def tree(request):
    with graph(200, [[(id - 1) // request.param, id] for id in range(1, 200)]) as db:
        yield db


@pytest.mark.parametrize(
    ("mode", "repetition"), [("ACYCLIC", "-[:R]->+"), ("SIMPLE", "-[:R]->{3,}"), ("SIMPLE", "--+"), ("", PAIRS + "+")]
)
def test_distinct_ends_take_about_the_work_of_listing_where_no_paths_meet(tree, mode, repetition):
    match = f"MATCH {mode} (:V {{id: 0}}){repetition}(b)"
    assert work(tree, f"{match} RETURN count(DISTINCT b)") < 1.5 * work(tree, f"{match} RETURN count(b)")


@pytest.mark.parametrize("mode", MODES)
def test_distinct_ends_of_a_dense_graph_are_found_without_listing_its_paths(mode):
    with graph(20, [[one, other] for one in range(20) for other in range(20) if one != other]) as db:
        for repetition in ("-[:R]->+", "-[:R]->{4,}", PAIRS + "+"):
            found = db.execute(f"MATCH {mode} (:V {{id: 0}}){repetition}(b) RETURN count(DISTINCT b)").value()
            assert found == (19 if mode == "ACYCLIC" else 20)


@campaigns.seeds(quick=8, soak=500)
def test_distinct_ends_are_those_of_the_listed_paths(seeds):
    repetitions = ("-[:R]->*", "-[:R]->+", "-[:R]-+", "<-[:R]-{1,7}", "-[:R]->{2,}", "-[:R]-{3,}", PAIRS + "+")
    for seed in seeds:
        rng = random.Random(seed)
        pairs = [[rng.randrange(7), rng.randrange(7)] for _ in range(rng.randint(5, 9))]
        with tiny(rng.sample(under("memql.exec.paths.any_path."), rng.randrange(4))), graph(7, pairs) as db:
            for mode in MODES:
                end = rng.choice(("(b)", "(b WHERE b.id % 2 = 0)"))
                text = f"MATCH (a) MATCH {mode} (a){rng.choice(repetitions)}{end} RETURN DISTINCT a.id, b.id"
                assert sorted(db.execute(text).rows) == sorted(db.execute(text, options=LISTED).rows), (seed, text)
