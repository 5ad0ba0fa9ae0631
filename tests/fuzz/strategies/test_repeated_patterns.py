"""All spellings of repeated patterns are generated, and give the rows of the reference interpreter."""

from memoradb.fuzz import thresholds
from memoradb.fuzz.campaign import Settings, paths
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.graphs import generate_cyclic_graph, generate_path_graph
from memoradb.fuzz.strategies.queries import generate_path_query
from memoradb.memql.exec.paths import groups
from memoradb.memql.exec.paths.witnessed import Witnessed
from memoradb.memql.exec.runtime.sparse_array import SparseArray
from tests import campaigns
from tests.fuzz.finding_nothing import assert_finds_nothing


@campaigns.seeds(quick=20, long=100, soak=4_000)
def test_a_campaign_of_paths_finds_nothing(seeds):
    tally = assert_finds_nothing(paths, Settings(iterations=len(seeds), seed=seeds.start, modes=("reference", "batch")))
    assert tally.with_rows > 0.4 * tally.queries
    assert tally.errors == 0


@campaigns.seeds(quick=0, long=150, soak=4_000)
def test_a_campaign_of_paths_crosses_each_change_of_strategy(seeds, monkeypatch):
    """With tiny thresholds, searches turn dense, stop listing, are renumbered and start again, all in the middle."""
    changes = set()

    def note(owner, method, change, happened):
        original = getattr(owner, method)

        def noted(*arguments):
            result = original(*arguments)
            if happened(arguments[0], result):
                changes.add(change)
            return result

        monkeypatch.setattr(owner, method, noted)

    note(SparseArray, "_dense_for", "dense", lambda array, dense: dense is not None and array._work > 1_200)
    note(SparseArray, "_append", "sparse", lambda *_: True)
    note(Witnessed, "_search", "searched", lambda *_: True)
    note(groups.Group, "next_size", "abandoned", lambda group, _: group.is_abandoned)
    note(groups, "_numbering_for", "renumbered", lambda _, numbering: numbering is not None)
    with thresholds.tiny(thresholds.under("memql.exec.paths.groups.", "memql.exec.runtime.sparse_array.")):
        settings = Settings(
            iterations=len(seeds), seed=9_000 + seeds.start, largest=12, modes=("reference",), varies_thresholds=False
        )
        report = paths(settings)
        assert not report.findings, report.text()
    assert len(seeds) < 150 or changes == {"sparse", "dense", "searched", "abandoned", "renumbered"}


def test_the_spellings_are_generated():
    texts = "".join(generate_path_query(RandomDraw(f"spellings {i}")).text for i in range(2_000))
    repetitions = ("*2..4]", "]->{1,3}", "((x)<-[r", "]-()-[", "shortestPath(", "ALL SHORTEST", "{4,}", "*]->(a)")
    conditions = ("all(e IN r ", "NOT any(e IN nodes(p)[1..-1]", "length(p) <= $p", "size(r) <")
    readings = ("min(length(p))", "ORDER BY length(p) LIMIT", "EXISTS { MATCH", "OPTIONAL MATCH p")
    for form in (*repetitions, *conditions, *readings):
        assert form in texts


def test_graphs_have_loops_parallel_relationships_and_nulls():
    graphs = [generate_cyclic_graph(RandomDraw(f"cyclic {i}"), 4).relationships for i in range(20)]
    assert any(source == target for graph in graphs for source, target, _, _ in graph)
    assert any(len({relationship[:2] for relationship in graph}) < len(graph) for graph in graphs)
    assert any(not properties for graph in graphs for *_, properties in graph)


def test_some_graphs_are_trees_and_some_are_forests():
    graphs = [generate_path_graph(RandomDraw(f"forest {i}"), 8).relationships for i in range(60)]
    downward = [graph for graph in graphs if all(source < target for source, target, _, _ in graph)]
    sizes = {len(graph) for graph in downward if len({target for _, target, _, _ in graph}) == len(graph)}
    assert 7 in sizes and min(sizes) < 7


def test_shortest_paths_between_many_pairs_get_conditions_on_the_whole_path():
    texts = [generate_path_query(RandomDraw(f"pairs {i}")).text for i in range(1_000)]
    parts = ("UNWIND range(", "MATCH (b {id: i", "shortestPath(", "length(p) % 2 = 0")
    assert any(all(part in text for part in parts) for text in texts)
