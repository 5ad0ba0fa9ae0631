"""Runs every statement of the Cognee store without Cognee, in a holder and in a joined database."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from uuid import UUID

import pytest

import memoradb
from memoradb.integrations.cognee_graph import EDGES, NODES, Graph

TYPES = {
    "TextDocument": "d1 d2",
    "DocumentChunk": "c1 c2",
    "TextSummary": "summary",
    "Entity": "ada rome alone",
    "EntityType": "person city",
}
LINKS = [
    tuple(link.split())
    for link in "c1 d1 is_part_of, c2 d2 is_part_of, summary c1 made_from, c1 ada contains, c1 rome contains, "
    "c2 rome contains, ada person is_a, rome city is_a, ada rome visits, ada ada knows".split(",")
]
run = asyncio.run


def put(graph, kind, rows):
    return run(graph.change(kind, list(rows), lambda key, x: x.replace(rows[key]), create=True))


def ids(nodes):
    return " ".join(sorted(node["id"] if isinstance(node, dict) else node[0] for node in nodes))


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    path = tmp_path_factory.mktemp("cognee")
    stores = [Graph(path) for _ in range(4)]
    assert run(stores[0].is_empty())  # makes it the holder
    with ThreadPoolExecutor() as pool:
        list(pool.map(run, [store.initialize() for store in stores]))
    yield stores
    for store in reversed(stores):
        run(store.close())


@pytest.fixture(params=[0, 1], ids=["holder", "joined"])
def graph(stores, request):
    graph = stores[request.param]
    run(graph.delete_graph())
    put(graph, NODES, {id: {"name": id, "type": type} for type, names in TYPES.items() for id in names.split()})
    put(graph, EDGES, {link: {"edge_object_id": " ".join(link)} for link in LINKS})
    return graph


@pytest.mark.gate  # the integration of `make test`
def test_an_upsert_replaces_all_but_the_learned_properties(graph):
    truth = {"truth_alignment": [1.0], "truth_epoch": 2}
    assert run(graph.set_node_feedback_weights({"ada": 0, "no": 1})) == {"ada": True, "no": False}
    assert run(graph.set_edge_feedback_weights({"ada ada knows": 1, "no": 1})) == {"ada ada knows": True, "no": False}
    run(graph.set_node_truth_state({"ada": truth}))
    put(graph, NODES, {"ada": {"feedback_weight": 0.5, "odd": [{"a": None}, UUID(int=0), date(2020, 1, 2), "\0é"]}})
    put(graph, EDGES, {LINKS[-1]: {"edge_object_id": "loop"}, ("ada", "no", "knows"): {}})
    odd = [{"a": None}, str(UUID(int=0)), "2020-01-02", "\0é"]
    assert run(graph.get_node("ada")) == {"id": "ada", "feedback_weight": 0, "odd": odd, **truth}
    assert run(graph.get_node_feedback_weights(["ada", "rome", "no"])) == {"ada": 0, "rome": 0.5}
    assert run(graph.get_node_truth_state(["ada"])) == {"ada": truth}
    assert run(graph.get_edge_feedback_weights(["loop", "no"])) == {"loop": 1}
    assert run(graph.get_graph_counts()) == (10, 10)


def test_an_update_changes_only_what_it_names(graph):
    assert run(graph.update_node("c1", {"belongs_to_set": ["a", "b", "c"]}))
    assert not run(graph.update_node("no", {"a": 1}))
    run(graph.update_chunk_index({"c1": 3}))
    for tag, scope in (("a", None), ("b", []), ("c", ["c1"])):
        run(graph.remove_belongs_to_set_tags([tag], scope))
    node = run(graph.get_node("c1"))
    assert (node["name"], node["belongs_to_set"], node["chunk_index"]) == ("c1", ["b"], 3)


def test_a_write_with_an_unstorable_value_changes_nothing(graph):
    with pytest.raises(TypeError):
        put(graph, NODES, {"good": {}, "bad": {"value": object()}})
    assert not run(graph.has_node("good"))


def test_edges_keep_their_direction(graph):
    assert run(graph.has_edge("ada", "rome", "visits")) and not run(graph.has_edge("rome", "ada", "visits"))
    around = sorted(link for link in LINKS if "ada" in link)
    assert sorted(edge[:3] for edge in run(graph.get_edges("ada"))) == around
    assert sorted((a["id"], b["id"], x["relationship_name"]) for a, x, b in run(graph.get_connections("ada"))) == around
    page = run(graph.get_triplets_batch(1, 2))
    assert [(t["start_node"]["id"], t["end_node"]["id"]) for t in page] == [("ada", "person"), ("ada", "rome")]


def test_subgraphs_hold_the_selected_nodes_and_the_edges_between_them(graph):
    chunk = type("DocumentChunk", (), {})
    for (nodes, edges), expected in [
        (run(graph.get_filtered_graph_data([{"type": ["Entity"]}, {"id": ["ada", "rome", "c1"]}])), "ada rome"),
        (run(graph.get_neighborhood(["c2", "no"], 2, ["contains"])), "c1 c2 rome"),
        (run(graph.get_nodeset_subgraph(chunk, ["c1", "c2"], "AND")), "c1 c2 rome"),
        (run(graph.get_nodeset_subgraph(chunk, ["c2"])), "c2 d2 rome"),
        (run(graph.get_graph_data()), "ada alone c1 c2 city d1 d2 person rome summary"),
    ]:
        assert ids(nodes) == expected
        assert sorted(edge[:3] for edge in edges) == sorted(x for x in LINKS if {*x[:2]} <= {*expected.split()})
    assert ids(run(graph.get_neighbors("c2"))) == "d2 rome"
    assert ids(run(graph.get_degree_one_nodes("EntityType"))) == "city person"
    assert set(run(graph.get_top_degree_node_ids(3))) == {"ada", "c1", "rome"}


def test_seeds_share_the_budget_of_a_bounded_neighbourhood(graph):
    async def chunks():
        return [(ids(n), len(e)) async for n, e in graph.iter_bounded_neighborhood(["c1", "no", "c2"], 2, 4, 2, [])]

    assert run(chunks()) == [("c1 c2", 0), ("ada d2", 3)]


def test_a_document_owns_what_no_other_mentions(graph):
    parts = run(graph.get_document_subgraph("d1"))
    assert [ids(nodes) for nodes in parts.values()] == ["d1", "c1", "summary", "ada", "person"]
    assert run(graph.get_document_subgraph("no")) is None


def test_metrics_follow_deletions(graph):
    run(graph.delete_nodes(["d1", "d2", "summary", "person", "no"]))
    run(graph.delete_node("c2"))
    metrics = run(graph.get_graph_metrics(True))  # a triangle with a tail and a loop, and an isolated node
    assert list(metrics.values()) == [5, 5, 2, 0.25, 2, [4, 1], 1, 2, pytest.approx(8 / 6), pytest.approx(7 / 15)]
    run(graph.delete(EDGES, LINKS[:-1]))
    assert run(graph.get_graph_counts()) == (5, 1)
    run(graph.set_graph_metadata({"a": "b"}))
    assert run(graph.get_graph_metadata()) == {"a": "b"} and not run(graph.is_empty())
    run(graph.delete_graph())
    assert run(graph.get_graph_metadata()) == {} and run(graph.is_empty())
    assert run(graph.get_graph_metrics(True))["num_connected_components"] == 0


def test_concurrent_writers_lose_no_reference(graph, stores):
    async def attach(kind, key):
        edits = [lambda _, x, n=n: x.source_ref_keys.append(f"ref{n}") for n in range(8)]
        await asyncio.gather(*(s.change(kind, [key], edit, True) for s, edit in zip(stores * 2, edits, strict=True)))

    for kind, key in ((NODES, "new"), (EDGES, ("new", "ada", "knows"))):
        run(attach(kind, key))
        assert len(run(graph.references(kind, "source_ref_keys", "ref"))) == 8
        assert len(run(graph.references(kind, "source_ref_keys", "ref3"))) == 1
    assert run(graph.get_graph_counts()) == (11, 11)


def test_a_raw_query_returns_plain_values_and_reads_no_file(graph):
    ((path, day),) = run(graph.query("MATCH p = (:Node {id: 'summary'})-->() RETURN p, date('2020-01-02')"))
    assert (ids(path["nodes"]), day) == ("c1 summary", "2020-01-02")
    with pytest.raises(memoradb.MemoraDBError, match="LOAD CSV"):
        run(graph.query("LOAD CSV FROM 'file:///a.csv' AS row RETURN row"))
