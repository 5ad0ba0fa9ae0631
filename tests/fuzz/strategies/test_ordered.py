"""The fuzzer reaches ordered index scans, and graphs with many relationship types."""

from contextlib import closing

from memoradb.fuzz.examine import examine
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.graphs import generate_graph
from memoradb.fuzz.strategies.queries import generate_query
from memoradb.memql.exec.scans.index_order import IndexOrder


def test_the_index_oracle_runs_generated_queries_by_ordered_scans(monkeypatch):
    scans, pages = [], IndexOrder.pages
    monkeypatch.setattr(IndexOrder, "pages", lambda order, *rest: scans.append(order) or pages(order, *rest))
    queries = [generate_query(RandomDraw(f"ordered {number}")) for number in range(400)]
    with closing(Bench(generate_graph(RandomDraw("ordered"), 8, 8).statement())) as bench:
        for query in queries:
            if "\nRETURN n." in query.text or "\nRETURN m" in query.text:
                assert examine(bench, query, ["index"]) is None
    assert len(scans) >= 5
    assert {order.descending for order in scans} == {False, True}


def test_some_graphs_have_a_dozen_more_relationship_types():
    graphs = [generate_graph(RandomDraw(f"types {number}")) for number in range(50)]
    assert any(len({type for _, _, type, _ in graph.relationships}) > 12 for graph in graphs)
