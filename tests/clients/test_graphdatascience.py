"""Neo4j's Python client for graph algorithms, with its own defaults. It checks each answer's columns itself."""

import inspect
import warnings
from operator import attrgetter

import pytest

graphdatascience = pytest.importorskip("graphdatascience")

ALGORITHMS = """page_rank degree_centrality betweenness_centrality closeness_centrality wcc scc louvain leiden
label_propagation triangle_count local_clustering_coefficient node_similarity knn fast_rp shortest_path.dijkstra
shortest_path.yens all_shortest_paths all_shortest_paths.dijkstra all_shortest_paths.delta""".split()


@pytest.fixture
def gds(empty_server):
    empty_server.query("UNWIND range(0, 5) AS i CREATE (:N {i: i})")
    empty_server.query("MATCH (a:N), (b:N) WHERE a.i < b.i <= a.i + 2 CREATE (a)-[:R {w: 1.0}]->(b)")
    with graphdatascience.GraphDataScience(empty_server.url, auth=empty_server.auth, database="neo4j") as client:
        yield client


@pytest.fixture
def graph(gds):
    relationships = {"R": {"orientation": "UNDIRECTED", "properties": "w"}}
    return gds.graph.project.native("g", {"N": {"properties": "i"}}, relationships).graph


def test_each_mode_of_each_algorithm_runs_with_the_defaults(gds, graph):
    values = {"G": graph, "source_node": 0, "target_node": 5, "target_nodes": [5], "k": 2}
    values |= {"embedding_dimension": 4, "node_properties": ["i"]}
    failures = []
    for algorithm in ALGORITHMS:
        for mode in ("stream", "stats", "mutate", "write", "estimate"):
            if call := getattr(attrgetter(algorithm)(gds), mode, None):
                required = [p.name for p in inspect.signature(call).parameters.values() if p.default is p.empty]
                try:
                    result = call(**{name: values.get(name, f"{algorithm}_{mode}") for name in required})
                    assert mode != "stream" or len(result)
                except Exception as error:
                    failures.append(f"{algorithm}.{mode}: {error}")
    assert not failures, "\n".join(failures)


def test_a_projection_can_be_read_stored_and_dropped(gds, graph):
    assert (graph.node_count(), graph.relationship_count(), len(gds.graph.list())) == (6, 18, 1)
    assert gds.util.node_property(graph, 3, "i") == gds.util.node_property(graph, 3, "i", "N") == 3
    assert gds.util.as_node(3)["i"] == 3
    assert len(gds.graph.node_properties.stream(graph, ["i"])) == 6
    assert gds.graph.node_properties.write(graph, {"i": "j"}).properties_written == 6
    assert gds.graph.node_properties.drop(graph, ["i"]).properties_removed == 6
    for keys in (None, ["w"]):
        assert len(gds.graph.relationships.stream(graph, ["R"], keys)) == 18
        assert gds.graph.relationships.write(graph, "R", keys).relationships_written == 18
    assert gds.graph.project.estimate("N", "R").node_count == 6
    assert gds.graph.project.cypher("MATCH (a)-->(b) RETURN gds.graph.project('h', a, b)").graph.node_count() == 6
    graph.drop()
    assert not graph.exists()


def test_a_long_run_gives_no_warning(gds):
    gds.run_cypher("UNWIND range(1, 12000) AS i CREATE (:Many {v: [rand(), rand()]})")
    graph = gds.graph.project.native("many", {"Many": {"properties": "v"}}, "*").graph
    with warnings.catch_warnings(record=True) as raised:
        assert gds.knn.stats(graph, ["v"]).nodes_compared == 12_000
    assert [str(warning.message) for warning in raised if warning.category is RuntimeWarning] == []
    assert gds.list_progress() == []
