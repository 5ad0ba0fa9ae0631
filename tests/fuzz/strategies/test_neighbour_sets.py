"""All spellings of sets of neighbours are generated, run on bitmaps, and give the rows of the reference interpreter."""

from contextlib import closing

import pytest

from memoradb.core.caller import Caller
from memoradb.core.spaces import Spaces
from memoradb.fuzz import thresholds
from memoradb.fuzz.campaign import Settings, sets
from memoradb.fuzz.examine import examine
from memoradb.fuzz.oracles.engine import Bench, Prepared
from memoradb.fuzz.oracles.outcomes import same
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.neighbour_sets import SetQuery, generate_hub_graph
from memoradb.fuzz.strategies.queries import Query, generate_set_query
from memoradb.memql.session import Options
from memoradb.storage.store.neighbour_reads import NeighbourReads
from tests import campaigns
from tests.fuzz.finding_nothing import assert_finds_nothing


@pytest.fixture
def sets_always_win():
    with thresholds.tiny(thresholds.FOR_SETS):
        yield


def a_bench(seed):
    return closing(Bench(generate_hub_graph(RandomDraw(f"hubs {seed}"), 5).statement()))


@campaigns.seeds(quick=0, long=60, soak=4_000)
def test_a_campaign_of_sets_runs_their_operators_and_finds_nothing(seeds):
    modes = ("reference", "writes", "batch", "index", "past", "compiled")
    tally = assert_finds_nothing(sets, Settings(iterations=len(seeds), seed=seeds.start, modes=modes))
    with_sets = tally.coverage.counts["plan operator", "NodeSet"]
    assert with_sets > campaigns.count_min(tally.queries, share=0.3, usual_share=0.4)
    assert tally.with_rows > campaigns.count_min(tally.queries, share=0.6, usual_share=0.7)
    assert tally.errors == 0


@campaigns.seeds(quick=0, long=2, soak=100)
def test_a_search_that_every_node_matches_finds_those_that_pass_its_filter(seeds, sets_always_win):
    for seed in seeds:
        with a_bench(seed) as bench:
            bench.database.execute("MATCH (n) SET n.s = 'word', n.v = [1.0, toFloat(n.id)]")
            bench.database.execute("CREATE FULLTEXT INDEX words FOR (n:A) ON EACH [n.s]")
            bench.database.execute("CREATE VECTOR INDEX meaning FOR (n:A) ON (n.v)")
            for i, index in enumerate(("FULLTEXT INDEX words FOR 'word'", "VECTOR INDEX meaning FOR [1.0, 0.0]") * 5):
                parts = SetQuery(RandomDraw(f"search {seed} {i}"))
                where = f"WHERE {parts.condition()}"
                search = f"SEARCH d IN ({index} LIMIT 100)"
                plain, *searches = (
                    Query(f"{' '.join(parts.earlier)} MATCH (d:A) {rest} RETURN d.id", parts.parameters)
                    for rest in (where, f"SEARCH d IN ({index} {where} LIMIT 100)", f"{where} MATCH (d) {search}")
                )
                expected = bench.reference(Prepared.of(plain))
                for query in searches:
                    assert same(expected, bench.engine(query)), (bench.graph, query)


@campaigns.seeds(quick=0, long=2, soak=100)
def test_a_caller_in_a_space_gets_the_rows_of_the_graph_without_the_other_nodes(seeds, sets_always_win):
    for seed in seeds:
        with a_bench(seed) as whole, a_bench(seed) as visible:
            for bench in (whole, visible):
                bench.database.execute("MATCH (n) SET n.space = 'shared'")
            hidden = f"MATCH (n) WHERE n.id % 4 = {3 - seed % 4}"
            whole.database.execute(f"{hidden} SET n.space = 'hidden'")
            visible.database.execute(f"{hidden} DETACH DELETE n")
            for i in range(10):
                query = generate_set_query(RandomDraw(f"space {seed} {i}"))
                whole.engine(query)  # caches bitmaps that have the hidden nodes
                found = whole.engine(query, Options(caller=Caller(spaces=Spaces.of("shared"))))
                assert same(visible.engine(query, Options(disabled_rules=("node_sets",))), found), (whole.graph, query)


def test_a_bitmap_that_misses_later_writes_is_found(monkeypatch, sets_always_win):
    right, kept = NeighbourReads.neighbour_set, {}

    def stale(view, slot, *arguments):
        return kept.setdefault(slot, right(view, slot, *arguments))

    monkeypatch.setattr(NeighbourReads, "neighbour_set", stale)
    query = Query("MATCH (d)-[:R]->({id: 0}) WHERE (d)-[:R]->({id: 1}) OR (d)-[:R]->({id: 2}) RETURN d.id")
    with a_bench(0) as bench:
        assert examine(bench, query, ("reference", "writes")).oracle == "writes"


def test_the_spellings_and_bad_inputs_are_generated():
    texts = "".join(generate_set_query(RandomDraw(f"spellings {i}")).text for i in range(500))
    patterns = ("<-[:R]-(d)-[:R]->", ", (d)-[:R]->", "\nMATCH (d)-[:R]->", "<-[:R]-()<-[:R]-(d)", "count(DISTINCT d)")
    conditions = ("NOT (d)-", "EXISTS { (d)", "EXISTS { MATCH", " OR (d)", ".id IN [", "all(e", "any(e", " IN tags")
    bad_inputs = ("{id: 99}", "{id: null}", ":B {x: ", "OPTIONAL MATCH (a", " IN []", " IN null", "[0, 0]")
    for form in (*patterns, *conditions, *bad_inputs):
        assert form in texts


def test_most_graphs_have_self_loops_and_parallel_relationships():
    graphs = [generate_hub_graph(RandomDraw(f"hubs {i}"), 4).relationships for i in range(40)]
    assert sum(any(source == target for source, target, _, _ in graph) for graph in graphs) > 20
    assert 20 < sum(len({relationship[:3] for relationship in graph}) < len(graph) for graph in graphs) < 40
