"""The algorithms agree with NetworkX, or with their definitions, on seeded random graphs."""

import itertools
import math
import random

import networkx as nx
import numpy as np
import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.memql.gds import matrices

SIZE = 36
BY_WEIGHT = pytest.mark.parametrize("weight", [None, "w"])


class Case:
    """A random graph with loops, parallel relationships and lone nodes. A node's id is its number."""

    def __init__(self, db, seed):
        self.db, chance = db, random.Random(seed)
        ends = [(chance.randrange(SIZE - 2), chance.randrange(SIZE - 2)) for _ in range(45 + 45 * seed)]
        edges = [(a, b, chance.randint(1, 4)) for a, b in [*ends, *ends[:5], (3, 3)]]
        self.nodes = [
            {"x": chance.random(), "v": [chance.gauss(0, 1) for _ in range(4)], "s": chance.sample(range(9), 3)}
            for _ in range(SIZE)
        ]
        db.execute("UNWIND $nodes AS one CREATE (n:N) SET n = one", {"nodes": self.nodes})
        link = "UNWIND $e AS e MATCH (a), (b) WHERE id(a) = e[0] AND id(b) = e[1] CREATE (a)-[:R {w: e[2]}]->(b)"
        db.execute(link, {"e": [list(edge) for edge in edges]})
        db.execute("CALL gds.graph.project('g', {N: {properties: ['x', 'v', 's']}}, {R: {properties: 'w'}})")
        db.execute("CALL gds.graph.project('u', 'N', {R: {orientation: 'UNDIRECTED', properties: 'w'}})")
        db.execute("CALL gds.graph.project('simple', 'N', {R: {properties: 'w', aggregation: 'MIN'}})")
        db.execute(
            "CALL gds.graph.project('both', 'N', {R: {properties: 'w', aggregation: 'MIN', orientation: 'UNDIRECTED'}})"
        )
        self.multi, self.simple, self.both = (
            nx.empty_graph(SIZE, kind) for kind in (nx.MultiDiGraph, nx.DiGraph, nx.Graph)
        )
        for graph in (self.multi, self.simple, self.both):
            graph.add_weighted_edges_from(sorted(edges, key=lambda edge: -edge[2]), "w")

    def rows(self, name, graph="g", weight=None, **options):
        options["relationshipWeightProperty"] = weight
        return self.db.execute(f"CALL gds.{name}($g, $o)", {"g": graph, "o": options}).rows

    def values(self, name, *arguments, **options):
        return {row[0]: row[1] for row in self.rows(f"{name}.stream", *arguments, **options)}

    def groups(self, name, *arguments, **options):
        return {frozenset(some) for some in nx.utils.groups(self.values(name, *arguments, **options)).values()}


@pytest.fixture(scope="module", params=[0, 1])
def case(request):
    with memoradb.open() as db, pytest.MonkeyPatch.context() as patch:
        patch.setattr(matrices, "STEP_CELLS", [1 << 19, 500][request.param])
        yield Case(db, request.param)


@BY_WEIGHT
@pytest.mark.parametrize("sources", [[], [1, 5]])
def test_page_rank(case, weight, sources):
    found = case.values(
        "pageRank", "g", weight, maxIterations=300, tolerance=1e-12, scaler="L1Norm", sourceNodes=sources
    )
    personal = dict.fromkeys(sources, 1) or None
    assert found == pytest.approx(nx.pagerank(case.multi, 0.85, personal, 500, 1e-13, weight=weight), abs=1e-9)


def test_page_rank_is_scaled_and_counts_iterations_as_the_manual_of_gds_shows():
    pairs = [[0, 1], [0, 2], [0, 3], *([n, 0] for n in range(1, 8)), *([3, n] for n in range(4, 8))]
    with memoradb.open() as db:
        db.execute("UNWIND range(0, 7) AS i CREATE ()")
        db.execute("UNWIND $pairs AS p RETURN gds.graph.project('g', p[0], p[1])", {"pairs": pairs})
        assert db.execute("CALL gds.pageRank.stream('g')").rows[0][1] == pytest.approx(3.215681999884452, abs=1e-12)


def test_scalers(case):
    x = np.array(list(case.values("pageRank").values()))
    for scaler, expected in {
        "MinMax": (x - x.min()) / np.ptp(x),
        "Max": x / x.max(),
        "Mean": (x - x.mean()) / np.ptp(x),
        "Log": np.log(x),
        "StdScore": (x - x.mean()) / x.std(),
        "L2Norm": x / math.hypot(*x),
    }.items():
        assert list(case.values("pageRank", scaler=scaler).values()) == pytest.approx(expected)


@BY_WEIGHT
def test_degree(case, weight):
    graph = case.multi
    for orientation, degree in {
        "NATURAL": graph.out_degree,
        "REVERSE": graph.in_degree,
        "UNDIRECTED": graph.degree,
    }.items():
        assert case.values("degree", "g", weight, orientation=orientation) == dict(degree(weight=weight))


@BY_WEIGHT
def test_betweenness(case, weight):
    for name, graph in (("simple", case.simple), ("both", case.both)):
        expected = nx.betweenness_centrality(graph, normalized=False, weight=weight)
        assert case.values("betweenness", name, weight) == pytest.approx(expected)
    sampled = case.values("betweenness", "both", weight, samplingSize=5, samplingSeed=1)
    assert 0 < sum(sampled.values()) < sum(expected.values()) and all(sampled[n] <= expected[n] + 1e-9 for n in sampled)


@pytest.mark.parametrize("scaled", [False, True])
def test_closeness(case, scaled):
    expected = nx.closeness_centrality(case.simple, wf_improved=scaled)
    assert case.values("closeness", useWassermanFaust=scaled) == pytest.approx(expected)


def test_components(case):
    weak = set(map(frozenset, nx.weakly_connected_components(case.multi)))
    assert case.values("wcc") == {node: min(group) for group in weak for node in group}
    assert set(case.values("wcc", consecutiveIds=True).values()) == set(range(len(weak)))
    assert case.groups("wcc", minComponentSize=2) == {group for group in weak if len(group) > 1}
    assert case.groups("scc") == set(map(frozenset, nx.strongly_connected_components(case.multi)))
    heavy = nx.subgraph_view(case.multi, filter_edge=lambda *edge: case.multi.edges[edge]["w"] > 3)
    assert case.groups("wcc", "g", "w", threshold=3) == set(map(frozenset, nx.weakly_connected_components(heavy)))


@BY_WEIGHT
@pytest.mark.parametrize(
    ("name", "graph", "gamma"), [("louvain", "g", None), ("louvain", "u", None), ("leiden", "u", 2)]
)
def test_communities_are_as_good_as_those_of_networkx(case, name, graph, gamma, weight):
    whole = nx.MultiGraph()
    whole.add_nodes_from(case.multi)
    whole.add_edges_from(case.multi.edges(data=True))
    groups, [stats] = (
        case.groups(name, graph, weight, gamma=gamma),
        case.rows(f"{name}.stats", graph, weight, gamma=gamma),
    )
    theirs = nx.community.louvain_communities(whole, weight, gamma or 1, seed=1)
    ours, theirs = (nx.community.modularity(whole, some, weight, gamma or 1) for some in (groups, theirs))
    assert stats["modularity"] == pytest.approx(ours) and ours > theirs - 0.025
    assert stats["communityCount"] == len(groups) and stats["modularities"] == sorted(stats["modularities"])
    assert name == "louvain" or all(nx.is_connected(whole.subgraph(group)) for group in groups)
    for row in case.rows(f"{name}.stream", graph, weight, gamma=gamma, includeIntermediateCommunities=True):
        assert len(row[2]) == stats["ranLevels"] and row[2][-1] == row[1]


@pytest.mark.parametrize("name", ["louvain", "leiden", "labelPropagation"])
def test_planted_communities_are_found_and_keep_the_names_of_their_seeds(name):
    edges = [list(edge) for edge in nx.ring_of_cliques(6, 8).edges]
    with memoradb.open() as db:
        db.execute("UNWIND range(0, 47) AS i CREATE ()")
        db.execute(
            "UNWIND $edges AS e RETURN gds.graph.project('g', e[0], e[1], {sourceNodeProperties: {s: 100 + e[0] / 8}, "
            "targetNodeProperties: {s: 100 + e[1] / 8}}, {undirectedRelationshipTypes: ['*']})",
            {"edges": edges},
        )
        found = f"CALL gds.{name}.stream('g', $o) YIELD communityId RETURN collect(communityId)"
        assert db.execute(found, {"o": {}}).rows[0][0] == [n // 8 * 8 for n in range(48)]
        assert db.execute(found, {"o": {"seedProperty": "s"}}).rows[0][0] == [100 + n // 8 for n in range(48)]


def test_triangles(case):
    assert case.values("triangleCount", "u") == nx.triangles(case.both)
    assert case.rows("triangleCount.stats", "u")[0][0] == sum(nx.triangles(case.both).values()) / 3
    assert case.values("localClusteringCoefficient", "u") == pytest.approx(nx.clustering(case.both))
    with pytest.raises(ArgumentError, match="undirected"):
        case.rows("triangleCount.stream")


def _check_path(row, graph, weight):
    hops = [graph.edges[hop]["w"] if weight else 1 for hop in itertools.pairwise(row["nodeIds"])]
    assert row["costs"] == list(itertools.accumulate(hops, initial=0)) and row["costs"][-1] == row["totalCost"]
    assert [node.id for node in row["path"].nodes] == row["nodeIds"] and row["nodeIds"][-1] == row["targetNode"]
    assert [hop["cost"] for hop in row["path"].relationships] == row["costs"][1:]


@BY_WEIGHT
def test_shortest_paths(case, weight):
    lengths = dict(nx.all_pairs_dijkstra_path_length(case.simple, weight=weight))
    found = {(a, b): distance for a, b, distance in case.rows("allShortestPaths.stream", "g", weight)}
    assert found == {(a, b): distance for a in lengths for b, distance in lengths[a].items()}
    source = max(lengths, key=lambda node: len(lengths[node]))
    for name, options in {
        "allShortestPaths.dijkstra": {},
        "allShortestPaths.delta": {"delta": 3.0},
        "shortestPath.dijkstra": {"targetNodes": list(range(SIZE))},
    }.items():
        rows = case.rows(f"{name}.stream", "g", weight, sourceNode=source, **options)
        assert {row["targetNode"]: row["totalCost"] for row in rows} == lengths[source]
        for row in rows:
            _check_path(row, case.simple, weight)
    for name in ("dijkstra", "yens"):
        assert case.rows(f"shortestPath.{name}.stream", sourceNode=source, targetNode=SIZE - 1) == []


@BY_WEIGHT
def test_yens(case, weight):
    source, *_, target = sorted(max(nx.connected_components(case.both), key=len))
    rows = case.rows("shortestPath.yens.stream", "both", weight, sourceNode=source, targetNode=target, k=6)
    paths = itertools.islice(nx.shortest_simple_paths(case.both, source, target, weight), 6)
    assert [row["totalCost"] for row in rows] == [
        nx.path_weight(case.both, p, "w") if weight else len(p) - 1 for p in paths
    ]
    for row in rows:
        _check_path(row, case.both, weight)


def _alike(metric, a, b):
    """Compare two maps from items to weights."""
    shared = sum(min(a[key], b[key]) for key in a.keys() & b.keys())
    if metric == "COSINE":
        return sum(a[key] * b[key] for key in a.keys() & b.keys()) / math.hypot(*a.values()) / math.hypot(*b.values())
    sizes = sum(a.values()), sum(b.values())
    return shared / (min(sizes) if metric == "OVERLAP" else sum(sizes) - shared)


def _check_best(rows, scores, count, best=max):
    assert all(scores[a, b] == pytest.approx(score) for a, b, score in rows)
    for node in range(SIZE):
        expected = sorted((score for (a, _), score in scores.items() if a == node), reverse=best is max)[:count]
        assert [score for a, _, score in rows if a == node] == pytest.approx(expected)


@BY_WEIGHT
@pytest.mark.parametrize("metric", ["JACCARD", "OVERLAP", "COSINE"])
def test_node_similarity(case, metric, weight):
    sets = {n: {m: one.get(weight, 1) for m, one in near.items()} for n, near in case.simple.adjacency() if near}
    scores = {(a, b): _alike(metric, sets[a], sets[b]) for a, b in itertools.permutations(sets, 2)}
    positive = {pair: score for pair, score in scores.items() if score}

    def rows(**options):
        return case.rows("nodeSimilarity.stream", "simple", weight, similarityMetric=metric, **options)

    _check_best(rows(topK=3), positive, 3)
    _check_best(rows(bottomK=2), positive, 2, min)
    _check_best(rows(similarityCutoff=0), scores, 10)
    _check_best(
        rows(degreeCutoff=2, upperDegreeCutoff=3),
        {p: s for p, s in positive.items() if all(2 <= len(sets[n]) <= 3 for n in p)},
        10,
    )
    assert [row[2] for row in rows(topN=4)] == pytest.approx(sorted(scores.values())[:-5:-1])
    assert [row[2] for row in rows(bottomN=2, bottomK=2)] == pytest.approx(sorted(positive.values())[:2])


def test_jaccard_agrees_with_networkx(case):
    rows = case.rows("nodeSimilarity.stream", "u")
    pairs = [
        (a, b)
        for a, b, _ in rows
        if not case.both.has_edge(a, b) and not {a, b} & set(nx.nodes_with_selfloops(case.both))
    ]
    assert pairs and {tuple(row) for row in rows} >= set(nx.jaccard_coefficient(case.both, pairs))


@pytest.mark.parametrize(
    ("properties", "measure"),
    [
        ("x", "1 / (1 + abs(a.x - b.x))"),
        ("v", "(1 + gds.similarity.cosine(a.v, b.v)) / 2"),
        ("s", "gds.similarity.jaccard(a.s, b.s)"),
        ({"v": "PEARSON"}, "(1 + gds.similarity.pearson(a.v, b.v)) / 2"),
        (
            [{"v": "EUCLIDEAN"}, {"s": "OVERLAP"}],
            "(gds.similarity.euclidean(a.v, b.v) + gds.similarity.overlap(a.s, b.s)) / 2",
        ),
    ],
)
def test_nearest_neighbours_are_exact(case, properties, measure):
    scores = {
        (a, b): s for a, b, s in case.db.execute(f"MATCH (a), (b) WHERE a <> b RETURN id(a), id(b), {measure}").rows
    }
    _check_best(case.rows("knn.stream", nodeProperties=properties, topK=3, sampleRate=0.5), scores, 3)


@BY_WEIGHT
def test_an_embedding_adds_up_the_normalised_sums_over_ever_wider_neighbourhoods(case, weight):
    def embedded(own, weights, **options):
        options |= {"embeddingDimension": 64, "nodeSelfInfluence": own, "iterationWeights": weights}
        return np.array(list(case.values("fastRP", "g", weight, **options).values()))

    def step(vectors):
        sums = nx.to_numpy_array(case.multi, weight=weight) @ vectors
        return sums / np.maximum(np.linalg.norm(sums, axis=1, keepdims=True), 1e-300)

    first = embedded(0, [1])
    assert embedded(0, [0.5, 0, 2]) == pytest.approx(0.5 * first + 2 * step(step(first)))
    assert first == pytest.approx(step(np.sign(embedded(1, []))))
    assert not np.allclose(first, embedded(0, [1], randomSeed=7))
    assert not np.allclose(first, embedded(0, [1], normalizationStrength=-1))
    assert np.linalg.matrix_rank(embedded(1, [1], propertyRatio=1, featureProperties=["v", "x"])) == 5
